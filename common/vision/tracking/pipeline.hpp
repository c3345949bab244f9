// From a frame's result to what a camera reports: the filtered result, and events. The gateway and
// `hyps infer --events` both use it. A pure core; see README.md.
#pragma once

#include "common/vision/tracking/rechecks.hpp"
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

  using Counts = std::map<std::string, int>;  // By label.

  explicit Pipeline(Scene::Options options);

  CameraEvents update(ImageResult result, const Frame& frame, const Blob& jpeg = {});
  // A frame shows the same scene as the latest computed one.
  CameraEvents repeat(const FrameTimes& times, double captured_s);
  // The events whose recheck has ended or timed out meanwhile.
  CameraEvents release(double now_s);
  CameraEvents close_abandoned(const CameraEvents& history);  // As in Scene.
  // The video has ended.
  CameraEvents finish(double now_s);
  // The camera is turned off, so all objects leave, and no event waits any longer.
  CameraEvents stop(double now_s);
  CameraEvents sleep(double now_s);  // As in Scene.

  // The objects that have entered and not left, in one zone or anywhere.
  [[nodiscard]] Counts counts(const std::optional<std::string>& zone = {}) const;
  // How often each line has been crossed.
  [[nodiscard]] const std::map<std::string, std::uint64_t>& crossings() const { return crossings_; }
  // There is one only if it has changed.
  std::optional<SceneSnapshot> take_snapshot();
  // REQUIRES: no frame has been taken.
  void restore(const SceneSnapshot& snapshot);

  // The latest result, with its tracks.
  [[nodiscard]] const ImageResult& tracked() const { return tracked_; }
  // The same without what is unwanted, rejected, below its label's threshold or outside all zones.
  [[nodiscard]] ImageResult reported() const;
  [[nodiscard]] Focus focus(double captured_s) const;
  [[nodiscard]] const Scene& scene() const { return scene_; }
  Scene& scene() { return scene_; }
  [[nodiscard]] const Rechecks& rechecks() const { return rechecks_; }
  Rechecks& rechecks() { return rechecks_; }
  // That of the latest result.
  [[nodiscard]] Blob jpeg() const { return frames_.empty() ? Blob() : frames_.front().second; }

 private:
  void hold_skipped(const Areas& areas, ImageResult& result) const;
  [[nodiscard]] bool has_recheck() const { return !scene_.rules().recheck.empty(); }
  CameraEvents pass_on(CameraEvents events, double now_s);
  CameraEvents counted(CameraEvents events);

  Scene scene_;
  Rechecks rechecks_;
  ImageResult tracked_;
  // The latest frames that have results, newest first, with their captured_unix_ms. An event can be
  // known only some frames after it has happened.
  std::deque<std::pair<std::int64_t, Blob>> frames_;
  std::map<std::string, std::uint64_t> crossings_;
  bool has_released_ = false;  // Since the last snapshot.
};

// Keeps the best box of each confirmed track, under the track's label.
ImageResult confirmed(ImageResult result);

}  // namespace hyps::tracking
