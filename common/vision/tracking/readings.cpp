#include "common/vision/tracking/readings.hpp"

#include <algorithm>

namespace hyps::tracking {
namespace {

constexpr int kWantedReadings = 3;
constexpr int kMaxIncompleteReadings = 10;
constexpr double kGrowthForAnotherReading = 1.5;
constexpr std::size_t kMaxCandidates = 8;
constexpr double kRetryS = 2;

double confidence_of(const ImageResult& result) {
  const auto valid = [](double score) { return std::isnan(score) ? 1 : std::max(score, 0.0); };
  if (result.is(ImageResult::Kind::text)) return valid(result.text_score);
  if (result.detections.empty() || result.is(ImageResult::Kind::segments)) return 1;
  double confidence = valid(result.detections[0].confidence());
  for (const auto& [model, next] : result.detections[0].then) confidence *= confidence_of(next);
  return confidence;
}

// A model that looked for text or boxes has found none, at some level.
bool is_blank(const ImageResult& result) {
  if (result.is(ImageResult::Kind::text)) return result.text.empty();
  return result.is(ImageResult::Kind::boxes) &&
         std::ranges::all_of(result.detections, [](const Detection& found) {
           return std::ranges::any_of(found.then,
                                      [](const auto& next) { return is_blank(next.second); });
         });
}

}  // namespace

void Readings::add(const SecondResults& then, const Box& box, double score,
                   const std::map<std::string, CropCounts>& crops, double time_s) {
  if (then.empty()) return;
  for (const auto& [model, result] : then) {
    const std::string summary = is_blank(result) ? "" : summary_of(result);
    Candidates& candidates = models_[model];
    if (candidates.size() == kMaxCandidates && !candidates.contains(summary)) {
      candidates.erase(std::ranges::min_element(candidates, {},
                                                [](const auto& one) { return one.second.votes; }));
    }
    Candidate& candidate = candidates[summary];
    const double weight = std::max(score, 0.0) * box.area() * confidence_of(result);
    // A frame in which nothing was readable says nothing against the others.
    if (!summary.empty()) candidate.votes += weight;
    if (weight >= candidate.weight) candidate = {candidate.votes, weight, result, box};
  }
  bool is_complete = true;
  for (const auto& [model, counts] : crops) {
    if (counts.omitted > 0 && !models_.contains(model)) is_complete = false;
  }
  for (const auto& [model, candidates] : models_) {
    if (is_blank(winner_of(candidates).second.result)) is_complete = false;
  }
  latest_s_ = time_s;
  frames_ = std::min(frames_ + 1, kMaxIncompleteReadings);
  if (is_complete) complete_ = std::min(complete_ + 1, kWantedReadings);
  largest_area_ = std::max(largest_area_, box.area());
}

const Readings::Candidates::value_type& Readings::winner_of(const Candidates& candidates) {
  return *std::ranges::max_element(candidates, {},
                                   [](const auto& one) { return one.second.votes; });
}

std::string Readings::words() const {
  std::string words;
  for (const auto& [model, candidates] : models_) {
    if (const std::string& summary = winner_of(candidates).first; !summary.empty())
      words += summary + '\n';
  }
  return words;
}

SecondResults Readings::best(const Box& box) const {
  SecondResults then;
  for (const auto& [model, candidates] : models_) {
    const Candidate& winner = winner_of(candidates).second;
    const Box& from = winner.box;
    const Point scale{box.width() / from.width(), box.height() / from.height()};
    transform(then[model] = winner.result, scale,
              {box.x1 - from.x1 * scale.x, box.y1 - from.y1 * scale.y});
  }
  return then;
}

bool Readings::suffice(const Box& box, double time_s) const {
  if (box.area() >= kGrowthForAnotherReading * largest_area_) return false;
  // What was hidden may come into view at any time.
  return complete_ == kWantedReadings ||
         (frames_ == kMaxIncompleteReadings && time_s - latest_s_ < kRetryS);
}

}  // namespace hyps::tracking
