// Real clips with labelled crossings, and the score of events against them.
#pragma once

#include "common/base/json.hpp"
#include "common/vision/tracking/rules.hpp"

namespace hyps::bench {

using Json = nlohmann::json;

struct Clip {
  struct Crossing {
    double time_s = 0;
    std::string kind;  // "person" or "vehicle"
    std::string direction;
  };
  std::string name;
  tracking::Line line;
  int objects = 0;                           // People and vehicles.
  std::vector<Crossing> crossings = {};      // By time.
  std::set<std::string> also_in_scene = {};  // Further labels that are true.

  [[nodiscard]] tracking::Rules rules() const {
    return {.lines = {{"count", line}}, .only = {"person", "vehicle"}};
  }
};

// Reads clips.tsv and crossings.tsv.
std::vector<Clip> read_clips(const std::string& folder);
Clip mirrored(Clip clip);

class Score {
 public:
  // A crossing is true if an unused label within 2 s has its kind and direction.
  void add(const Clip& clip, const Json& events);
  [[nodiscard]] double f1() const { return 2 * true_ / (reported_ + labelled_); }
  // Each clip's difference between `enter` events and objects, summed, over all objects.
  [[nodiscard]] double enter_error() const { return wrong_enters_ / objects_; }

 private:
  double true_ = 0;
  double reported_ = 0;
  double labelled_ = 0;
  double wrong_enters_ = 0;
  double objects_ = 0;
};

}  // namespace hyps::bench
