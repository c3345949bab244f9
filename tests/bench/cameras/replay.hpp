// Plays recordings through a gateway's cores in virtual time.
#pragma once

#include <deque>

#include "common/base/file.hpp"
#include "common/base/text.hpp"
#include "common/vision/video/decoder.hpp"
#include "services/gateway/cameras/monitor.hpp"
#include "tests/bench/cameras/parts.hpp"
#include "tests/bench/cameras/roles.hpp"

namespace hyps::bench {

using Json = nlohmann::json;

inline std::string coco_labels_file() {
  return test::assets_folder() + "/detectors/coco.labels.txt";
}

class Detector {
 public:
  explicit Detector(const std::string& model) : detect_(load_detector(model)) {}

  Json operator()(const image::YuvImage& image) const {
    Json result = parse_json(detect_(Blob::of(image::to_jpeg(image).value())));
    result["state"] = "done";
    for (Json& found : result.at("detections")) found["label"] = label(found.at("id"));
    return result;
  }
  [[nodiscard]] const std::string& label(std::size_t id) const { return labels_.at(id); }

 private:
  std::function<std::string(const Blob&)> detect_;
  std::vector<std::string> labels_ =
      split(read_text_file(coco_labels_file(), 1U << 20U).value(), '\n');
};

inline void for_each_frame(const std::string& video, double fps,
                           const std::function<void(video::Frame&)>& take) {
  const auto decoder = video::Decoder::start({.url = video, .fps = fps});
  if (!decoder) fail(decoder.error().message);
  while (auto frame = (*decoder)->next(std::chrono::minutes(1))) {
    frame->captured_s = frame->time_s;
    take(*frame);
  }
  if ((*decoder)->has_failed()) fail("ffmpeg cannot read " + video);
}

// One camera, with a cluster that takes half a second for each frame.
class ReplayedCamera {
 public:
  ReplayedCamera(const tracking::Rules& rules, bool motion) : camera_(camera_with(rules, motion)) {}

  void show(const video::Frame& frame, const Json& result) {
    const Milliseconds now(std::llround(1000 * frame.time_s));
    deliver_results(now);
    const auto effects =
        sampler_.on_frame(frame, gateway::Sampler::Hub::reachable, now, monitor_.needs_frames());
    step(gateway::Monitor::Frame{frame.time_s, effects.reuse, now.count(), frame.time_s}, now);
    if (auto sent = sampler_.on_permit(now).submit) {
      running_.push_back({sent->job, now + Milliseconds(500), {result, sent}});
    }
  }
  void finish() {
    if (!running_.empty()) deliver_results(running_.back().due);
  }
  [[nodiscard]] const Json& events() const { return events_; }

 private:
  struct Running {
    JobId job;
    Milliseconds due;
    gateway::Monitor::Outcome outcome;
  };
  static Camera camera_with(const tracking::Rules& rules, bool motion) {
    Camera camera;
    static_cast<tracking::Rules&>(camera) = rules;
    camera.motion = motion;
    camera.confirm = tracking::kDefaultConfirm;
    return camera;
  }
  void deliver_results(Milliseconds now) {
    for (; !running_.empty() && running_.front().due <= now; running_.pop_front()) {
      sampler_.on_outcome(running_.front().job, protocol::JobState::done, now);
      step(running_.front().outcome, now);
    }
  }
  void step(const gateway::Monitor::Event& event, Milliseconds now) {
    for (const bus::Message& message : monitor_.step(event, now)) {
      if (message.topic.ends_with("/events")) events_.push_back(parse_json(message.payload.text()));
    }
    monitor_.take_history();
  }

  Camera camera_;
  gateway::Sampler sampler_{camera_, ""};
  gateway::Monitor monitor_{camera_, "", {}};
  std::deque<Running> running_;
  Json events_ = Json::array();
};

}  // namespace hyps::bench
