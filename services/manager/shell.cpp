#include "services/manager/shell.hpp"

#include <algorithm>
#include <utility>

#include "common/cluster/runtime/process.hpp"

namespace hyps::manager {

namespace {

constexpr const char* kWorkFolder = "work";

bool is_about_files(const protocol::Message& message) {
  return std::holds_alternative<protocol::Part>(message) ||
         std::holds_alternative<protocol::PartStored>(message) ||
         std::holds_alternative<protocol::Reply>(message) ||
         std::holds_alternative<protocol::Refused>(message);
}

}  // namespace

Shell::Shell(ShellOptions options, std::unique_ptr<bus::Bus> bus)
    : options_(std::move(options)),
      core_(options_.core),
      link_({bus::Role::manager, options_.core.id}, std::move(bus)) {}

void Shell::run(const std::atomic<bool>& stopped) {
  empty_cache();
  link_.run(handlers(), stopped);
  preparation_.reset();
  empty_cache();
}

void Shell::empty_cache() {
  std::error_code ignored;
  std::filesystem::remove_all(options_.cache_folder / kWorkFolder, ignored);
  cached_model_ = {};
}

bus::HubLink::Handlers Shell::handlers() {
  bus::HubLink::Handlers handlers;
  handlers.message = [this](Result<protocol::Message> message) { handle(std::move(message)); };
  handlers.connected = [this] { step(Connected{}); };
  handlers.disconnected = [this] { step(Disconnected{}); };
  handlers.hub_online = [this] { step(HubOnline{}); };
  handlers.tick = [this] { tick(); };
  handlers.end_round = [this] { check_preparation(); };
  return handlers;
}

// ---- in ---------------------------------------------------------------------------------------

void Shell::on_built(const BuildDone& done) {
  if (preparation_) link_.publish_all(preparation_->on_built(done, runtime::now().steady));
}

void Shell::handle(Result<protocol::Message> message) {
  if (!message) {
    runtime::log_warn("frame.malformed", {{"reason", message.error().message}});
    return;
  }
  const auto* refused = std::get_if<protocol::Refused>(&*message);
  if (refused != nullptr && refused->request == 0) {  // else its asker knows what to do
    runtime::log_warn("hub.refused", {{"error", refused->message}});
    step(Received{*message});
  }
  const auto* snapshot = std::get_if<protocol::Snapshot>(&*message);
  if (snapshot != nullptr && !preparation_ && !cached_model_.empty() &&
      std::ranges::count(snapshot->models, cached_model_, &protocol::ModelRecord::name) == 0) {
    empty_cache();
  }
  if (!is_about_files(*message)) return step(Received{std::move(*message)});
  if (preparation_) link_.publish_all(preparation_->on_message(*message, runtime::now().steady));
}

void Shell::tick() {
  if (preparation_) link_.publish_all(preparation_->on_tick(runtime::now().steady));
  check_preparation();
  if (preparation_) {
    const Progress progress = preparation_->progress();
    step(next_order_ ? Progress{next_order_->work, Progress::Phase::queued, progress.done}
                     : progress);
  }
  step(Tick{});
}

void Shell::check_preparation() {
  if (!preparation_) return;
  const auto outcome = preparation_->take_outcome();
  if (!outcome) return;
  preparation_.reset();
  begin_next_preparation();
  step(*outcome);
}

void Shell::begin_next_preparation() {
  if (!next_order_) return;
  cached_model_ = next_order_->model;
  preparation_ = std::make_unique<Preparation>(
      *std::exchange(next_order_, std::nullopt), options_.cache_folder / kWorkFolder,
      options_.cache_bytes, options_.profiles, options_.build,
      [this](BuildDone done) { link_.post([this, done = std::move(done)] { on_built(done); }); });
  link_.publish_all(preparation_->begin(runtime::now().steady));
}

void Shell::step(const Event& event) {
  const Effects effects = core_.step(event, runtime::now());
  for (const Effect& effect : effects) {
    std::visit([this](const auto& e) { perform(e); }, effect);
  }
}

// ---- out --------------------------------------------------------------------------------------

void Shell::perform(const Publish& effect) { link_.publish(effect.message); }

// A builder may take minutes to notice its cancellation, and the loop must not wait for it.
void Shell::perform(const PrepareModel& effect) {
  next_order_ = effect;
  preparation_ ? preparation_->cancel() : begin_next_preparation();
}

void Shell::perform(const CancelPreparation& /*effect*/) {
  next_order_.reset();
  if (preparation_) preparation_->cancel();
}

}  // namespace hyps::manager
