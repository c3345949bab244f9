// What the readers of an input session have in common.
#pragma once

#include "common/cluster/transport/session.hpp"
#include "services/hub/state/io.hpp"

namespace hyps::hub {

inline std::string inputs_of(const ModelName& model) { return bus::input_topic(model) + "/#"; }

// Passes on the image or the query in a message from an input topic.
void parse_input(bus::Message message, bool has_waited,
                 const std::function<void(const Event&)>& take);

// Whether the broker's plugin has withheld this image from the hub's main connection.
bool is_only_copy(const bus::Message& image);

// Acknowledges a batch once the jobs that it has caused are synced.
class InputBatches {
 public:
  // The first report, even without an image, shows the plugin that the hub can read the session.
  void on_connected() {
    serial_ = 0;
    reported_ = -1;
  }
  // Removes the second copy of an image that matches two subscriptions.
  void add(std::vector<bus::Message>& batch);
  // Also tells the broker's plugin that the images have left its queue.
  void acknowledge(bus::Session& session);
  // Call it after the round's writes. Returns whether it has acknowledged the batch.
  bool end_round(const Io& io, bus::Session& session);
  [[nodiscard]] bool awaits_sync() const { return awaited_sync_.has_value(); }

 private:
  bool is_new_ = false;
  std::int64_t serial_ = 0;  // The number that the plugin has given the latest image.
  std::int64_t reported_ = 0;
  std::optional<std::uint64_t> awaited_sync_;
};

}  // namespace hyps::hub
