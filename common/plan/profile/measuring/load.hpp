// Reads what else a device does.
#pragma once

#include "common/model/engine/cpus.hpp"
#include "common/plan/profile/layer.hpp"

namespace hyps::profile {

// Since the system or the control group began. Of the control group (version 2) where its processor
// time is limited, else of the machine; so is its memory.
struct Usage {
  double busy_s = 0;
  double system_s = 0;
  double free_bytes = 0;
  double used_bytes = 0;
};
Usage usage_now(const engine::FileReader& read);

// Between two readings, `seconds` apart, in which this process itself computed for `own_s`.
Load load_between(const Usage& before, const Usage& after, double seconds, double own_s,
                  double processors);

// The readings taken of this machine.
class LoadMeter {
 public:
  LoadMeter();
  [[nodiscard]] Load since() const;  // it was made

 private:
  Usage before_;
  double begun_s_;
  double own_s_;
};

}  // namespace hyps::profile
