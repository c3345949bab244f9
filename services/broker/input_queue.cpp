#include "services/broker/input_queue.hpp"

#include <algorithm>

#include "common/cluster/protocol/failure.hpp"
#include "common/vision/image/identity.hpp"

namespace hyps::broker {
namespace {

constexpr std::int64_t kOtherMemoryBytes = 16 << 20;  // The programs and their buffers.
constexpr std::int64_t kBytesPerMessage = 512;
// The hub gets this much beyond what it has synced.
constexpr std::int64_t kWindowImages = 256;
constexpr std::int64_t kWindowBytes = 4 << 20;
constexpr Milliseconds kLongestInMemory{2000};
constexpr Milliseconds kPauseAfterFailedWrite{5000};
constexpr Milliseconds kSpoolLossShown{3'600'000};

void drop_until(Ticket ticket, std::deque<QueuedImage>& images, std::int64_t& bytes) {
  for (; !images.empty() && images.front().ticket <= ticket; images.pop_front())
    bytes -= std::ssize(images.front().record.bytes());
}

void push(QueuedImage image, std::deque<QueuedImage>& images, std::int64_t& bytes) {
  bytes += std::ssize(image.record.bytes());
  images.push_back(std::move(image));
}

// The plugin publishes without any access check, so it allows less than the hub does.
bool is_clients_own(const std::string& topic) {
  if (!bus::is_valid_topic(topic) || topic.starts_with('$') || topic.starts_with("homeassistant"))
    return false;
  return !bus::is_ours(topic) ||
         (topic.starts_with("hyps/c/") && !topic.ends_with("/in") && !topic.ends_with("/out"));
}

}  // namespace

InputQueue::InputQueue(Options options, Start start)
    : options_(std::move(options)),
      rules_(std::move(start.rules)),
      last_on_disk_(start.last_on_disk),
      latest_{start.stream, 0} {}

// ---- Admission ----------------------------------------------------------------------------------

bool InputQueue::takes(const bus::Message& message, const bus::InputTopic& input) const {
  if (reader_ == 0 || (options_.has_outward_bridge && !rules_.is_known)) return false;
  if (message.payload.empty() && !message.property("results-after").empty()) return false;
  const std::string durability = message.property("durability");
  return durability.empty() ? !rules_.frame_models.contains(input.model.text)
                            : durability != "none";
}

// An image exists as Mosquitto's packet and message, and up to three times on its way to the hub or
// the disk.
bool InputQueue::fits_memory(std::int64_t waiting, std::int64_t bytes) const {
  return other_bytes_ + waiting + 2 * std::min(waiting, kWindowBytes) + 4 * bytes <=
         options_.memory_bytes - kOtherMemoryBytes;
}

bool InputQueue::holds(std::int64_t count, std::int64_t waiting, std::int64_t bytes) const {
  return count < options_.max_queued_messages && waiting + bytes < options_.max_queued_bytes &&
         fits_memory(loaded_bytes_ + in_flight_bytes_ + waiting + count * kBytesPerMessage, bytes);
}

std::string InputQueue::problem(std::int64_t bytes, bool is_queued) const {
  if (!fits_memory(0, bytes))
    return "the broker has too little free memory for this image; shrink it, or raise that limit";
  if (!is_queued || (fresh_.empty() && loaded_.empty() && in_flight_.empty()) ||
      holds(std::ssize(fresh_), fresh_bytes_, bytes))
    return {};
  return "the broker's queue is full: " + std::to_string(fresh_.size()) +
         " images wait in its memory; send this one again later";
}

void InputQueue::add(const bus::Message& image, const bus::InputTopic& input) {
  ++latest_.serial;
  push({latest_, bus::plugin::encode_input({image, !is_feeding()}), false, now_,
        image.property("durability").empty() ? input.model.text : ""},
       fresh_, fresh_bytes_);
}

// ---- The hub ------------------------------------------------------------------------------------

// Frames that were queued before the hub had named their model must not reach the disk.
void InputQueue::set_rules(const bus::plugin::SpoolRules& rules) {
  if (std::exchange(rules_, rules).frame_models == rules.frame_models) return;
  std::erase_if(fresh_, [&](const QueuedImage& image) {
    const bool is_frame = rules_.frame_models.contains(image.model);
    fresh_bytes_ -= is_frame ? std::ssize(image.record.bytes()) : 0;
    return is_frame;
  });
}

void InputQueue::on_taken(const bus::plugin::Taken& taken) {
  if (taken.rules.is_known) set_rules(taken.rules);
  if (std::exchange(reader_, taken.reader) != taken.reader) {
    sent_ = taken_;
    in_flight_.clear();
    deliveries_ = in_flight_bytes_ = 0;
    owes_probe_ = true;
  } else if (taken.ticket > taken_ && taken.ticket <= sent_) {
    taken_ = taken.ticket;
    for (; !in_flight_.empty() && in_flight_.front().first <= taken_; in_flight_.pop_front())
      in_flight_bytes_ -= in_flight_.front().second;
    drop_until(taken_, loaded_, loaded_bytes_);
    drop_until(taken_, fresh_, fresh_bytes_);
  } else {
    owes_probe_ = !in_flight_.empty();  // The last delivery may have been lost.
  }
}

const QueuedImage* InputQueue::next_to_send() const {
  const Images& images = sent_ < last_on_disk_ ? loaded_ : fresh_;
  const auto next = std::ranges::upper_bound(images, sent_, {}, &QueuedImage::ticket);
  return next == images.end() ? nullptr : &*next;
}

bus::Message InputQueue::deliver(const QueuedImage& image) {
  return {.topic = bus::plugin::kFeedTopic,
          .payload = image.record,
          .correlation = bus::plugin::encode(
              bus::plugin::Delivery{*reader_, deliveries_++, image.ticket, image.is_sealed}),
          .is_expendable = true};
}

std::vector<bus::Message> InputQueue::take_deliveries() {
  std::vector<bus::Message> messages;
  if (!is_feeding()) return messages;
  if (std::exchange(owes_probe_, false)) messages.push_back(deliver({}));
  // Mosquitto drops what exceeds a client's queue.
  while (std::ssize(in_flight_) < std::min(kWindowImages, options_.max_queued_messages / 2 + 1) &&
         in_flight_bytes_ < kWindowBytes) {
    const QueuedImage* image = next_to_send();
    if (image == nullptr) break;
    sent_ = image->ticket;
    messages.push_back(deliver(*image));
    in_flight_bytes_ += in_flight_.emplace_back(sent_, image->record.size()).second;
  }
  return messages;
}

// ---- The disk -----------------------------------------------------------------------------------

std::optional<SpoolWork> InputQueue::spool_work(bool is_stopping) const {
  const bool may_write = !fresh_.empty() && rules_.is_known && options_.is_file_lasting &&
                         (is_stopping || now_ >= next_write_);
  const bool writes =
      may_write &&
      (is_stopping || !is_feeding() || now_ - fresh_.front().arrived_at > kLongestInMemory ||
       (fresh_.size() > in_flight_.size() && !holds(2 * std::ssize(fresh_), 2 * fresh_bytes_, 0)));
  const Ticket last_loaded = loaded_.empty() ? sent_ : std::max(sent_, loaded_.back().ticket);
  const bool reads =
      !is_stopping && is_feeding() && last_loaded < last_on_disk_ && loaded_bytes_ < kWindowBytes;
  const bool discards = last_on_disk_ != Ticket() && last_on_disk_ <= taken_;
  if (!writes && !reads && !discards) return std::nullopt;
  SpoolWork work{.taken = taken_, .public_key = rules_.public_key, .reads = reads};
  if (writes) work.to_write.assign(fresh_.begin(), fresh_.end());
  return work;
}

void InputQueue::on_spooled(SpoolState state) {
  const bool has_written = state.last > last_on_disk_;
  last_on_disk_ = state.last;
  drop_until(last_on_disk_, fresh_, fresh_bytes_);
  for (QueuedImage& image : state.read) push(std::move(image), loaded_, loaded_bytes_);
  drop_until(taken_, loaded_, loaded_bytes_);
  if (state.has_lost_images) {
    spool_problem_ = "waiting images were damaged on its disk; send those without a result again";
    loss_shown_until_ = now_ + kSpoolLossShown;
  } else if (!state.problem.empty()) {
    spool_problem_ = "it cannot write waiting images to its disk (" + state.problem + ")";
    next_write_ = now_ + kPauseAfterFailedWrite;
  } else if (has_written && now_ >= loss_shown_until_) {
    spool_problem_.clear();
  }
}

void InputQueue::set_time(Milliseconds now) {
  now_ = now;
  if (fresh_.empty() && now_ >= loss_shown_until_) spool_problem_.clear();
}

bus::Message refusal_of(const bus::Message& image, const bus::InputTopic& input,
                        const std::string& why) {
  const image::Identity identity = image::identify(image.payload);
  const auto property_or = [&](const char* key, const std::string& otherwise) {
    return image.property(key).empty() ? otherwise : image.property(key);
  };
  const std::string job = property_or("job-id", identity.job_id);
  const std::string name = property_or("name", identity.name);
  const std::string source = property_or("source", input.source);
  nlohmann::json outcome{{"job", is_valid_name(job) ? job : ""},
                         {"model", input.model.text},
                         {"state", "refused"},
                         {"image_sha256", identity.sha256}};
  protocol::add_failure(outcome, {protocol::FailureCode::broker_full, why});
  if (!name.empty()) outcome["name"] = name.substr(0, image::kMaxNameBytes);
  if (is_valid_name(source)) outcome["source"] = source;
  return {.topic = is_clients_own(image.response_topic) ? image.response_topic
                                                        : bus::output_topic(input.model),
          .payload = Blob::of(bus::plugin::encode(outcome)),
          .correlation = image.correlation};
}

}  // namespace hyps::broker
