// Scrubbing: stored files are read again, slowly, part by part, so that rot is found before the
// file is needed.
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

class Scrubber {
 public:
  // Reads the next part when scrub_period_ms have passed.
  void tick(State& s);

 private:
  bool choose_file(const FileStore& files);
  void on_read(State& s, const Result<Blob>& part);

  Digest file_;
  std::uint64_t offset_ = 0;  // 0: the next file begins
  Digester digester_;
  bool is_reading_ = false;
  Milliseconds last_read_{0};
};

}  // namespace hyps::hub
