// ResultLog: appends to the outbox's entries, and deletes the old ones (README.md, "The outbox").
#pragma once

#include "services/hub/storage/outbox_records.hpp"

namespace hyps::hub {

class ResultLog : Rules {
 public:
  explicit ResultLog(State& state)
      : Rules(state), extent_(state.outbox), jobs_(state.jobs), finished_(state.finished) {}

  void restore(const OutboxExtent& extent);
  // Returns the entry's number, which exceeds `sequence`.
  std::int64_t append(const Publish& message, std::uint64_t sequence, store::Batch& batch);
  // Begins to delete the entries up to this number, and further ones if the disk needs the space.
  void trim(std::int64_t unneeded);

 private:
  [[nodiscard]] bool is_too_large() const;
  // `latest` is the number that the log had reached when the page was requested.
  void delete_from(const OutboxPage& page, std::int64_t latest);
  void pack(const OutboxPage& page, std::int64_t latest);
  void write(store::Batch batch);

  OutboxExtent& extent_;
  JobTable& jobs_;
  FinishedJobs& finished_;
  std::int64_t unneeded_ = 0;
  bool is_reading_ = false;
};

}  // namespace hyps::hub
