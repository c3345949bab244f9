// A journal in memory, and a layout of keys like the hub's.
#pragma once

#include <gmock/gmock.h>

#include <mutex>

#include "services/control/journal.hpp"

namespace hyps::control::test {

inline Placement by_prefix(std::string_view key) {
  if (key.starts_with("local/")) return Placement::local;
  return key.starts_with("image/") || key.starts_with("f/") ? Placement::copied : Placement::ledger;
}

inline store::Batch put(const std::string& key, const std::string& value) {
  return {{{key, Blob::of(value)}}, {}, {}};
}

inline void apply_changes(const Changes& changes, Records& records) {
  for (const auto& [key, record] : changes) {
    records.erase(key);
    if (record) records[key] = *record;
  }
}

struct Consensus {
  std::mutex mutex;
  Records records;
  std::int64_t term = 0;
  int commits = 0;
};

class MemoryJournal final : public Journal {
 public:
  explicit MemoryJournal(Consensus& consensus) : consensus_(consensus) {
    const std::lock_guard lock(consensus_.mutex);
    term_ = ++consensus_.term;
  }
  Result<Records> load() override {
    const std::lock_guard lock(consensus_.mutex);
    return consensus_.records;
  }
  Status commit(const Changes& changes) override {
    const std::lock_guard lock(consensus_.mutex);
    if (term_ != consensus_.term) return Error{ErrorKind::unsupported, "fenced"};
    apply_changes(changes, consensus_.records);
    ++consensus_.commits;
    return {};
  }
  void cancel() override {}

 private:
  Consensus& consensus_;
  std::int64_t term_ = 0;
};

}  // namespace hyps::control::test
