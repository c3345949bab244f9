#include "services/gateway/cameras/memory_budget.hpp"

#include <algorithm>
#include <utility>

namespace hyps::gateway {
namespace {

constexpr std::int64_t kLargeCameraMb = 80;  // A 4K stream.

}  // namespace

// The rest of a container is for requests and program code. A machine also runs other services.
std::int64_t default_camera_memory(std::int64_t limit_bytes, std::int64_t machine_bytes) {
  return std::min(limit_bytes / 4 * 3, machine_bytes / 2);
}

void MemoryBudget::measure(const Camera& camera, std::int64_t mb) {
  Need& need = needs_[camera.name];
  need = {camera.revision,
          std::max({mb, kMinCameraMb, need.revision == camera.revision ? need.mb : 0})};
}

std::int64_t MemoryBudget::need_mb(const std::string& camera) const {
  return needs_.contains(camera) ? needs_.at(camera).mb : kMinCameraMb;
}

std::map<std::string, std::int64_t> MemoryBudget::measured_mb() const {
  std::map<std::string, std::int64_t> measured;
  for (const auto& [name, need] : needs_) measured[name] = need.mb;
  return measured;
}

std::map<std::string, Admission> MemoryBudget::admit(const std::map<std::string, Camera>& defined,
                                                     const std::set<std::string>& assigned) {
  std::erase_if(needs_, [&](const auto& one) {
    return !defined.contains(one.first) || defined.at(one.first).revision != one.second.revision;
  });
  std::erase_if(reading_, [&](const std::string& name) { return !assigned.contains(name); });
  const std::set<std::string> running(reading_.begin(), reading_.end());
  std::vector<std::string> order = std::exchange(reading_, {});
  std::ranges::set_difference(assigned, running, std::back_inserter(order));
  // Another gateway may take the cameras that are not pinned.
  std::stable_partition(order.begin(), order.end(),
                        [&](const std::string& name) { return !defined.at(name).gateway.empty(); });

  std::map<std::string, Admission> admissions;
  std::int64_t promised_mb = 0;
  std::int64_t worst_case_mb = 0;
  bool is_measuring = false;
  for (const std::string& name : order) {
    const bool fits = promised_mb + need_mb(name) <= limit_mb_;
    admissions[name] = fits ? Admission::wait : Admission::refuse;
    if (!fits) continue;
    promised_mb += need_mb(name);
    const bool is_measured = needs_.contains(name);
    if (!is_measured && !running.contains(name)) continue;
    admissions[name] = Admission::read;
    worst_case_mb += is_measured ? need_mb(name) : kLargeCameraMb;
    is_measuring = is_measuring || !is_measured;
  }
  for (const std::string& name : order) {
    const bool may_start = !is_measuring || worst_case_mb + kLargeCameraMb <= limit_mb_;
    if (admissions[name] == Admission::wait && may_start) {
      admissions[name] = Admission::read;
      worst_case_mb += kLargeCameraMb;
      is_measuring = true;
    }
    if (admissions[name] == Admission::read) reading_.push_back(name);
  }
  return admissions;
}

}  // namespace hyps::gateway
