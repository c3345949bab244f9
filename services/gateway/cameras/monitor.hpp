// Turns what happens to one camera into MQTT messages: its results, its events, its state and its
// Home Assistant sensors. A pure core.
#pragma once

#include <deque>
#include <optional>
#include <variant>

#include "common/api/replies/replies.hpp"
#include "common/api/settings/camera.hpp"
#include "common/base/rate_meter.hpp"
#include "common/cluster/protocol/client.hpp"
#include "common/cluster/transport/bus.hpp"
#include "common/vision/home_assistant/sensors.hpp"
#include "services/gateway/cameras/decode_budget.hpp"
#include "services/gateway/cameras/sampler.hpp"

namespace hyps::gateway {

class Monitor {
 public:
  struct Frame {
    double time_s = 0;
    bool reuses_result = false;
    std::int64_t captured_unix_ms = 0;
    double captured_s = 0;
  };
  struct SourceFailed {
    std::string why;
  };
  struct Outcome {
    Json json;
    std::optional<Sampler::Sent> frame = {};  // A result without it has no time, and is dropped.
  };
  struct History {  // See Scene::close_abandoned(). REQUIRES: there has been a result.
    Json events;
  };
  struct Rechecked {  // REQUIRES: it answers recheck_request().
    Result<ImageResult> result;
  };
  struct TurnedOff {};   // It is the last event.
  struct Rediscover {};  // The broker or Home Assistant has restarted.
  struct Tick {          // Once per second.
    std::string cluster_problem = {};
    std::vector<std::string> warnings = {};
    Decoding decoding = Decoding::all_frames;
    std::vector<std::int64_t> letterbox = {};  // The model's input shape, if it pads images.
    std::string deployment = {};  // See Model. It is empty while the model is unavailable.
    Result<tracking::SharedLabels> recheck = tracking::SharedLabels();
  };
  using Event =
      std::variant<Frame, SourceFailed, Outcome, History, Rechecked, TurnedOff, Rediscover, Tick>;
  using Effects = std::vector<bus::Message>;

  // The IDs of events begin with `id_prefix`.
  Monitor(Camera camera, std::string gateway, home_assistant::Settings sensors,
          std::string id_prefix = {});
  // Continues the scene of the camera's previous reader. REQUIRES: no frame has been taken.
  void restore(const std::string& snapshot);
  Effects step(const Event& event, Milliseconds now);
  // What the steps since the last call have added to the history. Events have their whole frames.
  std::optional<protocol::PutEvents> take_history();
  [[nodiscard]] bool needs_frames() const { return pipeline_.scene().needs_frames(); }
  [[nodiscard]] Sampler::Focus focus(double captured_s) const {
    return pipeline_.focus(captured_s);
  }
  const std::optional<tracking::Rechecks::Request>& recheck_request(Milliseconds now);
  void add_to(protocol::CameraReport& report) const;
  // The keys `state`, `problem` and `rechecks` of the camera's state.
  [[nodiscard]] Json health() const;

  // Deletes a camera from Home Assistant.
  static Effects removal(const Camera& camera, const home_assistant::Settings& sensors);

 private:
  void on(const Frame& frame);
  void on(const SourceFailed& failure);
  void on(const Outcome& outcome);
  void on(const History& history);
  void on(const Rechecked& rechecked);
  void on(const TurnedOff& event);
  void on(const Rediscover& event);
  void on(const Tick& tick);
  void take_result(ImageResult result, const Sampler::Sent& sent);
  void publish_result();
  void publish_events(CameraEvents events);
  void update_sensor_state();
  void update_sensors();
  [[nodiscard]] std::string problem() const;
  [[nodiscard]] double measured_fps() const;
  [[nodiscard]] double asked_fps() const;

  const Camera camera_;
  const std::string gateway_;
  const home_assistant::Settings settings_;
  Milliseconds now_{0};
  Effects effects_;

  std::string source_problem_;
  std::string cluster_problem_;
  std::string job_problem_;
  std::string recheck_problem_;
  std::optional<Milliseconds> waiting_since_;  // The first frame after the latest result.
  std::deque<Milliseconds> result_times_;
  std::optional<Milliseconds> awake_at_;  // The latest still of an MQTT camera, unless it sleeps.
  std::string deployment_;
  RateMeter frames_;
  RateMeter computed_;
  RateMeter reused_;
  Decoding decoding_ = Decoding::all_frames;

  tracking::Pipeline pipeline_;
  std::vector<protocol::PutEvents::Event> unrecorded_;
  Blob event_frame_;  // That of the latest event with a picture.
  bool is_event_frame_new_ = false;
  std::vector<std::string> sensor_events_;  // They follow the picture.
  Json sensor_state_;
  home_assistant::Sensors sensors_;
};

}  // namespace hyps::gateway
