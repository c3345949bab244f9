#include "services/hub/driver/rounds.hpp"

#include <optional>
#include <tuple>
#include <utility>

#include "common/base/private_folder.hpp"
#include "common/cluster/messaging/parcel.hpp"
#include "common/cluster/protocol/codec.hpp"
#include "common/vision/image/shrink.hpp"
#include "services/hub/storage/keys.hpp"
#include "services/hub/storage/outgoing_backup.hpp"

namespace hyps::hub {

namespace {

constexpr int kTicksPerSecond = 20;
constexpr Milliseconds kStreamSilence{20'000};

// What workers say of jobs and plans, by their names.
struct Reveal {
  Aliases& aliases;
  void operator()(FromPeer& e) const {
    if (e.peer.role == bus::Role::worker) aliases.reveal(e.message);
  }
  void operator()(TensorArrived& e) const { aliases.reveal(e.arrival.task); }
  void operator()(TensorComing& e) const { aliases.reveal(e.task); }
  void operator()(TensorLost& e) const { aliases.reveal(e.tensor.task); }
  template <typename Other>
  void operator()(Other& /*none is named*/) const {}
};

constexpr std::size_t kMostWriteBytes = std::size_t{16} << 20U;  // put off
constexpr std::int64_t kMostShrinkBytes = 64LL << 20U;
// An image file gains nothing from compression, so it begins in the parcel of its assignment.
constexpr std::size_t kInlineChunkBytes = bus::kMaxParcelBytes - 2048;
constexpr std::size_t kMaxInlineImageBytes = 2 * kInlineChunkBytes;

// Reads the stored feature map and checks its bytes.
Result<Blob> read_verified(const store::Store& store, const JobId& job,
                           const protocol::TensorRef& tensor) {
  HYPS_TRY(Blob data, store.get(feature_map_key(job, tensor.tensor)));
  if (data.size() == tensor.bytes && digest_of(data.bytes()) == tensor.digest) return data;
  return Error{ErrorKind::corrupt, "the stored " + tensor.tensor + " does not match its digest"};
}

Result<Blob> read_input(const store::Store& store, const SendCheckpoint& send) {
  return send.data ? Result<Blob>(*send.data) : read_verified(store, send.task.job, send.tensor);
}

// A damaged value does not end the scan.
Result<ScannedRecords> scan_records(const store::Store& store, const ScanRecords& range) {
  std::vector<std::string> keys;
  HYPS_CHECK(store.scan_keys_after(range.prefix, range.after, [&](std::string_view key) {
    keys.emplace_back(key);
    return keys.size() <= range.max_records;
  }));
  ScannedRecords page;
  std::size_t bytes = 0;
  for (std::string& key : keys) {
    if (page.records.size() == range.max_records || bytes >= range.max_bytes) return page;
    Result<Blob> value = store.get(key);
    if (!value && value.error().kind == ErrorKind::not_found) continue;
    if (!value && value.error().kind != ErrorKind::corrupt) return value.error();
    bytes += value ? value->size() : 0;
    page.records.emplace_back(std::move(key), std::move(value));
  }
  page.is_complete = keys.size() <= range.max_records;
  return page;
}

InputNotSent not_sent(const SendCheckpoint& send, const Error& error) {
  return {send.to, send.task, send.epoch, send.tensor.tensor, error};
}

// A gateway repeats its offer if a permit is lost.
Outgoing::Urgency urgency_of(const Send& send) {
  using enum Outgoing::Urgency;
  if (send.may_wait) return may_wait;
  return std::holds_alternative<protocol::FramePermit>(send.message) ? expendable : normal;
}

Peer worker_peer(const WorkerId& id) { return {bus::Role::worker, id.text}; }

}  // namespace

Rounds::Rounds(const Config& config, Restored restored, std::uint64_t seed, Ports ports)
    : ports_(std::move(ports)),
      backup_folder_(backup_folder(config)),
      outgoing_backup_(outgoing_backup_folder(config)),
      core_(config, std::move(restored), seed, ports_.now()),
      aliases_(ports_.alias_key),
      outgoing_(ports_.bus,
                [mailbox = mailbox_](const JobId& job) { mailbox->put(AnswerSent{job}); }),
      next_stream_(seed) {
  for (const auto& [place, job] : state().jobs.active()) aliases_.expect(job.id().text);
  for (const auto& [plan, is] : state().plans) aliases_.expect(plan.text);
}

bool Rounds::is_safe(const WorkerId& worker) const {
  const Worker* found = state().workers.find(worker);
  return found != nullptr && found->info.safe_zone;
}

void Rounds::log(Log::Level level, std::string event, runtime::Fields fields) const {
  ports_.log({level, std::move(event), std::move(fields)});
}

DiskFree Rounds::disk() const {
  return {ports_.store->free_bytes(), ports_.store->total_bytes(), ports_.store->written_bytes()};
}

// ---- what arrives -------------------------------------------------------------------------------

bus::Inbox::Bounds Rounds::arriving(const Config& config) {
  return {static_cast<std::size_t>(config.max_tensor_bytes),
          static_cast<std::size_t>(config.max_assembly_bytes), kStreamSilence};
}

void Rounds::connected() {
  log(Log::Level::info, "bus.connected");
  lag_probe_ = {};
  take(BusConnected{});
}

void Rounds::disconnected() {
  relays_.stop_all();
  ports_.bus.wake();
  log(Log::Level::warn, "bus.disconnected");
  take(BusDisconnected{});
}

void Rounds::take_news(bus::News news) {
  if (!relays_.empty()) ports_.bus.wake();  // what they pass on may be further, or lost
  const auto* coming = std::get_if<TensorComing>(&news);
  if (coming != nullptr && coming->offset > 0) return;
  std::visit(Reveal{aliases_}, news);
  std::visit([this](auto& arrived) { take(Event(std::move(arrived))); }, news);
}

void Rounds::take_beat(const std::string& topic, Blob frame) {
  pulses_.arrived(topic, std::move(frame), ports_.now().steady);
}

void Rounds::take_mail() {
  for (const Event& event : mailbox_->take()) take(event);
}

void Rounds::tick() {
  take_mail();
  if (ticks_++ % kTicksPerSecond == 0) take(disk());
  for (Event& event : pulses_.take()) {
    if (auto* beat = std::get_if<Beat>(&event)) aliases_.reveal(beat->heartbeat);
    take(event);
  }
  take(measure_lag());
}

bool Rounds::take_echo(const bus::Message& message) {
  if (message.topic != kEchoTopic) return false;
  lag_probe_.receive(message.payload.text(), ports_.now().steady);
  return true;
}

Tick Rounds::measure_lag() {
  if (!ports_.has_backlog || !state().io.is_connected()) return {};
  const Milliseconds now = ports_.now().steady;
  // A control node must also notice a frozen broker while it is idle.
  const bool is_needed = !state().jobs.empty() || !state().control.nodes.empty();
  if (auto probe = is_needed ? lag_probe_.send(now) : std::nullopt) {
    (void)ports_.bus.publish({kEchoTopic, Blob::of(std::move(*probe))});
  }
  return {lag_probe_.lag(now), ports_.has_backlog()};
}

// ---- a round ------------------------------------------------------------------------------------

void Rounds::take(const Event& event) {
  const bool overlaps = Core::overlaps(event);
  if (!overlaps) answer_all();
  step(event);
  if (!overlaps) answer_all();
}

void Rounds::end() {
  do {
    answer_all();
    perform(core_.settle(ports_.now()));
    outgoing_.leave(ports_.now().steady,
                    [this](const JobId& job) { failures_.emplace_back(AnswerNotSent{job}); });
  } while (!writes_.empty() || !answers_.empty() || !failures_.empty());
  read_parts();
}

// Model files are rarely cached, so reading them would make this thread wait for the disk.
void Rounds::read_parts() {
  constexpr std::ptrdiff_t kPartsPerRead = 16;
  if (is_reading_parts_ || wanted_parts_.empty()) return;
  is_reading_parts_ = true;
  const auto last = wanted_parts_.begin() + std::min(kPartsPerRead, std::ssize(wanted_parts_));
  PartsRead wanted{{wanted_parts_.begin(), last}};
  wanted_parts_.erase(wanted_parts_.begin(), last);
  ports_.aside(
      "parts",
      [store = ports_.store, backup = outgoing_backup_, wanted = std::move(wanted)]() -> Event {
        PartsRead read = wanted;
        for (auto& part : read.parts) {
          part.data = part.backup_file.empty()
                          ? store->get(file_part_key(part.file, part.offset))
                          : read_backup_part(backup / part.backup_file, part.offset);
        }
        return read;
      });
}

void Rounds::answer_all() {
  for (;;) {
    std::deque<Event>& next = answers_.empty() ? failures_ : answers_;
    if (!writes_.empty() && answers_.empty()) {
      write_all();
    } else if (next.empty()) {
      return;
    } else {
      const Event event = std::move(next.front());
      next.pop_front();
      step(event);
    }
  }
}

void Rounds::step(const Event& event) {
  if (std::holds_alternative<PartsRead>(event)) is_reading_parts_ = false;
  if (const auto* ended = std::get_if<RelayEnded>(&event)) relays_.forget(ended->id);
  if (ports_.witness != nullptr) ports_.witness->before(event);
  std::vector<Effect> effects = core_.step(event, ports_.now());
  if (ports_.witness != nullptr) ports_.witness->after(event, !effects.empty());
  perform(std::move(effects));
}

// One write for all; where that fails each for itself, for a disk may have room for some.
void Rounds::write_all() {
  if (writes_.empty()) return;
  std::vector<store::Batch> batches;
  batches.reserve(writes_.size());
  for (Persist& write : writes_) batches.push_back(std::move(write.batch));
  const bool needs_disk = !std::ranges::all_of(batches, &store::Batch::empty);
  const Status together = needs_disk ? ports_.store->write(batches) : Status();
  for (std::size_t i = 0; i < batches.size(); ++i) {
    Persisted done{writes_[i].token, {}};
    done.is_volatile = batches[i].empty();
    if (!done.is_volatile) {
      const bool again = !together.ok() && batches.size() > 1;
      done.status = again ? ports_.store->write(batches[i]) : together;
      done.is_buffered = ports_.store->has_backlog();
      done.bytes = batches[i].value_bytes();
    }
    answers_.emplace_back(std::move(done));
  }
  writes_.clear();
  write_bytes_ = 0;
}

// ---- effects ------------------------------------------------------------------------------------

// Carries out one effect.
struct Act {
  Rounds& hub;

