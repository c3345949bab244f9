#include "services/hub/clients/queries.hpp"

#include <nlohmann/json.hpp>

#include "common/protocol/messages.hpp"
#include "services/hub/clients/client_records.hpp"
#include "services/hub/clients/hour.hpp"
#include "services/hub/clients/job_answers.hpp"
#include "services/hub/clients/model_answers.hpp"
#include "services/hub/clients/pictures.hpp"
#include "services/hub/clients/status.hpp"
#include "services/hub/clients/worker_answers.hpp"
#include "services/hub/jobs/jobs.hpp"
#include "services/hub/models/models.hpp"
#include "services/hub/records/keys.hpp"
#include "services/hub/tasks/objections.hpp"
#include "services/hub/votes/spot_checks.hpp"
#include "services/hub/workers/profiles.hpp"

namespace hyps::hub {

using nlohmann::json;

namespace {

Error unknown(const Question& question) {
  return {ErrorKind::not_found, "no " + question.what + " is called '" + question.name + "'"};
}

void answer_of_job(State& s, const Question& question, const Replier& reply) {
  const JobId id(question.name);
  if (const Job* job = s.find_job(id)) {
    return reply(dump(job_json(*job, true, hindrances(s, *job))));
  }
  if (!s.finished.contains(id)) return reply(unknown(question));
  s.read(job_key(id), [&s, reply](const Result<Blob>& record) {
    const Result<Job> job = record.ok() ? decode_job(*record) : Result<Job>(record.error());
    if (!job.ok()) return reply(job.error());
    const auto finished = s.finished.find(job->summary.id);
    const bool input_kept = finished != s.finished.end() && finished->second.has_feature_maps;
    reply(dump(job_json(*job, input_kept, {})));
  });
}

// What `what` lists; null: it asks for no list.
json list_json(const State& s, const Question& question) {
  const std::string& what = question.what;
  if (what == "jobs") return jobs_json(s, question);
  if (what == "failed_jobs") return jobs_json(s, {what, question.name, "failed", question.most});
  if (what == "partitions") return partitions_json(s, question.name);
  if (what == "votes") return votes_json(s);
  if (what == "status") return status_json(s);
  if (what == "hour") return hour_json(s);
  json list = json::array();
  if (what == "workers") {
    for (const auto& [id, worker] : s.workers) list.push_back(worker_json(s, worker));
    return {{"workers", list}};
  }
  if (what == "models") {
    for (const auto& [id, model] : s.models) list.push_back(short_model_json(s, model));
    return {{"models", list}};
  }
  return nullptr;
}

}  // namespace

void answer_question(State& s, const Question& question, const Replier& reply) {
  if (const json list = list_json(s, question); !list.is_null()) return reply(dump(list));
  if (question.what == "job") return answer_of_job(s, question, reply);
  if (question.what == "profile" || question.what == "samples") {
    return answer_of_profile(s, question, reply);
  }
  if (question.what == "pictures") return answer_of_pictures(s, question, reply);
  if (question.what == "picture") return answer_of_picture(s, question, reply);
  if (question.what == "worker") {
    const Worker* worker = s.find_worker(WorkerId(question.name));
    return reply(worker == nullptr ? Result<std::string>(unknown(question))
                                   : dump(worker_json(s, *worker)));
  }
  if (question.what == "model") {
    const ModelName name(question.name);
    return reply(s.find_model(name) == nullptr ? Result<std::string>(unknown(question))
                                               : dump(model_json(s, name)));
  }
  reply(Error{ErrorKind::invalid,
              "ask for workers, models, jobs, failed_jobs, partitions, votes, hour, pictures, "
              "status, or one worker, profile, model, job or picture by name"});
}

void on_query(State& s, const Peer& peer, const protocol::Query& query) {
  if (query.what == "records") {
    return s.send(peer, protocol::Reply{query.request, client_records_text(s)});
  }
  answer_question(s, {query.what, query.name},
                  [&s, peer, request = query.request](const Result<std::string>& reply) {
                    if (!reply.ok()) return refuse(s, peer, request, reply.error());
                    s.send(peer, protocol::Reply{request, *reply});
                  });
}

}  // namespace hyps::hub
