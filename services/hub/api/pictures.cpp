#include "services/hub/api/pictures.hpp"

#include <nlohmann/json.hpp>
#include <string_view>
#include <utility>

#include "common/base/encoding.hpp"
#include "common/base/json.hpp"
#include "common/base/json_text.hpp"
#include "services/hub/api/cameras.hpp"
#include "services/hub/api/job_answers.hpp"
#include "services/hub/storage/job_store.hpp"

namespace hyps::hub {

using nlohmann::json;

namespace {

Status check_allowed(const State& s) {
  if (s.config.show_pictures) return {};
  return Error{ErrorKind::unsupported,
               "thumbnails are disabled; set show_pictures on the hub to enable them"};
}

void make_small(Io& io, const Replier& reply, const json& answer, const Result<Blob>& picture,
                std::size_t pixels) {
  if (!picture.ok()) return reply(picture.error());
  if (io.is_shrinking()) {
    return reply(Error{ErrorKind::overloaded, "another thumbnail is being created; try again"});
  }
  json shown = json::object();
  for (const char* key : {"job", "model", "source", "latency_ms", "picture", "top", "detections",
                          "segments", "possibly_cut", "text", "score"}) {
    if (const auto value = answer.find(key); value != answer.end()) shown[key] = *value;
  }
  io.shrink(*picture, pixels, [reply, shown = std::move(shown)](const Result<std::string>& jpeg) {
    if (!jpeg.ok()) return reply(jpeg.error());
    json whole = shown;
    whole["jpeg"] = to_base64(*jpeg);
    reply(dump(whole));
  });
}

}  // namespace

void answer_of_pictures(const State& s, const ClientRecords& records, const Question& question,
                        const Replier& reply) {
  if (const Status allowed = check_allowed(s); !allowed.ok()) return reply(allowed.error());
  std::set<Line> seen;
  json list = json::array();
  const auto& kept = s.finished.kept(JobState::done).with_feature_maps;
  for (auto at = kept.rbegin(); at != kept.rend(); ++at) {
    const JobSummary& job = s.finished.at(at->second).summary;
    if (!question.name.empty() && job.model.text != question.name) continue;
    if (seen.emplace(job.model, job.source).second && !is_without_camera(records, job))
      list.push_back(job_reply(s, job));
  }
  reply(dump({{"pictures", list}}));
}

void answer_of_picture(const State& s, Io& io, const Question& question, const Replier& reply) {
  if (const Status allowed = check_allowed(s); !allowed.ok()) return reply(allowed.error());
  const JobId id(question.name);
  const auto* finished = s.finished.find(id);
  if (finished == nullptr || finished->summary.state != JobState::done ||
      !finished->has_feature_maps) {
    return reply(Error{ErrorKind::not_found,
                       "no image of job '" + question.name + "' is kept (keep_feature_maps)"});
  }
  read_job(s, io, id, [&s, &io, id, reply, pixels = question.pixels](const Result<JobRecord>& job) {
    if (!job.ok()) return reply(job.error());
    const json answer = parse_json_or_discard(job->answer);
    read_tensor(s, io, id, partition::kImageTensor,
                [&io, reply, answer, pixels](const Result<Blob>& picture) {
                  make_small(io, reply, answer, picture, pixels);
                });
  });
}

}  // namespace hyps::hub