  void operator()(Send& e) const {
    if (e.to.role == bus::Role::worker && !hub.is_safe(WorkerId(e.to.id))) {
      hub.aliases_.hide(e.message);
    }
    if (const auto* reply = std::get_if<protocol::Reply>(&e.message)) {
      return hub.outgoing_.add_reply(e.to, *reply);
    }
    hub.outgoing_.add_frame(e.to, protocol::encode(e.message), urgency_of(e));
  }

  // As this worker knows it.
  [[nodiscard]] protocol::TaskKey known_to(const WorkerId& worker,
                                           const protocol::TaskKey& task) const {
    return hub.is_safe(worker) ? task : hub.aliases_.hidden(task);
  }

  // For one input on its way to a worker.
  [[nodiscard]] bus::Compressor::Encoder encoder(const WorkerId& to, const protocol::TaskKey& task,
                                                 const std::string& tensor) const {
    const Worker* worker = hub.state().workers.find(to);
    bus::Compressor::Way way{.task = task, .tensor = tensor, .peer = to.text};
    if (worker != nullptr) way.further = static_cast<double>(worker->arriving_rate);
    auto encode =
        hub.ports_.encoder(way, [=, now = hub.ports_.now, mailbox = hub.mailbox_](bus::Sent sent) {
          mailbox->put(InputSent{to, task, tensor, sent.bytes, sent.wire_bytes, now().steady});
        });
    if (hub.is_safe(to)) return encode;
    return [encode = std::move(encode), known = known_to(to, task)](protocol::Chunk chunk) {
      chunk.task = known;
      return encode(std::move(chunk));
    };
  }

