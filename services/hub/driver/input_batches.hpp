// What the readers of an input session have in common.
#pragma once

#include "common/cluster/transport/session.hpp"
#include "services/hub/state/io.hpp"

namespace hyps::hub {

inline std::string inputs_of(const ModelName& model) { return bus::input_topic(model) + "/#"; }

// Passes on the image or the query in a message from an input topic.
void parse_input(bus::Message message, bool has_waited,
                 const std::function<void(const Event&)>& take);

// Acknowledges a batch once the jobs that it has caused are synced.
class InputBatches {
 public:
  void add() { is_new_ = true; }
  // Call it after the round's writes. Returns whether it has acknowledged the batch.
  bool end_round(const Io& io, bus::Session& session);
  [[nodiscard]] bool awaits_sync() const { return awaited_sync_.has_value(); }

 private:
  bool is_new_ = false;
  std::optional<std::uint64_t> awaited_sync_;
};

}  // namespace hyps::hub
