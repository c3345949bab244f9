#include "hub_process.hpp"

#include <utility>
#include <variant>

#include "common/cluster/messaging/topics.hpp"
#include "describe.hpp"
#include "model.hpp"
#include "services/hub/driver/redelivery.hpp"
#include "services/hub/storage/keys.hpp"
#include "services/hub/storage/restore.hpp"

namespace hyps::sim {

using bus::Role;

namespace {

constexpr int kLongestRound = 2;  // ms
constexpr int kLongestWork = 500;

std::string name_of(const bus::Arrival& map) {
  return fmt::format("feature map {} of {} {} epoch {}", map.tensor, map.task.job.text,
                     map.task.partition.text, map.epoch);
}

}  // namespace

// The simulated disk, as this process sees it.
class HubProcess::Disk final : public store::Store {
 public:
  explicit Disk(HubProcess& hub) : hub_(hub), world_(hub.world_) {}

  Status write(std::span<const store::Batch> batches) override {
    hub_.may_die();
    // A buffered write returns before its sync.
    is_buffered_ = is_slow_ && world_.random.below(2) == 0;
    std::vector<store::Batch> written(batches.begin(), batches.end());
    for (store::Batch& batch : written) {
      batch.sync = batch.sync && !is_buffered_;
      for (const auto& [key, value] : batch.puts) {
        if (is_volatile(key.substr(2))) world_.violate(key + " is written despite durability none");
      }
    }
    const Status status = world_.disk.write(written);
    for (const store::Batch& batch : batches) {
      if (status.ok()) hub_.ledger_.on_written(batch);
      hub_.say([&] { return "writes " + describe(batch) + (status.ok() ? "" : ": fails"); });
    }
    return status;
  }
  Status sync() override {
    const Status status = world_.disk.sync();
    hub_.say([&] { return std::string("syncs") + (status.ok() ? "" : ": fails"); });
    return status;
  }
  Result<Blob> get(std::string_view key) const override { return world_.disk.now().get(key); }
  Status scan(std::string_view prefix,
              const std::function<bool(std::string_view, const Blob&)>& found) const override {
    return world_.disk.now().scan(prefix, found);
  }
  Status scan_keys(std::string_view prefix,
                   const std::function<bool(std::string_view)>& found) const override {
    return world_.disk.now().scan_keys(prefix, found);
  }
  Status backup(const std::filesystem::path&) const override { return {}; }  // nobody asks for one
  [[nodiscard]] std::vector<std::string> lost_keys() const override {
    return world_.disk.lost_keys();
  }
  [[nodiscard]] bool has_backlog() const override { return is_buffered_; }
  Status reclaim() override { return {}; }
  [[nodiscard]] std::int64_t free_bytes() const override { return world_.disk_free; }
  [[nodiscard]] std::int64_t total_bytes() const override { return 0; }

 private:
  HubProcess& hub_;
  World& world_;
  const bool is_slow_ = world_.random.below(4) == 0;
  bool is_buffered_ = false;
};

class HubProcess::Outlet final : public bus::Outlet {
 public:
  Outlet(HubProcess& hub, std::shared_ptr<ClientBus>& bus) : hub_(hub), bus_(bus) {}

  Status publish(bus::Message message) override {
    hub_.may_die();
    return bus_->publish(std::move(message));
  }
  Status send(std::string topic, bus::Source source) override {
    return bus_->send(std::move(topic), std::move(source));
  }
  void wake() override { bus_->wake(); }

 private:
  HubProcess& hub_;
  std::shared_ptr<ClientBus>& bus_;
};

// It reads the broker's queue at each tick, and so overtakes the main connection or lags behind it.
class HubProcess::Session final : public bus::Session {
 public:
  Session(HubProcess& hub, hub::Rounds& rounds)
      : claim(fmt::format("hub {} inputs", hub.world_.random.next())),
        redelivery(rounds.state(), claim, std::bind_front(&hub::Rounds::take, &rounds)),
        hub_(hub),
        queue_(hub.network_.inputs) {}

  void subscribe(const std::string& filter) override {
    if (queue_.reader == this) queue_.subscribe(filter);
  }
  void unsubscribe(const std::string& filter) override {
    if (queue_.reader == this) queue_.filters.erase(filter);
  }
  void publish(bus::Message /*message*/) override {}  // The simulated broker has no plugin.
  void watch(const std::string& /*filter*/) override {}
  void acknowledge() override {
    hub_.may_die();
    for (; unacknowledged_ > 0 && queue_.reader == this; --unacknowledged_)
      queue_.messages.pop_front();
  }

  void tick() {
    if (!is_open_ && queue_.retained_claim && queue_.retained_claim->payload.text() == claim) {
      is_open_ = true;
      queue_.reader = this;
      redelivery.attach(*this);
      redelivery.on_session_connected();
    }
    redelivery.tick();
    if (!is_open_ || queue_.reader != this || unacknowledged_ > 0 || queue_.messages.empty())
      return;
    unacknowledged_ = hub_.world_.random.between(1, std::ssize(queue_.messages));
    redelivery.on_batch({queue_.messages.begin(), queue_.messages.begin() + unacknowledged_});
  }

