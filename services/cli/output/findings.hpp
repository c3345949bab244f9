// What an answer says, for people: the best classes, or what was found where.
#pragma once

#include <string>
#include <vector>

#include "common/base/result.hpp"
#include "common/vision/types/image_result.hpp"

namespace hyps::cli {

struct Finding {
  std::string what;   // "dog", "class 16", "nothing found", "2 outputs"
  std::string score;  // "0.8285", "nan"; empty: there is none
  std::string box;    // "133,207 325,542": corners in pixels of the picture; empty: there is none
  std::string then = {};         // What second models found in it: "colour: blue 0.9800; …"
  std::string probability = {};  // Only a class whose score is a logit has one.
};

// At most `top` of them, at least one; 0: one class, or ten detections.
std::vector<Finding> findings_of(const ImageResult& result, int top);

// The same for a result from the hub, which may be malformed.
std::vector<Finding> findings_in(const Result<ImageResult>& result, int top);
std::string name_of(const Detection& found);
std::string probability_of(const Detection& found);
// Whether the result, or that of a second model in it, is possibly cut.
bool lacks_objects(const ImageResult& result);

// All in one line: "dog 0.8285, car 0.8094, …"
std::string in_one_line(const std::vector<Finding>& findings);

// One line for each second model that missed objects in these results because of its limit, and
// one if a list of objects is possibly cut.
std::string limits_notice(const std::vector<ImageResult>& results);

}  // namespace hyps::cli
