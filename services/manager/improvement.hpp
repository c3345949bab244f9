// When a model that runs is worth a look for a better plan: devices have come or gone, or they, or
// the pictures it is sent, have not been as they were planned for, and that for a while. Pure.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/base/ids.hpp"
#include "common/base/time.hpp"
#include "common/plan/planning/planning.hpp"

namespace hyps::manager {

class Improvement {
 public:
  explicit Improvement(Milliseconds calm) : calm_(calm) {}

  // The devices as they are now.
  void see(const std::vector<planning::Device>& devices, Milliseconds now);
  // Whether to look, with the devices as they are for that model: the pictures that it is sent, and
  // how fast they were with it. One that is met for the first time was planned for those it uses.
  [[nodiscard]] bool is_due(const ModelName& model, const std::vector<planning::Device>& devices,
                            const std::vector<WorkerId>& used, Milliseconds now);
  // It was planned for them.
  void planned(const ModelName& model, const std::vector<planning::Device>& devices,
               Milliseconds now);
  // It was looked at for them, and moved or not. A look takes the model from the hub and may load
  // weights anew: the next one waits twice as long, or a device that comes and goes would wear the
  // disk. After a long rest all begins again.
  void looked(const ModelName& model, const std::vector<planning::Device>& devices,
              Milliseconds now);
  void forget_but(const std::set<ModelName>& models);

 private:
  struct Judgement {
    std::vector<planning::Device> devices;
    Milliseconds calm;
    Milliseconds looked_at{0};
    std::optional<Milliseconds> differs_since = {};
  };
  const Milliseconds calm_;
  std::vector<planning::Device> devices_;
  Milliseconds since_{0};
  std::map<ModelName, Judgement> judgements_;
};

}  // namespace hyps::manager
