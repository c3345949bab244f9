#include "common/cluster/security/packet.hpp"

namespace hyps::seal {

namespace {

constexpr std::string_view kGreetingMagic = "HYPK";
constexpr std::size_t kNumberBytes = 8;
constexpr std::size_t kStepAt = kGreetingMagic.size() + kNumberBytes;

}  // namespace

void append_number(std::string& to, std::uint64_t number) {
  for (std::size_t i = 0; i < kNumberBytes; ++i) {
    to += static_cast<char>((number >> (8 * i)) & 0xffU);
  }
}

std::uint64_t number_at(std::string_view bytes, std::size_t at) {
  std::uint64_t number = 0;
  for (std::size_t i = 0; i < kNumberBytes; ++i) {
    number |= std::uint64_t{static_cast<std::uint8_t>(bytes[at + i])} << (8 * i);
  }
  return number;
}

std::optional<std::uint64_t> channel_of(std::string_view packet) {
  if (!is_sealed(packet) || packet.size() < kSealedHeadBytes + kTagBytes) return std::nullopt;
  return number_at(packet, kSealedMagic.size());
}

Blob packed(const Greeting& greeting) {
  std::string bytes(kGreetingMagic);
  append_number(bytes, greeting.channel);
  bytes += static_cast<char>(greeting.step);
  return Blob::of(bytes + greeting.data);
}

std::optional<Greeting> greeting_in(std::string_view packet) {
  if (!packet.starts_with(kGreetingMagic) || packet.size() <= kStepAt) return std::nullopt;
  const auto step = static_cast<Greeting::Step>(packet[kStepAt]);
  if (step > Greeting::Step::unknown) return std::nullopt;
  return Greeting{number_at(packet, kGreetingMagic.size()), step,
                  std::string(packet.substr(kStepAt + 1))};
}

}  // namespace hyps::seal
