#include "services/hub/driver/input_batches.hpp"

namespace hyps::hub {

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

bool InputBatches::end_round(const Io& io, bus::Session& session) {
  if (std::exchange(is_new_, false)) awaited_sync_ = io.requested_syncs();
  if (!awaited_sync_ || io.completed_syncs() < *awaited_sync_) return false;
  awaited_sync_.reset();
  session.acknowledge();
  return true;
}

}  // namespace hyps::hub
