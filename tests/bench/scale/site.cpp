#include "tests/bench/scale/site.hpp"

#include <fmt/format.h>
#include <malloc.h>

#include "common/cluster/messaging/parcel.hpp"
#include "common/cluster/messaging/topics.hpp"
#include "common/cluster/protocol/codec.hpp"
#include "tests/bench/support/measure.hpp"
#include "tests/support/memory_store.hpp"

namespace hyps::bench {

using bus::Role;

namespace {

constexpr Milliseconds kWay{1};        // of a packet
constexpr std::size_t kBeatTicks = 4;  // of the hub: a member's turn comes so often
constexpr std::size_t kLookTicks = 2;  // the manager's
constexpr std::int64_t kEpoch = 1'700'000'000'000;
const bus::Peer kManager{Role::manager, "manager"};

template <typename Work>
void timed(double& ms, Work work) {
  const double begin = now_ms(true);
  work();
  ms += now_ms(true) - begin;
}

std::size_t allocated_bytes() {
  const auto heap = ::mallinfo2();
  return heap.uordblks + heap.hblkhd;
}

hub::Config hub_config(std::size_t most_workers) {
  hub::Config config;
  config.max_workers = static_cast<std::int64_t>(most_workers);
  return config;
}

cnn::Value map_named(const std::string& name) { return {name, cnn::DType::f32, {1, 9}}; }
cnn::Value file_named(const std::string& name) { return {name, cnn::DType::u8, {}}; }

partition::Partition piece(const std::string& name, partition::Kind kind, cnn::Value input,
                           cnn::Value output) {
  partition::Partition part;
  part.name = PartitionName(name);
  part.kind = kind;
  part.safe_zone = true;
  part.inputs = {std::move(input)};
  part.outputs = {std::move(output)};
  part.cost = {1'000'000, 1'000'000, 1'000};
  return part;
}

}  // namespace

struct Site::Hub {
  Hub(Site& site, const hub::Config& config)
      : inbox({}, hub::Rounds::arriving(config),
              [this](bus::News news) { rounds.take_news(std::move(news)); }),
        rounds(config, {}, 1, ports(site)) {}

  hub::Rounds::Ports ports(Site& site) {
    return {.bus = site,
            .inbox = inbox,
            .store = store::make_memory_store(),
            .now = [&site] { return site.now(); },
            .encoder =
                [](const auto&, const auto&) {
                  return [](protocol::Chunk chunk) { return protocol::encode(std::move(chunk)); };
                },
            .aside =
                [this, &site](const char*, const std::function<hub::Event()>& work) {
                  site.clock_.after(kWay, [this, &site, done = work()] {
                    if (site.stopped_) return;
                    timed(site.counts.jobs_ms, [&] {
                      rounds.take(done);
                      rounds.end();
                    });
                  });
                },
            .log = [](const hub::Log&) {}};
  }