  const std::string claim;
  hub::Redelivery redelivery;

 private:
  HubProcess& hub_;
  InputQueue& queue_;
  bool is_open_ = false;
  std::int64_t unacknowledged_ = 0;
};

// Writes the history, and shows the ledger each step.
class HubProcess::Witness final : public hub::Rounds::Witness {
 public:
  explicit Witness(HubProcess& hub) : hub_(hub) {}

  void before(const hub::Event& event) override {
    if (const auto* from = std::get_if<hub::FromPeer>(&event)) {
      hub_.say([&] { return "← " + bus::to_string(from->peer) + ": " + describe(from->message); });
    } else if (const auto* map = std::get_if<hub::TensorArrived>(&event)) {
      hub_.say([&] { return "← " + bus::to_string(map->peer) + ": " + name_of(map->arrival); });
    }
    hub_.ledger_.before(hub_.state(), event);
  }
  void after(const hub::Event& event, bool had_effects) override {
    hub_.ledger_.after(hub_.state(), event, had_effects);
  }
  void before(const hub::Effect& effect) override {
    hub_.may_die();
    hub_.ledger_.on_effect(hub_.state(), effect);
    std::visit(*this, effect);
  }

  void operator()(const hub::Send& e) const { tell(bus::to_string(e.to), describe(e.message)); }
  void operator()(const hub::SendCheckpoint& e) const {
    tell("worker " + e.to.text, "feature map " + e.tensor.tensor);
  }
  void operator()(const hub::StartRelay& e) const {
    tell("worker " + e.to.text, e.tensor + " of " + e.from.id + ", while it arrives");
  }
  void operator()(const hub::SendValue& e) const { tell(bus::to_string(e.to), name_of(e.value)); }
  void operator()(const hub::Publish& e) const {
    // A refusal is not stored, so it is published at most once.
    if (e.answer_of.empty()) hub_.network_.inputs.owed.erase(e.correlation);
    tell(e.topic, e.payload);
  }
  template <typename Other>
  void operator()(const Other& /*effect*/) const {}

 private:
  void tell(const std::string& to, const std::string& what) const {
    hub_.say([&] { return "→ " + to + ": " + what; });
  }
  HubProcess& hub_;
};

struct HubProcess::Life {
  Life(HubProcess& hub, hub::Restored restored)
      : outlet(hub, bus),
        witness(hub),
        inbox({}, hub::Rounds::arriving(hub.config_),
              [this](bus::News news) { rounds.take_news(std::move(news)); }),
        rounds(hub.config_, std::move(restored), hub.world_.random.next(), hub.ports(*this)) {}