  void operator()(const SendCheckpoint& e) const {
    if (e.tensor.bytes <= hub.ports_.small_tensor_bytes) return send_small(e);
    if (protocol::is_fused(e.task.partition) && e.tensor.bytes <= kMaxInlineImageBytes &&
        hub.ports_.small_tensor_bytes > 0) {
      hub.mailbox_->put(InputSent{e.to, e.task, e.tensor.tensor, e.tensor.bytes, e.tensor.bytes,
                                  hub.ports_.now().steady});
      return send_small(e);
    }
    auto writer = std::make_shared<bus::StreamWriter>(hub.next_stream_++, e.task, e.epoch,
                                                      e.tensor.tensor, e.tensor.bytes);
    for (compression::Piece& piece : hub.pieces_.take(feature_map_key(e.task.job, e.tensor.tensor)))
      writer->add(std::move(piece));
    // Read when its turn has come: what waits for the line is not in memory.
    auto source = [e, writer, store = hub.ports_.store, mailbox = hub.mailbox_,
                   encode = encoder(e.to, e.task, e.tensor.tensor)](
                      std::size_t bytes) -> std::optional<Blob> {
      if (writer->needs_piece()) {
        auto data = read_input(*store, e);
        if (!data.ok()) {
          mailbox->put(not_sent(e, data.error()));
          return std::nullopt;
        }
        writer->add({std::move(data).value()});
      }
      auto chunk = writer->next(bytes);
      if (!chunk) return std::nullopt;
      return encode(std::move(*chunk));
    };
    hub.outgoing_.add_stream(
        worker_peer(e.to), std::move(source),
        [&h = hub, e](const Error& error) { h.failures_.emplace_back(not_sent(e, error)); });
  }

