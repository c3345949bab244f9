#include "services/hub/driver/rounds.hpp"

#include <utility>

#include "services/hub/storage/keys.hpp"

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

}  // namespace

Rounds::Rounds(const Config& config, Restored restored, std::uint64_t seed, Ports ports)
    : ports_(std::move(ports)),
      backup_folder_(backup_folder(config)),
      core_(config, std::move(restored), seed, ports_.now()),
      aliases_(ports_.alias_key),
      outgoing_(ports_.bus,
                [mailbox = mailbox_](const JobId& job) { mailbox->put(AnswerSent{job}); }),
      next_stream_(seed) {
  for (const auto& [place, job] : state().jobs.active()) aliases_.expect(job.summary.id.text);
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
  ports_.aside("parts", [store = ports_.store, wanted = std::move(wanted)]() -> Event {
    PartsRead read = wanted;
    for (auto& part : read.parts) part.data = store->get(file_part_key(part.file, part.offset));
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

}  // namespace hyps::hub