  bus::Inbox inbox;
  hub::Rounds rounds;
};

Site::~Site() = default;

Site::Site(sim::Scheduler& clock, std::size_t most_workers, int pieces, char mark)
    : clock_(clock),
      pieces_(pieces),
      mark_(mark),
      hub_(std::make_unique<Hub>(*this, hub_config(most_workers))),
      manager_({}) {
  hub_->rounds.connected();
  listen(bus::inbox(kManager), [this](const bus::Message& message) {
    bus::unpack(message.payload, [this](const Result<protocol::Message>& said) {
      if (said.ok()) manage(manager::Received{*said});
    });
  });
  clock_.after(hub::Rounds::kTick, [this] { tick(); });
  clock_.after(Milliseconds(0), [this] { manage(manager::Connected{}); });
}

void Site::stop() { stopped_ = true; }

Now Site::now() const { return {clock_.now(), kEpoch + clock_.now().count()}; }

// ---- members ------------------------------------------------------------------------------------

void Site::add(std::unique_ptr<Member> member) {
  members_.push_back(std::move(member));
  members_.back()->tell(worker::Connected{});
}

void Site::lose(const std::string& member) {
  hearers_.erase(bus::inbox({Role::worker, member}));
  std::erase_if(members_, [&](const auto& one) { return one->id() == member; });
}

std::string Site::first_worker() const {
  for (const auto& [id, plan] : hub_->rounds.state().plans) {
    const auto routes = plan.routes.find(plan.plan.partitions[1].name);
    if (routes != plan.routes.end() && !routes->second.empty()) {
      return routes->second.front().worker.text;
    }
  }
  return {};
}

const partition::Partition& Site::find(const protocol::AssignedPartition& what) const {
  return *plans_.at(what.plan).find(what.partition);
}

// ---- the network --------------------------------------------------------------------------------

void Site::listen(const std::string& topic, std::function<void(bus::Message)> hear) {
  hearers_[topic] = std::move(hear);
}

Status Site::publish(bus::Message message) {
  if (message.topic != bus::kClusterStatus) ++counts.packets;
  clock_.after(kWay, [this, message = std::move(message)] {
    if (stopped_) return;
    if (message.settled) message.settled();
    const auto hearer = hearers_.find(message.topic);
    if (hearer != hearers_.end()) hearer->second(message);
  });
  return {};
}

Status Site::send(std::string topic, bus::Source source) {
  for (auto frame = source(bus::kMaxParcelBytes); frame && !frame->empty();
       frame = source(bus::kMaxParcelBytes)) {
    (void)publish({.topic = topic, .payload = std::move(*frame)});
  }
  return {};
}

void Site::send_to_hub(bus::Message message, bool is_beat) {
  if (!is_beat) ++counts.packets;
  clock_.after(kWay, [this, is_beat, message = std::move(message)]() mutable {
    if (stopped_) return;
    timed(is_beat ? counts.beats_ms : counts.jobs_ms,
          [&] { hub_->inbox.take(std::move(message), now().steady); });
    round_has_jobs_ = round_has_jobs_ || !is_beat;
    if (std::exchange(round_is_open_, true)) return;
    // What else comes meanwhile is of the same round.
    clock_.after(Milliseconds(0), [this] { end_round(); });
  });
}

void Site::say(const std::string& client, const protocol::Message& message) {
  send_to_hub({.topic = bus::outbox({Role::client, client}), .payload = protocol::encode(message)});
}

protocol::FileRef Site::upload(const std::string& client, const std::string& text) {
  const Blob data = Blob::copy_of(text);
  const protocol::FileRef file{"model.onnx", data.size(), digest_of(data.bytes())};
  say(client, protocol::PartPut{file.digest, file.bytes, 0, data});
  return file;
}

// ---- hub and manager ----------------------------------------------------------------------------

void Site::end_round() {
  round_is_open_ = false;
  if (stopped_) return;
  timed(std::exchange(round_has_jobs_, false) ? counts.jobs_ms : counts.beats_ms,
        [&] { hub_->rounds.end(); });
}

void Site::tick() {
  if (stopped_) return;
  clock_.after(hub::Rounds::kTick, [this] { tick(); });
  for (std::size_t i = ticks_ % kBeatTicks; i < members_.size(); i += kBeatTicks) {
    members_[i]->tell(worker::Tick{});
  }
  timed(counts.beats_ms, [&] {
    for (auto& [topic, frame] : std::exchange(beats_, {})) hub_->rounds.take_beat(topic, frame);
    hub_->rounds.tick();
    hub_->rounds.end();
  });
  if (++ticks_ % kLookTicks == 0) manage(manager::Tick{});
}

void Site::manage(const manager::Event& event) {
  manager::Effects effects;
  timed(counts.manager_ms, [&] { effects = manager_.step(event, now()); });
  for (const manager::Effect& effect : effects) {
    if (const auto* said = std::get_if<manager::Publish>(&effect)) {
      send_to_hub({.topic = bus::outbox(kManager), .payload = protocol::encode(said->message)});
    } else if (const auto* order = std::get_if<manager::PrepareModel>(&effect)) {
      prepare(*order);
    }
  }
}

void Site::prepare(const manager::PrepareModel& order) {
  manager::Event answer =
      manager::PrepareFailed{order.work, manager::PrepareFailed::Cause::running, "it is as good"};
  if (order.running.plan_json.empty()) {
    const partition::Plan plan = cut(order);
    plans_[plan.id()] = plan;
    answer = manager::Prepared{order.work, partition::to_json(plan), {}};
  }
  clock_.after(kWay, [this, answer] { manage(answer); });
}

// A chain, each piece on a worker of its own as far as there are enough.
partition::Plan Site::cut(const manager::PrepareModel& order) const {
  using partition::Kind;
  const Ends& ends = ends_.at(order.model);
  partition::Plan plan;
  plan.model = order.model.text;
  plan.partitions.push_back(
      piece("ingest", Kind::ingest, file_named(partition::kImageTensor), map_named(ends.first)));
  for (int i = 1; i <= pieces_; ++i) {
    const auto before = plan.partitions.back().outputs.front();
    const auto next = i == pieces_ ? ends.last : fmt::format("{}{:02}", mark_, i);
    plan.partitions.push_back(
        piece(fmt::format("v{:02}", i), Kind::vertical, before, map_named(next)));
    const auto device =
        static_cast<std::size_t>(i) * order.devices.size() / static_cast<std::size_t>(pieces_ + 1);
    plan.partitions.back().worker = order.devices[device].id;
  }
  plan.partitions.push_back(
      piece("report", Kind::report, map_named(ends.last), file_named(partition::kAnswerTensor)));
  return plan;
}

std::size_t Site::measure_memory() {
  stop();
  const std::size_t before = allocated_bytes();
  hub_.reset();
  return before - allocated_bytes();
}

}  // namespace hyps::bench