  void send_small(const SendCheckpoint& e) const {
    auto data = read_input(*hub.ports_.store, e);
    if (!data.ok()) {
      hub.failures_.emplace_back(not_sent(e, data.error()));
      return;
    }
    bus::StreamWriter writer(hub.next_stream_++, known_to(e.to, e.task), e.epoch, e.tensor.tensor,
                             std::move(data).value());
    while (const auto chunk = writer.next(kInlineChunkBytes)) {
      hub.outgoing_.add_frame(worker_peer(e.to), protocol::encode(*chunk));
    }
  }

  void operator()(const StartRelay& e) const {
    auto arriving = hub.ports_.inbox.find(e.from, e.stream);
    if (!arriving) {
      hub.failures_.emplace_back(RelayEnded{e.id, false});
      return;
    }
    auto source =
        hub.relays_.add(e, std::move(arriving), hub.next_stream_++, encoder(e.to, e.task, e.tensor),
                        [mailbox = hub.mailbox_](RelayEnded ended) { mailbox->put(ended); });
    // After the words that give back the room it takes there.
    hub.outgoing_.add_stream(worker_peer(e.to), std::move(source),
                             [&h = hub, id = e.id](const Error&) {
                               h.failures_.emplace_back(RelayEnded{id, false});
                             });
  }

  void operator()(const StopRelay& e) const {
    hub.relays_.stop(e.id);
    hub.ports_.bus.wake();  // to find that out
  }

  void operator()(const SendValue& e) const {
    const auto& value = e.value;
    auto writer = std::make_shared<bus::StreamWriter>(hub.next_stream_++, value.task, value.epoch,
                                                      value.tensor, value.data);
    auto stopped = std::make_shared<std::atomic<bool>>(false);
    const bool is_of_a_ballot = e.to.role == bus::Role::voter;
    if (is_of_a_ballot) stopped = hub.values_.try_emplace(value.task, stopped).first->second;
    auto source = [writer, stopped](std::size_t bytes) -> std::optional<Blob> {
      if (*stopped) return std::nullopt;
      auto chunk = writer->next(bytes);
      if (!chunk) return std::nullopt;
      return protocol::encode(protocol::Message(std::move(*chunk)));
    };
    hub.outgoing_.add_stream(e.to, std::move(source), [&h = hub](const Error& error) {
      h.log(Log::Level::warn, "send.refused", {{"error", error.message}});
    });
  }

  void operator()(const SendStoredValue& e) const {
    hub.write_all();
    auto data = read_verified(*hub.ports_.store, e.task.job, e.tensor);
    if (data.ok()) {
      return (*this)(SendValue{e.to, {e.task, e.epoch, e.tensor.tensor, std::move(data).value()}});
    }
    hub.log(Log::Level::warn, "value.unreadable", {{"error", data.error().message}});
  }

  void operator()(const StopValues& e) const {
    const auto values = hub.values_.find(e.task);
    if (values == hub.values_.end()) return;
    *values->second = true;
    hub.values_.erase(values);
  }

