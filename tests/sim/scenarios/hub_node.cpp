#include "tests/sim/scenarios/hub_node.hpp"

#include "common/cluster/protocol/codec.hpp"
#include "tests/sim/cluster/describe.hpp"
#include "tests/support/memory_store.hpp"

namespace hyps::sim {

// Writes go to the page cache, and reach the card with the next sync. Large checkpoints never do.
class HubNode::Card final : public store::Store {
 public:
  using Visit = std::function<bool(std::string_view, const Blob&)>;
  using VisitKey = std::function<bool(std::string_view)>;

  Status write(std::span<const store::Batch> batches) override {
    for (const store::Batch& batch : batches) {
      for (const auto& [key, value] : batch.puts) {
        const bool is_recent = key.starts_with(store::kCheckpointPrefix) &&
                               !key.ends_with(partition::kImageTensor) &&
                               value.size() > store::kMinRecentBytes;
        if (!is_recent) written_ += std::ssize(value.bytes());
      }
    }
    return memory_.write(batches);
  }
  double take_unsynced() {
    return static_cast<double>(written_ - std::exchange(synced_, written_));
  }

  Status sync() override { return {}; }
  Result<Blob> get(std::string_view key) const override { return memory_.get(key); }
  Status scan(std::string_view prefix, const Visit& found) const override {
    return memory_.scan(prefix, found);
  }
  Status scan_keys(std::string_view prefix, const VisitKey& found) const override {
    return memory_.scan_keys(prefix, found);
  }
  Status backup(const std::filesystem::path& /*folder*/) const override { return {}; }
  Status reclaim() override { return {}; }
  [[nodiscard]] std::int64_t free_bytes() const override { return 30'000'000'000; }
  [[nodiscard]] std::int64_t total_bytes() const override { return 32'000'000'000; }
  [[nodiscard]] std::int64_t written_bytes() const override { return written_; }

 private:
  store::MemoryStore memory_;
  std::int64_t written_ = 0;
  std::int64_t synced_ = 0;
};

HubNode::HubNode(Site& site)
    : Process(site.world, site.network, "hub", hub::Rounds::kTick), site_(site) {}

hub::Rounds::Ports HubNode::ports() {
  static constexpr Milliseconds kSyncLatency{10};
  const auto card = std::make_shared<Card>();
  const auto aside = [this, card](const char* kind, const std::function<hub::Event()>& work) {
    Milliseconds time{1};
    if (std::string_view(kind) == "sync") {
      time = kSyncLatency + site_.hardware.write(card->take_unsynced(), world_.clock.now());
    }
    later(time, [this, done = work()] {
      rounds_->take(done);
      end_round_soon();
    });
  };
  const auto encoder = [](const bus::Compressor::Way& /*way*/, const auto& /*sent*/) {
    return [](protocol::Chunk chunk) { return protocol::encode(std::move(chunk)); };
  };
  return {.bus = *this,
          .inbox = *inbox_,
          .store = card,
          .now = [this] { return now(); },
          .encoder = encoder,
          .aside = aside,
          .log = [this](const hub::Log& e) { say([&] { return describe(e.event, e.fields); }); },
          .has_backlog = [this] { return thread_.is_busy(world_.clock.now()); }};
}

void HubNode::on_start() {
  hub::Config config;
  config.machine = Hardware::kFirst;
  config.cores = Pi::kCores;
  inbox_.emplace("", hub::Rounds::arriving(config),
                 [this](bus::News news) { rounds_->take_news(std::move(news)); });
  rounds_.emplace(config, hub::Restored(), world_.random.next(), ports());
  std::vector<std::string> filters{bus::kAllStatus, bus::kAllBeats, bus::kAllInputs,
                                   hub::kEchoTopic};
  for (const auto role :
       {bus::Role::worker, bus::Role::manager, bus::Role::client, bus::Role::voter})
    filters.push_back(bus::all_outboxes(role));
  const auto on_connected = [this] {
    (void)bus_->publish(status_message("hub", "hub", bus::kOnline));
    rounds_->connected();
  };
  bus_ = make_bus(filters, {}, {std::bind_front(&HubNode::receive, this), on_connected, [] {}});
  bus_->start();
}

void HubNode::receive(bus::Message message) {
  if (bus::worker_of_beat(message.topic))
    return rounds_->take_beat(message.topic, std::move(message.payload));
  const Pi& pi = site_.hardware.pis.at(Hardware::kFirst);
  const double ms = pi.packet_ms(message.payload.size()) * (pi.is_computing ? 2 : 1);
  later(thread_.add(ms, world_.clock.now()), [this, message = std::move(message)] {
    if (!rounds_->take_echo(message)) inbox_->take(message, now().steady);
    end_round_soon();
  });
}

void HubNode::end_round_soon() {
  if (std::exchange(is_round_open_, true)) return;
  later(Milliseconds(0), [this] {
    is_round_open_ = false;
    rounds_->end();
  });
}

void HubNode::on_tick() {
  inbox_->drop_silent(now().steady);
  rounds_->tick();
  end_round_soon();
}

}  // namespace hyps::sim
