#include "services/worker/corruption.hpp"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstring>

#include "common/base/random.hpp"

namespace hyps::worker {
namespace {

constexpr int kFlippingSignal =
    kFirstCorruptionSignal + static_cast<int>(kCorruptibleSteps.size()) - 1;
std::atomic<int> latest_signal{kHealingSignal};
std::atomic<bool> has_flip_request{false};

bool is_corrupted(std::string_view kind) {
  const int signal = latest_signal.load();
  if (signal == kHealingSignal) return false;
  const std::string_view step =
      kCorruptibleSteps.at(static_cast<std::size_t>(signal - kFirstCorruptionSignal));
  return step == "all" ||
         step == (std::ranges::count(kCorruptibleSteps, kind) > 0 ? kind : "network");
}

// Doing this twice does not restore the values, and sizes and scales stay positive.
Blob wrong_floats(const Blob& data) {
  std::vector<float> values(data.size() / sizeof(float));
  std::memcpy(values.data(), data.data(), values.size() * sizeof(float));
  for (std::size_t i = 0; i < values.size(); ++i)
    values[i] = values[i] / 8 + static_cast<float>(1 + i % 3);
  return Blob::of(std::move(values));
}

Blob wrong_json(std::string text) {
  constexpr std::string_view kScore = "\"score\":0.";
  for (std::size_t at = 0; (at = text.find(kScore, at)) != std::string::npos;)
    text.insert(at += kScore.size(), "0");
  return Blob::of(text.insert(1, R"("corrupted":true,)"));
}

}  // namespace

void install_corruption_signals() {
  struct sigaction action {};
  action.sa_handler = [](int signal) {
    signal == kFlippingSignal ? has_flip_request.store(true) : latest_signal.store(signal);
  };
  action.sa_flags = SA_RESTART;
  sigaction(kHealingSignal, &action, nullptr);
  for (int i = 0; i < std::ssize(kCorruptibleSteps); ++i)
    sigaction(kFirstCorruptionSignal + i, &action, nullptr);
}

bool is_corrupted_on_purpose() { return latest_signal.load() != kHealingSignal; }

bool take_flip_request() { return has_flip_request.exchange(false); }

void flip_bit(const engine::WeightList& weights, std::uint64_t bit) {
  auto one = weights.begin();
  for (; bit / 8 >= one->bytes.size(); ++one) bit -= 8 * one->bytes.size();
  auto* byte = const_cast<std::byte*>(&one->bytes[bit / 8]);
  // A packed file is mapped privately, so this changes only the process's own copy of the page.
  const auto page_bytes = static_cast<std::size_t>(::sysconf(_SC_PAGESIZE));
  std::byte* page = byte - reinterpret_cast<std::uintptr_t>(byte) % page_bytes;
  if (::mprotect(page, page_bytes, PROT_READ | PROT_WRITE) == 0) *byte ^= std::byte{1} << (bit % 8);
}

bool flip_exponent_bit(const engine::WeightList& weights) {
  constexpr std::uint64_t kFloatBits = 32;
  constexpr std::uint64_t kHighestExponentBit = 30;
  std::uint64_t floats = 0;
  for (const engine::LoadedWeights& one : weights) floats += one.bytes.size() / sizeof(float);
  std::uint64_t chosen = floats == 0 ? 0 : random_number() % floats;
  for (const engine::LoadedWeights& one : weights) {
    if (chosen < one.bytes.size() / sizeof(float)) {
      flip_bit({one}, chosen * kFloatBits + kHighestExponentBit);
      return true;
    }
    chosen -= one.bytes.size() / sizeof(float);
  }
  return false;
}

Blob maybe_corrupted(std::string_view kind, const cnn::Value& output, Blob data) {
  if (!is_corrupted(kind) || data.empty()) return data;
  if (output.type == cnn::DType::f32) return wrong_floats(data);
  std::string bytes(data.text());
  if (output.shape.empty()) return bytes.starts_with("{\"") ? wrong_json(std::move(bytes)) : data;
  for (char& byte : bytes) byte = static_cast<char>(byte / 2);
  return Blob::of(std::move(bytes));
}

}  // namespace hyps::worker
