#include "services/manager/improvement.hpp"

#include <algorithm>

#include "common/cluster/protocol/manager.hpp"
#include "common/plan/planning/estimator.hpp"

namespace hyps::manager {

namespace {

constexpr double kSlower = 0.75;
constexpr double kSlowerLink = 0.5;
constexpr double kFastLink = 60e6;
constexpr double kShortTrip_s = 0.005;
constexpr double kShortFetch_s = 0.05;  // of a picture
constexpr int kLongestCalm = 64;        // times the shortest
constexpr int kRest = 8;                // times that which a look has to wait

bool are_close(double a, double b, double part) {
  const auto [less, more] = std::minmax(a, b);
  return less >= more * part;
}

// Beyond half a gigabit, all links are alike.
double rate_of(double byte_s) { return std::min(1 / byte_s, kFastLink); }

bool have_links_alike(const planning::Device& a, const planning::Device& b) {
  const planning::ByteTimes of_a = planning::byte_times(a);
  const planning::ByteTimes of_b = planning::byte_times(b);
  return are_close(rate_of(of_a.sending_s), rate_of(of_b.sending_s), kSlowerLink) &&
         are_close(rate_of(of_a.arriving_s), rate_of(of_b.arriving_s), kSlowerLink) &&
         are_close(std::max(a.round_trip_s, kShortTrip_s), std::max(b.round_trip_s, kShortTrip_s),
                   kSlowerLink);
}

// How long a picture is on its way to it.
double fetch_s(const planning::Device& device) {
  return std::max(device.picture_bytes / rate_of(planning::byte_times(device).arriving_s),
                  kShortFetch_s);
}

// The same one, neither much faster nor slower than it was.
bool is_as_fast(const planning::Device& a, const planning::Device& b) {
  return a.id == b.id && a.memory_bytes == b.memory_bytes && a.safe_zone == b.safe_zone &&
         a.quarantined == b.quarantined && a.features == b.features &&
         are_close(planning::gflops_of(a), planning::gflops_of(b), kSlower);
}

std::size_t observed_steps(const planning::Device& device) {
  return device.observed ? device.observed->steps.size() : 0;
}

bool is_alike(const planning::Device& a, const planning::Device& b) {
  return is_as_fast(a, b) && observed_steps(a) == observed_steps(b) && have_links_alike(a, b) &&
         are_close(fetch_s(a), fetch_s(b), kSlowerLink);
}

}  // namespace

void Improvement::see(const std::vector<planning::Device>& devices, Milliseconds now) {
  // Not its link: what that brings goes up and down with any load.
  if (std::ranges::equal(devices, devices_, is_as_fast)) return;
  devices_ = devices;
  since_ = now;
}

bool Improvement::is_due(const ModelName& model, const std::vector<planning::Device>& devices,
                         const std::vector<WorkerId>& used, Milliseconds now) {
  auto known = judgements_.find(model);
  if (known == judgements_.end()) {
    Judgement first{devices, calm_};
    std::erase_if(first.devices, [&](const planning::Device& device) {
      return std::find(used.begin(), used.end(), device.id) == used.end();
    });
    known = judgements_.emplace(model, std::move(first)).first;
  }
  Judgement& last = known->second;
  if (std::ranges::equal(last.devices, devices, is_alike)) {
    last.differs_since.reset();
    return false;
  }
  if (!last.differs_since) last.differs_since = now;
  const bool has_settled = now - since_ >= calm_ / 2;  // a load is known by and by
  return !devices_.empty() && has_settled && now - *last.differs_since >= calm_ &&
         now - last.looked_at >= last.calm;
}

void Improvement::planned(const ModelName& model, const std::vector<planning::Device>& devices,
                          Milliseconds now) {
  judgements_.insert_or_assign(model, Judgement{devices, calm_, now});
}

void Improvement::looked(const ModelName& model, const std::vector<planning::Device>& devices,
                         Milliseconds now) {
  auto& judgement = judgements_.try_emplace(model, Judgement{devices, calm_}).first->second;
  const bool has_rested = now - judgement.looked_at > judgement.calm * kRest;
  if (has_rested) judgement.calm = calm_;
  judgement = {devices, std::min(judgement.calm * 2, calm_ * kLongestCalm), now};
}

void Improvement::forget_but(const std::set<ModelName>& models) {
  std::erase_if(judgements_, [&](const auto& entry) { return !models.contains(entry.first); });
}

}  // namespace hyps::manager
