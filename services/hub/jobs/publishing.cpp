#include "services/hub/jobs/publishing.hpp"

#include <map>

#include "common/messaging/access.hpp"
#include "common/messaging/topics.hpp"
#include "services/hub/storage/keys.hpp"

namespace hyps::hub {

bool is_answer_topic(const Config& config, const std::string& topic) {
  constexpr std::size_t kMaxTopicBytes = 512;
  if (topic.empty() || topic.size() > kMaxTopicBytes) return false;
  if (topic.find_first_of(std::string("+#\0", 3)) != std::string::npos) return false;
  if (topic.front() == '$') return false;
  // The access list gives Home Assistant the default prefix, whatever the hub is configured with.
  for (const std::string& prefix : {std::string("homeassistant"), config.home_assistant}) {
    if (!prefix.empty() && (topic + "/").starts_with(prefix + "/")) return false;
  }
  return !bus::belongs_to_cluster(topic);
}

void publish_answer(State& s, const JobId& job, const ModelName& model, const std::string& answer,
                    const Asker& asker) {
  std::string topic =
      asker.response_topic.empty() ? bus::output_topic(model) : asker.response_topic;
  s.finished.begin_message(job);
  Publish message{std::move(topic), answer, false, asker.correlation, job};
  const Finished* finished = s.finished.find(job);
  message.may_wait = finished != nullptr && finished->summary.state == JobState::superseded;
  s.io.emit(std::move(message));
}

void publish_to_all(State& s, const JobId& id) {
  s.finished.mark_published(id);
  const Finished& job = s.finished.at(id);
  Asker anybody;
  for (const Asker& asker : job.askers) {
    if (asker.response_topic.empty()) anybody = asker;
  }
  publish_answer(s, id, job.summary.model, job.answer, anybody);
  for (const Asker& asker : job.askers) {
    // A job that an earlier release accepted may name a topic that is reserved now.
    if (!is_answer_topic(s.config, asker.response_topic)) continue;
    publish_answer(s, id, job.summary.model, job.answer, asker);
  }
}

void publish_pending(State& s) {
  std::multimap<std::uint64_t, JobId> unpublished;  // Results must keep their order.
  for (const JobId& id : s.finished.unannounced()) {
    const Finished& job = s.finished.at(id);
    if (!job.published) unpublished.emplace(job.summary.ended, id);
  }
  for (const auto& [sequence, id] : unpublished) publish_to_all(s, id);
}

void announce(State& s) {
  if (!s.io.is_connected()) return;
  publish_pending(s);
  std::vector<std::string> markers;
  for (const JobId& id : s.finished.take_announced()) markers.push_back(unannounced_key(id));
  if (markers.empty()) return;
  s.due.prune = true;
  // Should this write be lost, the answers are published once more after a restart.
  s.io.erase(std::move(markers));
}

}  // namespace hyps::hub
