// How a detector's outputs are read: the boxes of the layouts that people export. README.md says
// what each layout and each key of the YAML beside a model means. Pure functions.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "common/base/result.hpp"
#include "common/model/cnn/graph.hpp"
#include "common/vision/answer/layout.hpp"
#include "common/vision/answer/task.hpp"
#include "common/vision/image/image.hpp"
#include "common/vision/types/image_result.hpp"

namespace hyps::answer {

struct Anchor {
  float width = 0;
  float height = 0;
};

// families.cpp has a row for each.
enum class Family {
  yolov2,
  yolov3,
  yolov5,
  yolov8,
  yolox,
  ssd,
  finished,
  rtdetr,
  detr,
  yunet,
  yolov5_grids,
  yolov7_grids,
  yolov8_grids,
  rfdetr,
  nanodet,
  nanodet_plus,
  ssd_priors,
  yolov5_rows,
  retinaface,
  scrfd,
  blazeface
};

inline constexpr const char* kSearchAdvice =
    "`hyps inspect MODEL --try PHOTO` searches for the right settings";

struct Detector {
  Family family = Family::yolov8;
  Layout layout = {};           // The choices that override the family's.
  float score = 0.3F;           // boxes below it are none
  float iou = 0.45F;            // of two boxes of a class that overlap by more the better stays
  std::vector<Anchor> anchors;  // Those of the finest grid come first.
  std::vector<std::string> classes;  // wanted, by name or number; empty: all
  bool fractions = false;            // Coordinates are fractions of the input's sides.
  Task task = Task::detect;
  KeypointShape keypoints = {};
  // Implausible outputs are errors. False for models that were deployed before release 0.3.0.
  bool validates = false;
  bool validates_fully = false;  // Adds the checks of release 0.4.0, for models deployed since.
  float iou_across_classes = 1;  // Like `iou`, for boxes of different classes.
  // resolve() gives a new model kMaxDetections. This default is for stored models.
  int max_detections = 100;
};

const char* to_string(Family family);

// What is usual for the family and these outputs.
Detector usual_detector(Family family, const std::vector<cnn::Value>& outputs);

// What the YAML beside a model says; nullopt: nothing. `none` is what it says to have outputs
// reported as numbers only. What it leaves out is usual for the layout and these outputs.
struct Said {
  std::optional<Detector> detector;
  bool none = false;
  bool names_family = false;
  std::optional<Task> task = {};  // Only for a model without a detector.
  Pooling pooling = Pooling::usual;
  std::optional<Probability> probability = {};
};
// What the model file implies. The YAML's keys override it.
struct Implied {
  std::optional<Detector> detector;
  std::optional<Task> task;
  KeypointShape keypoints;
};
Result<Said> parse_detector(const std::string& yaml, const std::vector<cnn::Value>& outputs,
                            const Implied& implied = {});
Result<std::optional<Task>> parse_task(const std::string& yaml);
std::string to_yaml(const Detector& detector);

// A detector whose layout the shapes and names of inputs and outputs make clear.
std::optional<Detector> recognise(const std::vector<cnn::Value>& inputs,
                                  const std::vector<cnn::Value>& outputs);
// How the pictures of such a detector are usually read.
image::Preprocess usual_preprocess(const Detector& detector, const image::Preprocess& of_inputs);

// How many classes the outputs tell of; nullopt where they do not say. Errors: invalid, if these
// are no outputs of the layout.
Result<std::optional<std::int64_t>> classes_of(const Detector& detector,
                                               const std::vector<cnn::Value>& outputs);

// Best first, at most `max_detections`. Doubles throughout, so that machines whose exp() differs in
// the last bit tell the same after rounding. Errors: invalid, if the outputs are not of the layout
// or do not fit the input. Sets `*possibly_cut` if a limit may have dropped a box.
Result<std::vector<Detection>> detect(const Detector& detector,
                                      const std::vector<cnn::Value>& outputs,
                                      const std::vector<cnn::Tensor>& tensors,
                                      const std::vector<std::string>& labels,
                                      const image::Placement& placement,
                                      bool* possibly_cut = nullptr);

}  // namespace hyps::answer
