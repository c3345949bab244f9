#include "services/hub/driver/relay_streams.hpp"

#include <utility>

namespace hyps::hub {

bus::Source RelayStreams::add(const StartRelay& relay,
                              std::shared_ptr<const bus::Assembly> arriving, std::uint64_t stream,
                              Encode encode, std::function<void(RelayEnded)> ended) {
  auto stopped = std::make_shared<std::atomic<bool>>(false);
  stopped_[relay.id] = stopped;
  auto writer = std::make_shared<bus::StreamWriter>(stream, relay.task, relay.epoch, relay.tensor,
                                                    arriving->size());
  return [id = relay.id, stopped = std::move(stopped), arriving = std::move(arriving),
          writer = std::move(writer), encode = std::move(encode),
          ended = std::move(ended)](std::size_t bytes) -> std::optional<Blob> {
    if (!stopped->load() && !arriving->abandoned()) {
      if (writer->needs_piece()) writer->add(bus::Assembly::piece_at(arriving, writer->offset()));
      if (writer->needs_piece()) return Blob();
      if (auto chunk = writer->next(bytes)) return encode(std::move(*chunk));
    }
    ended({id, writer->offset() == arriving->size()});
    return std::nullopt;
  };
}

void RelayStreams::stop_all() {
  for (const auto& [id, stopped] : stopped_) stopped->store(true);
  stopped_.clear();
}

void RelayStreams::stop(std::uint64_t id) {
  if (const auto found = stopped_.find(id); found != stopped_.end()) found->second->store(true);
}

}  // namespace hyps::hub
