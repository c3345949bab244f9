#include "services/cli/cluster/interview.hpp"

#include <chrono>
#include <filesystem>
#include <utility>

#include "common/base/json.hpp"
#include "services/cli/models/pictures.hpp"
#include "services/cli/output/progress.hpp"

namespace hyps::cli {

namespace {

using Clock = std::chrono::steady_clock;
constexpr std::size_t kBytesInFlight = 64U << 20U;  // they are kept until they are answered
constexpr int kRepeatS = 5;

}  // namespace

Result<Interview::Answers> Interview::run(Frames& frames, int timeout_s) {
  Progress progress("inferring");

  auto deadline = Clock::now() + std::chrono::seconds(timeout_s);
  int connections = client_.connections();
  while (Clock::now() < deadline) {
    for (std::size_t room = room_now(); room > 0 && !has_read_all_; --room) {
      if (bytes_open() >= kBytesInFlight) break;
      HYPS_TRY(const bool is_on_its_way, ask(frames));
      if (!is_on_its_way) break;
    }
    if (has_read_all_ && open_.empty()) break;
    const auto answer = client_.next_message(Milliseconds(1000));
    if (answer && take(*answer)) deadline = Clock::now() + std::chrono::seconds(timeout_s);
    HYPS_CHECK(client_.check_access(ModelName(manner_.model)));
    const bool was_lost = client_.connections() != connections;
    if (was_lost || (!answer && ++silent_s_ % kRepeatS == 0)) {
      connections = client_.connections();
      HYPS_CHECK(ask_again(was_lost));
    }
    progress.show(answers_.size(), frames.expected_count());
  }
  return answers_;
}

std::map<std::string, std::string> Interview::unanswered() const {
  std::map<std::string, std::string> jobs;
  for (const auto& [job, question] : open_) jobs.emplace(question.image, job);
  return jobs;
}

std::size_t Interview::room_now() const {
  if (manner_.batch > 0) return open_.empty() ? manner_.batch : 0;
  return kInFlight - open_.size();
}

std::size_t Interview::bytes_open() const {
  std::size_t bytes = 0;
  for (const auto& [job, question] : open_) bytes += question.payload.size();
  return bytes;
}

Result<bool> Interview::ask(Frames& frames) {
  if (!next_) {
    auto frame = frames.next();
    has_read_all_ = !frame;
    if (has_read_all_) return false;
    const std::string key = std::to_string(names_.size());
    const std::string& image = names_.emplace_back(frame->name);
    auto& payload = frame->data;
    if (!payload) {
      answers_.emplace(key,
                       nlohmann::json{{"state", "not sent"}, {"error", payload.error().message}});
      return true;
    }
    next_ = Question{key, std::filesystem::path(image).filename().string(), random_name(),
                     std::move(*payload)};
  }
  HYPS_TRY(const bool is_on_its_way, publish(*next_));
  if (!is_on_its_way) return false;
  open_.emplace(next_->job, *next_);
  next_.reset();
  return true;
}

Status Interview::ask_again(bool all) {
  for (const auto& [job, question] : open_) {
    if (!all) {
      const auto known = client_.query("job", job, Milliseconds(1000));
      if (!known && known.error().kind == ErrorKind::disconnected) break;
      const std::string state = known ? known->value("state", "") : "";
      if (state == "waiting" || state == "running") continue;
    }
    HYPS_TRY(const bool is_on_its_way, publish(question));
    if (!is_on_its_way) break;
  }
  return {};
}

Result<bool> Interview::publish(const Question& question) {
  Client::Properties properties;
  if (!manner_.durability.empty()) properties.emplace_back("durability", manner_.durability);
  if (manner_.keep_outputs) properties.emplace_back("outputs", "keep");
  return client_.submit({JobId(question.job),
                         ModelName(manner_.model),
                         manner_.source,
                         manner_.keep,
                         {},
                         question.payload,
                         question.name},
                        properties);
}

bool Interview::take(const bus::Message& message) {
  auto json = parse_json_or_discard(message.payload.text());
  const auto question = open_.find(message.correlation);
  if (json.is_discarded() || question == open_.end()) return false;
  answers_.emplace(question->second.image, std::move(json));
  open_.erase(question);
  return true;
}

}  // namespace hyps::cli
