// What a recheck's result says about one object. Pure functions.
#pragma once

#include "common/base/result.hpp"
#include "common/vision/types/image_result.hpp"

namespace hyps::tracking {

// The labels of a camera's model, and those of the model that rechecks it.
class SharedLabels {
 public:
  SharedLabels() = default;  // The recheck is assumed to know every label.
  SharedLabels(const std::vector<std::string>& camera, const std::vector<std::string>& recheck);

  // Whether the recheck can find an object that the camera's model calls so.
  [[nodiscard]] bool is_known(const std::string& label) const;
  // The camera's spelling of one of the recheck's labels.
  [[nodiscard]] std::string spelling_of(const std::string& label) const;
  [[nodiscard]] bool empty() const { return spellings_.empty(); }

 private:
  std::map<std::string, std::string> spellings_;  // Shared labels, by their normalised spelling.
  std::set<std::string> unknown_;
};

struct Opinion {
  std::string label = {};  // It is empty if the recheck has found nothing there.
  double score = 0;
};

struct Candidate {
  Box box;
  std::string label;
  bool moves = false;
};

// `found` has the camera's spellings and pixels. `neighbours` are the other objects' boxes.
Opinion opinion_on(const Candidate& object, const Areas& neighbours,
                   const std::vector<Detection>& found);

}  // namespace hyps::tracking