  // A peer repeats its request until it has the part.
  void operator()(const SendPart& e) const {
    constexpr std::size_t kMaxWantedParts = 4096;
    auto& wanted = hub.wanted_parts_;
    const auto is_same = [&](const PartsRead::Part& part) {
      return part.offset == e.offset && part.file == e.file && part.peer == e.to;
    };
    if (wanted.size() < kMaxWantedParts && std::ranges::none_of(wanted, is_same)) {
      wanted.push_back({e.to, e.file, e.offset, e.backup_file});
    }
  }

  void operator()(Publish& e) const {
    hub.ports_.forward(e);
    if (e.follower.empty()) hub.outgoing_.add(std::move(e));
  }

  void operator()(Persist& e) const {
    hub.pieces_.note(e.batch);
    hub.write_bytes_ += e.batch.value_bytes();
    hub.writes_.push_back(std::move(e));
    if (hub.write_bytes_ > kMostWriteBytes) hub.write_all();
  }

  void operator()(const Sync&) const {
    hub.write_all();
    hub.ports_.aside("sync",
                     [store = hub.ports_.store]() -> Event { return Synced{store->sync()}; });
  }

  void operator()(const ReadRecord& e) const {
    hub.write_all();
    auto read = [e, store = hub.ports_.store]() -> Event {
      return RecordRead{e.token, store->get(e.key)};
    };
    if (e.in_background) return hub.ports_.aside("read", std::move(read));
    hub.answers_.push_back(read());
  }

  void operator()(const ScanRecords& e) const {
    hub.write_all();
    hub.ports_.aside("scan", [e, store = hub.ports_.store]() -> Event {
      return RecordsScanned{scan_records(*store, e)};
    });
  }

  // On another file system it copies gigabytes.
  void operator()(const WriteBackup& e) const {
    if (e.name.empty()) return write_outgoing_backup();
    hub.ports_.aside("backup", [store = hub.ports_.store, all = hub.backup_folder_, e]() -> Event {
      const auto folder = all / e.name;
      std::ignore = create_private_folder(all);  // If this fails, so does the backup.
      const Status written = store->backup(folder);
      return BackupWritten{written.ok() ? Result<std::string>(folder.string())
                                        : Result<std::string>(written.error())};
    });
  }

  void write_outgoing_backup() const {
    hub.ports_.aside("backup",
                     [store = hub.ports_.store, folder = hub.outgoing_backup_]() -> Event {
                       std::error_code ignored;  // If this fails, so does the backup.
                       std::filesystem::remove_all(folder, ignored);
                       const Status written = store->backup(folder);
                       if (!written.ok()) return BackupWritten{written.error()};
                       auto files = list_backup_files(folder);
                       if (files.ok()) return BackupWritten{folder.string(), std::move(*files)};
                       std::filesystem::remove_all(folder, ignored);
                       return BackupWritten{files.error()};
                     });
  }

  void operator()(const DropOutgoingBackup&) const {
    hub.ports_.aside("backup", [folder = hub.outgoing_backup_]() -> Event {
      std::error_code ignored;  // The next backup tries again.
      std::filesystem::remove_all(folder, ignored);
      return BackupWritten{folder.string()};
    });
  }

  void operator()(const PostWebhook& e) const {
    hub.ports_.aside("webhook",
                     [e, post = hub.ports_.post]() -> Event { return WebhookPosted{post(e)}; });
  }

  void operator()(const ShrinkPicture& e) const {
    hub.ports_.aside("picture", [e]() -> Event {
      return PictureShrunk{image::shrink(e.file, e.pixels, kMostShrinkBytes)};
    });
  }

  void operator()(const ReclaimSpace&) const {
    hub.write_all();
    hub.ports_.aside("reclaim", [&h = hub]() -> Event {
      const Status done = h.ports_.store->reclaim();
      if (!done.ok()) {
        h.log(Log::Level::warn, "store.not_reclaimed", {{"error", done.error().message}});
      }
      return SpaceReclaimed{h.disk()};
    });
  }

  void operator()(const Log& e) const { hub.ports_.log(e); }
};

void Rounds::perform(std::vector<Effect> effects) {
  for (Effect& effect : effects) {
    if (ports_.witness != nullptr) ports_.witness->before(effect);
    std::visit(Act{*this}, effect);
  }
}

}  // namespace hyps::hub
