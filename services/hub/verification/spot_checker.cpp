#include "services/hub/verification/spot_checker.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "common/cluster/voting/audit.hpp"
#include "common/cluster/voting/known.hpp"
#include "common/plan/partition/levels.hpp"
#include "common/plan/partition/piece.hpp"
#include "common/vision/answer/agreement.hpp"
#include "common/vision/types/codec.hpp"
#include "services/hub/files/file_ranges.hpp"

namespace hyps::hub {

using voting::Likeness;

struct SpotChecker::Audit {
  JobId job;
  protocol::FileRef
      file;  // The reference tensors, in the format of common/cluster/voting/known.hpp.
  std::map<std::string, voting::KnownTensor> known = {};
  std::vector<std::string> unchecked = {};
  std::map<std::string, Likeness> tensors = {};
};

namespace {

struct KnownImage {
  std::size_t number = 0;
  protocol::FileRef image;
  protocol::FileRef tensors;
};

// The model's reference images whose files are intact.
std::vector<KnownImage> known_images(const State& s, const protocol::ModelRecord& model) {
  std::vector<KnownImage> images;
  const auto find = [&](const std::string& name) {
    return std::ranges::find(model.files, name, &protocol::FileRef::name);
  };
  for (std::size_t i = 0; i < model.files.size(); ++i) {
    const auto image = find(fmt::format("known-{}.image", i));
    const auto maps = find(fmt::format("known-{}.maps", i));
    if (image == model.files.end() || maps == model.files.end()) break;
    if (s.files.is_whole(*image) && s.files.is_whole(*maps)) images.push_back({i, *image, *maps});
  }
  return images;
}

// A slice such as "t#1.3" is a piece of "t".
std::string whole_of(const std::string& tensor) { return tensor.substr(0, tensor.find('#')); }

bool is_quantised(const Job& job, const std::string& tensor) {
  const cnn::Value* value = find_output(*job.plan(), tensor);
  return value != nullptr && value->type == cnn::DType::u8 && !value->shape.empty();
}

// Extracts a slice's reference from the reference of the whole tensor.
std::optional<Blob> reference_of(const PlanState& plan, const std::string& tensor,
                                 const Blob& whole) {
  if (tensor == whole_of(tensor)) return whole;
  const cnn::Value* output = find_output(plan, tensor);
  if (output == nullptr) return std::nullopt;
  return partition::piece_of(whole, *output, plan.plan.partitions[plan.producer.at(tensor)],
                             plan.plan);
}

}  // namespace

Likeness likeness_of_results(const Blob& made, const Blob& known) {
  const Likeness likeness = voting::likeness_of_answers(made, known);
  const auto expected = parse_result(known.text());
  if (likeness != Likeness::near || !expected || !expected->is(ImageResult::Kind::boxes))
    return likeness;
  const auto found = parse_result(made.text());
  return found && answer::compare_builds(*expected, *found).difference.empty() ? likeness
                                                                               : Likeness::beyond;
}

std::string spot_check_problem(const State& s, const ModelName& model) {
  const auto& notes = s.spot_checks.notes;
  for (auto note = notes.rbegin(); note != notes.rend(); ++note) {
    if (note->model != model || note->outcome == SpotCheckNote::Outcome::unfinished) continue;
    if (note->outcome == SpotCheckNote::Outcome::right) return {};
    return "a spot check was wrong: " + note->detail;
  }
  return {};
}

SpotChecker::SpotChecker(State& state, Lifecycle& lifecycle, Intake& intake,
                         Reputations& reputations, Checker& checker)
    : Rules(state),
      jobs_(state.jobs),
      checks_(state.spot_checks),
      random_(state.random),
      lifecycle_(lifecycle),
      intake_(intake),
      reputations_(reputations),
      checker_(checker),
      read_range_(std::bind_front(read_range, std::ref(state))) {}

void SpotChecker::maybe_start(const ModelName& name) {
  const auto* model = s_.models.find(name);
  const auto one_in = static_cast<std::uint64_t>(s_.config.spot_check_one_in);
  if (one_in == 0 || model == nullptr || model->plan.empty()) return;
  if (refusal_reason(s_, name, {}, model->spec.is_durable())) return;
  if (!checks_.due.contains(name) && random_.below(one_in) != 0) return;
  if (checks_.running.contains(name)) {
    checks_.due.insert(name);
    return;
  }
  const auto images = known_images(s_, *model);
  if (images.empty()) return;
  checks_.due.erase(name);
  checks_.running[name] = {};
  const KnownImage& known = images[random_.below(images.size())];
  read_range_(
      known.image.digest, 0, known.image.bytes, [this, name, known](const Result<Blob>& image) {
        const auto* record = s_.models.find(name);
        if (!image.ok() || record == nullptr || digest_of(image->bytes()) != known.image.digest) {
          checks_.running.erase(name);
          return;
        }
        JobSummary check;
        check.model = name;
        check.purpose = Purpose::spot_check;
        check.known_image = known.number;
        // Unfused, one check would write as much as dozens of fused jobs.
        const PlanState* plan = s_.plans.find(record->plan);
        check.is_durable = record->spec.is_durable() && (plan == nullptr || !plan->is_uncut());
        checks_.running[name] = intake_.add_internal_job(std::move(check), *image,
                                                         [this](const JobId& id) { forget(id); });
      });
}

void SpotChecker::on_ended(const Job& job) {
  const auto* model = s_.models.find(job.model());
  if (model == nullptr || job.plan() == nullptr) return forget(job.id());
  for (const KnownImage& known : known_images(s_, *model)) {
    if (known.number != job.summary().known_image || known.image.digest != job.summary().image)
      continue;
    const auto audit = std::make_shared<Audit>(Audit{job.id(), known.tensors});
    return read_range_(
        audit->file.digest, 0, voting::kKnownHeaderBytes,
        [this, audit](const Result<Blob>& header) {
          const auto bytes = header.ok() ? voting::known_index_bytes(header->text())
                                         : Result<std::uint64_t>(header.error());
          if (!bytes.ok()) return give_up(audit->job, bytes.error().message);
          read_range_(audit->file.digest, voting::kKnownHeaderBytes,
                      voting::kKnownHeaderBytes + *bytes,
                      [this, audit](const Result<Blob>& index) { on_index_read(audit, index); });
        });
  }
  give_up(job.id(), "the expected result for this image is no longer available");
}

void SpotChecker::on_index_read(const AuditPtr& audit, const Result<Blob>& index) {
  const Job* job = jobs_.find(audit->job);
  if (job == nullptr) return;
  if (!index.ok()) return give_up(audit->job, index.error().message);
  const auto tensors = voting::parse_known_index(index->text(), audit->file.bytes);
  if (!tensors.ok()) return give_up(audit->job, tensors.error().message);
  for (const voting::KnownTensor& tensor : *tensors) audit->known.emplace(tensor.name, tensor);
  audit->tensors[partition::kImageTensor] = Likeness::same;
  for (const auto& [name, tensor] : job->tensors()) {
    if (name != partition::kImageTensor) audit->unchecked.push_back(name);
  }
  compare_next(audit);
}

void SpotChecker::compare_next(const AuditPtr& audit) {
  const Job* job = jobs_.find(audit->job);
  if (job == nullptr) return;
  while (!audit->unchecked.empty()) {
    const std::string tensor = audit->unchecked.back();
    audit->unchecked.pop_back();
    const std::string whole = whole_of(tensor);
    const auto* known =
        lookup(audit->known, is_quantised(*job, tensor) ? partition::levels_name(whole) : whole);
    if (known == nullptr) continue;
    if (tensor == whole && known->digest == job->tensors().at(tensor).ref.digest) {
      audit->tensors[tensor] = Likeness::same;
      continue;
    }
    return read_range_(
        audit->file.digest, known->offset, known->offset + known->bytes,
        [this, audit, tensor](const Result<Blob>& bytes) { compare(audit, tensor, bytes); });
  }
  judge(*job, *audit);
}

// A tensor is not compared if it or its reference cannot be read.
void SpotChecker::compare(const AuditPtr& audit, const std::string& tensor,
                          const Result<Blob>& whole) {
  const Job* job = jobs_.find(audit->job);
  if (job == nullptr) return;
  const auto reference = whole.ok() ? reference_of(*job->plan(), tensor, *whole) : std::nullopt;
  if (!reference) return compare_next(audit);
  const Digest digest = job->tensors().at(tensor).ref.digest;
  if (digest_of(reference->bytes()) == digest) {
    audit->tensors[tensor] = Likeness::same;
    return compare_next(audit);
  }
  const auto on_read = [this, audit, tensor, digest, known = *reference,
                        is_exact = is_quantised(*job, tensor)](const Result<Blob>& made) {
    if (made.ok() && digest_of(made->bytes()) == digest) {
      const auto likeness =
          tensor == partition::kAnswerTensor ? likeness_of_results : voting::likeness;
      // Integer arithmetic has no tolerance.
      audit->tensors[tensor] = is_exact ? Likeness::beyond : likeness(*made, known);
    }
    compare_next(audit);
  };
  read_tensor(s_, io_, audit->job, tensor, on_read);
}

void SpotChecker::judge(const Job& job, const Audit& audit) {
  std::vector<voting::Made> made;
  for (const Task& task : job.tasks()) {
    made.emplace_back();
    for (const auto& input : task.partition().inputs) made.back().inputs.push_back(input.name);
    for (const auto& output : task.partition().outputs) made.back().outputs.push_back(output.name);
  }
  const voting::Findings findings = voting::judge(made, audit.tensors);
  SpotCheckNote note;
  for (const Task& task : job.tasks()) {
    // A recomputed checkpoint may not be the one that the next worker received.
    if (job.has_recomputed() || !task.maker()) continue;
    if (std::ranges::count(findings.liars, task.index()) > 0) accuse(task, note);
  }
  if (findings.suspect && note.liars.empty()) {
    const Task& task = job.task(*findings.suspect);
    note.detail =
        fmt::format("no worker is proven faulty; the first mismatch is at {} of {}",
                    task.key().partition.text, task.maker() ? task.maker()->worker.text : "?");
  }
  const bool is_right = findings.right && note.liars.empty();
  note.outcome = is_right ? SpotCheckNote::Outcome::right : SpotCheckNote::Outcome::wrong;
  if (is_right && !job.summary().error.empty()) return give_up(job.id(), job.summary().error);
  if (is_right) note.detail = "as known";
  if (note.detail.empty()) note.detail = "no worker is proven faulty: a task was computed twice";
  conclude(job, std::move(note));
}

void SpotChecker::accuse(const Task& task, SpotCheckNote& note) {
  const std::string why = "returned a wrong output for a known input";
  const WorkerId& worker = task.maker()->worker;
  note.detail += fmt::format("{}{} of {} {}", note.detail.empty() ? "" : "; ",
                             task.key().partition.text, worker.text, why);
  if (std::ranges::count(note.liars, worker) > 0) return;
  note.liars.push_back(worker);
  reputations_.count_fault(worker, task.key(), "spot check: " + why);
}

void SpotChecker::give_up(const JobId& id, const std::string& why) {
  SpotCheckNote note;
  note.detail = "not finished: " + why;
  if (const Job* job = jobs_.find(id)) conclude(*job, std::move(note));
}

void SpotChecker::conclude(const Job& job, SpotCheckNote note) {
  note.unix_ms = s_.now.unix_ms;
  note.model = job.model();
  note.job = job.id();
  note.image = *job.summary().known_image;
  std::set<WorkerId> workers;
  for (const Task& task : job.tasks()) {
    if (task.maker()) workers.insert(task.maker()->worker);
  }
  note.took_part.assign(workers.begin(), workers.end());
  const bool is_wrong = note.outcome == SpotCheckNote::Outcome::wrong;
  tally_.wrong += is_wrong ? 1 : 0;
  tally_.right += note.outcome == SpotCheckNote::Outcome::right ? 1 : 0;
  if (is_wrong) checks_.due.insert(note.model);
  if (is_wrong && note.liars.empty()) checker_.hurry(job.summary().plan);
  io_.log(is_wrong ? Log::Level::error : Log::Level::info, "spot_check",
          {{"model", note.model.text}, {"job", note.job.text}, {"detail", note.detail}});
  checks_.notes.push_back(std::move(note));
  if (checks_.notes.size() > kMaxSpotCheckNotes) checks_.notes.pop_front();
  forget(job.id());
}

void SpotChecker::forget(const JobId& id) {
  Job* job = jobs_.find(id);
  if (job == nullptr) return;
  checks_.running.erase(job->model());
  lifecycle_.forget(*job);
}

void SpotChecker::drop(const ModelName& model) {
  const auto running = checks_.running.extract(model);
  if (!running.empty()) forget(running.mapped());
  checks_.due.erase(model);
}

}  // namespace hyps::hub
