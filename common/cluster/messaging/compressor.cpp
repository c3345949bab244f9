#include "common/cluster/messaging/compressor.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/cluster/messaging/stream.hpp"
#include "common/cluster/protocol/codec.hpp"

namespace hyps::bus {

namespace {

compression::Time exact_now() { return std::chrono::steady_clock::now().time_since_epoch(); }

// The slower one, as far as they are known.
double rate_of(double link, double further) {
  return link <= 0 || further <= 0 ? std::max(link, further) : std::min(link, further);
}

}  // namespace

Compressor::Compressor(const std::string& mode, std::function<double()> link_rate)
    : mode_(mode == "on"    ? Mode::on
            : mode == "off" ? Mode::off
                            : Mode::automatic),
      link_rate_(std::move(link_rate)) {}

protocol::Chunk Compressor::choose(compression::Choice& choice, protocol::Chunk chunk,
                                   double link) {
  const compression::Time start = exact_now();
  if (!choice.wants(link, start)) return chunk;
  const std::uint64_t raw = chunk.size();
  protocol::Chunk smaller = compressed(chunk);
  const compression::Time end = exact_now();
  choice.tried(raw, smaller.data.size(), end - start, link, end);
  return choice.pays() ? smaller : chunk;
}

Compressor::Encoder Compressor::encoder(const Way& way, std::function<void(Sent)> sent) {
  if (choices_.size() >= kMaxWays) choices_.clear();  // what was measured is measured again
  auto& choice = choices_[way.task.plan.text + "/" + way.task.partition.text + "/" + way.tensor +
                          "/" + way.peer + (way.is_stored ? "/stored" : "")];
  if (choice == nullptr) choice = std::make_shared<compression::Choice>(way.is_stored);
  return [mode = mode_, link_rate = link_rate_, choice, further = way.further,
          sent = std::move(sent), counted = Sent{}](protocol::Chunk chunk) mutable {
    if (chunk.total < kLeastBytes || chunk.data.empty()) return protocol::encode(std::move(chunk));
    if (mode == Mode::on) chunk = compressed(std::move(chunk));
    if (mode == Mode::automatic && chunk.raw_bytes == 0) {
      chunk = choose(*choice, std::move(chunk), rate_of(link_rate(), further));
    }
    counted.bytes += chunk.size();
    counted.wire_bytes += chunk.data.size();
    const bool is_last = chunk.offset + chunk.size() == chunk.total;
    if (is_last && sent) sent(counted);
    return protocol::encode(std::move(chunk));
  };
}

}  // namespace hyps::bus
