#include "services/hub/state/offer_table.hpp"

#include <algorithm>

#include "services/hub/tuning.hpp"

namespace hyps::hub {
namespace {

constexpr std::size_t kMaxCameras = 256;
constexpr Milliseconds kOfferLifetime{15'000};  // Gateways repeat an offer every five seconds.
constexpr Milliseconds kFavourLifetime{2000};

}  // namespace

void OfferQueue::add(const bus::Peer& gateway, const protocol::FrameOffer& offer,
                     Milliseconds now) {
  if (cameras_.size() >= kMaxCameras && !cameras_.contains(offer.source)) return;
  const auto [entry, is_new] = cameras_.try_emplace(offer.source);
  Camera& camera = entry->second;
  camera.gateway = gateway;
  camera.turn = is_new ? clock_ : std::max(camera.turn, clock_ - tuning::kMaxDeficit);
  camera.period = Milliseconds(std::max(offer.period_ms, 1U));
  camera.offered_at = now;
  if (!std::exchange(camera.has_offer, true)) camera.waiting_since = now;
}

void OfferQueue::favour(const std::string& source, Milliseconds now) {
  const auto found = cameras_.find(source);
  if (found != cameras_.end()) found->second.favoured_until = now + kFavourLifetime;
}

const OfferQueue::Cameras::value_type* OfferQueue::permit(
    const std::function<bool(const std::string&)>& is_eligible, bool is_contended,
    Milliseconds now) {
  const auto rank = [now](const Camera& camera) {
    const Milliseconds age = (now - camera.offered_at) % camera.period;
    return camera.turn + std::min(static_cast<double>(age.count()) / tuning::kFrameAgeMsPerTurn,
                                  tuning::kMaxDeficit);
  };
  Cameras::value_type* best = nullptr;
  for (auto& entry : cameras_) {
    const Camera& camera = entry.second;
    if (!camera.has_offer || (is_contended && camera.turn > clock_)) continue;
    if ((best == nullptr || rank(camera) < rank(best->second)) && is_eligible(entry.first)) {
      best = &entry;
    }
  }
  if (best == nullptr) return nullptr;
  clock_ = std::max(clock_, best->second.turn);
  best->second.turn += now < best->second.favoured_until ? 1 / tuning::kFavouredFramesPerTurn : 1;
  permitted_.add(now);
  best->second.has_offer = false;
  best->second.permitted_at = now;
  return best;
}

bool OfferQueue::arrive(const std::string& source, const JobId& frame, Milliseconds now) {
  const auto found = cameras_.find(source);
  if (found == cameras_.end()) return false;
  const auto permitted_at = std::exchange(found->second.permitted_at, std::nullopt);
  if (!permitted_at) return false;
  const double ms =
      std::min(static_cast<double>((now - *permitted_at).count()), tuning::kMaxPermitRoundTripMs);
  round_trip_ms_ += (ms - round_trip_ms_) / 8;
  found->second.frame = frame;
  return true;
}

void OfferQueue::expire(Milliseconds now) {
  std::erase_if(cameras_, [&](const auto& entry) {
    return now - entry.second.permitted_at.value_or(entry.second.offered_at) > kOfferLifetime &&
           now - entry.second.offered_at > kOfferLifetime;
  });
}

std::int64_t OfferQueue::offers() const {
  return std::ranges::count_if(cameras_, [](const auto& entry) { return entry.second.has_offer; });
}

std::int64_t OfferQueue::overtaken() const {
  return std::ranges::count_if(cameras_, [this](const auto& entry) {
    return entry.second.has_offer && entry.second.turn + 1 <= clock_;
  });
}

bool OfferQueue::has_offer_from_before(Milliseconds time) const {
  return std::ranges::any_of(cameras_, [time](const auto& entry) {
    return entry.second.has_offer && entry.second.waiting_since < time;
  });
}

std::int64_t OfferQueue::permits(Milliseconds now) const {
  const double lifetime_ms = std::max(tuning::kMinPermitMs, 4 * round_trip_ms_);
  return std::ranges::count_if(cameras_, [&](const auto& entry) {
    const auto& since = entry.second.permitted_at;
    return since && static_cast<double>((now - *since).count()) < lifetime_ms;
  });
}

}  // namespace hyps::hub
