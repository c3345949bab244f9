// Other programs, which have their turns on the processor while this worker computes.
#pragma once

#include <functional>
#include <map>
#include <vector>

#include "common/model/engine/cpus.hpp"

namespace hyps::worker {

// What can be read of this system.
struct System {
  engine::FileReader read;
  std::function<std::vector<int>()> processes;
};
System this_system();

// How many cores programs other than ours keep busy, and how many want to run: those of the
// worker's control group, where that has its processor time limited, else those of the machine.
// What our own do is what plans are about.
class Neighbours {
 public:
  explicit Neighbours(System system);

  struct Busy {
    double cores = 0;     // on average since the last look
    double programs = 0;  // that want to run now
    double of = 0;        // the cores that there are for them and us; 0: not known yet
  };
  Busy look(double now_s);

 private:
  const System system_;
  std::map<int, double> before_s_;  // by process: what it had taken
  engine::CpuLoad before_;
  double looked_s_ = -1;
};

// How many times as long a worker takes that wants `cores`: it has what others leave, or its fair
// share of the turns.
double slowdown_by(const Neighbours::Busy& others, double cores);

}  // namespace hyps::worker
