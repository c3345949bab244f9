// The results of second models for one tracked object, which are the `then` of its detections. A
// pure core; see README.md.
#pragma once

#include <map>
#include <nlohmann/json.hpp>
#include <string>

#include "common/vision/tracking/geometry.hpp"

namespace hyps::tracking {

class Readings {
 public:
  using Json = nlohmann::json;

  // Takes a detection's `then`. `crops` is that key of the frame's result. Malformed parts of
  // either count as absent. REQUIRES: `box` has an area.
  void add(const Json& then, const Box& box, double score, const Json& crops);
  // The best result of each model, moved to where the object is now. It is null if there is none.
  [[nodiscard]] Json best(const Box& box) const;
  // Whether an object with this box needs no further crop.
  [[nodiscard]] bool suffice(const Box& box) const;
  // Keeps the results, but asks for more.
  void renew() { complete_ = frames_ = 0; }

 private:
  struct Candidate {    // NOLINT(bugprone-exception-escape): moving a Json does not throw.
    double votes = 0;   // The sum of the weights of all results with this summary.
    double weight = 0;  // The highest of them, which belongs to the next two.
    Json result;
    Box box;
  };
  using Candidates = std::map<std::string, Candidate>;  // By summary.

  std::map<std::string, Candidates> models_;
  int frames_ = 0;
  int complete_ = 0;  // The frames in which the limit on crops has cost the object no result.
  double largest_area_ = 0;
};

// A second model's result in words: its text, its best label, or those of its detections. It is
// empty for an embedding.
std::string summary_of(const nlohmann::json& result);

// Replaces the largest results in an event's `then` with {"omitted": true, "summary": …}, until
// the event's text has at most `max_bytes`.
nlohmann::json abridged(nlohmann::json event, std::size_t max_bytes);

}  // namespace hyps::tracking
