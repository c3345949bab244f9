#include "services/hub/api/queries.hpp"

#include <nlohmann/json.hpp>

#include "common/api/replies/story.hpp"
#include "common/base/json_text.hpp"
#include "services/hub/api/api.hpp"
#include "services/hub/api/cameras.hpp"
#include "services/hub/api/checkpoints.hpp"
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
#include "services/hub/storage/parked_jobs.hpp"

namespace hyps::hub {

using nlohmann::json;

namespace {

Error unknown(const Question& question) {
  return {ErrorKind::not_found, "no " + question.what + " is called '" + question.name + "'"};
}

void answer_of_job(const State& s, Io& io, const Question& question, const Replier& reply) {
  const JobId id(question.name);
  if (const Job* job = s.jobs.find(id)) {
    return reply(job_text(s, job->record(), hindrances(s, *job)));
  }
  if (!s.finished.contains(id)) {
    return find_parked_job(s, io, id, [&s, question, reply](const ParkedJob* job) {
      if (job == nullptr) return reply(unknown(question));
      reply(job_text(s, job->record, {"the jobs that were accepted before it"}));
    });
  }
  read_job(s, io, id, [&s, reply](const Result<JobRecord>& job) {
    if (!job.ok()) return reply(job.error());
    reply(job_text(s, *job, {}));
  });
}

std::vector<reply::Worker> workers_reply(const State& s) {
  std::vector<reply::Worker> list;
  for (const Worker& worker : s.workers.devices()) list.push_back(worker_reply(s, worker));
  return list;
}

std::vector<reply::Model> models_reply(const State& s) {
  std::vector<reply::Model> list;
  for (const auto& [id, model] : s.models) list.push_back(model_reply(s, model));
  return list;
}

reply::Overview overview_of(const Api& api) {
  constexpr std::size_t kRows = 5;
  const State& s = api.state;
  reply::Overview all{status_of(api), workers_reply(s), models_reply(s), copies_reply(s, "")};
  for (const char* state : {"running", "failed", "done"})
    std::ranges::move(jobs_reply(s, {"jobs", "", state, kRows}), std::back_inserter(all.jobs));
  all.incidents = api.incidents.latest(kRows);
  all.verdicts = reply::notable_verdicts(votes_reply(s).verdicts);
  all.results_per_second = s.finished.recent().last_seconds(s.now.steady);
  return all;
}

// Gateways name the revision that they already have.
json records_json(const Api& api, const std::string& known_revision) {
  json reply{{"home_assistant", sensor_settings(api.state.config)},
             {"home_assistant_births", api.home_assistant.births()},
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
  const std::string& name = question.name;
  const Worker* worker = s.workers.find(WorkerId(name));
  const bool is_model = s.models.find(ModelName(name)) != nullptr;
  const std::map<std::string_view, std::function<void()>> queries{
      {"status", [&] { reply(dump(status_of(api))); }},
      {"workers", [&] { reply(list_text(workers_reply(s))); }},
      {"worker",
       [&] { worker ? reply(dump(worker_reply(s, *worker))) : reply(unknown(question)); }},
      {"profile", [&] { answer_of_profile(api.io, question, reply); }},
      {"samples", [&] { answer_of_profile(api.io, question, reply); }},
      {"votes", [&] { reply(dump(votes_reply(s))); }},
      {"models", [&] { reply(list_text(models_reply(s))); }},
      {"model",
       [&] {
         is_model ? reply(model_text(s, ModelName(name), question.is_from_operator))
                  : reply(unknown(question));
       }},
      {"partitions", [&] { reply(list_text(copies_reply(s, name))); }},
      {"jobs", [&] { reply(list_text(jobs_reply(s, question))); }},
      {"failed_jobs",
       [&] {
         reply(list_text(jobs_reply(s, {"jobs", name, "failed", question.most})));
       }},
      {reply::Job::kInDoubt, [&] { reply(list_text(jobs_in_doubt(s, name))); }},
      {"job", [&] { answer_of_job(s, api.io, question, reply); }},
      {"checkpoints", [&] { list_checkpoints(s, api.io, question, reply); }},
      {"checkpoint", [&] { answer_of_checkpoint(s, api.io, question, reply); }},
      {"channels", [&] { answer_of_checkpoint(s, api.io, question, reply); }},
      {"overview", [&] { reply(dump(overview_of(api))); }},
      {"hour", [&] { reply(hour_text(s)); }},
      {"pictures", [&] { answer_of_pictures(s, api.records, question, reply); }},
      {"picture", [&] { answer_of_picture(s, api.io, question, reply); }},
      {"cameras", [&] { reply(cameras_text(api)); }},
      {"events", [&] { api.events.list(question, api.records, reply); }},
      {"visits", [&] { api.events.list(question, api.records, reply); }},
      {"counts", [&] { reply(api.events.counts(question)); }},
      {"event_picture", [&] { api.events.read_picture(name, reply); }},
      {"scene", [&] { api.events.read_scene(name, reply); }},
      {"incidents", [&] { reply(api.incidents.text()); }}};
  if (queries.contains(question.what)) return queries.at(question.what)();
  reply(Error{ErrorKind::invalid,
              "ask for workers, models, jobs, failed_jobs, jobs_in_doubt, partitions, votes, hour, "
              "pictures, "
              "cameras, events, visits, counts, incidents, status, or one worker, profile, model, "
              "job, checkpoints, picture or event_picture by name"});
}

void on_query(Api& api, const Peer& peer, const protocol::Query& query) {
  Io& io = api.io;
  if (query.what == reply::Still::kQuery)
    return io.send(peer, protocol::Reply{query.request, api.stills.next(query.name)});
  if (query.what == protocol::kDeleteVisits)
    return api.events.delete_visits(peer, query, api.records.cameras());
  if (query.what == "notifications")
    return io.send(peer, protocol::Reply{query.request, api.events.next_notification(query.name)});
  if (query.what == "records") {
    return io.send(peer, protocol::Reply{query.request, dump(records_json(api, query.name))});
  }
  // Only clients that may send commands learn the names of logins.
  if (const std::string warning = api.backups.restore_warning(api.state.now.steady);
      query.what == "status" && !warning.empty()) {
    reply::ClusterStatus status = status_of(api);
    status.advice.push_back(warning);
    return io.send(peer, protocol::Reply{query.request, dump(status)});
  }
  answer_question(api, {.what = query.what, .name = query.name, .is_from_operator = true},
                  [&io, peer, request = query.request](const Result<std::string>& reply) {
                    if (reply.ok()) return io.send(peer, protocol::Reply{request, *reply});
                    // Clients ask for things that need not exist, such as a worker's profile.
                    const bool is_absent = reply.error().kind == ErrorKind::not_found;
                    io.refuse(peer, request, reply.error(),
                              is_absent ? Log::Level::debug : Log::Level::warn);
                  });
}

}  // namespace hyps::hub
