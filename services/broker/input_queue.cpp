#include "services/broker/input_queue.hpp"

#include <algorithm>

#include "common/cluster/messaging/broker_plugin.hpp"
#include "common/cluster/protocol/failure.hpp"
#include "common/vision/image/identity.hpp"

namespace hyps::broker {
namespace {

constexpr std::int64_t kOtherMemoryBytes = 16 << 20;  // The programs and their buffers.
constexpr std::int64_t kLargeImageBytes = 512 << 10;
constexpr std::int64_t kBytesPerMessage = 1024;
constexpr std::int64_t kSpareMessages = 50;  // For the claims and statuses of hubs.

// The plugin publishes without any access check, so it allows less than the hub does.
bool is_clients_own(const std::string& topic) {
  if (!bus::is_valid_topic(topic) || topic.starts_with('$') || topic.starts_with("homeassistant"))
    return false;
  return !bus::is_ours(topic) ||
         (topic.starts_with("hyps/c/") && !topic.ends_with("/in") && !topic.ends_with("/out"));
}

}  // namespace

bool InputQueue::takes(const std::string& topic) const {
  return std::ranges::any_of(filters_, [&](auto& filter) { return bus::matches(filter, topic); });
}

// The broker holds an arriving packet, and may copy what is in flight for each of the hub's two
// connections.
bool InputQueue::fits_memory(std::int64_t waiting, std::int64_t bytes) const {
  const std::int64_t in_flight = std::min(waiting, options_.max_inflight_bytes) + bytes;
  return other_bytes_ + waiting + 2 * bytes + 2 * in_flight <=
         options_.memory_bytes - kOtherMemoryBytes;
}

std::string InputQueue::problem(std::int64_t bytes, bool is_queued) const {
  if (!fits_memory(0, bytes))
    return "the broker has too little free memory for this image; shrink it, or raise that limit";
  if (!is_queued || sizes_.empty()) return {};
  const std::int64_t count = std::ssize(sizes_);
  if (count < options_.max_queued_messages - kSpareMessages &&
      bytes_ + bytes < options_.max_queued_bytes &&
      fits_memory(bytes_ + count * kBytesPerMessage, bytes))
    return {};
  return "the broker's queue is full: " + std::to_string(count) +
         " images wait for the hub; send this one again later";
}

// Small images follow a large one that still waits, so that they do not overtake it.
InputQueue::Serial InputQueue::add(std::int64_t bytes) {
  sizes_.push_back(bytes);
  bytes_ += bytes;
  ++serial_;
  if (bytes >= kLargeImageBytes) last_large_ = serial_;
  return {serial_, has_reader_ && last_large_ > serial_ - std::ssize(sizes_)};
}

void InputQueue::on_taken(std::int64_t serial) {
  has_reader_ = true;
  remove_until(serial);
}

void InputQueue::remove_until(std::int64_t serial) {
  if (serial > serial_) return;  // It is from before this broker started.
  for (; !sizes_.empty() && serial_ - std::ssize(sizes_) < serial; sizes_.pop_front())
    bytes_ -= sizes_.front();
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
