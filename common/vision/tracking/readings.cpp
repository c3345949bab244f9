#include "common/vision/tracking/readings.hpp"

#include <algorithm>

namespace hyps::tracking {
namespace {

using Json = nlohmann::json;

constexpr int kWantedReadings = 3;
constexpr int kMaxIncompleteReadings = 10;
constexpr double kGrowthForAnotherReading = 1.5;
constexpr std::size_t kMaxCandidates = 8;
constexpr std::size_t kMaxSummaryBytes = 100;

// Null if there is no such key.
const Json& member(const Json& json, const char* key) {
  static const Json null;
  const auto found = json.find(key);
  return found == json.end() ? null : *found;
}

// The best class or detection, or else the result itself.
const Json& leader_of(const Json& result) {
  for (const char* key : {"top", "detections"}) {
    if (const Json& list = member(result, key); list.is_array() && !list.empty()) return list[0];
  }
  return result;
}

double confidence_of(const Json& result) {
  const Json& leader = leader_of(result);
  const Json& score = member(leader, "score");
  double confidence = score.is_number() ? std::max(score.get<double>(), 0.0) : 1;
  for (const Json& nested : member(leader, "then")) confidence *= confidence_of(nested);
  return confidence;
}

std::string words_of(const Json& found) {
  std::string words;
  for (const Json& nested : member(found, "then")) {
    const std::string more = summary_of(nested);
    if (!more.empty()) words += (words.empty() ? "" : " ") + more;
  }
  if (!words.empty()) return words;
  for (const char* key : {"summary", "text", "label"}) {
    if (const Json& text = member(found, key); text.is_string()) text.get_to(words);
  }
  return words.empty() && found.contains("id") ? found["id"].dump() : words;
}

// Maps all coordinates in a result from one box to another.
void move_result(Json& json, const Box& from, const Box& to) {
  const Point scale{to.width() / from.width(), to.height() / from.height()};
  const Point shift{to.x1 - from.x1 * scale[0], to.y1 - from.y1 * scale[1]};
  const auto map = [&](Json& numbers, std::size_t count, const Point& offset) {
    for (std::size_t i = 0; numbers.is_array() && i < std::min(count, numbers.size()); ++i) {
      if (!numbers[i].is_number()) continue;
      numbers[i] = std::round(10 * (numbers[i].get<double>() * scale[i % 2] + offset[i % 2])) / 10;
    }
  };
  for (const auto& [key, value] : json.items()) {
    if (key == "box") map(value, 4, shift);
    if (key == "centre") map(value, 2, shift);
    if (key == "size") map(value, 2, {});
    if (key == "mask") move_result(value, from, to);
    if (key == "keypoints") {
      for (Json& point : value) map(point, 2, shift);
    }
    if (key == "detections" || key == "segments" || key == "then") {
      for (Json& part : value) move_result(part, from, to);
    }
  }
}

std::size_t bytes_of(const Json& json) {
  return json.dump(-1, ' ', false, Json::error_handler_t::replace).size();
}

}  // namespace

void Readings::add(const Json& then, const Box& box, double score, const Json& crops) {
  if (!then.is_object() || then.empty()) return;
  for (const auto& [model, result] : then.items()) {
    const std::string summary = summary_of(result);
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
  for (const auto& [model, counts] : crops.items()) {
    if (member(counts, "omitted") > 0 && !models_.contains(model)) is_complete = false;
  }
  frames_ = std::min(frames_ + 1, kMaxIncompleteReadings);
  if (is_complete) complete_ = std::min(complete_ + 1, kWantedReadings);
  largest_area_ = std::max(largest_area_, box.area());
}

Json Readings::best(const Box& box) const {
  Json then;
  for (const auto& [model, candidates] : models_) {
    const Candidate& winner = std::ranges::max_element(candidates, {}, [](const auto& one) {
                                return one.second.votes;
                              })->second;
    move_result(then[model] = winner.result, winner.box, box);
  }
  return then;
}

bool Readings::suffice(const Box& box) const {
  return (complete_ == kWantedReadings || frames_ == kMaxIncompleteReadings) &&
         box.area() < kGrowthForAnotherReading * largest_area_;
}

std::string summary_of(const Json& result) {
  const Json& detections = member(result, "detections");
  if (!detections.is_array()) return words_of(leader_of(result));
  std::vector<std::string> parts;
  for (const Json& found : detections) parts.push_back(words_of(found));
  std::ranges::sort(parts);  // The order of their scores varies between frames.
  std::string summary;
  for (const std::string& part : parts) summary += (summary.empty() ? "" : "+") + part;
  return summary;
}

Json abridged(Json event, std::size_t max_bytes) {
  if (!member(event, "then").is_object()) return event;
  std::vector<Json*> results;
  for (Json& result : event["then"]) results.push_back(&result);
  std::ranges::sort(results, std::greater(), [](const Json* result) { return bytes_of(*result); });
  for (Json* result : results) {
    if (bytes_of(event) <= max_bytes) break;
    *result = {{"omitted", true}, {"summary", summary_of(*result).substr(0, kMaxSummaryBytes)}};
  }
  return event;
}

}  // namespace hyps::tracking
