#include "services/hub/models/models.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "common/base/json_text.hpp"
#include "common/cluster/messaging/topics.hpp"
#include "common/cluster/protocol/large_models.hpp"
#include "common/cluster/protocol/linked_files.hpp"
#include "services/hub/files/files.hpp"
#include "services/hub/models/links.hpp"
#include "services/hub/models/successors.hpp"
#include "services/hub/storage/keys.hpp"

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

void on_deployed(State& s, Place place, const protocol::ModelRecord& record) {
  collect_files(s, s.models.put(place, record));
  if (record.options.keep_newest) s.models.demand(record.name).assume_streaming(s.now.steady);
  s.io.log(Log::Level::info, "model.deployed", {{"model", record.name.text}});
  s.due.snapshot = s.due.status = s.due.plans = true;
}

std::vector<protocol::FileRef> own_files(std::vector<protocol::FileRef> files) {
  std::erase_if(files, [](const auto& file) { return protocol::is_linked(file.name); });
  return files;
}

// The model's files with its second models as they are now, or the reason why it cannot have those.
Result<std::vector<protocol::FileRef>> relinked_files(const State& s,
                                                      const protocol::ModelRecord& model,
                                                      const std::vector<protocol::FileRef>& old) {
  HYPS_TRY(auto files, with_linked_files(s, old, model.options));
  if (files == old) return files;
  HYPS_CHECK(check_links(s, model.name, model.options, !model.wanted_replication.empty()));
  HYPS_CHECK(check_files(s, files));
  return files;
}

// What runs is wanted after all.
void drop_successor(State& s, const ModelName& name, const Io::OnStatus& done) {
  store::Batch batch;
  batch.sync = true;
  batch.deletes = {successor_key(name)};
  s.io.persist(std::move(batch), [&s, name, done](const Status& status) {
    if (status.ok()) collect_files(s, s.models.remove_successor(name));
    s.due.snapshot = s.due.status = s.due.plans = true;
    done(status);
  });
}

}  // namespace

Status check_files(const State& s, const std::vector<protocol::FileRef>& files) {
  std::set<std::string> names;
  for (const auto& file : files) {
    if (!is_valid_name(file.name) || !names.insert(file.name).second) {
      return Error{ErrorKind::invalid,
                   "'" + file.name + "' is not a valid file name, or is given twice"};
    }
  }
  if (files.size() > protocol::kMaxModelFiles) {
    return Error{ErrorKind::invalid, fmt::format("more than {} files", protocol::kMaxModelFiles)};
  }
  if (const auto* missing = s.files.first_missing(files)) {
    return Error{ErrorKind::not_found,
                 "the file " + missing->name + " is missing or incomplete; upload it first"};
  }
  return {};
}

void update_demands(State& s) {
  if (s.config.help_after_ms == 0) return;
  std::map<ModelName, std::int64_t> closing;  // These wait for the disk, and not for a worker.
  for (const auto& [place, job] : s.jobs.active()) {
    if (job.is(JobState::closing) && !is_internal(job.summary())) ++closing[job.model()];
  }
  for (const auto& [name, model] : s.models) {
    const std::int64_t jobs = s.jobs.count(name).total() + s.offers[name].offers() - closing[name];
    const bool has_backlog = model.state == ModelState::ready && jobs > 1;
    Demand& demand = s.models.demand(name);
    if (!demand.update(has_backlog, Milliseconds(s.config.help_after_ms), s.now.steady)) continue;
    s.due.snapshot = true;
    s.io.log(Log::Level::info, demand.is_streaming() ? "stream.started" : "stream.ended",
             {{"model", name.text}});
  }
}

