#include "world.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <sstream>

#include "common/base/json.hpp"
#include "common/cluster/protocol/linked_files.hpp"
#include "common/cluster/protocol/version.hpp"
#include "services/hub/driver/invariants.hpp"
#include "services/hub/storage/keys.hpp"
#include "services/hub/storage/records.hpp"
#include "services/hub/storage/restore.hpp"
namespace hyps::hub {

using nlohmann::json;

namespace {

cnn::Value floats(const std::string& name, std::int64_t n) {
  return {name, cnn::DType::f32, {1, n}};
}

partition::Partition part(const std::string& name, partition::Kind kind,
                          std::vector<cnn::Value> inputs, std::vector<cnn::Value> outputs) {
  partition::Partition p;
  p.name = PartitionName(name);
  p.kind = kind;
  p.inputs = std::move(inputs);
  p.outputs = std::move(outputs);
  p.safe_zone = kind == partition::Kind::ingest || kind == partition::Kind::report;
  return p;
}

partition::Partition slice(int index) {
  const std::string n = std::to_string(index);
  auto p =
      part("h02." + n, partition::Kind::horizontal, {floats("t", 8)}, {floats("u#" + n + ".2", 4)});
  p.nodes = {1, 2};
  p.slice_axis = 1;
  p.slice_index = index;
  p.slice_count = 2;
  p.slice = {index * 4, index * 4 + 4};
  return p;
}

const Peer kClient{bus::Role::client, "c1"};
const Peer kManager{bus::Role::manager, "m1"};

std::optional<Peer> receiver_of(const std::string& topic) {
  if (!topic.ends_with("/in")) return std::nullopt;
  return bus::peer_of_outbox(topic.substr(0, topic.size() - 2) + "out");
}

// A plain count of equal digests; right as long as all workers have the same arithmetic.
protocol::Verdict count_votes(const protocol::Ballot& ballot) {
  protocol::Verdict verdict{ballot.task, ballot.number, 0, {}, {}, {}};
  using Outcome = protocol::Verdict::Outcome;
  for (const auto& candidate : ballot.votes) {
    std::uint32_t agree = 0;
    for (const auto& vote : ballot.votes) {
      agree += vote.counts && vote.outputs == candidate.outputs ? 1 : 0;
    }
    if (agree < ballot.quorum) continue;
    verdict.outcome = static_cast<std::uint32_t>(Outcome::agreed);
    for (const auto& vote : ballot.votes) {
      (vote.outputs == candidate.outputs ? verdict.members : verdict.liars).push_back(vote.worker);
    }
    return verdict;
  }
  const bool all = ballot.outstanding == 0;
  verdict.outcome = static_cast<std::uint32_t>(all ? Outcome::split : Outcome::open);
  return verdict;
}

}  // namespace

partition::Plan diamond_plan(const std::string& model) {
  using partition::Kind;
  const cnn::Value image{partition::kImageTensor, cnn::DType::u8, {}};
  const cnn::Value answer{partition::kAnswerTensor, cnn::DType::u8, {}};
  partition::Plan plan;
  plan.model = model;
  plan.partitions = {
      part("ingest", Kind::ingest, {image}, {floats("x", 4)}),
      part("v01", Kind::vertical, {floats("x", 4)}, {floats("t", 8)}),
      slice(0),
      slice(1),
      part("v03", Kind::vertical, {floats("u#0.2", 4), floats("u#1.2", 4)}, {floats("y", 3)}),
      part("report", Kind::report, {floats("y", 3)}, {answer})};
  plan.partitions[1].safe_zone = plan.partitions[4].safe_zone = true;
  return plan;
}

partition::Plan uncut_plan() {
  partition::Plan plan = diamond_plan();
  plan.partitions[1].outputs = plan.partitions[4].outputs;
  plan.partitions.erase(plan.partitions.begin() + 2, plan.partitions.begin() + 5);
  return plan;
}

void send_as_levels(partition::Plan& plan, const std::string& tensor) {
  for (auto& partition : plan.partitions) {
    for (auto* values : {&partition.inputs, &partition.outputs}) {
      for (auto& value : *values) {
        if (value.name == tensor) value.type = cnn::DType::u8;
      }
    }
  }
}

World::World(Config configuration) : config(std::move(configuration)) { start_hub(); }
World::World() { start_hub(); }
World::~World() {
  for (const auto& violation : violations) ADD_FAILURE() << violation;
}

Rounds::Ports World::ports() {
  return {.bus = *this,
          .inbox = *inbox_,
          .store = std::make_shared<TestStore>(disk, disk_buffers),
          .now = [this] { return now; },
          .encoder =
              [](const auto&, const auto&) {
                return [](protocol::Chunk chunk) { return protocol::encode(std::move(chunk)); };
              },
          // Tests complete the other kinds of background work themselves.
          .aside =
              [this](std::string_view kind, std::function<Event()> work) {
                const bool runs = kind == "read" || kind == "scan" || kind == "parts" ||
                                  (kind == "sync" && disk_syncs);
                if (runs) background_.push_back(std::move(work));
              },
          .log = [this](const Log& line) { logs.push_back(line); },
          .witness = this,
          .small_tensor_bytes = 0};
}

// Only takes notes for the tests. The driver executes the effect.
void World::before(const Effect& effect) {
  if (const auto* e = std::get_if<Send>(&effect)) {
    if (const auto* assignment = std::get_if<protocol::TaskAssignment>(&e->message)) {
      check_run(assignment->steps.front());
    }
  }
  if (const auto* e = std::get_if<SendCheckpoint>(&effect)) {
    checkpoints.push_back(*e);
    streams_.push_back(effect);
  }
  if (const auto* e = std::get_if<StartRelay>(&effect)) {
    relays_begun.push_back(relays[e->id] = *e);
    if (inbox_->find(e->from, e->stream)) streams_.push_back(effect);
  }
  if (const auto* e = std::get_if<StopRelay>(&effect)) relays.erase(e->id);
  if (const auto* e = std::get_if<StopValues>(&effect)) values_stopped.push_back(e->task);
  if (const auto* e = std::get_if<WriteBackup>(&effect)) backups.push_back(e->name);
  if (const auto* e = std::get_if<SendPart>(&effect); e != nullptr && !e->backup_file.empty())
    backup_parts.push_back(e->backup_file);
  dropped_backups += std::holds_alternative<DropOutgoingBackup>(effect) ? 1 : 0;
  if (const auto* e = std::get_if<ShrinkPicture>(&effect)) shrinking.push_back(e->file);
  if (const auto* e = std::get_if<PostWebhook>(&effect)) webhooks.push_back(*e);
  syncs += std::holds_alternative<Sync>(effect) ? 1 : 0;
  reclaims += std::holds_alternative<ReclaimSpace>(effect) ? 1 : 0;
}

void World::after(const Event& /*event*/, bool /*had_effects*/) {
  if (!checks_each_step) return;
  if (std::string broken = broken_invariant(state()); !broken.empty()) violations.push_back(broken);
}

Status World::publish(bus::Message message) {
  if (const auto to = receiver_of(message.topic)) {
    bus::unpack(message.payload, [&](const Result<protocol::Message>& one) { receive(*to, *one); });
  } else {
    note_publication(message);
  }
  return {};
}

void World::receive(const Peer& to, const protocol::Message& message) {
  if (to.role == bus::Role::client) return to_client.push_back(message);
  if (to.role == bus::Role::manager) return to_manager.push_back(message);
  if (to.role == bus::Role::worker) return network.push_back({false, Tick{}, to.id, message, {}});
  asked_voters.push_back(to.id);
  ballots.push_back(std::get<protocol::Ballot>(message));
  if (!voter_alive) return;
  network.push_back({true, FromPeer{kVoter, count_votes(ballots.back())}, "the voter", {}, {}});
}

// Events count as one message each.
void World::note_publication(const bus::Message& message) {
  Publish seen{message.topic, std::string(message.payload.text()), message.retained,
               message.correlation};
  seen.properties = message.properties;
  if (message.topic.ends_with("/events")) {
    std::istringstream lines(seen.payload);
    while (std::getline(lines, seen.payload)) published.push_back(seen);
    return;
  }
  if (message.settled) seen.answer_of = JobId(parse_json(seen.payload)["job"].get<std::string>());
  published.push_back(seen);
  if (!message.settled || !broker_acknowledges) return;
  network.push_back({true, AnswerSent{seen.answer_of}, "the broker", {}, {}});
}

Status World::send(std::string topic, bus::Source source) {
  const Peer to = *receiver_of(topic);
  if (to.role != bus::Role::worker) {
    if (const auto value = drain(source)) values.push_back(*value);
    return {};
  }
  if (const auto* relay = std::get_if<StartRelay>(&streams_.front())) {
    relay_sources_[relay->id] = std::move(source);
  } else {
    network.push_back(
        {false, Tick{}, to.id, {}, std::get<SendCheckpoint>(streams_.front()), std::move(source)});
  }
  streams_.pop_front();
  return {};
}

// What is stored, and is still what was stored.
bool World::is_stored(const JobId& job, const std::string& tensor) {
  const auto record = disk.now().get(feature_map_ref_key(job, tensor));
  const auto data = disk.now().get(feature_map_key(job, tensor));
  if (!record.ok() || !data.ok()) return false;
  const auto ref = decode_ref(tensor, *record);
  return ref.ok() && ref->digest == digest_of(data->bytes());
}

// Promise: what is stored is never computed again, unless it was forwarded before the vote.
void World::check_run(const protocol::TaskAssignment::Step& run) {
  const auto* partition = plan.find(run.task.partition);
  if (partition == nullptr) return;
  if (disk.now().get(unconfirmed_key(run.task.job, run.task.partition)).ok()) return;
  const bool stored =
      std::all_of(partition->outputs.begin(), partition->outputs.end(),
                  [&](const auto& output) { return is_stored(run.task.job, output.name); });
  if (stored) violations.push_back("stored, but given again: " + run.task.partition.text);
}

// Relays read from the inbox, so it gets a stream's chunks before the hub gets the event.
void World::assemble(const Event& event) {
  const auto feed = [&](const Peer& from, const protocol::Chunk& chunk) {
    inbox_->take({.topic = bus::outbox(from), .payload = protocol::encode(chunk)}, now.steady);
  };
  if (const auto* e = std::get_if<TensorComing>(&event)) {
    feed(e->peer, {.stream = e->stream,
                   .task = e->task,
                   .epoch = e->epoch,
                   .tensor = e->tensor,
                   .total = e->bytes,
                   .data = {}});
  }
  const auto* e = std::get_if<TensorArrived>(&event);
  if (e == nullptr) return;
  const bus::Arrival& map = e->arrival;
  feed(e->peer, *bus::StreamWriter(map.stream, map.task, map.epoch, map.tensor, map.data)
                     .next(map.data.size()));
  // The bus asks each relay for its chunks now, and they travel like any other packet.
  std::erase_if(relay_sources_, [&](const auto& entry) {
    const StartRelay* relay = lookup(relays, entry.first);
    if (relay != nullptr && (relay->from != e->peer || relay->stream != map.stream)) return false;
    if (const auto relayed = drain(entry.second); relayed && relay != nullptr) {
      network.push_back({false, Tick{}, relay->to.text, {}, {}, source_of(*relayed)});
    }
    relays.erase(entry.first);
    return true;
  });
}

void World::step(const Event& event) {
  if (!rounds_) return;
  step_unsettled(event);
  end_round();
}

void World::step_unsettled(const Event& event) {
  assemble(event);
  if (!std::holds_alternative<BusDisconnected>(event)) return rounds_->take(event);
  relays.clear();
  rounds_->disconnected();
}

void World::step_together(const std::vector<Event>& events) {
  for (const Event& event : events) {
    ASSERT_TRUE(Core::overlaps(event));
    step_unsettled(event);
  }
  end_round();
}

void World::end_round() {
  rounds_->take_mail();
  for (rounds_->end(); !background_.empty(); rounds_->end()) {
    const Event done = background_.front()();
    background_.pop_front();
    rounds_->take(done);
  }
  after(Tick{}, false);
}

void World::advance(int ms) {
  now.steady += Milliseconds(ms);
  now.unix_ms += ms;
  step(Tick{});
}

void World::crash_hub(std::size_t unsynced_kept) {
  rounds_.reset();
  background_.clear();
  streams_.clear();
  relay_sources_.clear();
  relays.clear();
  disk.crash(unsynced_kept);
  std::erase_if(network, [](const Packet& packet) { return packet.to_hub; });
}

void World::start_hub() {
  inbox_ = std::make_unique<bus::Inbox>("", Rounds::arriving(config), [](const bus::News&) {});
  auto restored = read_records(TestStore(disk, disk_buffers));
  ASSERT_TRUE(restored.ok());
  restored->violations = hub_violations;
  rounds_ = std::make_unique<Rounds>(config, std::move(restored).value(), seed_++, ports());
  step(BusConnected{});
  // Workers and managers see the hub's status and say who they are.
  for (const auto& id : alive) send_to_hub(id, workers.at(id).hello());
  from_manager(protocol::ServiceHello{"m1"});
  if (voter_alive) start_voter();
}

Blob heartbeat_with(nlohmann::json health) {
  health["api"] = true;
  health["cameras"] = nlohmann::json::object();
  return Blob::of(
      nlohmann::json{{"protocol", protocol::kProtocolVersion}, {"health", health}}.dump());
}

protocol::Snapshot World::snapshot() const {
  protocol::Snapshot latest;
  for (const protocol::Message& message : to_manager) {
    if (const auto* one = std::get_if<protocol::Snapshot>(&message)) latest = *one;
  }
  return latest;
}

void World::start_voter() {
  voter_alive = true;
  step(FromPeer{kVoter, protocol::ServiceHello{"v1"}});
}

void World::add_worker(const std::string& id, bool safe) {
  zones[id] = safe;
  start_worker(id);
}

void World::start_worker(const std::string& id) {
  workers.erase(id);
  workers.emplace(id, FakeWorker(&plan, id, zones.at(id), 1000 + seed_++));
  alive.insert(id);
  send_to_hub(id, workers.at(id).hello());
}

void World::kill_worker(const std::string& id) {
  alive.erase(id);
  for (const auto& [key, times] : workers.at(id).computed) {
    computed_before[{key.job.text, key.partition.text}] += times;
  }
  workers.at(id).computed.clear();
  std::erase_if(network, [&](const Packet& packet) { return packet.worker == id; });
  step(PeerStatus{{bus::Role::worker, id}, false});
}

void World::send_to_hub(const std::string& worker, std::vector<Event> events) {
  for (auto& event : events) network.push_back({true, std::move(event), worker, {}, {}});
}

std::vector<protocol::FileRef> World::send_deploy(const ModelName& name,
                                                  std::vector<protocol::FileRef> files,
                                                  const protocol::ModelSpec& spec,
                                                  const std::string& origin) {
  std::erase_if(files, [](const auto& file) { return file.name == protocol::kSpecFile; });
  const std::string text = spec == protocol::ModelSpec() ? "" : protocol::encode_spec(spec);
  if (!text.empty()) {
    files.push_back(protocol::spec_file(text));
    request(protocol::PartPut{files.back().digest, text.size(), 0, Blob::copy_of(text)});
  }
  request(protocol::Deploy{3, name, files, text, origin});
  return files;
}

void World::deploy() {
  const std::string onnx = "the model";
  const protocol::FileRef file{"model.onnx", onnx.size(), digest_of(std::string_view(onnx))};
  request(protocol::PartPut{file.digest, file.bytes, 0, Blob::copy_of(onnx)});
  protocol::ModelSpec spec{.fast = deploys_fast};
  const partition::Partition* voted = partition::first_voted(plan);
  if (voted != nullptr && voted->replication.mode == partition::Replication::Mode::all)
    spec.replica_mode = "all";
  const auto files = send_deploy(ModelName("net"), {file}, spec);
  from_manager(protocol::SetPlan{ModelName("net"), files, partition::to_json(plan), {}});
  run_dry();
  route_all();
  run_dry();
  if (!state().models.successors().empty()) load_next();
}

PlanId World::plan_id() const {
  const PlanId id = plan.id();
  for (const Place place : {Place::successor, Place::model}) {
    const auto* model = state().models.find(place, ModelName(plan.model));
    if (model != nullptr && model->plan.text.starts_with(id.text)) return model->plan;
  }
  return id;
}

void World::route_all() {
  std::vector<std::string> safe;
  std::vector<std::string> all(alive.begin(), alive.end());
  std::erase_if(all, [&](const auto& id) { return state().workers.is_quarantined(WorkerId(id)); });
  for (const auto& id : all) {
    if (zones.at(id)) safe.push_back(id);
  }
  const PlanState* latest = state().plans.find(plan_id());
  const PlanState& current = latest != nullptr ? *latest : state().plans.begin()->second;
  protocol::SetRoutes set{current.id, {}, ""};
  std::size_t turn = 0;
  for (const auto& partition : plan.partitions) {
    std::vector<protocol::Route> routes;
    if (const auto old = current.routes.find(partition.name); old != current.routes.end()) {
      for (const auto& route : old->second) {
        const bool trusted =
            !state().workers.is_quarantined(route.worker) || partition.replication.votes();
        if (alive.contains(route.worker.text) && trusted) routes.push_back(route);
      }
    }
    const auto& from = partition.safe_zone ? safe : all;
    const auto wanted = static_cast<std::size_t>(partition.replication.holders());
    for (std::size_t i = 0; i < from.size() && routes.size() < wanted; ++i) {
      const WorkerId worker(from[turn++ % from.size()]);
      const bool taken = std::any_of(routes.begin(), routes.end(),
                                     [&](const auto& route) { return route.worker == worker; });
      if (!taken) routes.push_back({partition.name, worker, epoch_ + routes.size()});
    }
    if (std::ssize(routes) < partition.replication.replicas) set.problem = "no worker";
    set.routes.insert(set.routes.end(), routes.begin(), routes.end());
  }
  epoch_ += partition::kMaxReplicas;
  from_manager(set);
}

void World::infer(const std::string& job_id, const std::string& image,
                  const std::string& response_topic) {
  step(UserInput{ModelName("net"), Blob::copy_of(image), job_id, response_topic, "corr"});
}

void World::request(const protocol::Message& message) { step(FromPeer{kClient, message}); }
void World::from_worker(const std::string& id, const protocol::Message& message) {
  const Peer peer{bus::Role::worker, id};
  step(FromPeer{peer, message});
}
void World::from_manager(const protocol::Message& message) { step(FromPeer{kManager, message}); }

json World::query(const std::string& what, const std::string& name) {
  to_client.clear();
  request(protocol::Query{7, what, name});
  if (to_client.empty()) return nullptr;
  if (const auto* reply = std::get_if<protocol::Reply>(&to_client.back())) {
    EXPECT_EQ(reply->request, 7U);
    return parse_json(reply->json);
  }
  return std::get<protocol::Refused>(to_client.back()).message;
}

bool World::deliver_next() {
  if (network.empty()) return false;
  Packet packet = std::move(network.front());
  network.pop_front();
  deliver(std::move(packet));
  return true;
}

void World::deliver(Packet packet) {
  if (packet.to_hub) return step(packet.event);
  if (!alive.contains(packet.worker)) return;
  FakeWorker& worker = workers.at(packet.worker);
  if (packet.message) {
    return send_to_hub(packet.worker, worker.on_message(*packet.message, now.steady));
  }
  // The driver reads a checkpoint only now, and reports if it cannot.
  if (const auto input = drain(packet.stream)) {
    send_to_hub(packet.worker,
                worker.on_input(input->task, input->epoch, input->tensor, input->data, now.steady));
  } else if (rounds_) {
    end_round();
  }
}

void World::run_dry() {
  for (int i = 0; i < 100'000 && deliver_next(); ++i) {
  }
}

void World::load_next() {
  beat();
  run_dry();
  advance(100);
}

void World::beat() {
  for (const auto& id : alive) send_to_hub(id, workers.at(id).heartbeat(now.steady));
}

void World::pass(int ms) {
  for (; ms > 0; ms -= 100) {
    advance(100);
    beat();
    run_dry();
  }
}

void World::settle(int max_ms) {
  for (int ms = 0; ms < max_ms; ms += 100) {
    run_dry();
    if (rounds_ && state().jobs.empty() && state().finished.unannounced().empty()) return;
    advance(100);
    if (ms % 1000 == 0) beat();
  }
}

std::vector<json> World::answers(const std::string& job) const {
  std::vector<json> found;
  for (const auto& message : published) {
    if (message.topic != bus::output_topic(ModelName("net"))) continue;
    json answer = parse_json(message.payload);
    if (answer["job"] == job) found.push_back(std::move(answer));
  }
  return found;
}

std::vector<json> World::events(const std::string& job, const std::string& event) const {
  std::vector<json> found;
  for (const auto& message : published) {
    if (message.topic != bus::events_topic(ModelName("net"))) continue;
    json told = parse_json(message.payload);
    if (told["job"] == job && told["event"] == event) found.push_back(std::move(told));
  }
  return found;
}

std::string World::expected_top(const std::string& image) const {
  std::map<std::string, Blob> tensors{{partition::kImageTensor, Blob::copy_of(image)}};
  for (const auto& partition : plan.partitions) {
    for (auto& [name, data] : compute(partition, tensors)) tensors[name] = data;
  }
  return parse_json(tensors.at(partition::kAnswerTensor).text())["top"];
}

std::size_t World::times_sent(const std::string& tensor) const {
  return static_cast<std::size_t>(
      std::count_if(checkpoints.begin(), checkpoints.end(),
                    [&](const SendCheckpoint& sent) { return sent.tensor.tensor == tensor; }));
}

std::size_t World::times_relayed(const std::string& tensor) const {
  return static_cast<std::size_t>(
      std::count_if(relays_begun.begin(), relays_begun.end(),
                    [&](const StartRelay& relay) { return relay.tensor == tensor; }));
}

int World::computed(const std::string& job, const std::string& partition) const {
  const auto before = computed_before.find({job, partition});
  int times = before == computed_before.end() ? 0 : before->second;
  for (const auto& [id, worker] : workers) {
    for (const auto& [key, count] : worker.computed) {
      if (key.job.text == job && key.partition.text == partition) times += count;
    }
  }
  return times;
}

}  // namespace hyps::hub
