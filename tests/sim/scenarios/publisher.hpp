// A client that sends images to one model, and times their results.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/cluster/process.hpp"
#include "tests/sim/scenarios/site.hpp"

namespace hyps::sim {

class Publisher final : public Process {
 public:
  struct Load {
    ModelName model;
    std::size_t image_bytes = 0;
    int in_flight = 0;          // Each outcome is followed by the next image.
    Milliseconds period{0};     // Otherwise, there is one image in each period.
    int cameras = 0;            // Each has a new frame in each period.
    bool offers = true;         // They wait for a permit, as a gateway's cameras do.
    bool are_rechecks = false;  // The images belong to a camera of another model.
  };
  struct Outcome {
    Milliseconds at{0};
    Milliseconds latency{0};
    bool has_failed = false;
  };

  Publisher(Site& site, const std::string& name, Load load);

  std::vector<Outcome> outcomes;

 private:
  void on_start() override;
  void on_crash() override { bus_->stop(); }
  void on_tick() override;
  void send_image(const std::string& camera, Milliseconds taken_at);
  void receive(const bus::Message& message);

  const Load load_;
  const Blob image_;
  std::shared_ptr<ClientBus> bus_;
  std::map<std::string, Milliseconds> taken_at_;  // By job.
  std::map<std::string, Milliseconds> offered_;   // The time of each camera's newest frame.
};

}  // namespace hyps::sim
