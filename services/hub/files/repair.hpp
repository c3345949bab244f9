// Fetches a model's missing files from the caches of workers (README.md, "Corrupt files").
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

class FileRepair {
 public:
  // Asks one worker for one missing file, unless an upload is under way.
  void tick(State& s);

 private:
  struct Attempt {
    Milliseconds due{0};
    Milliseconds pause{0};
  };
  bool ask_for(State& s, const Digest& file);

  std::map<std::pair<Digest, WorkerId>, Attempt> attempts_;
  Milliseconds checked_at_{0};
};

// Whether the worker may upload this part.
bool may_repair(const State& s, const WorkerId& id, const protocol::PartPut& part);

}  // namespace hyps::hub
