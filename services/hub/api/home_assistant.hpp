// Home Assistant finds each camera by itself, with the last answer to it: where the operator wants
// it (`home_assistant`; README.md, "Home Assistant").
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "common/vision/home_assistant/retained_devices.hpp"
#include "services/hub/api/client_records.hpp"
#include "services/hub/state/state.hpp"

namespace hyps::hub {

home_assistant::Settings sensor_settings(const Config& config);

class HomeAssistant {
 public:
  // `on_warning` is called when label_warnings() may have grown.
  HomeAssistant(const State& s, Io& io, std::function<void()> on_warning)
      : s_(s), io_(io), on_warning_(std::move(on_warning)), retained_(sensor_settings(s.config)) {}

  void restore(std::map<Line, std::string> last_answers, const std::string& devices);
  [[nodiscard]] const std::set<std::string>& own_cameras() const { return retained_.own().cameras; }
  // Stores the source's new state in the same write as the job's outcome.
  void on_answered(const JobSummary& job, const ImageResult& result);
  void on_finished(const JobSummary& job, const ImageResult& result);
  // Returns whether births() has changed.
  bool on_message(const std::string& topic, const Blob& payload, const ClientRecords& records);
  // Deletes the devices of cameras and models that have been removed. REQUIRES: a connection.
  void follow_definitions(const ClientRecords& records);
  // Of all sources, to a broker or a Home Assistant that may have forgotten them.
  void tell_last_answers();
  // Those of models that are gone, here and there.
  void forget_last_answers();
  // Updates the sensors, checks their labels and publishes a thumbnail.
  void tick(const ClientRecords& records);
  // Publishes the health of the cluster and its workers if it has changed. It asks only at times.
  void show_health(const std::function<home_assistant::Health()>& ask);
  // Warnings about watched labels that a model lacks.
  [[nodiscard]] std::set<std::string> label_warnings() const;
  // Counts Home Assistant's birth messages on a custom topic, to which gateways do not subscribe.
  [[nodiscard]] std::uint64_t births() const { return births_; }

 private:
  struct Source {
    home_assistant::Sensors sensors;
    JobId latest_job = {};  // Empty while the first result is being written.
    JobId shown_job = {};   // Its picture has been published, or is due.
  };
  struct LabelCheck {
    Digest labels;  // Of the model's file.
    std::vector<std::string> missing = {};
  };
  struct Picture {
    Line line;
    JobId job;
    bool is_alert = false;  // It has turned a sensor on.
  };
  [[nodiscard]] nlohmann::json state_of(const JobSummary& job, const ImageResult& result) const;
  [[nodiscard]] bool may_have(const Line& line) const;
  Source& source_of(const Line& line);
  void restore_sensors();
  void update(const Line& line, Source& source);
  void publish(home_assistant::Sensors::Message message);
  void publish_picture(const Line& line, std::string jpeg);
  void queue_picture(Picture picture);
  void tell_next_picture(const ClientRecords& records);
  void check_watched_labels(const protocol::ModelRecord& model);

  const State& s_;
  Io& io_;
  const std::function<void()> on_warning_;
  home_assistant::RetainedDevices retained_;
  std::map<Line, std::string> stored_states_;  // JSON. They are restored at the first connection.
  std::map<Line, Source> sources_;
  std::map<ModelName, LabelCheck> label_checks_;
  std::deque<Picture> pictures_due_;
  Milliseconds picture_told_{0};
  std::uint64_t births_ = 0;
  std::optional<home_assistant::Health> shown_health_;
  Milliseconds next_health_{0};
};

}  // namespace hyps::hub
