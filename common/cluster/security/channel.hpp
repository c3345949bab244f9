// Channel: packets between two ends that have shaken hands (handshake.hpp). Who carries them can
// neither read nor change them, nor bring one twice.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "common/base/blob.hpp"
#include "common/base/result.hpp"

namespace hyps::seal {

// Packets of a lane arrive in the order in which they were sealed; between lanes there is none.
enum class Lane : std::uint8_t { control, bulk, pulse };
inline constexpr std::size_t kLanes = 3;

struct Keys {
  std::string cipher;  // as OpenSSL calls it; AES-256-GCM or ChaCha20-Poly1305
  std::string sending;
  std::string receiving;  // each: key, then the first nonce
};
inline constexpr std::size_t kKeyBytes = 32 + 12;

// RFC 8446, 5.5 allows 2^24.5 records of 16 KB under one AES-GCM key. Keys are replaced after about
// a third of that, counting both directions together.
inline constexpr std::uint64_t kRecordBytes = 1U << 14U;
inline constexpr std::uint64_t kRekeyAfterRecords = 1U << 23U;

class Channel {
 public:
  static Result<std::shared_ptr<Channel>> make(std::uint64_t id, Keys keys);
  ~Channel();
  Channel(const Channel&) = delete;
  Channel& operator=(const Channel&) = delete;

  [[nodiscard]] std::uint64_t id() const { return id_; }
  // The traffic so far, with each packet rounded up to whole records.
  [[nodiscard]] std::uint64_t records() const { return records_; }
  // For this topic only. Thread-safe.
  [[nodiscard]] Blob seal(Lane lane, std::string_view topic, const Blob& message);
  // REQUIRES: one thread a lane. Errors: corrupt (not sealed by the other end, for this topic);
  // invalid (one that came before, or an older one).
  [[nodiscard]] Result<Blob> open(std::string_view topic, const Blob& packet);

 private:
  struct Cipher;
  Channel(std::uint64_t id, Keys keys, std::unique_ptr<Cipher> cipher);

  const std::uint64_t id_;
  const Keys keys_;
  const std::unique_ptr<Cipher> cipher_;
  std::atomic<std::uint64_t> records_{0};
  std::array<std::atomic<std::uint64_t>, kLanes> sealed_{};  // so many of each lane
  std::array<std::atomic<std::uint64_t>, kLanes> opened_{};  // the next that is taken of each
};

}  // namespace hyps::seal
