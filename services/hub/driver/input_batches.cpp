#include "services/hub/driver/input_batches.hpp"

#include <cstdlib>

#include "common/cluster/messaging/broker_plugin.hpp"

namespace hyps::hub {
namespace {

// The plugin's property follows all those of the publisher.
std::string serial_text_of(const bus::Message& image) {
  const auto& properties = image.properties;
  const bool has_one =
      !properties.empty() && properties.back().first == bus::plugin::kSerialProperty;
  return has_one ? properties.back().second : "";
}

}  // namespace

bool is_only_copy(const bus::Message& image) {
  return serial_text_of(image).ends_with(bus::plugin::kOnlyCopy);
}

void parse_input(bus::Message message, bool has_waited,
                 const std::function<void(const Event&)>& take) {
  bus::Inbox parser({}, {}, [&](bus::News news) {
    if (auto* input = std::get_if<UserInput>(&news)) {
      input->has_waited = has_waited;
      take(std::move(*input));
    } else if (auto* query = std::get_if<UserQuery>(&news)) {
      take(std::move(*query));
    }
  });
  parser.take(std::move(message), {});
}

void InputBatches::add(std::vector<bus::Message>& batch) {
  is_new_ = true;
  std::erase_if(batch, [this](const bus::Message& message) {
    const std::int64_t serial = std::strtoll(serial_text_of(message).c_str(), nullptr, 10);
    return serial != 0 && std::exchange(serial_, serial) == serial;
  });
}

void InputBatches::acknowledge(bus::Session& session) {
  if (std::exchange(reported_, serial_) != serial_) {
    session.publish({.topic = bus::plugin::kTakenTopic,
                     .payload = Blob::of(std::to_string(serial_)),
                     .is_expendable = true});
  }
  session.acknowledge();
}

bool InputBatches::end_round(const Io& io, bus::Session& session) {
  if (std::exchange(is_new_, false)) awaited_sync_ = io.requested_syncs();
  if (!awaited_sync_ || io.completed_syncs() < *awaited_sync_) return false;
  awaited_sync_.reset();
  acknowledge(session);
  return true;
}

}  // namespace hyps::hub
