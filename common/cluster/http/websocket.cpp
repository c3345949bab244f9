#include "common/cluster/http/websocket.hpp"

#include <openssl/sha.h>

#include <algorithm>
#include <array>

#include "common/base/encoding.hpp"
#include "common/base/text.hpp"

namespace hyps::http {
namespace {

constexpr unsigned kOpcodeBits = 0x7F;  // With the reserved bits, which must be zero.
constexpr unsigned kFinalBit = 0x80;
constexpr unsigned kMaskedBit = 0x80;
constexpr unsigned kBinaryFrame = 2;  // 0 continues a message, and 1 is text.
constexpr unsigned kCloseFrame = 8;
constexpr unsigned kPingFrame = 9;
constexpr unsigned kPongFrame = 10;
constexpr unsigned kMaxShortSize = 125;
constexpr std::size_t kMaskBytes = 4;
constexpr std::string_view kNormalClosure = "\x03\xe8";
constexpr std::string_view kProtocolError = "\x03\xea";

unsigned byte_at(std::string_view bytes, std::size_t index) {
  return static_cast<unsigned char>(bytes[index]);
}

std::string frame_of(unsigned opcode, std::string_view payload) {
  const std::uint64_t size = payload.size();
  std::string frame{static_cast<char>(kFinalBit | opcode), static_cast<char>(size)};
  if (size > kMaxShortSize) {
    const bool is_long = size > 0xFFFF;
    frame[1] = is_long ? 127 : 126;
    for (unsigned i = is_long ? 8 : 2; i-- > 0;) frame += static_cast<char>(size >> (8 * i));
  }
  return frame.append(payload);
}

std::string accepted_key(const std::string& key) {
  const std::string text = key + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
  std::array<unsigned char, SHA_DIGEST_LENGTH> hash{};
  ::SHA1(reinterpret_cast<const unsigned char*>(text.data()), text.size(), hash.data());
  return to_base64({reinterpret_cast<const char*>(hash.data()), hash.size()});
}

}  // namespace

bool wants_websocket(const Request& request) {
  return request.method == "GET" && lower_case(request.header("upgrade")) == "websocket";
}

Reply accept_websocket(const Request& request, std::string_view protocol, Tunnel tunnel) {
  const std::string key = request.header("sec-websocket-key");
  if (key.empty()) return {400, "the header Sec-WebSocket-Key is missing\n"};
  Reply reply{.status = 101,
              .text = {},
              .headers = {{"Upgrade", "websocket"},
                          {"Connection", "Upgrade"},
                          {"Sec-WebSocket-Accept", accepted_key(key)}},
              .tunnel = std::move(tunnel)};
  std::string offered = request.header("sec-websocket-protocol");
  std::erase(offered, ' ');
  for (const std::string& name : split(offered, ',')) {
    if (name.starts_with(protocol)) reply.headers.emplace("Sec-WebSocket-Protocol", name);
  }
  return reply;
}

std::string binary_frame(std::string_view payload) { return frame_of(kBinaryFrame, payload); }

FrameDecoder::Output FrameDecoder::decode(std::string_view bytes) {
  Output output;
  while (!is_closed_ && !bytes.empty()) {
    if (header_.size() < header_size()) {
      header_ += bytes.front();
      bytes.remove_prefix(1);
      if (header_.size() < header_size()) continue;
      begin_frame(output);
    }
    if (is_closed_) break;
    const bool is_data = (byte_at(header_, 0) & kOpcodeBits) <= kBinaryFrame;
    std::string& payload = is_data ? output.payload : control_payload_;
    const std::string_view part = bytes.substr(0, size_ - position_);
    for (const char byte : part) {
      const unsigned mask =
          byte_at(header_, header_.size() - kMaskBytes + position_++ % kMaskBytes);
      payload += static_cast<char>(static_cast<unsigned char>(byte) ^ mask);
    }
    bytes.remove_prefix(part.size());
    if (position_ == size_) end_frame(output);
  }
  return output;
}

std::size_t FrameDecoder::header_size() const {
  if (header_.size() < 2 || (byte_at(header_, 1) & kMaskedBit) == 0) return 2;
  const unsigned size = byte_at(header_, 1) & ~kMaskedBit;
  if (size <= kMaxShortSize) return 2 + kMaskBytes;
  return 2 + (size == 126 ? 2 : 8) + kMaskBytes;
}

void FrameDecoder::begin_frame(Output& output) {
  const unsigned opcode = byte_at(header_, 0) & kOpcodeBits;
  position_ = 0;
  size_ = byte_at(header_, 1) & ~kMaskedBit;
  const bool is_control = opcode >= kCloseFrame && opcode <= kPongFrame && size_ <= kMaxShortSize &&
                          (byte_at(header_, 0) & kFinalBit) != 0;
  if ((byte_at(header_, 1) & kMaskedBit) == 0 || (opcode > kBinaryFrame && !is_control)) {
    return close(output, kProtocolError);
  }
  if (size_ <= kMaxShortSize) return;
  size_ = 0;
  for (std::size_t i = 2; i < header_.size() - kMaskBytes; ++i) {
    size_ = (size_ << 8U) | byte_at(header_, i);
  }
}

void FrameDecoder::end_frame(Output& output) {
  const unsigned opcode = byte_at(header_, 0) & kOpcodeBits;
  if (opcode == kPingFrame) output.reply += frame_of(kPongFrame, control_payload_);
  if (opcode == kCloseFrame) close(output, kNormalClosure);
  header_.clear();
  control_payload_.clear();
}

void FrameDecoder::close(Output& output, std::string_view status) {
  output.reply += frame_of(kCloseFrame, status);
  is_closed_ = true;
}

}  // namespace hyps::http
