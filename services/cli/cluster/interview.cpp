#include "services/cli/cluster/interview.hpp"

#include <chrono>
#include <filesystem>
#include <utility>

#include "common/api/replies/replies.hpp"
#include "common/base/json.hpp"
#include "common/base/printable.hpp"
#include "services/cli/local/deferred_signal.hpp"
#include "services/cli/models/pictures.hpp"

namespace hyps::cli {

namespace {

using Clock = std::chrono::steady_clock;
constexpr std::size_t kBytesInFlight = 64U << 20U;  // they are kept until they are answered
constexpr int kRepeatS = 5;

bool is_refused_for_room(const nlohmann::json& json) {
  const auto outcome = reply::read<reply::Outcome>(json);
  return outcome && (outcome->error_code == protocol::FailureCode::queue_full ||
                     outcome->error_code == protocol::FailureCode::broker_full);
}

}  // namespace

Status Interview::run(Frames& frames, int timeout_s) {
  progress_at_ = Clock::now();
  // A restart of the broker or the hub may lose the images that are on their way.
  const auto count_restarts = [this] { return client_.connections() + client_.record_changes(); };
  int restarts = count_restarts();
  while (silence() < std::chrono::seconds(timeout_s) && !DeferredSignal::has_arrived()) {
    const bool was_idle = open_.empty() && !next_;
    for (std::size_t room = room_now(); room > 0 && !has_read_all_; --room) {
      if (bytes_open() >= kBytesInFlight) break;
      HYPS_TRY(const bool is_on_its_way, ask(frames));
      if (!is_on_its_way) break;
    }
    HYPS_CHECK(listener_.tick());
    if (is_complete()) break;
    if (was_idle) progress_at_ = Clock::now();
    if (open_.empty() && !next_) continue;
    const auto answer = client_.next_message(Milliseconds(1000));
    HYPS_TRY(const bool is_new, answer ? take(*answer) : false);
    if (is_new) progress_at_ = Clock::now();
    HYPS_CHECK(client_.check_access(ModelName(manner_.model)));
    const int before = std::exchange(restarts, count_restarts());
    if (restarts != before || (!answer && ++silent_s_ % kRepeatS == 0))
      HYPS_CHECK(ask_again(restarts != before));
  }
  return {};
}

Milliseconds Interview::silence() const {
  return std::chrono::duration_cast<Milliseconds>(Clock::now() - progress_at_);
}

void Interview::cancel() {
  for (const auto& [job, question] : open_) {
    const auto reply = client_.request(protocol::Cancel{0, JobId(job), {}}, Milliseconds(1000));
    if (!reply && reply.error().kind != ErrorKind::not_found) return;
  }
}

Status Interview::give_up(const Frames& frames, const std::string& error) {
  const nlohmann::json outcome{{"state", protocol::JobState::unanswered}, {"error", error}};
  for (const auto& [job, question] : open_) {
    nlohmann::json own = outcome;
    own["job"] = job;
    HYPS_CHECK(listener_.take(question.position, question.frame, std::move(own)));
  }
  if (next_) HYPS_CHECK(listener_.take(next_->position, next_->frame, outcome));
  for (const std::string& file : frames.unread()) {
    const Frames::Frame frame{file, 0, 0, Blob()};
    if (listener_.wants(frame)) HYPS_CHECK(listener_.take(asked_++, frame, outcome));
  }
  return {};
}

std::size_t Interview::room_now() const {
  constexpr std::size_t kMaxAhead = 1000;  // Results are printed in order, and wait for the oldest.
  if (manner_.batch > 0) return open_.empty() ? manner_.batch : 0;
  const auto is_behind = [&](const auto& one) { return one.second.position + kMaxAhead < asked_; };
  return std::ranges::any_of(open_, is_behind) ? 0 : kInFlight - open_.size();
}

std::size_t Interview::bytes_open() const {
  std::size_t bytes = 0;
  for (const auto& [job, question] : open_) bytes += question.frame.data->size();
  return bytes;
}

Result<bool> Interview::ask(Frames& frames) {
  if (!next_) {
    auto frame = frames.next();
    has_read_all_ = !frame;
    if (has_read_all_) return false;
    if (!listener_.wants(*frame)) return true;
    if (!frame->data) {
      HYPS_CHECK(listener_.take(
          asked_++, *frame,
          {{"state", protocol::JobState::not_sent}, {"error", frame->data.error().message}}));
      return true;
    }
    is_stream_ = frames.expected_count() > kInFlight && manner_.batch != 1;
    const bool is_named = static_cast<bool>(listener_.job_for);
    std::string job = is_named ? listener_.job_for(*frame) : random_name();
    next_ = Question{asked_++, std::move(job), std::move(*frame), is_named};
  }
  HYPS_TRY(const bool is_on_its_way, publish(*next_));
  if (!is_on_its_way) return false;
  open_.emplace(next_->job, *next_);
  next_.reset();
  return true;
}

Status Interview::ask_again(bool all) {
  for (const auto& [job, question] : open_) {
    if (DeferredSignal::has_arrived()) break;
    if (!all) {
      const auto known = client_.query("job", job, Milliseconds(1000));
      if (!known && known.error().kind == ErrorKind::disconnected) break;
      if (known && is_unfinished(reply::state_in(*known))) continue;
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
  if (is_stream_ && question.position == 0) properties.emplace_back("load", "stream");
  return client_.submit({JobId(question.job),
                         ModelName(manner_.model),
                         manner_.source,
                         manner_.keep,
                         {},
                         *question.frame.data,
                         printable(std::filesystem::path(question.frame.name).filename().string())},
                        properties);
}

Result<bool> Interview::take(const bus::Message& message) {
  auto json = parse_json_or_discard(message.payload.text());
  const auto question = open_.find(message.correlation);
  if (!json.is_object() || question == open_.end()) return false;
  // It stays open, so that fewer images are in flight, until ask_again() sends it.
  if (manner_.waits_for_room && is_refused_for_room(json)) return false;
  const auto is_reusable = [&] {
    const auto outcome = reply::read<reply::Outcome>(json);
    return outcome && listener_.is_reusable(*outcome);
  };
  // The hub would repeat a stored outcome for good, so the image gets one try as a new job.
  if (question->second.may_be_earlier && !is_reusable()) {
    auto entry = open_.extract(question);
    entry.key() = entry.mapped().job = random_name();
    entry.mapped().may_be_earlier = false;
    HYPS_CHECK(publish(open_.insert(std::move(entry)).position->second));
    return false;
  }
  HYPS_CHECK(listener_.take(question->second.position, question->second.frame, std::move(json)));
  open_.erase(question);
  return true;
}

}  // namespace hyps::cli
