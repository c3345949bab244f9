#include "services/hub/state/io.hpp"

#include <algorithm>

namespace hyps::hub {

void Io::log(Log::Level level, std::string event, runtime::Fields fields) {
  emit(Log{level, std::move(event), std::move(fields)});
}

void Io::send(const Peer& to, protocol::Message message) { emit(Send{to, std::move(message)}); }

void Io::send_worker(const WorkerId& to, protocol::Message message) {
  send({bus::Role::worker, to.text}, std::move(message));
}

// A fused task leaves no feature maps on its worker, so nothing waits for that memory.
void Io::acknowledge(const WorkerId& to, const protocol::TaskKey& task) {
  emit(Send{
      {bus::Role::worker, to.text}, protocol::Forget{task}, protocol::is_fused(task.partition)});
}

void Io::publish_line(std::string topic, std::string line, bool may_wait) {
  emit(Publish{.topic = std::move(topic),
               .payload = std::move(line),
               .is_line = true,
               .may_wait = may_wait});
}

void Io::publish(std::string topic, std::string payload, bool retained) {
  emit(Publish{std::move(topic), std::move(payload), retained});
}

void Io::confirm(const Peer& to, std::uint64_t request, std::string json) {
  sync([this, to, reply = protocol::Reply{request, std::move(json)}](const Status& status) {
    status.ok() ? send(to, reply) : refuse(to, reply.request, status.error());
  });
}

void Io::refuse(const Peer& to, std::uint64_t request, const Error& error, Log::Level level) {
  log(level, "request.refused", {{"peer", bus::to_string(to)}, {"error", error.message}});
  send(to, protocol::Refused{request, {}, 0, to_string(error.kind), error.message});
}

void Io::write(store::Batch batch, OnWrite then) {
  if (!batch.deletes.empty() || !batch.delete_prefixes.empty()) disk_.note_deletion();
  writes_.emplace(next_token_, std::move(then));
  emit(Persist{next_token_++, std::move(batch)});
}

void Io::persist(store::Batch batch, OnStatus then) {
  write(std::move(batch), [then = std::move(then)](const Persisted& write) {
    if (then) then(write.status);
  });
}

void Io::persist_until_done(BuildBatch build, std::function<void()> then) {
  constexpr Milliseconds kFirstDelay{250};
  attempt({std::move(build), std::move(then), {}, kFirstDelay});
}

void Io::attempt(Retry retry) {
  static constexpr Milliseconds kMaxDelay{8000};
  auto batch = retry.build();
  if (!batch) return;
  const bool is_synced = std::exchange(batch->sync, false);
  const auto ended = [this, retry = std::move(retry)](const Status& status) {
    if (status.ok()) return retry.then();
    retries_.push_back(
        {retry.build, retry.then, now_.steady + retry.delay, std::min(retry.delay * 2, kMaxDelay)});
  };
  write(std::move(*batch), [this, is_synced, ended](const Persisted& write) {
    // A buffered write would not survive a crash of this process.
    if (!write.status.ok() || (!is_synced && !write.is_buffered)) return ended(write.status);
    sync(ended);
  });
}

void Io::read(std::string key, OnRead then, bool in_background) {
  reads_.emplace(next_token_, std::move(then));
  emit(ReadRecord{next_token_++, std::move(key), in_background});
}

void Io::scan(ScanRecords range, OnScan then) {
  if (scans_.empty()) emit(range);
  scans_.emplace_back(std::move(range), std::move(then));
}

void Io::shrink(Blob image, std::size_t pixels, OnJpeg then) {
  on_jpeg_ = std::move(then);
  emit(ShrinkPicture{std::move(image), static_cast<std::int64_t>(pixels)});
}

void Io::note_write(const Status& status) {
  due_.status = due_.status || !status.ok() || !write_problem_.empty();
  if (status.ok()) return write_problem_.clear();
  write_problem_ = status.error().message;
  write_failed_at_ = now_.steady;
  log(Log::Level::error, "store.write_failed", {{"error", write_problem_}});
}

void Io::complete(const Persisted& event) {
  const auto node = writes_.extract(event.token);
  if (node.empty()) return;
  if (!event.is_volatile) note_write(event.status);
  disk_usage_.add_unsynced(event.bytes);
  node.mapped()(event);
}

void Io::complete(const Synced& event) {
  ++completed_syncs_;
  disk_usage_.end_sync(now_.steady);
  note_write(event.status);
  for (const auto& then : std::exchange(syncing_, {})) then(event.status);
}

void Io::complete(const RecordRead& event) {
  const auto node = reads_.extract(event.token);
  if (!node.empty()) node.mapped()(event.value);
}

void Io::complete(const RecordsScanned& event) {
  if (scans_.empty()) return;
  scans_.front().second(event.page);
  scans_.pop_front();
  if (!scans_.empty()) emit(scans_.front().first);
}

void Io::complete(const PictureShrunk& event) {
  if (const auto then = std::exchange(on_jpeg_, nullptr)) then(event.jpeg);
}

void Io::tick() {
  constexpr Milliseconds kProblemShown{10'000};
  if (retries_.empty() && now_.steady - write_failed_at_ >= kProblemShown) note_write({});
  for (Retry& retry : std::exchange(retries_, {})) {
    retry.due <= now_.steady ? attempt(std::move(retry)) : retries_.push_back(std::move(retry));
  }
}

void Io::end_round() {
  if (to_sync_.empty() || !syncing_.empty()) return;
  syncing_.swap(to_sync_);
  disk_usage_.begin_sync(now_.steady);
  emit(Sync{});
}

}  // namespace hyps::hub
