#include "common/cluster/messaging/parcel.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "common/cluster/protocol/codec.hpp"

namespace hyps::bus {

namespace {

constexpr std::string_view kParcelMagic = "HYPP";
constexpr std::size_t kLengthBytes = 4;  // before each frame

Blob parcel_of(const std::vector<Blob>& frames, std::size_t bytes) {
  std::string parcel;
  parcel.reserve(bytes);
  parcel += kParcelMagic;
  for (const Blob& frame : frames) {
    for (std::size_t i = 0; i < kLengthBytes; ++i) {
      parcel += static_cast<char>((frame.size() >> (8 * i)) & 0xffU);
    }
    parcel += frame.text();
  }
  return Blob::of(std::move(parcel));
}

std::size_t length_at(std::string_view packet, std::size_t at) {
  std::size_t length = 0;
  for (std::size_t i = 0; i < kLengthBytes; ++i) {
    length |= static_cast<std::size_t>(static_cast<std::uint8_t>(packet[at + i])) << (8 * i);
  }
  return length;
}

}  // namespace

std::vector<Blob> pack(std::vector<Blob> frames) {
  std::vector<Blob> packets;
  std::vector<Blob> together;
  std::size_t bytes = kParcelMagic.size();
  const auto close = [&] {
    if (together.size() == 1) packets.push_back(std::move(together.front()));
    if (together.size() > 1) packets.push_back(parcel_of(together, bytes));
    together.clear();
    bytes = kParcelMagic.size();
  };
  for (Blob& frame : frames) {
    const std::size_t more = kLengthBytes + frame.size();
    if (bytes + more > kMaxParcelBytes) close();
    bytes += more;
    together.push_back(std::move(frame));
  }
  close();
  return packets;
}

void unpack(const Blob& packet, const std::function<void(Result<protocol::Message>)>& take) {
  if (!packet.text().starts_with(kParcelMagic)) return take(protocol::decode(packet));
  if (packet.size() > kMaxParcelBytes) {
    return take(Error{ErrorKind::corrupt, "the message batch exceeds the size limit"});
  }
  for (std::size_t at = kParcelMagic.size(); at < packet.size();) {
    const std::size_t left = packet.size() - at;
    const std::size_t length = left < kLengthBytes ? 0 : length_at(packet.text(), at);
    if (left < kLengthBytes || length > left - kLengthBytes) {
      return take(Error{ErrorKind::corrupt, "the message batch is truncated"});
    }
    auto message = protocol::decode(packet.slice(at + kLengthBytes, length));
    const bool is_damaged = !message.ok() && message.error().kind == ErrorKind::corrupt;
    take(std::move(message));
    if (is_damaged) return;
    at += kLengthBytes + length;
  }
}

int protocol_of(const Blob& packet) {
  const bool is_parcel = packet.text().starts_with(kParcelMagic);
  const std::size_t first = is_parcel ? kParcelMagic.size() + kLengthBytes : 0;
  return protocol::version_of(packet.slice(first, packet.size() - first));
}

}  // namespace hyps::bus
