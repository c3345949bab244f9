// A hostile broker between a worker and the hub. The input is a script: each step makes an end
// send, or delivers any packet seen so far, intact or changed. An end may accept only what the
// other sent, and only once.
#include <fuzzer/FuzzedDataProvider.h>

#include <set>

#include "tests/fuzz/check.hpp"
#include "tests/unit/seal/ends.hpp"

namespace hyps::fuzz {
namespace {

class HostileBroker {
 public:
  using Credentials = std::shared_ptr<const seal::Credentials>;
  HostileBroker(const Credentials& hub, const Credentials& worker)
      : hub_(hub, kRekeyAfter), peer_(worker, true, kRekeyAfter) {
    require(test::meet(peer_, hub_).is_open, "the handshake fails");
  }

  void step(FuzzedDataProvider& input) {
    const auto lane =
        input.PickValueInArray({seal::Lane::control, seal::Lane::bulk, seal::Lane::pulse});
    now_ += Milliseconds(500);
    const std::string text = std::to_string(now_.count());
    switch (input.ConsumeIntegralInRange(0, 4)) {
      case 0:
        to_hub_.insert(text);
        return record(peer_.seal(lane, test::kOut, Blob::of(text)));
      case 1:
        to_peer_.insert(text);
        return record(hub_.seal(lane, test::kWorker, test::kIn, Blob::of(text)));
      case 2: {
        const auto taken = hub_.take(test::kWorker, test::kOut, pick(input));
        check(taken.message, to_hub_);
        return record(taken.answer);
      }
      case 3: {
        const auto effects = peer_.take(test::kIn, pick(input), now_);
        check(effects.message, to_peer_);
        return record(effects.send);
      }
      default:
        return record(peer_.tick(now_).send);
    }
  }

 private:
  static constexpr std::uint64_t kRekeyAfter = 4;

  void record(const std::optional<Blob>& packet) {
    if (packet) packets_.emplace_back(packet->text());
  }
  Blob pick(FuzzedDataProvider& input) const {
    std::string packet =
        packets_[input.ConsumeIntegralInRange<std::size_t>(0, packets_.size() - 1)];
    if (input.ConsumeBool()) {
      const auto at = input.ConsumeIntegralInRange<std::size_t>(0, packet.size());
      const auto removed = input.ConsumeIntegral<std::uint8_t>();
      packet.replace(at, removed, input.ConsumeRandomLengthString());
    }
    return Blob::of(packet);
  }
  static void check(const std::optional<Blob>& message, std::set<std::string>& sent) {
    require(!message || sent.erase(std::string(message->text())) == 1,
            "a forged or replayed message is accepted");
  }

  seal::HubSide hub_;
  seal::PeerSide peer_;
  Milliseconds now_{0};
  std::vector<std::string> packets_{""};
  std::set<std::string> to_hub_;
  std::set<std::string> to_peer_;
};

}  // namespace
}  // namespace hyps::fuzz

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static hyps::test::Certified authority;
  static const auto hub = hyps::test::credentials(authority.of("hub", "hub"));
  static const auto worker = hyps::test::credentials(authority.of("w1", "worker"));
  hyps::fuzz::HostileBroker broker(hub, worker);
  FuzzedDataProvider input(data, size);
  while (input.remaining_bytes() > 0) broker.step(input);
  return 0;
}
