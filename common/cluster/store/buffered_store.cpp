#include "common/cluster/store/buffered_store.hpp"

#include <algorithm>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <optional>
#include <thread>

namespace hyps::store {
namespace {

constexpr Milliseconds kRetryInterval{250};
constexpr std::size_t kSmallWriteBytes = std::size_t{16} << 10U;

std::size_t buffered_size(std::span<const Batch> batches) {
  constexpr std::size_t kEntryBytes = 128;
  std::size_t bytes = 0;
  for (const Batch& batch : batches) {
    bytes += kEntryBytes * (batch.deletes.size() + batch.delete_prefixes.size());
    for (const auto& [key, value] : batch.puts) bytes += kEntryBytes + value.size();
    for (const auto& [key, pieces] : batch.pieces) bytes += compression::data_bytes(pieces);
  }
  return bytes;
}

// Returns what the batch leaves under `key`, or nullopt if it does not touch the key.
std::optional<Result<Blob>> look_up(const Batch& batch, std::string_view key) {
  for (auto put = batch.puts.rbegin(); put != batch.puts.rend(); ++put) {
    if (put->first == key) return Result<Blob>(put->second);
  }
  const auto covers_key = [&](const std::string& prefix) { return key.starts_with(prefix); };
  if (std::ranges::find(batch.deletes, key) == batch.deletes.end() &&
      std::ranges::none_of(batch.delete_prefixes, covers_key)) {
    return std::nullopt;
  }
  return Result<Blob>(
      Error{ErrorKind::not_found, "no entry '" + std::string(key) + "' in the store"});
}

class BufferedStore final : public Store {
 public:
  BufferedStore(std::shared_ptr<Store> disk, BufferLimits limits)
      : disk_(std::move(disk)), limits_(limits), writer_([this] { run(); }) {}
  BufferedStore(const BufferedStore&) = delete;
  BufferedStore& operator=(const BufferedStore&) = delete;

  ~BufferedStore() override {
    {
      const std::lock_guard lock(mutex_);
      is_stopping_ = true;
    }
    queued_.notify_one();
    writer_.join();
  }

  Status write(std::span<const Batch> batches) override {
    const std::size_t bytes = buffered_size(batches);
    std::unique_lock lock(mutex_);
    HYPS_CHECK(backlog_error_);
    // Small records get extra space, so that accepted jobs can still finish.
    if (queued_bytes_ >= limits_.bytes * (bytes <= kSmallWriteBytes ? 2 : 1)) {
      return Error{ErrorKind::overloaded,
                   "the hub's disk is too slow; send fewer images, or use --durability none"};
    }
    queue_.emplace_back(batches.begin(), batches.end());
    queued_bytes_ += bytes;
    if (queue_.size() > 1) return {};
    Status status;
    caller_status_ = &status;
    notify(lock, queued_);
    changed_.wait_for(lock, limits_.wait, [&] { return queue_.empty(); });
    caller_status_ = nullptr;
    return status;
  }

  Result<Blob> get(std::string_view key) const override {
    std::unique_lock lock(mutex_);
    for (auto write = queue_.rbegin(); write != queue_.rend(); ++write) {
      for (auto batch = write->rbegin(); batch != write->rend(); ++batch) {
        if (auto value = look_up(*batch, key)) return std::move(*value);
      }
    }
    lock.unlock();
    return disk_->get(key);
  }

  Status sync() override {
    HYPS_CHECK(drain());
    return disk_->sync();
  }

  Status scan(std::string_view prefix,
              const std::function<bool(std::string_view, const Blob&)>& found) const override {
    HYPS_CHECK(drain());
    return disk_->scan(prefix, found);
  }

  Status scan_keys(std::string_view prefix,
                   const std::function<bool(std::string_view)>& found) const override {
    HYPS_CHECK(drain());
    return disk_->scan_keys(prefix, found);
  }

  Status scan_keys_after(std::string_view prefix, std::string_view after,
                         const std::function<bool(std::string_view)>& found) const override {
    HYPS_CHECK(drain());
    return disk_->scan_keys_after(prefix, after, found);
  }

  Status backup(const std::filesystem::path& folder) const override {
    HYPS_CHECK(drain());
    return disk_->backup(folder);
  }

  Status reclaim() override {
    (void)drain();  // Reclaiming may be what lets the backlog through.
    return disk_->reclaim();
  }

  [[nodiscard]] bool has_backlog() const override {
    const std::lock_guard lock(mutex_);
    return !queue_.empty();
  }
  [[nodiscard]] std::int64_t written_bytes() const override { return disk_->written_bytes(); }
  [[nodiscard]] std::int64_t free_bytes() const override { return disk_->free_bytes(); }
  [[nodiscard]] std::int64_t total_bytes() const override { return disk_->total_bytes(); }
  [[nodiscard]] std::string warning() const override { return disk_->warning(); }
  [[nodiscard]] std::vector<std::string> lost_keys() const override {
    (void)drain();
    return disk_->lost_keys();
  }

 private:
  // A thread that wakes while the mutex is held would have to sleep and wake again.
  static void notify(std::unique_lock<std::mutex>& lock, std::condition_variable& condition) {
    lock.unlock();
    condition.notify_all();
    lock.lock();
  }

  // Waits until the disk has taken every write that is queued now, or has refused one.
  Status drain() const {
    std::unique_lock lock(mutex_);
    const std::uint64_t target = completed_ + queue_.size();
    changed_.wait(lock, [&] { return completed_ >= target || !backlog_error_.ok(); });
    return backlog_error_;
  }

  void run() {
    std::unique_lock lock(mutex_);
    for (;;) {
      queued_.wait(lock, [&] { return is_stopping_ || !queue_.empty(); });
      if (queue_.empty()) return;
      const std::span<const Batch> batches = queue_.front();
      lock.unlock();
      const Status status = disk_->write(batches);
      lock.lock();
      (caller_status_ != nullptr ? *caller_status_ : backlog_error_) = status;
      const bool is_done = backlog_error_.ok();
      if (is_done) {
        queued_bytes_ -= buffered_size(batches);
        queue_.pop_front();
        ++completed_;
      }
      notify(lock, changed_);
      if (!is_done && queued_.wait_for(lock, kRetryInterval, [&] { return is_stopping_; })) return;
    }
  }

  const std::shared_ptr<Store> disk_;
  const BufferLimits limits_;
  mutable std::mutex mutex_;
  mutable std::condition_variable changed_;  // The disk has taken or refused a write.
  std::condition_variable queued_;           // Only the writer waits for this.
  std::deque<std::vector<Batch>> queue_;     // The front is being written.
  std::size_t queued_bytes_ = 0;
  std::uint64_t completed_ = 0;
  Status* caller_status_ = nullptr;  // Set while write() waits for the front.
  Status backlog_error_;  // The front failed after write() had returned, so it is retried.
  bool is_stopping_ = false;
  std::thread writer_;
};

}  // namespace

std::shared_ptr<Store> make_buffered_store(std::shared_ptr<Store> disk, BufferLimits limits) {
  return std::make_shared<BufferedStore>(std::move(disk), limits);
}

}  // namespace hyps::store
