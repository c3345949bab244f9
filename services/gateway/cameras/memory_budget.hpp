// Decides which of a gateway's cameras fit its memory (README.md, "Memory"). A pure core.
#pragma once

#include <cstdint>
#include <set>
#include <vector>

#include "common/api/settings/camera.hpp"

namespace hyps::gateway {

inline constexpr std::int64_t kMinCameraMb = 16;  // An unmeasured camera counts as this much.

enum class Admission : std::uint8_t {
  read,
  wait,  // Other cameras must be measured first.
  refuse,
};

// The bytes that cameras may take by default. `limit_bytes` is that of the process.
std::int64_t default_camera_memory(std::int64_t limit_bytes, std::int64_t machine_bytes);

class MemoryBudget {
 public:
  explicit MemoryBudget(std::int64_t limit_mb) : limit_mb_(limit_mb) {}

  // Keeps the highest measurement of each definition, so that decisions do not alternate.
  void measure(const Camera& camera, std::int64_t mb);
  // Decides on the `assigned` cameras, which must be among the `defined` ones.
  std::map<std::string, Admission> admit(const std::map<std::string, Camera>& defined,
                                         const std::set<std::string>& assigned);
  [[nodiscard]] std::int64_t limit_mb() const { return limit_mb_; }
  [[nodiscard]] std::int64_t need_mb(const std::string& camera) const;
  // Also of the cameras that have left, so that a camera's need is known while it moves.
  [[nodiscard]] std::map<std::string, std::int64_t> measured_mb() const;

 private:
  struct Need {
    std::string revision;
    std::int64_t mb = 0;
  };

  std::int64_t limit_mb_;
  std::map<std::string, Need> needs_;  // By camera.
  std::vector<std::string> reading_;   // Those that started first come first.
};

}  // namespace hyps::gateway
