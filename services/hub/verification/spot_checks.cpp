#include "services/hub/verification/spot_checks.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "services/hub/files/file_ranges.hpp"
#include "services/hub/jobs/accept.hpp"
#include "services/hub/jobs/admission.hpp"
#include "services/hub/jobs/jobs.hpp"
#include "services/hub/verification/spot_audit.hpp"

namespace hyps::hub {

namespace {

// Those that are stored whole.
std::vector<KnownImage> known_images(const State& s, const protocol::ModelRecord& model) {
  std::vector<KnownImage> images;
  const auto find = [&](const std::string& name) {
    return std::find_if(model.files.begin(), model.files.end(),
                        [&](const auto& file) { return file.name == name; });
  };
  for (std::size_t i = 0; i < model.files.size(); ++i) {
    const auto image = find(fmt::format("known-{}.image", i));
    const auto maps = find(fmt::format("known-{}.maps", i));
    if (image == model.files.end() || maps == model.files.end()) break;
    if (s.files.is_whole(*image) && s.files.is_whole(*maps)) images.push_back({i, *image, *maps});
  }
  return images;
}

void begin_job(State& s, const ModelName& model, const KnownImage& known, const Blob& image) {
  JobSummary check;
  check.model = model;
  check.known_image = known.number;
  // Unfused, one check would write as much as dozens of fused jobs.
  const PlanState* plan = s.plans.find(s.models.at(model).plan);
  check.is_durable = s.models.at(model).options.durable && (plan == nullptr || !plan->fused);
  s.spot_checks.running[model] = add_internal_job(
      s, std::move(check), image, [&s](const JobId& id) { forget_spot_check(s, id); });
}

void begin_check(State& s, const ModelName& model, const KnownImage& known) {
  s.spot_checks.running[model] = {};
  read_range(
      s, known.image.digest, 0, known.image.bytes, [&s, model, known](const Result<Blob>& image) {
        const auto* record = s.models.find(model);
        const bool usable =
            image.ok() && record != nullptr && digest_of(image->bytes()) == known.image.digest;
        if (usable) return begin_job(s, model, known, *image);
        s.spot_checks.running.erase(model);
      });
}

}  // namespace

void maybe_spot_check(State& s, const ModelName& name) {
  const auto* model = s.models.find(name);
  SpotChecks& checks = s.spot_checks;
  if (s.config.spot_check_one_in == 0 || model == nullptr) return;
  if (model->plan.empty() || !refusal_reason(s, name, {}, model->options.durable).empty()) return;
  const auto one_in = static_cast<std::uint64_t>(s.config.spot_check_one_in);
  if (!checks.due.contains(name) && s.random.below(one_in) != 0) return;
  if (checks.running.contains(name)) {
    checks.due.insert(name);
    return;
  }
  const auto images = known_images(s, *model);
  if (images.empty()) return;
  checks.due.erase(name);
  begin_check(s, name, images[s.random.below(images.size())]);
}

void end_spot_check(State& s, const JobId& id) {
  const Job& job = *s.jobs.find(id);
  const auto* model = s.models.find(job.summary.model);
  if (model == nullptr) return forget_spot_check(s, id);
  for (const KnownImage& known : known_images(s, *model)) {
    if (known.number == *job.summary.known_image && known.image.digest == job.summary.image) {
      return audit(s, id, known);
    }
  }
  conclude_unfinished(s, id, "the expected result for this image is no longer available");
}

void forget_spot_check(State& s, const JobId& id) {
  Job* job = s.jobs.find(id);
  if (job == nullptr) return;
  s.spot_checks.running.erase(job->summary.model);
  forget_job(s, *job);
}

void drop_spot_checks(State& s, const ModelName& model) {
  const auto running = s.spot_checks.running.extract(model);
  if (!running.empty()) forget_spot_check(s, running.mapped());
  s.spot_checks.due.erase(model);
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

}  // namespace hyps::hub
