// From a frame's result to what a camera reports: the filtered result, and events. The gateway and
// `hyps infer --events` both use it. A pure core; see README.md.
#pragma once

#include "common/vision/tracking/scene.hpp"

namespace hyps::tracking {

class Pipeline {
 public:
  // Its times are those of capture, in seconds on a clock that does not jump.
  struct Frame {
    double captured_s = 0;
    double skipped_s = 0;  // That of the latest earlier frame that did not need to be computed.
    Areas areas = {};      // The windows that overlap none of these were skipped.
  };
  // What the results so far say about another frame.
  struct Focus {
    int windows = 0;  // The model's.
    Scene::Outlook tracks = {};
  };

  explicit Pipeline(Scene::Options options) : scene_(std::move(options)) {}

  CameraEvents update(ImageResult result, const Frame& frame);
  // A frame shows the same scene as the latest computed one.
  CameraEvents repeat(const FrameTimes& times, double captured_s);

  // The latest result, with its tracks.
  [[nodiscard]] const ImageResult& tracked() const { return tracked_; }
  // The same without what is unwanted, below its label's threshold or outside all zones.
  [[nodiscard]] ImageResult reported() const;
  [[nodiscard]] Focus focus(double captured_s) const;
  [[nodiscard]] const Scene& scene() const { return scene_; }
  Scene& scene() { return scene_; }

 private:
  void hold_skipped(const Areas& areas, ImageResult& result) const;

  Scene scene_;
  ImageResult tracked_;
};

// Keeps the best box of each confirmed track, under the track's label.
ImageResult confirmed(ImageResult result);

}  // namespace hyps::tracking