void on_deploy(State& s, protocol::Deploy deploy, const Io::OnStatus& done) {
  const protocol::ModelOptions& options = deploy.options;
  if (const Status status = check_links(s, deploy.model, options, !deploy.replication.empty());
      !status)
    return done(status);
  auto files = with_linked_files(s, std::move(deploy.files), options);
  if (!files) return done(files.error());
  deploy.files = std::move(*files);
  if (const Status status = check_deploy(s, deploy); !status.ok()) return done(status);
  const auto is_same = [&](const protocol::ModelRecord& known) {
    return known.files == deploy.files && known.options == options &&
           known.wanted_plan_json == deploy.plan_json &&
           known.wanted_replication == deploy.replication &&
           known.wanted_objective == deploy.objective && known.state != ModelState::failed;
  };
  const auto* model = s.models.find(deploy.model);
  if (model != nullptr && is_same(last_deployed(s, *model))) return done({});
  if (model != nullptr && is_same(*model)) return drop_successor(s, deploy.model, done);
  protocol::ModelRecord record;
  record.name = deploy.model;
  record.files = deploy.files;
  record.options = options;
  record.wanted_plan_json = deploy.plan_json;
  record.wanted_replication = deploy.replication;
  record.wanted_objective = deploy.objective;
  record.state = ModelState::waiting;
  record.waits_for = protocol::ModelWait::plan;
  record.problem = "waits for a manager to plan it";
  const Place place = place_of_next(s, record.name);
  s.models.begin_deployment();
  s.io.persist(batch_of(place, record), [&s, place, record, done](const Status& status) {
    s.models.end_deployment();
    // The model may have been removed meanwhile, which deletes this record too.
    const bool has_place = place == Place::model || s.models.contains(record.name);
    if (status.ok() && has_place) on_deployed(s, place, record);
    done(status);
  });
}

std::string link_problem(const State& s, const protocol::ModelRecord& model) {
  if (model.options.then.empty() || model.state == ModelState::failed) return {};
  const auto files = relinked_files(s, model, model.files);
  return files ? "" : "it keeps an earlier version of a second model: " + files.error().message;
}

void follow_second_models(State& s) {
  // A deployment that is being written must not be overtaken by its predecessor.
  if (s.models.is_deploying()) return;
  for (const auto& [name, model] : s.models) {
    const protocol::ModelRecord* record = &last_deployed(s, model);
    if (record->options.then.empty() && model.options.then.empty()) continue;
    const auto* old = &record->files;
    // A revision that has failed gets another try with other second models, if its files remain.
    if (old->empty()) old = &s.models.usage(name).deployed_files;
    if (record->files.empty() && (old->empty() || !check_files(s, own_files(*old)))) {
      record = &model;
      old = &model.files;
    }
    if (record->options.then.empty()) continue;
    const auto files = relinked_files(s, *record, *old);
    if (!files || *files == *old) continue;
    const protocol::Deploy again{
        0, name, *files, {}, record->wanted_replication, record->wanted_objective, record->options};
    s.io.log(Log::Level::info, "model.relinked", {{"model", name.text}});
    return on_deploy(s, again, [](const Status&) {});
  }
}

void on_remove(State& s, SpotChecker& spot_checker, OutputServer& outputs, const Peer& peer,
               const protocol::Remove& remove) {
  if (s.models.find(remove.model) == nullptr) {
    return s.io.refuse(peer, remove.request,
                       {ErrorKind::not_found, "no model is called '" + remove.model.text + "'"});
  }
  if (const Status unused = check_unused(s, remove.model); !unused) {
    return s.io.refuse(peer, remove.request, unused.error());
  }
  if (s.jobs.count(remove.model).total() > 0) {
    return s.io.refuse(peer, remove.request,
                       {ErrorKind::overloaded, "the model has unfinished jobs; wait for them"});
  }
  // At once, so that no job is accepted for it in between.
  spot_checker.drop(remove.model);
  outputs.drop_recomputations(remove.model);
  const auto files = s.models.remove(remove.model);
  s.jobs.remove_queue(remove.model);
  s.workers.forget_model(remove.model);
  s.tally.models.erase(remove.model);
  s.due.snapshot = s.due.status = s.due.plans = true;
  const auto build = [&s, model = remove.model]() -> std::optional<store::Batch> {
    if (s.models.find(model) != nullptr) return std::nullopt;  // deployed again
    store::Batch batch;
    batch.sync = true;
    batch.deletes = {model_key(model), successor_key(model), totals_key(model)};
    return batch;
  };
  s.io.persist_until_done(build, [&s, peer, remove, files] {
    collect_files(s, files);
    JsonText told;
    told.open('{').key("removed").add(remove.model.text).close('}');
    s.io.send(peer, protocol::Reply{remove.request, told.take()});
  });
}

bool is_available(const State& s, const protocol::ModelRecord& model) {
  return !model.plan.empty() && model.state != ModelState::failed && !fits_nowhere(model) &&
         std::any_of(s.workers.begin(), s.workers.end(), [](const auto& worker) {
           return worker.second.online && worker.second.info.safe_zone;
         });
}

}  // namespace hyps::hub
