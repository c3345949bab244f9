// The records of the outbox, which is the log of results (jobs/README.md, "The outbox").
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

struct OutboxEntry {
  std::int64_t number = 0;
  // That of the job, in the entry for the model's output topic. It is 0 in the others.
  std::uint64_t sequence = 0;
  Publish message = {};
  Blob record = {};  // The entry as it is stored.
};

struct OutboxPage {
  struct Record {
    std::int64_t number = 0;  // Of its last entry.
    bool is_packed = false;
    std::vector<OutboxEntry> entries = {};  // A damaged record has none.
  };
  std::vector<Record> records = {};
  bool is_complete = false;  // No record follows.
};

Blob encode_outbox_entry(const Publish& message, std::uint64_t sequence);
Result<OutboxEntry> decode_outbox_entry(std::int64_t number, const Result<Blob>& record);
// One record for several entries. It takes the key of the last.
Blob pack_outbox_entries(const std::vector<OutboxEntry>& entries);
Blob encode_outbox_extent(const OutboxExtent& extent);
// It counts the entries if the store is from a release that kept no extent.
Result<OutboxExtent> read_outbox_extent(const store::Store& store);

// Reads the entries that follow a number. The page is empty and incomplete after a failure.
void read_outbox(Io& io, std::int64_t after, std::size_t max_records,
                 std::function<void(const OutboxPage&)> then);

}  // namespace hyps::hub
