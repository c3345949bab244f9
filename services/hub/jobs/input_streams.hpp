// InputStreams: makes one job of each image that a broker's plugin delivers, however often it does
// so (README.md, "Repeated deliveries").
#pragma once

#include "services/hub/jobs/intake.hpp"

namespace hyps::hub {

class InputStreams : Rules {
 public:
  InputStreams(State& state, Intake& intake) : Rules(state), intake_(intake) {}

  void restore(const std::map<std::string, std::string>& records);
  // It always requests a sync, after which the driver may acknowledge the image.
  void on_input(const QueuedInput& event);

 private:
  struct Stream {
    std::int64_t synced = 0;  // The serial of its latest image that has a job or a refusal.
    std::int64_t use = 0;     // Orders the streams by their latest image.
    std::int64_t seen = 0;    // Like `synced`, but it does not wait for the disk.
    std::map<std::int64_t, Failure> refusals = {};  // By serial. They follow `synced`.
  };

  void write_refusal(std::int64_t id, std::int64_t serial, const Failure& why);
  void save(std::int64_t id, std::int64_t serial);

  Intake& intake_;
  std::map<std::int64_t, Stream> streams_;
  std::int64_t last_use_ = 0;
};

}  // namespace hyps::hub
