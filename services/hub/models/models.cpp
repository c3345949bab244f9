#include "services/hub/models/models.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "common/bus/topics.hpp"
#include "services/hub/clients/home_assistant.hpp"
#include "services/hub/clients/model_answers.hpp"
#include "services/hub/events.hpp"
#include "services/hub/files/files.hpp"
#include "services/hub/jobs/jobs.hpp"
#include "services/hub/jobs/recompute.hpp"
#include "services/hub/models/successors.hpp"
#include "services/hub/records/json_text.hpp"
#include "services/hub/records/keys.hpp"
#include "services/hub/votes/spot_checks.hpp"

namespace hyps::hub {

namespace {

Status check_deploy(const State& s, const protocol::Deploy& deploy) {
  if (!is_valid_name(deploy.model.text) || bus::is_reserved(deploy.model)) {
    return Error{
        ErrorKind::invalid,
        "'" + deploy.model.text +
            "' cannot be a model's name: use 1 to 64 of A-Z a-z 0-9 . _ -, and no reserved word"};
  }
  if (!s.models.contains(deploy.model) &&
      static_cast<std::int64_t>(s.models.size()) >= s.config.max_models) {
    return Error{ErrorKind::overloaded, "the max_models limit is reached; remove a model first"};
  }
  const bool has_model = std::any_of(deploy.files.begin(), deploy.files.end(),
                                     [](const auto& file) { return file.name == "model.onnx"; });
  if (!has_model) return Error{ErrorKind::invalid, "there is no file model.onnx"};
  HYPS_CHECK(check_files(s, deploy.files));
  if (!deploy.replication.empty()) {
    HYPS_CHECK(partition::replication_from_json(deploy.replication));
  }
  if (!deploy.objective.empty()) {
    HYPS_CHECK(partition::objective_named(deploy.objective));
  }
  if (deploy.plan_json.empty()) return {};
  HYPS_TRY(const partition::Plan plan, partition::plan_from_json(deploy.plan_json));
  return partition::check(plan);
}

void on_deployed(State& s, const Peer& peer, std::uint64_t request, Place place,
                 const protocol::ModelRecord& record, const Status& status) {
  if (!status.ok()) return refuse(s, peer, request, status.error());
  std::vector<protocol::FileRef> old_files;
  if (const auto* old = find_record(s, place, record.name)) old_files = old->files;
  (place == Place::model ? s.models : s.successors).insert_or_assign(record.name, record);
  if (record.options.keep_newest) s.demands[record.name].assume_streaming(s.now.steady);
  s.log(Log::Level::info, "model.deployed", {{"model", record.name.text}});
  s.snapshot_due = s.status_due = s.plans_due = true;
  collect_files(s, old_files);
  s.confirm(peer, request, model_text(s, record.name));
}

// What runs is wanted after all.
void drop_successor(State& s, const Peer& peer, const protocol::Deploy& deploy) {
  store::Batch batch;
  batch.sync = true;
  batch.deletes = {successor_key(deploy.model)};
  s.persist(std::move(batch),
            [&s, peer, request = deploy.request, name = deploy.model](const Status& status) {
              if (!status.ok()) return refuse(s, peer, request, status.error());
              const auto dropped = s.successors.extract(name);
              s.snapshot_due = s.status_due = s.plans_due = true;
              if (!dropped.empty()) collect_files(s, dropped.mapped().files);
              s.confirm(peer, request, model_text(s, name));
            });
}

}  // namespace

constexpr std::size_t kMaxFiles = 64;

Status check_files(const State& s, const std::vector<protocol::FileRef>& files) {
  std::set<std::string> names;
  for (const auto& file : files) {
    if (!is_valid_name(file.name) || !names.insert(file.name).second) {
      return Error{ErrorKind::invalid,
                   "'" + file.name + "' is not a valid file name, or is given twice"};
    }
  }
  if (files.size() > kMaxFiles) {
    return Error{ErrorKind::invalid, fmt::format("more than {} files", kMaxFiles)};
  }
  if (const auto* missing = missing_file(s, files)) {
    return Error{ErrorKind::not_found,
                 "the file " + missing->name + " is missing or incomplete; upload it first"};
  }
  return {};
}

store::Batch model_batch(const protocol::ModelRecord& model) {
  store::Batch batch;
  batch.sync = true;
  batch.puts.emplace_back(model_key(model.name), encode_model(model));
  return batch;
}

void refuse(State& s, const Peer& peer, std::uint64_t request, const Error& error) {
  s.log(Log::Level::warn, "request.refused",
        {{"peer", bus::to_string(peer)}, {"error", error.message}});
  s.send(peer, protocol::Refused{request, {}, 0, to_string(error.kind), error.message});
}

void update_demands(State& s) {
  if (s.config.help_after_ms == 0) return;
  auto counts = count_jobs(s);
  for (const auto& [place, job] : s.jobs) {
    // These wait for the disk, and not for a worker.
    if (job.summary.state == JobState::closing && !is_internal(job.summary)) {
      --counts[job.summary.model].running;
    }
  }
  for (const auto& [name, model] : s.models) {
    const bool has_backlog =
        model.state == "ready" && counts[name].waiting + counts[name].running > 1;
    Demand& demand = s.demands[name];
    if (!demand.update(has_backlog, Milliseconds(s.config.help_after_ms), s.now.steady)) continue;
    s.snapshot_due = true;
    s.log(Log::Level::info, demand.is_streaming() ? "stream.started" : "stream.ended",
          {{"model", name.text}});
  }
}

void on_deploy(State& s, const Peer& peer, const protocol::Deploy& deploy,
               const protocol::ModelOptions& options) {
  if (const Status status = check_deploy(s, deploy); !status.ok()) {
    return refuse(s, peer, deploy.request, status.error());
  }
  const auto is_same = [&](const protocol::ModelRecord& known) {
    return known.files == deploy.files && known.options == options &&
           known.wanted_plan_json == deploy.plan_json &&
           known.wanted_replication == deploy.replication &&
           known.wanted_objective == deploy.objective && known.state != "failed";
  };
  const auto* model = s.find_model(deploy.model);
  if (model != nullptr && is_same(last_deployed(s, *model))) {
    return s.confirm(peer, deploy.request, model_text(s, deploy.model));
  }
  if (model != nullptr && is_same(*model)) return drop_successor(s, peer, deploy);
  protocol::ModelRecord record;
  record.name = deploy.model;
  record.files = deploy.files;
  record.options = options;
  record.wanted_plan_json = deploy.plan_json;
  record.wanted_replication = deploy.replication;
  record.wanted_objective = deploy.objective;
  record.state = "waiting";
  record.problem = protocol::kWaitsForPlan;
  const Place place = place_of_next(s, record.name);
  s.persist(batch_of(place, record),
            [&s, peer, request = deploy.request, place, record](const Status& status) {
              on_deployed(s, peer, request, place, record, status);
            });
}

void on_remove(State& s, const Peer& peer, const protocol::Remove& remove) {
  if (s.find_model(remove.model) == nullptr) {
    return refuse(s, peer, remove.request,
                  {ErrorKind::not_found, "no model is called '" + remove.model.text + "'"});
  }
  if (const JobCounts jobs = count_jobs(s)[remove.model]; jobs.waiting + jobs.running > 0) {
    return refuse(s, peer, remove.request,
                  {ErrorKind::overloaded, "the model has unfinished jobs; wait for them"});
  }
  auto files = s.find_model(remove.model)->files;
  if (const auto successor = s.successors.extract(remove.model)) {
    files.insert(files.end(), successor.mapped().files.begin(), successor.mapped().files.end());
  }
  // At once, so that no job is accepted for it in between.
  drop_spot_checks(s, remove.model);
  drop_recomputations(s, remove.model);
  s.demands.erase(remove.model);
  s.models.erase(remove.model);
  s.waiting.erase(remove.model);
  s.queues.erase(remove.model);
  s.totals.erase(remove.model);
  s.picture_sizes.erase(remove.model);
  for (auto& [id, worker] : s.workers) worker.model_speeds.erase(remove.model);
  s.tally.models.erase(remove.model);
  forget_last_answers(s);
  s.snapshot_due = s.status_due = s.plans_due = true;
  const auto build = [&s, model = remove.model]() -> std::optional<store::Batch> {
    if (s.find_model(model) != nullptr) return std::nullopt;  // deployed again
    store::Batch batch;
    batch.sync = true;
    batch.deletes = {model_key(model), successor_key(model), totals_key(model)};
    return batch;
  };
  s.persist_until_done(build, [&s, peer, remove, files] {
    collect_files(s, files);
    JsonText told;
    told.open('{').key("removed").add(remove.model.text).close('}');
    s.send(peer, protocol::Reply{remove.request, told.take()});
  });
}

bool is_available(const State& s, const protocol::ModelRecord& model) {
  return !model.plan.empty() && model.state != "failed" && !fits_nowhere(model) &&
         std::ranges::any_of(s.workers, [](const auto& worker) {
           return worker.second.online && worker.second.info.safe_zone;
         });
}

}  // namespace hyps::hub
