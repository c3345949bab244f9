// What a fuzz target uses to say that an answer is wrong: libFuzzer keeps the input of an abort.
#pragma once

#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <utility>

#include "common/base/blob.hpp"

namespace hyps::fuzz {

inline void require(bool holds, const std::string& what) {
  if (holds) return;
  std::fprintf(stderr, "broken: %s\n", what.c_str());
  std::abort();
}

inline std::string text_of(const std::uint8_t* data, std::size_t size) {
  return {reinterpret_cast<const char*>(data), size};
}

// Splits the input at its first line break.
inline std::pair<std::string, Blob> header_and_body(const std::uint8_t* data, std::size_t size) {
  const std::string text = text_of(data, size);
  const std::size_t end = text.find('\n');
  return {text.substr(0, end), Blob::of(end == std::string::npos ? "" : text.substr(end + 1))};
}

template <typename Outcome>
bool succeeded(const Outcome& outcome) {
  require(outcome.ok() || !outcome.error().message.empty(), "an error without a message");
  return outcome.ok();
}

}  // namespace hyps::fuzz
