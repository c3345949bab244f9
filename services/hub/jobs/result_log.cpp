#include "services/hub/jobs/result_log.hpp"

#include <algorithm>

#include "services/hub/storage/keys.hpp"

namespace hyps::hub {
namespace {

constexpr std::size_t kRecordsPerPass = 256;
// Control nodes hold each small record in memory, but a packed one only on their disks.
constexpr std::int64_t kMaxLooseEntries = 4096;

}  // namespace

void ResultLog::restore(const OutboxExtent& extent) {
  extent_ = extent;
  jobs_.skip_to(static_cast<std::uint64_t>(extent.latest) + 1);
  finished_.note_orphaned_entry(extent.latest);
}

std::int64_t ResultLog::append(const Publish& message, std::uint64_t sequence,
                               store::Batch& batch) {
  Blob record = encode_outbox_entry(message, sequence);
  extent_.latest = static_cast<std::int64_t>(jobs_.next_sequence());
  extent_.bytes += std::ssize(record.bytes());
  ++extent_.count;
  ++extent_.loose;
  batch.puts.emplace_back(outbox_key(extent_.latest), std::move(record));
  batch.puts.emplace_back(kOutboxExtent, encode_outbox_extent(extent_));
  return extent_.latest;
}

// The log takes as much space as it leaves. If something else fills the disk, a part of it stays.
bool ResultLog::is_too_large() const {
  const std::int64_t reserve = s_.config.disk_reserve_bytes;
  return s_.disk.total() > 0 && extent_.bytes > std::max(reserve / 2, s_.disk.free() - reserve);
}

void ResultLog::trim(std::int64_t unneeded) {
  unneeded_ = std::min(unneeded, extent_.latest);
  if (is_reading_) return;
  const bool deletes = unneeded_ > extent_.trimmed || is_too_large();
  if (!deletes && (s_.control.nodes.empty() || extent_.loose < kMaxLooseEntries)) return;
  is_reading_ = true;
  const std::int64_t after = deletes ? extent_.trimmed : std::max(extent_.trimmed, extent_.packed);
  read_outbox(io_, after, kRecordsPerPass,
              [this, deletes, latest = extent_.latest](const OutboxPage& page) {
                is_reading_ = false;
                if (!page.is_complete && page.records.empty()) return;
                const std::int64_t before = extent_.trimmed;
                deletes ? delete_from(page, latest) : pack(page, latest);
                if (!page.is_complete && (!deletes || extent_.trimmed > before)) trim(unneeded_);
              });
}

void ResultLog::delete_from(const OutboxPage& page, std::int64_t latest) {
  store::Batch batch;
  const auto is_kept = [&](std::int64_t number) { return number > unneeded_ && !is_too_large(); };
  std::int64_t trimmed = page.is_complete ? std::min(unneeded_, latest) : 0;
  for (const OutboxPage::Record& record : page.records) {
    for (const OutboxEntry& entry : record.entries) {
      if (is_kept(entry.number)) break;
      extent_.trimmed = entry.number;
      if (entry.number > unneeded_) extent_.overflowed = entry.number;
      extent_.bytes -= std::ssize(entry.record.bytes());
      --extent_.count;
    }
    if (record.entries.empty() && !is_kept(record.number)) extent_.trimmed = record.number;
    if (extent_.trimmed < record.number) {
      trimmed = std::min(unneeded_, latest);
      break;
    }
    if (record.number > extent_.packed) --extent_.loose;
    if (!s_.finished.needs_entry(record.number)) batch.deletes.push_back(outbox_key(record.number));
  }
  extent_.trimmed = std::max(extent_.trimmed, trimmed);
  // Failed writes and damaged records leave the counts too high.
  if (page.is_complete && page.records.empty()) extent_.trimmed = std::max(extent_.trimmed, latest);
  if (extent_.trimmed >= extent_.latest) extent_.count = extent_.bytes = extent_.loose = 0;
  write(std::move(batch));
}

// An entry that a job's record names keeps its key, and so divides its neighbours.
void ResultLog::pack(const OutboxPage& page, std::int64_t latest) {
  store::Batch batch;
  std::vector<OutboxEntry> run;
  const auto end_run = [&] {
    if (run.empty()) return;
    for (const OutboxEntry& entry : run) batch.deletes.push_back(outbox_key(entry.number));
    batch.puts.emplace_back(outbox_key(run.back().number), pack_outbox_entries(run));
    run.clear();
  };
  for (const OutboxPage::Record& record : page.records) {
    extent_.packed = record.number;
    --extent_.loose;
    if (record.is_packed || record.entries.empty() || s_.finished.needs_entry(record.number)) {
      end_run();
    } else {
      run.push_back(record.entries.front());
    }
  }
  end_run();
  if (page.is_complete && latest == extent_.latest) extent_.loose = 0;
  write(std::move(batch));
}

// On a full disk, deletions are what makes space, so they are retried. Packing can be left undone.
void ResultLog::write(store::Batch batch) {
  const bool is_retried = batch.puts.empty();
  const auto build = [this, batch = std::move(batch)] {
    store::Batch current = batch;
    current.puts.emplace_back(kOutboxExtent, encode_outbox_extent(extent_));
    return current;
  };
  is_retried ? io_.persist_until_done(build, [] {}) : io_.persist(build());
}

}  // namespace hyps::hub
