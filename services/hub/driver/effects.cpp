// What the core wants done, done.
#include <optional>
#include <utility>

#include "common/image/shrink.hpp"
#include "common/messaging/parcel.hpp"
#include "common/protocol/codec.hpp"
#include "services/hub/driver/rounds.hpp"
#include "services/hub/storage/keys.hpp"
#include "services/hub/storage/volatile_records.hpp"

namespace hyps::hub {

namespace {

constexpr std::size_t kMostWriteBytes = std::size_t{16} << 20U;  // put off
constexpr std::int64_t kMostShrinkBytes = 64LL << 20U;
// An image file gains nothing from compression, so it travels in the parcel of its Run if it fits.
constexpr std::size_t kMaxInlineImageBytes = bus::kMaxParcelBytes - 2048;

// Reads the stored feature map and checks its bytes.
Result<Blob> read_verified(const VolatileRecords& memory, const store::Store& store,
                           const JobId& job, const protocol::TensorRef& tensor) {
  HYPS_TRY(Blob data, memory.get(feature_map_key(job, tensor.tensor), store));
  if (data.size() == tensor.bytes && digest_of(data.bytes()) == tensor.digest) return data;
  return Error{ErrorKind::corrupt, "the stored " + tensor.tensor + " does not match its digest"};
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

// Carries out one effect.
struct Act {
  Rounds& hub;

  void operator()(Send& e) const {
    if (e.to.role == bus::Role::worker && !hub.is_safe(WorkerId(e.to.id))) {
      hub.aliases_.hide(e.message);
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
    if (worker != nullptr) {
      way.further = static_cast<double>(worker->arriving_rate);
      way.reads_palettes = worker->capabilities.has(protocol::capability::kPalettes);
    }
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
    // Read when its turn has come: what waits for the line is not in memory.
    auto writer = std::make_shared<std::optional<bus::StreamWriter>>();
    auto source = [e, writer, memory = hub.volatile_, store = hub.ports_.store,
                   mailbox = hub.mailbox_, encode = encoder(e.to, e.task, e.tensor.tensor),
                   stream = hub.next_stream_++](std::size_t bytes) -> std::optional<Blob> {
      if (!*writer) {
        auto data = read_verified(*memory, *store, e.task.job, e.tensor);
        if (!data.ok()) {
          mailbox->put(not_sent(e, data.error()));
          return std::nullopt;
        }
        writer->emplace(stream, e.task, e.epoch, e.tensor.tensor, std::move(data).value());
      }
      auto chunk = (*writer)->next(bytes);
      if (!chunk) return std::nullopt;
      return encode(std::move(*chunk));
    };
    hub.outgoing_.add_stream(
        worker_peer(e.to), std::move(source),
        [&h = hub, e](const Error& error) { h.failures_.emplace_back(not_sent(e, error)); });
  }

  void send_small(const SendCheckpoint& e) const {
    auto data = read_verified(*hub.volatile_, *hub.ports_.store, e.task.job, e.tensor);
    if (!data.ok()) {
      hub.failures_.emplace_back(not_sent(e, data.error()));
      return;
    }
    bus::StreamWriter writer(hub.next_stream_++, known_to(e.to, e.task), e.epoch, e.tensor.tensor,
                             std::move(data).value());
    hub.outgoing_.add_frame(worker_peer(e.to),
                            protocol::encode(*writer.next(bus::kMaxParcelBytes)));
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
    auto data = read_verified(*hub.volatile_, *hub.ports_.store, e.task.job, e.tensor);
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
      wanted.push_back({e.to, e.file, e.offset});
    }
  }

  void operator()(Publish& e) const { hub.outgoing_.add(std::move(e)); }

  void operator()(const KeepInMemory& e) const { hub.volatile_->add_job(e.job); }

  void operator()(Persist& e) const {
    e.batch = hub.volatile_->absorb(std::move(e.batch));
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
    auto read = [e, memory = hub.volatile_, store = hub.ports_.store]() -> Event {
      return RecordRead{e.token, memory->get(e.key, *store)};
    };
    if (e.in_background) return hub.ports_.aside("read", std::move(read));
    hub.answers_.push_back(read());
  }

  // On another file system it copies gigabytes.
  void operator()(const WriteBackup& e) const {
    const auto folder = hub.backup_folder_ / e.name;
    hub.ports_.aside("backup", [store = hub.ports_.store, folder]() -> Event {
      const Status written = store->backup(folder);
      return BackupWritten{written.ok() ? Result<std::string>(folder.string())
                                        : Result<std::string>(written.error())};
    });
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
