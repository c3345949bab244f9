// Home Assistant finds each camera by itself, with the last answer to it: where the operator wants
// it (`home_assistant`; README.md, "Home Assistant").
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "common/home_assistant/messages.hpp"
#include "services/hub/state/state.hpp"

namespace hyps::hub {

home_assistant::Settings sensor_settings(const Config& config);
std::string birth_topic(const Config& config);  // there it says that it has begun

class HomeAssistant {
 public:
  // `on_warning` is called when label_warnings() may have changed.
  HomeAssistant(const State& s, Io& io, std::function<void()> on_warning)
      : s_(s), io_(io), on_warning_(std::move(on_warning)) {}

  void restore(std::map<Line, std::string> last_answers);
  // Stores the source's new state in the same write as the job's outcome.
  void on_answered(const Job& job);
  void on_finished(const Finished& job);
  void on_message(const std::string& topic, const Blob& payload);
  // Of all sources, to a broker or a Home Assistant that may have forgotten them.
  void tell_last_answers();
  // Those of models that are gone, here and there.
  void forget_last_answers();
  // Publishes a thumbnail, turns sensors off, updates their availability and checks their labels.
  void tick();
  // Warnings about watched labels that a model lacks.
  [[nodiscard]] std::set<std::string> label_warnings() const;

 private:
  struct Sensor {  // What Home Assistant has been told about a source.
    std::optional<Milliseconds> off_at;
    std::optional<bool> is_available;
    std::vector<std::string> missing_labels;
    PlanId checked_plan;  // The model's plan when its labels were compared.
  };
  [[nodiscard]] std::string state_of(const JobSummary& job, const std::string& answer) const;
  [[nodiscard]] bool may_have(const Line& line) const;
  void keep_at_broker(const Line& line, const char* what, std::string payload);
  void update_availability(const Line& line);
  bool turn_off_if_due(const Line& line);
  void restore_sensor(const Line& line, const std::string& state);
  void check_watched_labels(const Line& line);
  void tell_source(const Line& line, bool is_new);
  void tell_last_picture();

  const State& s_;
  Io& io_;
  const std::function<void()> on_warning_;
  std::map<Line, std::string> last_answers_;  // JSON; empty while the first is being written.
  std::map<Line, Sensor> sensors_;
  std::deque<std::pair<Line, JobId>> pictures_due_;
  Milliseconds picture_told_{0};
};

}  // namespace hyps::hub
