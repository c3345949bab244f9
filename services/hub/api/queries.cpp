#include "services/hub/api/queries.hpp"

#include <nlohmann/json.hpp>

#include "common/base/json_text.hpp"
#include "services/hub/api/api.hpp"
#include "services/hub/api/cameras.hpp"
#include "services/hub/api/home_assistant.hpp"
#include "services/hub/api/job_answers.hpp"
#include "services/hub/api/model_answers.hpp"
#include "services/hub/api/pictures.hpp"
#include "services/hub/api/profiles.hpp"
#include "services/hub/api/status.hpp"
#include "services/hub/api/worker_answers.hpp"
#include "services/hub/scheduler/objections.hpp"
#include "services/hub/storage/job_store.hpp"
#include "services/hub/storage/keys.hpp"

namespace hyps::hub {

using nlohmann::json;

namespace {

Error unknown(const Question& question) {
  return {ErrorKind::not_found, "no " + question.what + " is called '" + question.name + "'"};
}

void answer_of_job(const State& s, Io& io, const Question& question, const Replier& reply) {
  const JobId id(question.name);
  if (const Job* job = s.jobs.find(id)) {
    return reply(job_text(job->record(), true, hindrances(s, *job)));
  }
  if (!s.finished.contains(id)) return reply(unknown(question));
  read_job(s, io, id, [&s, reply](const Result<JobRecord>& job) {
    if (!job.ok()) return reply(job.error());
    reply(job_text(*job, s.finished.has_feature_maps(job->summary.id), {}));
  });
}

// What `what` lists; null: it asks for no list.
json list_json(const State& s, const Question& question) {
  const std::string& what = question.what;
  if (what == "jobs") return jobs_json(s, question);
  if (what == "failed_jobs") return jobs_json(s, {what, question.name, "failed", question.most});
  if (what == "partitions") return partitions_json(s, question.name);
  if (what == "votes") return votes_json(s);
  if (what == "hour") return hour_json(s);
  json list = json::array();
  if (what == "workers") {
    for (const auto& [id, worker] : s.workers) {
      if (!is_accelerator(worker)) list.push_back(worker_json(s, worker));
    }
    return {{"workers", list}};
  }
  if (what == "models") {
    for (const auto& [id, model] : s.models) list.push_back(short_model_json(s, model));
    return {{"models", list}};
  }
  return nullptr;
}

// Gateways name the revision that they already have.
json records_json(const Api& api, const std::string& known_revision) {
  json reply{{"home_assistant", sensor_settings(api.state.config)},
             {"home_assistant_births", api.home_assistant.births()},
             {"capabilities", protocol::hub_capabilities().names},
             {"machine", api.state.config.machine},
             {"max_image_bytes", api.state.config.max_image_bytes},
             {"event_pictures", api.state.config.store_event_pictures}};
  const std::string revision = digest_of(api.records.digest().hex() + dump(reply)).hex();
  if (revision == known_revision)
    return {{"revision", revision}, {"unix_ms", api.state.now.unix_ms}};
  reply["unix_ms"] = api.state.now.unix_ms;
  reply["own_cameras"] = api.home_assistant.own_cameras();
  reply["revision"] = revision;
  reply["records"] = api.records.all();
  return reply;
}

}  // namespace

void answer_question(const Api& api, const Question& question, const Replier& reply) {
  const State& s = api.state;
  if (question.what == "status") return reply(dump(status_json(api)));
  if (const json list = list_json(s, question); !list.is_null()) return reply(dump(list));
  if (question.what == "job") return answer_of_job(s, api.io, question, reply);
  if (question.what == "profile" || question.what == "samples") {
    return answer_of_profile(api.io, question, reply);
  }
  if (question.what == "events" || question.what == "visits") {
    return api.events.list(question, api.records, reply);
  }
  if (question.what == "counts") return reply(api.events.counts(question));
  if (question.what == "cameras") return reply(cameras_text(api));
  if (question.what == "incidents") return reply(api.incidents.text());
  if (question.what == "event_picture") return api.events.read_picture(question.name, reply);
  if (question.what == "scene") return api.events.read_scene(question.name, reply);
  if (question.what == "pictures") return answer_of_pictures(s, api.records, question, reply);
  if (question.what == "picture") return answer_of_picture(s, api.io, question, reply);
  if (question.what == "worker") {
    const Worker* worker = s.workers.find(WorkerId(question.name));
    return reply(worker == nullptr ? Result<std::string>(unknown(question))
                                   : dump(worker_json(s, *worker)));
  }
  if (question.what == "model") {
    const ModelName name(question.name);
    return reply(s.models.find(name) == nullptr ? Result<std::string>(unknown(question))
                                                : dump(model_json(s, name)));
  }
  reply(Error{ErrorKind::invalid,
              "ask for workers, models, jobs, failed_jobs, partitions, votes, hour, pictures, "
              "cameras, events, visits, counts, incidents, status, or one worker, profile, model, "
              "job, picture or event_picture by name"});
}

void on_query(const Api& api, const Peer& peer, const protocol::Query& query) {
  Io& io = api.io;
  if (query.what == "records") {
    return io.send(peer, protocol::Reply{query.request, dump(records_json(api, query.name))});
  }
  // Only clients that may send commands learn the names of logins.
  if (const std::string warning = api.backups.restore_warning(api.state.now.steady);
      query.what == "status" && !warning.empty()) {
    json status = status_json(api);
    status["advice"].push_back(warning);
    return io.send(peer, protocol::Reply{query.request, dump(status)});
  }
  answer_question(api, {query.what, query.name},
                  [&io, peer, request = query.request](const Result<std::string>& reply) {
                    if (reply.ok()) return io.send(peer, protocol::Reply{request, *reply});
                    // Clients ask for things that need not exist, such as a worker's profile.
                    const bool is_absent = reply.error().kind == ErrorKind::not_found;
                    io.refuse(peer, request, reply.error(),
                              is_absent ? Log::Level::debug : Log::Level::warn);
                  });
}

}  // namespace hyps::hub
