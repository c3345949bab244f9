#include "services/hub/models/models.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "common/base/json_text.hpp"
#include "common/cluster/messaging/topics.hpp"
#include "common/cluster/protocol/large_models.hpp"
#include "common/cluster/protocol/linked_files.hpp"
#include "common/plan/planning/wanted_replication.hpp"
#include "services/hub/files/files.hpp"
#include "services/hub/models/links.hpp"
#include "services/hub/models/successors.hpp"
#include "services/hub/models/versions.hpp"
#include "services/hub/storage/keys.hpp"

namespace hyps::hub {

namespace {

// The hub decides by the message's copy of model.json, and second models get the file itself.
Result<protocol::ModelSpec> spec_of(const protocol::Deploy& deploy) {
  const auto file = std::ranges::find(deploy.files, protocol::kSpecFile, &protocol::FileRef::name);
  if (file == deploy.files.end() ? !deploy.spec.empty() : *file != protocol::spec_file(deploy.spec))
    return invalid("the deployment's settings differ from its file model.json");
  return protocol::decode_spec(deploy.spec);
}

Status check_deploy(const State& s, const protocol::ModelRecord& deploy) {
  if (!is_valid_name(deploy.name.text) || bus::is_reserved(deploy.name)) {
    return Error{
        ErrorKind::invalid,
        "'" + deploy.name.text +
            "' cannot be a model's name: use 1 to 64 of A-Z a-z 0-9 . _ -, and no reserved word"};
  }
  if (!s.models.contains(deploy.name) &&
      static_cast<std::int64_t>(s.models.size()) >= s.config.max_models) {
    return Error{ErrorKind::overloaded, "the max_models limit is reached; remove a model first"};
  }
  if (!has_file(deploy.files, "model.onnx"))
    return Error{ErrorKind::invalid, "there is no file model.onnx"};
  HYPS_CHECK(check_files(s, deploy.files));
  HYPS_CHECK(planning::wanted_replication(deploy.spec));
  HYPS_CHECK(partition::objective_named(deploy.spec.first_objective()));
  if (deploy.spec.plan_json.empty()) return {};
  HYPS_TRY(const partition::Plan plan, partition::plan_from_json(deploy.spec.plan_json));
  return partition::check(plan);
}

void on_deployed(State& s, Place place, const protocol::ModelRecord& record) {
  collect_files(s, s.models.put(place, record));
  s.managers.phases.erase(record.name);
  if (record.spec.keeps_newest()) s.models.demand(record.name).assume_streaming(s.now.steady);
  s.io.log(Log::Level::info, "model.deployed", {{"model", record.name.text}});
  s.due.snapshot = s.due.status = s.due.plans = true;
}

// The model's files with its second models as they are now, or the reason why it cannot have those.
Result<std::vector<protocol::FileRef>> relinked_files(const State& s,
                                                      const protocol::ModelRecord& model,
                                                      const std::vector<protocol::FileRef>& old) {
  HYPS_TRY(auto files, with_linked_files(s, old, model.spec));
  if (files == old) return files;
  HYPS_CHECK(check_links(s, model.name, model.spec));
  HYPS_CHECK(check_files(s, files));
  return files;
}

// Deploying a known revision changes only its origin. If it serves, its successor is dropped.
void keep_revision(State& s, const protocol::ModelRecord& wanted, bool drops_successor,
                   const Io::OnStatus& done) {
  store::Batch batch;
  batch.sync = true;
  if (drops_successor) batch.deletes = {successor_key(wanted.name)};
  const auto with_origin = [&s, wanted] {
    std::map<Place, protocol::ModelRecord> changed;
    for (const Place place : {Place::model, Place::successor}) {
      const auto* known = s.models.find(place, wanted.name);
      if (known != nullptr && is_same_revision(*known, wanted) && !wanted.origin.empty() &&
          known->origin != wanted.origin)
        (changed[place] = *known).origin = wanted.origin;
    }
    return changed;
  };
  for (const auto& [place, record] : with_origin())
    batch.puts.push_back(batch_of(place, record).puts.front());
  if (batch.empty()) return done({});
  s.io.persist(std::move(batch), [=, &s, name = wanted.name](const Status& status) {
    if (!status.ok()) return done(status);
    if (drops_successor) collect_files(s, s.models.remove_successor(name));
    for (const auto& [place, record] : with_origin()) s.models.put(place, record);
    s.due.snapshot = s.due.status = s.due.plans = true;
    done(status);
  });
}

// Uses the record's name, files, settings and origin.
void deploy_model(State& s, protocol::ModelRecord record, const Io::OnStatus& done) {
  if (const Status status = check_links(s, record.name, record.spec); !status) return done(status);
  auto files = with_linked_files(s, std::move(record.files), record.spec);
  if (!files) return done(files.error());
  record.files = std::move(*files);
  if (const Status status = check_deploy(s, record); !status.ok()) return done(status);
  const auto is_same = [&](const protocol::ModelRecord& known) {
    return is_same_revision(known, record) && known.state != ModelState::failed;
  };
  if (const auto* model = s.models.find(record.name)) {
    const bool is_last = is_same(last_deployed(s, *model));
    if (is_last || is_same(*model)) return keep_revision(s, record, !is_last, done);
    const protocol::EarlierVersion* previous = previous_version(*model);
    if (previous != nullptr && previous->files == record.files &&
        previous->revision != revision_name(record))
      record.former_revision = previous->revision;
    if (place_of_next(s, record.name) == Place::model) record.earlier = model->earlier;
  }
  record.deployed_unix_ms = s.now.unix_ms;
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

void on_deploy(State& s, const protocol::Deploy& deploy, const Io::OnStatus& done) {
  const auto spec = spec_of(deploy);
  if (!spec) return done(spec.error());
  deploy_model(
      s, {.name = deploy.model, .files = deploy.files, .spec = *spec, .origin = deploy.origin},
      done);
}

void on_roll_back(State& s, const ModelName& name, const std::string& revision,
                  const Io::OnStatus& done) {
  const protocol::ModelRecord* model = s.models.find(name);
  if (model == nullptr)
    return done(Error{ErrorKind::not_found, "no model is called '" + name.text + "'"});
  if (revision == revision_name(*model)) return keep_revision(s, *model, true, done);
  const protocol::EarlierVersion* previous = previous_version(*model);
  if (previous == nullptr || previous->revision != revision) {
    return done(Error{ErrorKind::not_found, "the hub no longer has that version of " + name.text});
  }
  if (const auto* missing = s.files.first_missing(own_files(previous->files))) {
    return done(Error{ErrorKind::corrupt, "the previous version's " + missing->name +
                                              " is damaged; deploy that version from its files"});
  }
  deploy_model(
      s,
      {.name = name, .files = previous->files, .spec = previous->spec, .origin = previous->origin},
      done);
}

bool awaits_second_model(const State& s, const protocol::ModelRecord& model) {
  const protocol::ModelRecord& last = last_deployed(s, model);
  if (model.spec.then.empty() || last.state == ModelState::failed || fits_nowhere(last))
    return false;
  const auto files = relinked_files(s, model, model.files);
  return files && *files != model.files;
}

std::string link_problem(const State& s, const protocol::ModelRecord& model) {
  if (model.spec.then.empty() || model.state == ModelState::failed) return {};
  const auto files = relinked_files(s, model, model.files);
  return files ? "" : "it keeps an earlier version of a second model: " + files.error().message;
}

void follow_second_models(State& s) {
  // A deployment that is being written must not be overtaken by its predecessor.
  if (s.models.is_deploying()) return;
  for (const auto& [name, model] : s.models) {
    const protocol::ModelRecord* record = &last_deployed(s, model);
    if (record->spec.then.empty() && model.spec.then.empty()) continue;
    const auto* old = &record->files;
    // A revision that has failed gets another try with other second models, if its files remain.
    if (old->empty()) old = &s.models.usage(name).deployed_files;
    if (record->files.empty() && (old->empty() || !check_files(s, own_files(*old)))) {
      record = &model;
      old = &model.files;
    }
    if (record->spec.then.empty()) continue;
    const auto files = relinked_files(s, *record, *old);
    if (!files || *files == *old) continue;
    s.io.log(Log::Level::info, "model.relinked", {{"model", name.text}});
    return deploy_model(
        s, {.name = name, .files = *files, .spec = record->spec, .origin = record->origin},
        [](const Status&) {});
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
