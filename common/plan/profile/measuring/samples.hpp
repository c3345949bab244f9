// What was measured: one line a layer, in a CSV file that grows while a device is profiled.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

#include "common/base/result.hpp"
#include "common/plan/profile/layer.hpp"

namespace hyps::profile {

struct Sample {
  std::uint64_t probe = 0;  // whose layer it is
  std::string kind;
  std::string kernel;  // that the engine chose: "jit:avx2", "winograd"
  Features features{};
  double processor_s = 0;  // of the thread that waits for the result
  double waiting = 1;      // times as long until it was there: other processes had their turns
};

// Of one device, one engine and one number of threads: what another one measured is refused.
class SampleFile {
 public:
  // `device` names these three. Errors: invalid (it is of another device, or no such file), io.
  static Result<SampleFile> open(std::filesystem::path path, std::string device);

  [[nodiscard]] const std::vector<Sample>& samples() const { return samples_; }
  [[nodiscard]] std::uint64_t next_probe() const { return next_probe_; }
  // REQUIRES: all are of next_probe().
  Status add(const std::vector<Sample>& samples);

 private:
  std::filesystem::path path_;
  std::vector<Sample> samples_;
  std::uint64_t next_probe_ = 0;
};

}  // namespace hyps::profile
