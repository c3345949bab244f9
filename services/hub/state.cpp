#include "services/hub/state.hpp"

#include <algorithm>

#include "services/hub/events.hpp"
#include "services/hub/files/files.hpp"

namespace hyps::hub {

namespace {
constexpr Milliseconds kFirstRetry{250};
constexpr Milliseconds kLongestRetry{8000};
}  // namespace

State::State(Config configuration, std::uint64_t seed)
    : config(std::move(configuration)), random(seed), last_ballot_number(random.next() >> 1U) {}
State::~State() = default;

void State::send(const Peer& to, protocol::Message message) {
  effects.emplace_back(Send{to, std::move(message)});
}

void State::send_worker(const WorkerId& to, protocol::Message message) {
  send({bus::Role::worker, to.text}, std::move(message));
}

void State::publish_line(std::string topic, std::string line) {
  effects.emplace_back(
      Publish{.topic = std::move(topic), .payload = std::move(line), .is_line = true});
}

void State::publish(std::string topic, std::string payload, bool retained) {
  effects.emplace_back(Publish{std::move(topic), std::move(payload), retained});
}

void State::shrink(Blob picture, std::size_t pixels,
                   std::function<void(const Result<std::string>& jpeg)> then) {
  wants_picture = std::move(then);
  effects.emplace_back(ShrinkPicture{std::move(picture), static_cast<std::int64_t>(pixels)});
}

void State::log(Log::Level level, std::string event,
                std::vector<std::pair<std::string_view, std::string>> fields) {
  effects.emplace_back(Log{level, std::move(event), std::move(fields)});
}

void State::persist(store::Batch batch, std::function<void(const Status&)> then) {
  write(std::move(batch), [then = std::move(then)](const Persisted& write) { then(write.status); });
}

void State::confirm(const Peer& to, std::uint64_t request, std::string json) {
  sync([this, to, reply = protocol::Reply{request, std::move(json)}](const Status& status) {
    if (status.ok()) return send(to, reply);
    send(to, protocol::Refused{
                 reply.request, {}, 0, to_string(status.error().kind), status.error().message});
  });
}

void State::write(store::Batch batch, std::function<void(const Persisted&)> then) {
  has_deleted = has_deleted || !batch.deletes.empty() || !batch.delete_prefixes.empty();
  const std::uint64_t token = next_token++;
  writes.emplace(token, std::move(then));
  effects.emplace_back(Persist{token, std::move(batch)});
}

void State::sync(std::function<void(const Status&)> then) { to_sync.push_back(std::move(then)); }

void State::persist_until_done(std::function<std::optional<store::Batch>()> build,
                               std::function<void()> then) {
  attempt({std::move(build), std::move(then), {}, kFirstRetry});
}

void State::attempt(Retry retry) {
  auto batch = retry.build();
  if (!batch) return;
  const bool is_synced = std::exchange(batch->sync, false);
  const auto ended = [this, retry = std::move(retry)](const Status& status) {
    if (status.ok()) return retry.then();
    Retry next = retry;
    next.due = now.steady + retry.delay;
    next.delay = std::min(retry.delay * 2, kLongestRetry);
    retries.push_back(std::move(next));
  };
  write(std::move(*batch), [this, is_synced, ended](const Persisted& write) {
    // A buffered write would not survive a crash of this process.
    if (!write.status.ok() || (!is_synced && !write.is_buffered)) return ended(write.status);
    sync(ended);
  });
}

void State::read(std::string key, std::function<void(const Result<Blob>&)> then,
                 bool in_background) {
  const std::uint64_t token = next_token++;
  reads.emplace(token, std::move(then));
  effects.emplace_back(ReadRecord{token, std::move(key), in_background});
}

Job* State::find_job(const JobId& id) {
  const auto at = unfinished.find(id);
  return at == unfinished.end() ? nullptr : at->second;
}

PlanState* State::find_plan(const PlanId& id) {
  const auto at = plans.find(id);
  return at == plans.end() ? nullptr : &at->second;
}

Worker* State::find_worker(const WorkerId& id) {
  const auto at = workers.find(id);
  return at == workers.end() ? nullptr : &at->second;
}

protocol::ModelRecord* State::find_model(const ModelName& name) {
  const auto at = models.find(name);
  return at == models.end() ? nullptr : &at->second;
}

std::optional<std::size_t> index_of(const PlanState& plan, const PartitionName& partition) {
  const auto& partitions = plan.plan.partitions;
  const auto at = std::find_if(partitions.begin(), partitions.end(),
                               [&](const auto& candidate) { return candidate.name == partition; });
  if (at == partitions.end()) return std::nullopt;
  return static_cast<std::size_t>(at - partitions.begin());
}

const protocol::Route* route_to(const PlanState& plan, const PartitionName& partition,
                                const WorkerId& worker) {
  const auto routes = plan.routes.find(partition);
  if (routes == plan.routes.end()) return nullptr;
  const auto at = std::find_if(routes->second.begin(), routes->second.end(),
                               [&](const auto& route) { return route.worker == worker; });
  return at == routes->second.end() ? nullptr : &*at;
}

bool may_see(const protocol::WorkerInfo& worker, const partition::Partition& partition) {
  return worker.safe_zone || !partition.safe_zone;
}

bool knows_how(const Worker& worker, const partition::Partition& partition) {
  if (partition.name.text.find('+') != std::string::npos) {
    return worker.capabilities.has(protocol::capability::kFusion);
  }
  return worker.capabilities.has(protocol::capability::kPicture) ||
         !partition::has_picture(partition);
}

bool may_run(const Worker& worker, const partition::Partition& partition) {
  return may_see(worker.info, partition) && knows_how(worker, partition) &&
         static_cast<std::uint64_t>(partition.memory_bytes()) <= worker.info.memory_bytes;
}

bool has_loaded(const Worker& worker, const PlanId& plan, const PartitionName& partition) {
  return std::ranges::all_of(protocol::stages_of(partition), [&](const PartitionName& stage) {
    return std::ranges::count(worker.loaded, PartitionName(plan.text + "/" + stage.text)) > 0;
  });
}

void PlanState::set_routes(const std::vector<protocol::Route>& all) {
  routes.clear();
  for (const auto& route : all) {
    if (plan.find(route.partition) != nullptr) routes[route.partition].push_back(route);
  }
  if (!fused) return;
  const PartitionName& name = plan.partitions[*fused].name;
  for (const auto& route : all) {
    const auto is_there = [&](const auto& stage) {
      return route_to(*this, stage.name, route.worker) != nullptr;
    };
    if (route.partition == plan.partitions[1].name && std::ranges::all_of(declared(), is_there)) {
      routes[name].push_back({name, route.worker, route.epoch});
    }
  }
}

Result<PlanState> make_plan_state(const protocol::ModelRecord& record) {
  HYPS_TRY(partition::Plan plan, partition::plan_from_json(record.plan_json));
  HYPS_CHECK(partition::check(plan));
  PlanState state;
  state.id = plan.id();
  state.model = record.name;
  state.json = record.plan_json;
  state.bundles = record.bundles;
  for (const auto& file : record.files) {
    if (file.name == protocol::kAnyZoneFile) state.any_zone = file;
  }
  if (state.any_zone) {
    for (auto& partition : plan.partitions) partition.safe_zone = false;
  }

  for (std::size_t i = 0; i < plan.partitions.size(); ++i) {
    for (const auto& output : plan.partitions[i].outputs) state.producer[output.name] = i;
  }
  if (partition::is_fusable(plan)) {
    state.fused = plan.partitions.size();
    plan.partitions.push_back(partition::fuse(plan));
  }
  state.runs.resize(plan.partitions.size());
  state.costs = CostModel(plan.partitions);
  state.plan = std::move(plan);
  state.set_routes(record.routes);
  return state;
}

protocol::ModelRecord to_record(const PlanState& plan) {
  protocol::ModelRecord record;
  record.name = plan.model;
  record.plan = plan.id;
  record.plan_json = plan.json;
  if (plan.any_zone) record.files = {*plan.any_zone};
  record.options = protocol::options_from_markers(record.files);
  record.bundles = plan.bundles;
  for (const auto& [partition, routes] : plan.routes) {
    if (plan.fused && partition == plan.plan.partitions.back().name) continue;
    record.routes.insert(record.routes.end(), routes.begin(), routes.end());
  }
  return record;
}

void note_write(State& s, const Status& status) {
  if (status.ok()) {
    s.status_due = s.status_due || !s.write_problem.empty();
    s.write_problem.clear();
  } else {
    s.write_problem = status.error().message;
    s.write_failed_at = s.now.steady;
    s.status_due = true;
    s.log(Log::Level::error, "store.write_failed", {{"error", s.write_problem}});
  }
}

void on_persisted(State& s, const Persisted& event) {
  auto node = s.writes.extract(event.token);
  if (node.empty()) return;
  if (!event.is_volatile) note_write(s, event.status);
  s.disk_usage.add_unsynced(event.bytes);
  node.mapped()(event);
}

void begin_sync(State& s) {
  if (s.to_sync.empty() || !s.syncing.empty()) return;
  s.syncing.swap(s.to_sync);
  s.disk_usage.begin_sync(s.now.steady);
  s.effects.emplace_back(Sync{});
}

void on_synced(State& s, const Synced& event) {
  s.disk_usage.end_sync(s.now.steady);
  note_write(s, event.status);
  for (const auto& then : std::exchange(s.syncing, {})) then(event.status);
}

void on_record_read(State& s, const RecordRead& event) {
  auto node = s.reads.extract(event.token);
  if (!node.empty()) node.mapped()(event.value);
}

void retry_writes(State& s) {
  std::vector<Retry> due;
  std::erase_if(s.retries, [&](Retry& retry) {
    if (retry.due > s.now.steady) return false;
    due.push_back(std::move(retry));
    return true;
  });
  for (Retry& retry : due) s.attempt(std::move(retry));
}

}  // namespace hyps::hub
