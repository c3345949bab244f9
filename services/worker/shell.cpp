#include "services/worker/shell.hpp"

#include <algorithm>
#include <fstream>
#include <utility>

#include "common/cluster/messaging/stream.hpp"
#include "common/cluster/protocol/codec.hpp"
#include "common/cluster/runtime/process.hpp"
#include "services/worker/compute_thread.hpp"
#include "services/worker/corruption.hpp"

namespace hyps::worker {

namespace {
constexpr Milliseconds kMeasureEvery{60'000};

MakeComputer computing_with(std::unique_ptr<engine::Engine> engine) {
  // A std::function has to be copyable, and an engine is not. It is taken once.
  auto held = std::make_shared<std::unique_ptr<engine::Engine>>(std::move(engine));
  return [held](BundleCache& cache, std::function<void(Event)> post) {
    return std::make_unique<ComputeThread>(std::move(*held), cache, std::move(post));
  };
}

}  // namespace

Shell::Shell(ShellOptions options, std::unique_ptr<bus::Bus> bus, std::unique_ptr<bus::Pulse> pulse,
             std::unique_ptr<engine::Engine> engine)
    : Shell(std::move(options), std::move(bus), std::move(pulse),
            computing_with(std::move(engine))) {}

Shell::Shell(ShellOptions options, std::unique_ptr<bus::Bus> bus, std::unique_ptr<bus::Pulse> pulse,
             MakeComputer make_computer)
    : options_(std::move(options)),
      core_(options_.core),
      cache_(options_.cache_folder, options_.cache_bytes),
      fetcher_(cache_.files_folder()),
      link_({bus::Role::worker, options_.core.info.id.text}, std::move(bus),
            Core::arriving(options_.core)),
      condition_(options_.core.pace.cores, this_system()),
      compressor_(options_.compression, [this] { return link_.link_rates().sending; }),
      pulse_(std::move(pulse)),
      make_computer_(std::move(make_computer)) {}

Status Shell::run(const std::atomic<bool>& stopped) {
  HYPS_CHECK(cache_.open());
  compute_ = make_computer_(cache_, [this](Event event) {
    link_.post([this, event = std::move(event)] { step(event); });
  });
  if (options_.measure) {
    pace_watch_ = std::make_unique<PaceWatch>(
        options_.core.pace, kMeasureEvery, options_.measure,
        [this](const protocol::Pace& pace) { link_.post([this, pace] { step(Measured{pace}); }); });
  }
  pulse_->start({}, {});
  link_.run(handlers(), stopped);
  pace_watch_.reset();
  compute_.reset();
  return {};
}

void Shell::send(protocol::Message message) {
  link_.post([this, message = std::move(message)] { link_.publish(message); });
}

bus::HubLink::Handlers Shell::handlers() {
  bus::HubLink::Handlers handlers;
  handlers.message = [this](Result<protocol::Message> message) { handle(std::move(message)); };
  handlers.tensor = [this](bus::TensorNews news) {
    if (const auto* arrived = std::get_if<TensorArrived>(&news)) condition_.came(arrived->arrival);
    std::visit([this](auto& event) { step(std::move(event)); }, news);
  };
  handlers.connected = [this] {
    condition_.tell_again();
    step(Connected{});
  };
  handlers.disconnected = [this] {
    options_.on_hub_lost();
    step(Disconnected{});
  };
  handlers.hub_online = [this] {
    options_.on_hub_lost();
    if (!options_.greets_new_hub) return;
    condition_.tell_again();
    step(HubOnline{});
  };
  handlers.tick = [this] { tick(); };
  handlers.end_round = [this] { check_ended(); };
  return handlers;
}

// ---- in ---------------------------------------------------------------------------------------

void Shell::handle(Result<protocol::Message> message) {
  if (!message) return step(Malformed{message.error().message});
  if (const auto* part = std::get_if<protocol::Part>(&*message)) {
    link_.publish_all(fetcher_.on_part(*part, runtime::now().steady));
    check_fetches();
  } else if (const auto* refused = std::get_if<protocol::Refused>(&*message)) {
    on_refused(*refused);
  } else if (const auto* wanted = std::get_if<protocol::PartGet>(&*message)) {
    return_part(wanted->file, wanted->offset);
  } else if (const auto* stored = std::get_if<protocol::PartStored>(&*message)) {
    return_part(stored->file, stored->offset + protocol::kPartBytes);
  } else if (const auto* orders = std::get_if<protocol::AcceleratorOrders>(&*message)) {
    options_.on_orders(*orders);
  } else if (const auto* sample = std::get_if<protocol::AcceleratorSample>(&*message)) {
    options_.on_sample(*sample);
  } else {
    step(Received{std::move(*message)});
  }
}

// The hub has lost this file. It verifies the digest, and asks another worker if this one is
// silent.
void Shell::return_part(const Digest& file, std::uint64_t offset) {
  const std::filesystem::path path = cache_.files_folder() / file.hex();
  std::error_code error;
  const std::uint64_t size = std::filesystem::file_size(path, error);
  if (error || offset >= size) return;
  std::string part(std::min(protocol::kPartBytes, size - offset), 0);
  std::ifstream stream(path, std::ios::binary);
  if (stream.seekg(static_cast<std::streamoff>(offset)).read(part.data(), std::ssize(part)))
    link_.publish(protocol::PartPut{file, size, offset, Blob::of(std::move(part))});
}

void Shell::on_refused(const protocol::Refused& refused) {
  const auto error = fetcher_.on_refused(refused);
  if (!error) return;
  std::vector<Serial> failed;
  for (const auto& [serial, files] : fetches_) {
    const bool needs = std::any_of(files.begin(), files.end(),
                                   [&](const auto& file) { return file.digest == refused.file; });
    if (needs) failed.push_back(serial);
  }
  for (const Serial serial : failed) {
    fetches_.erase(serial);
    step(FetchFailed{serial, error->message});
  }
}

void Shell::tick() {
  link_.publish_all(fetcher_.on_tick(runtime::now().steady));
  check_fetches();
  check_ended();
  const auto condition = condition_.look(link_.link_rates().round_trip_s, runtime::now().steady);
  if (condition) link_.publish(*condition);
  board_.look(runtime::now().steady);
  step(Tick{});
}

void Shell::check_fetches() {
  std::vector<std::pair<Serial, bool>> ended;
  for (const auto& [serial, files] : fetches_) {
    const bool all = std::all_of(files.begin(), files.end(),
                                 [&](const auto& file) { return fetcher_.has(file); });
    if (all || fetcher_.idle()) ended.emplace_back(serial, all);
  }
  for (const auto& [serial, all] : ended) {
    fetches_.erase(serial);
    if (all) {
      step(Fetched{serial});
    } else {
      step(FetchFailed{serial, fetcher_.problem()});
    }
  }
  if (!ended.empty()) cache_.remove_unneeded();  // The model may have been removed meanwhile.
}

void Shell::check_ended() {
  std::vector<std::uint64_t> streams;
  {
    const std::lock_guard lock(ended_->mutex);
    streams.swap(ended_->streams);
  }
  for (const std::uint64_t stream : streams) {
    sending_.erase(stream);
    step(Sent{stream});
  }
}

void Shell::step(const Event& event) {
  const Effects effects = core_.step(event, runtime::now());
  for (const Effect& effect : effects) {
    std::visit([this](const auto& e) { perform(e); }, effect);
  }
}

// ---- out --------------------------------------------------------------------------------------

// Puts the problems of the whole machine before the core's.
void Shell::add_own_problems(protocol::Heartbeat& heartbeat) const {
  std::vector<protocol::WorkerProblem> own = board_.problems(runtime::now().steady);
  if (is_corrupted_on_purpose()) own.push_back(protocol::kCorruptedOnPurpose);
  for (auto one = own.rbegin(); one != own.rend(); ++one)
    heartbeat.problem.insert(0, one->message + (heartbeat.problem.empty() ? "" : "; "));
  heartbeat.problems.insert(heartbeat.problems.begin(), own.begin(), own.end());
}

void Shell::perform(const Publish& effect) {
  protocol::Message message = effect.message;
  if (auto* heartbeat = std::get_if<protocol::Heartbeat>(&message)) add_own_problems(*heartbeat);
  link_.publish(message);
}

void Shell::perform(const Pulse& effect) {
  const auto& id = options_.core.info.id;
  protocol::Heartbeat heartbeat = effect.heartbeat;
  heartbeat.arriving_rate = static_cast<std::uint64_t>(link_.link_rates().arriving);
  add_own_problems(heartbeat);
  (void)pulse_->send(bus::beat_topic(id), protocol::encode(heartbeat));
}

void Shell::perform(const SendTensor& effect) {
  if (effect.data.size() <= bus::kSmallTensorBytes) return send_small(effect);
  auto writer = std::make_shared<bus::StreamWriter>(effect.stream, effect.task, effect.epoch,
                                                    effect.tensor, effect.data);
  auto stop = std::make_shared<std::atomic<bool>>(false);
  sending_[effect.stream] = stop;
  const auto encode = compressor_.encoder(
      {.task = effect.task, .tensor = effect.tensor, .is_stored = effect.is_stored});
  const auto source = [writer, stop, ended = ended_, encode,
                       stream = effect.stream](std::size_t bytes) -> std::optional<Blob> {
    auto chunk = stop->load() ? std::nullopt : writer->next(bytes);
    if (chunk) return encode(std::move(*chunk));
    const std::lock_guard lock(ended->mutex);
    ended->streams.push_back(stream);
    return std::nullopt;
  };
  if (const Status status = link_.send(source); !status.ok()) {
    runtime::log_warn("send.refused", {{"error", status.error().message}});
    const std::lock_guard lock(ended_->mutex);
    ended_->streams.push_back(effect.stream);
  }
}

void Shell::send_small(const SendTensor& effect) {
  bus::StreamWriter writer(effect.stream, effect.task, effect.epoch, effect.tensor, effect.data);
  link_.publish(*writer.next(bus::kSmallTensorBytes));
  const std::lock_guard lock(ended_->mutex);
  ended_->streams.push_back(effect.stream);
}

void Shell::perform(const StopSending& effect) {
  const auto stream = sending_.find(effect.stream);
  if (stream == sending_.end()) return;
  stream->second->store(true);
  sending_.erase(stream);
}

void Shell::perform(const Fetch& effect) {
  for (const protocol::FileRef& file : effect.files) fetcher_.want(file);
  fetches_[effect.serial] = effect.files;
}

void Shell::perform(const Keep& effect) {
  if (cache_.keep(effect.files, effect.networks)) return;
  runtime::log_warn("cache.full", {{"limit_bytes", std::to_string(options_.cache_bytes)},
                                   {"why", "the assigned bundles alone exceed cache_bytes"}});
}

void Shell::perform(const Load& effect) { compute_->add(effect); }
void Shell::perform(const Unload& effect) { compute_->add(effect); }
void Shell::perform(const Retain& effect) { compute_->add(effect); }
void Shell::perform(const Compute& effect) { compute_->add(effect); }
void Shell::perform(const Wait& effect) { compute_->add(effect); }

}  // namespace hyps::worker
