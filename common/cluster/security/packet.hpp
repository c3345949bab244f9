// How packets of a channel, and those that make one, are told apart (README.md, "Packets"). Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/blob.hpp"

namespace hyps::seal {

inline constexpr std::string_view kSealedMagic = "HYPX";
inline constexpr std::size_t kSealedHeadBytes = 4 + 8 + 1 + 8;  // magic, channel, lane, number
inline constexpr std::size_t kTagBytes = 16;

inline bool is_sealed(std::string_view packet) { return packet.starts_with(kSealedMagic); }
// What a sealed packet says of itself. nullopt: it is none.
std::optional<std::uint64_t> channel_of(std::string_view packet);

// What ends say to each other until they have a channel.
struct Greeting {
  enum class Step : std::uint8_t {
    hello,    // of the peer, with TLS's first flight
    answer,   // of the hub, with the second; the peer's third is a `finish`
    finish,   //
    refused,  // of the hub, with the reason as text
    unknown,  // of the hub, which has no such channel: begin anew
  };
  std::uint64_t channel = 0;  // random, of the peer
  Step step = Step::hello;
  std::string data{};
};
Blob packed(const Greeting& greeting);
std::optional<Greeting> greeting_in(std::string_view packet);

void append_number(std::string& to, std::uint64_t number);  // 8 bytes, the lowest first
std::uint64_t number_at(std::string_view bytes, std::size_t at);

}  // namespace hyps::seal