  std::shared_ptr<ClientBus> bus;
  Outlet outlet;
  Witness witness;
  bus::Inbox inbox;
  hub::Rounds rounds;
  std::optional<Session> session;
  bool round_is_open = false;
};

HubProcess::HubProcess(World& world, Network& network, Ledger& ledger, hub::Config config)
    : Process(world, network, "hub", hub::Rounds::kTick),
      ledger_(ledger),
      config_(std::move(config)),
      // Those of a simulated network are all small: whether they travel as such is drawn.
      small_tensor_bytes_(world.random.below(2) == 0 ? 0 : bus::kSmallTensorBytes) {}

const hub::State& HubProcess::state() const { return life_->rounds.state(); }

hub::Rounds::Ports HubProcess::ports(Life& life) {
  return {.bus = life.outlet,
          .inbox = life.inbox,
          .store = std::make_shared<Disk>(*this),
          .now = [this] { return now(); },
          .encoder =
              [this](const auto&, const auto&) {
                return [&world = world_](protocol::Chunk chunk) {
                  chunk.data = flipped(world, chunk.data);
                  return encode_somehow(world, std::move(chunk));
                };
              },
          .aside =
              [this](const char*, const std::function<hub::Event()>& work) {
                // Done at once and told later, or later and told at once.
                std::function<hub::Event()> event = work;
                if (world_.random.below(2) == 0) event = [done = work()] { return done; };
                later(world_.random_ms(0, kLongestWork),
                      [this, event] { run([&](hub::Rounds& rounds) { rounds.take(event()); }); });
              },
          .log = [this](const hub::Log& e) { say([&] { return describe(e.event, e.fields); }); },
          .witness = &life.witness,
          .small_tensor_bytes = small_tensor_bytes_,
          .alias_key = kAliasKey,
          .has_backlog = [this] { return busy_until_ > world_.clock.now(); }};
}

void HubProcess::on_start() {
  auto restored = hub::read_records(Disk(*this));
  if (!restored.ok()) return world_.violate("the store cannot be read");
  try {
    life_ = std::make_shared<Life>(*this, std::move(restored).value());
  } catch (const hub::InvariantViolation& violation) {
    return world_.violate("the hub cannot resume job " + violation.job.text + ": " +
                          violation.what());
  }
  ledger_.on_start(state());
  connect();
}

void HubProcess::connect() {
  std::vector<std::string> filters;
  for (const auto role : {Role::worker, Role::manager, Role::client, Role::voter}) {
    filters.push_back(bus::all_outboxes(role));
  }
  filters.emplace_back(bus::kAllStatus);
  filters.emplace_back(bus::kAllBeats);
  filters.emplace_back(bus::kAllInputs);
  filters.emplace_back(hub::kEchoTopic);
  const auto on_message = [this](bus::Message message) {
    if (bus::worker_of_beat(message.topic)) {
      return life_->rounds.take_beat(message.topic, std::move(message.payload));
    }
    if (image_cost_ == Milliseconds(0)) return receive(std::move(message));
    busy_until_ = std::max(busy_until_, world_.clock.now());
    if (bus::parse_input_topic(message.topic)) busy_until_ += image_cost_;
    later(busy_until_ - world_.clock.now(), [this, message] { receive(message); });
  };
  const auto on_connected = [this] {
    (void)life_->bus->publish(status_message("hub", config_.id, bus::kOnline));
    if (image_cost_ == Milliseconds(0)) begin_session();  // The frames of an overload use none.
    run([](hub::Rounds& rounds) { rounds.connected(); });
  };
  const auto on_disconnected = [this] {
    life_->inbox.drop_all();
    run([this](hub::Rounds& rounds) {
      if (life_->session) life_->session->redelivery.release_held();
      life_->session.reset();
      rounds.disconnected();
    });
  };
  life_->bus = make_bus(std::move(filters), status_message("hub", config_.id, bus::kOffline),
                        {on_message, on_connected, on_disconnected});
  life_->bus->start();
}

void HubProcess::begin_session() {
  const Session& session = life_->session.emplace(*this, life_->rounds);
  (void)life_->bus->publish({bus::kHubClaim, Blob::copy_of(session.claim), /*retained=*/true});
}

void HubProcess::receive(bus::Message message) {
  run([&](hub::Rounds& rounds) {
    if (life_->session && life_->session->redelivery.take_live(message)) return;
    if (!rounds.take_echo(message)) life_->inbox.take(std::move(message), now().steady);
  });
}

void HubProcess::on_crash() {
  effects_to_live_.reset();
  life_->bus->stop();
  bury(std::exchange(life_, nullptr));
  // A process that dies leaves its writes to the kernel; a machine that does loses some.
  const std::size_t unsynced = world_.disk.unsynced();
  const bool power_cut = world_.random.below(2) == 0;
  world_.disk.crash(power_cut ? world_.random.below(unsynced + 1) : unsynced);
  if (power_cut) lose_recent_checkpoints();
  if (world_.random.below(4) == 0) change_leader();
}

// Any of them may be gone, even if later ones have survived.
void HubProcess::lose_recent_checkpoints() {
  (void)world_.disk.now().scan_keys(hub::kFeatureMaps, [&](std::string_view key) {
    if (key.find("/@") == std::string::npos && world_.random.below(3) == 0)
      world_.disk.lose(std::string(key));
    return true;
  });
}

// The next hub runs on another control node, which has only what is replicated.
void HubProcess::change_leader() {
  say([] { return "is replaced by the hub of another control node"; });
  std::vector<std::string> local;
  (void)world_.disk.now().scan_keys("", [&](std::string_view key) {
    if (hub::placement_of(key) == control::Placement::local) local.emplace_back(key);
    return true;
  });
  for (const std::string& key : local) world_.disk.rot(key, std::nullopt);
}

void HubProcess::may_die() {
  if (effects_to_live_ && (*effects_to_live_)-- <= 0) throw Death{};
}

template <typename Work>
void HubProcess::run(Work work) {
  try {
    work(life_->rounds);
  } catch (const Death&) {
    return crash();
  } catch (const hub::InvariantViolation& violation) {
    return report(violation);
  }
  // What comes meanwhile is of the same round.
  if (std::exchange(life_->round_is_open, true)) return;
  later(world_.random_ms(0, kLongestRound), [this] { end_round(); });
}

void HubProcess::end_round() {
  life_->round_is_open = false;
  try {
    life_->rounds.end();
    if (life_->session) life_->session->redelivery.end_round();
  } catch (const Death&) {
    crash();
  } catch (const hub::InvariantViolation& violation) {
    report(violation);
  }
}

void HubProcess::report(const hub::InvariantViolation& violation) {
  world_.violate("the hub restarts for job " + violation.job.text + ": " + violation.what());
  crash();
}

void HubProcess::on_tick() {
  run([this](hub::Rounds& rounds) {
    life_->inbox.drop_silent(now().steady);
    rounds.tick();
    if (life_->session) life_->session->tick();
  });
}

}  // namespace hyps::sim
