// How fast this machine computes, and with how many others it shares its cores.
#pragma once

#include <functional>
#include <thread>

#include "common/base/time.hpp"
#include "common/cluster/protocol/worker.hpp"
#include "common/model/engine/engine.hpp"

namespace hyps::worker {

// Takes some milliseconds of processor time; whatever else the machine does meanwhile makes little
// difference. threads: as the worker's engine has them. A pace of nothing, where it cannot be told.
protocol::Pace measure_pace(int threads, engine::Kernels kernels);

// Measures again every `period` on a thread of its own, and tells what differs clearly from what
// was told last: a hot processor is slower, and a control group may be given more.
class PaceWatch {
 public:
  PaceWatch(protocol::Pace told, Milliseconds period, std::function<protocol::Pace()> measure,
            std::function<void(const protocol::Pace&)> tell);

 private:
  std::jthread thread_;
};

}  // namespace hyps::worker
