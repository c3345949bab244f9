// Io: collects the core's effects, and calls back when the driver reports their completion.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "services/hub/events.hpp"
#include "services/hub/state/disk_space.hpp"
#include "services/hub/state/disk_usage.hpp"

namespace hyps::hub {

// Work that follows from a round's events. The end of the round does each at most once.
struct Due {
  bool schedule = true;
  bool snapshot = false;
  bool status = true;
  bool plans = true;  // A plan may be unused, or have new routes.
  bool prune = true;
};

class Io {
 public:
  using OnStatus = std::function<void(const Status&)>;
  using OnWrite = std::function<void(const Persisted&)>;
  using OnRead = std::function<void(const Result<Blob>&)>;
  using OnScan = std::function<void(const Result<ScannedRecords>&)>;
  using OnJpeg = std::function<void(const Result<std::string>&)>;
  using BuildBatch = std::function<std::optional<store::Batch>()>;

  Io(const Now& now, Due& due, DiskSpace& disk) : now_(now), due_(due), disk_(disk) {}

  void emit(Effect effect) { effects_.push_back(std::move(effect)); }
  void log(Log::Level level, std::string event, runtime::Fields fields);

  // The broker.
  [[nodiscard]] bool is_connected() const { return is_connected_; }
  void send(const Peer& to, protocol::Message message);
  void send_worker(const WorkerId& to, protocol::Message message);
  // Sends Forget for a task that has ended.
  void acknowledge(const WorkerId& to, const protocol::TaskKey& task);
  void publish_line(std::string topic, std::string line, bool may_wait);  // Publish::is_line
  void publish(std::string topic, std::string payload, bool retained);
  // Sends the reply once all earlier writes are durable.
  void confirm(const Peer& to, std::uint64_t request, std::string json);
  void refuse(const Peer& to, std::uint64_t request, const Error& error,
              Log::Level level = Log::Level::warn);

  // The store.
  void write(store::Batch batch, OnWrite then);
  void persist(store::Batch batch, OnStatus then = {});
  // Calls back after this event, in order with the writes, without involving the disk.
  void defer(std::function<void()> then) {
    persist({}, [then = std::move(then)](const Status&) { then(); });
  }
  void put(std::string key, Blob value) { persist({{{std::move(key), std::move(value)}}, {}, {}}); }
  void erase(std::vector<std::string> keys) { persist({{}, std::move(keys), {}}); }
  // Retries with backoff, and builds the batch again each time; nullopt means that it is no longer
  // needed. `then` is called after success, which includes the sync if the batch asks for one.
  void persist_until_done(BuildBatch build, std::function<void()> then);
  // Calls back once all earlier writes are durable.
  void sync(OnStatus then) { to_sync_.push_back(std::move(then)); }
  [[nodiscard]] std::uint64_t completed_syncs() const { return completed_syncs_; }
  // What completed_syncs() will be when every sync that was requested so far has ended.
  [[nodiscard]] std::uint64_t requested_syncs() const {
    return completed_syncs_ + (syncing_.empty() ? 0 : 1) + (to_sync_.empty() ? 0 : 1);
  }
  void read(std::string key, OnRead then, bool in_background = false);
  // A scan sees what the callbacks of earlier ones have written.
  void scan(ScanRecords range, OnScan then);
  [[nodiscard]] std::size_t pending_scans() const { return scans_.size(); }
  // Why the last write failed. It is empty once one succeeds, or some time after the last retry.
  [[nodiscard]] const std::string& write_problem() const { return write_problem_; }
  [[nodiscard]] std::size_t pending_retries() const { return retries_.size(); }
  [[nodiscard]] const DiskUsage& disk_usage() const { return disk_usage_; }

  // Makes a thumbnail. REQUIRES: !is_shrinking().
  void shrink(Blob image, std::size_t pixels, OnJpeg then);
  [[nodiscard]] bool is_shrinking() const { return on_jpeg_ != nullptr; }

  // For the core's event loop.
  std::vector<Effect> take_effects() { return std::exchange(effects_, {}); }
  void set_connected(bool is_connected) { is_connected_ = is_connected; }
  void complete(const Persisted& event);
  void complete(const Synced& event);
  void complete(const RecordRead& event);
  void complete(const RecordsScanned& event);
  void complete(const PictureShrunk& event);
  void sample_disk(std::int64_t written, bool is_uploading) {
    disk_usage_.sample(written, is_uploading, now_.steady);
  }
  void tick();
  void end_round();  // Starts the next sync.

 private:
  struct Retry {
    BuildBatch build;
    std::function<void()> then;
    Milliseconds due{0};
    Milliseconds delay{0};
  };
  void attempt(Retry retry);
  void note_write(const Status& status);

  const Now& now_;
  Due& due_;
  DiskSpace& disk_;
  std::vector<Effect> effects_;
  bool is_connected_ = false;
  std::uint64_t next_token_ = 1;
  std::map<std::uint64_t, OnWrite> writes_;
  std::map<std::uint64_t, OnRead> reads_;
  std::deque<std::pair<ScanRecords, OnScan>> scans_;  // The first is running.
  std::vector<OnStatus> to_sync_;                     // The next sync covers their writes.
  std::vector<OnStatus> syncing_;
  std::uint64_t completed_syncs_ = 0;
  std::vector<Retry> retries_;
  std::string write_problem_;
  Milliseconds write_failed_at_{0};
  DiskUsage disk_usage_;
  OnJpeg on_jpeg_;
};

}  // namespace hyps::hub
