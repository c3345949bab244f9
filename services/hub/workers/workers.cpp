#include "services/hub/workers/workers.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

#include "services/hub/scheduler/electorate.hpp"
#include "services/hub/storage/keys.hpp"
#include "services/hub/storage/records.hpp"
#include "services/hub/workers/networks.hpp"

namespace hyps::hub {

namespace {

constexpr Milliseconds kLately{600};  // three heartbeats
// Workers move to a new leader immediately, but its broker has no last will of those that failed.
constexpr Milliseconds kTimeToFollow{700};
constexpr std::size_t kMaxText = WorkerRegistry::kMaxText;

// An accelerator's worker needs only what precedes and follows the network, and no memory for it.
void add_accelerator_work(const PlanState& plan, const Worker& worker, protocol::Assign& assign) {
  for (const protocol::Route& route : plan.accelerator_routes) {
    if (route.worker != worker.info.id) continue;
    for (const PartitionName& stage : protocol::stages_of(route.partition)) {
      const partition::Kind kind = plan.plan.find(stage)->kind;
      assign.partitions.push_back({plan.id, stage, to_string(kind), 0, {}, route.epoch});
      const auto bundle = std::ranges::find(plan.bundles, stage, &protocol::BundleRef::partition);
      if (kind != partition::Kind::vertical && bundle != plan.bundles.end())
        assign.partitions.back().files = bundle->files;
    }
  }
}

// A partition that is held only for background checks has no route.
bool is_only_checked(const State& s, const PlanState& plan, const PartitionName& name,
                     const Worker& worker) {
  return s.checks.is_held(worker.info.id, {plan.id, name}) &&
         route_to(plan, name, worker.info.id) == nullptr;
}

std::set<PartitionKey> reserves_of(const State& s, const Worker& worker) {
  std::set<PartitionKey> reserves;
  for (const auto& [id, plan] : s.plans) {
    for (const partition::Partition& part : plan.declared()) {
      if (is_only_checked(s, plan, part.name, worker)) reserves.emplace(id, part.name);
    }
    for (const PartitionName& name : reserves_on(s, plan, worker)) {
      if (may_run(worker, *plan.plan.find(name))) reserves.emplace(id, name);
    }
  }
  return reserves;
}

protocol::Assign work_of(const State& s, const Worker& worker) {
  protocol::Assign assign{worker.info.incarnation, {}};
  for (const auto& [id, plan] : s.plans) {
    if (!abilities_of(worker).holds_partitions) {
      add_accelerator_work(plan, worker, assign);
      continue;
    }
    const TestedPartitions* tested = lookup(s.probations, worker.info.id);
    for (const auto& partition : plan.declared()) {
      const auto* route = route_to(plan, partition.name, worker.info.id);
      if (route == nullptr && tested != nullptr && tested->plan == id &&
          tested->routes.contains(partition.name))
        route = tested->routes.at(partition.name).data();
      if (route == nullptr && !is_only_checked(s, plan, partition.name, worker)) continue;
      if (!may_run(worker, partition)) continue;
      protocol::AssignedPartition assigned{id,
                                           partition.name,
                                           partition::to_string(partition.kind),
                                           static_cast<std::uint64_t>(partition.memory_bytes()),
                                           {},
                                           route == nullptr ? 1 : route->epoch};
      for (const auto& bundle : plan.bundles) {
        if (bundle.partition == partition.name) assigned.files = bundle.files;
      }
      assign.partitions.push_back(std::move(assigned));
    }
  }
  name_networks(s, assign);
  // A worker grants its memory in this order.
  const std::set<PartitionKey> reserves = reserves_of(s, worker);
  const auto rest = std::stable_partition(assign.partitions.begin(), assign.partitions.end(),
                                          [&](const auto& one) {
                                            return !reserves.contains({one.plan, one.partition});
                                          });
  assign.reserves = static_cast<std::uint32_t>(assign.partitions.end() - rest);
  return assign;
}

// A worker need not hear of a new network before it gets one of its partitions.
bool same_work(const protocol::Assign& a, const protocol::Assign& b) {
  return a.incarnation == b.incarnation && std::ranges::includes(b.networks, a.networks) &&
         std::equal(a.partitions.begin(), a.partitions.end(), b.partitions.begin(),
                    b.partitions.end(), [](const auto& x, const auto& y) {
                      return x.plan == y.plan && x.partition == y.partition && x.epoch == y.epoch &&
                             x.files == y.files && x.network == y.network;
                    });
}

Milliseconds last_heard(const Worker& worker) { return worker.detector.last_heard(); }

}  // namespace

void Membership::assign(const Worker& worker) {
  workers_.assign(worker.info.id, work_of(s_, worker), reserves_of(s_, worker));
  io_.send_worker(worker.info.id, *worker.assigned);
}

void Membership::set_offline(const Worker& worker, Loss loss, const std::string& why) {
  const bool was_online = worker.online;
  notices_.push_back(
      {.kind = Notice::Kind::worker_lost, .job = {}, .worker = worker.info.id, .loss = loss});
  if (!worker.known) due_.snapshot = true;  // it may be replaced at once
  workers_.set_offline(worker.info.id);
  if (!was_online) return attempts_.count_crash(worker.info.id, loss);
  attempts_.lose_worker(worker.info.id, loss, why);
  delivery_.abort_relays_to(worker.info.id);
  due_.snapshot = due_.status = due_.plans = due_.schedule = true;
  io_.log(Log::Level::warn, "worker.offline", {{"worker", worker.info.id.text}, {"why", why}});
}

void Membership::settle_previous_process(const Worker& worker, std::uint64_t incarnation) {
  if (incarnation == worker.info.incarnation) {
    suspects_.absolve({worker.info.id, incarnation});
    return;
  }
  const Loss loss = worker.known ? Loss::restarted : Loss::replaced_unseen;
  notices_.push_back(
      {.kind = Notice::Kind::worker_lost, .job = {}, .worker = worker.info.id, .loss = loss});
  attempts_.lose_worker(worker.info.id, loss, "the worker restarted");
  if (incarnation != worker.replaced) return;
  io_.log(Log::Level::warn, "worker.twins",
          {{"worker", worker.info.id.text}, {"why", "two processes have this name"}});
}

// Room for one more: the one that has been away for longest and has no routes is forgotten.
bool Membership::make_room() {
  if (static_cast<std::int64_t>(workers_.size()) < s_.config.max_workers) return true;
  auto oldest = workers_.end();
  for (auto at = workers_.begin(); at != workers_.end(); ++at) {
    if (at->second.online || !work_of(s_, at->second).partitions.empty()) continue;
    if (oldest == workers_.end() || last_heard(at->second) < last_heard(oldest->second))
      oldest = at;
  }
  if (oldest == workers_.end()) return false;
  const WorkerId id = oldest->first;
  io_.erase({worker_key(id), condition_key(id), drain_key(id)});
  workers_.remove(id);
  return true;
}

void Membership::on_hello(const WorkerId& id, const protocol::Hello& hello) {
  if (hello.info.id != id || !is_valid_name(id.text)) {
    ++tally_.dropped_frames;
    return io_.log(Log::Level::warn, "worker.wrong_name", {{"worker", id.text}});
  }
  if (workers_.find(id) == nullptr && !make_room()) {
    return io_.log(Log::Level::error, "worker.no_room", {{"worker", id.text}});
  }
  protocol::WorkerInfo info = hello.info;
  info.isa = info.isa.substr(0, kMaxText);
  info.arithmetic = info.arithmetic.substr(0, 2 * kMaxText);
  constexpr std::size_t kMaxCapabilities = 16;
  info.capabilities.resize(std::min(info.capabilities.size(), kMaxCapabilities));
  for (std::string& name : info.capabilities) name = name.substr(0, kMaxText);
  const Worker* known = workers_.find(id);
  if (known != nullptr) settle_previous_process(*known, info.incarnation);
  const bool has_changed = known == nullptr || known->info != info;
  // Should this be lost, the next Hello brings it again.
  if (has_changed && info.isa != protocol::kAcceleratorIsa)
    io_.put(worker_key(id), encode_worker(info));
  if (has_changed || !known->online) due_.snapshot = due_.status = due_.plans = true;
  const Worker& worker = workers_.set_online(info, s_.now.steady);
  workers_.set_sources(id, hello.sources);
  on_pace(id, hello.pace);
  io_.log(Log::Level::info, "worker.hello", {{"worker", id.text}});
  delivery_.abort_relays_to(id);  // it has dropped what was on its way
  assign(worker);
  attempts_.resend_all(id);
  due_.schedule = true;
}

void Membership::on_pace(const WorkerId& id, const protocol::Pace& pace) {
  const Worker* worker = workers_.find(id);
  const auto is_amount = [](double value) { return std::isfinite(value) && value >= 0; };
  if (worker == nullptr || !is_amount(pace.gflops) || !is_amount(pace.cores)) return;
  protocol::Pace told = pace;
  told.machine = told.machine.substr(0, kMaxText);
  if (worker->pace == told) return;
  workers_.set_pace(id, std::move(told));
  due_.snapshot = true;
}

void Membership::compare_tasks(const Worker& worker, const protocol::Heartbeat& heartbeat) {
  std::set<protocol::TaskKey> listed;
  for (const auto& key : heartbeat.tasks) {
    if (listed.size() < WorkerRegistry::kMaxListed) listed.insert(key);
  }
  for (const auto& key : listed) {
    if (worker.straggles_with != key && !is_awaited(s_, worker.info.id, key)) {
      io_.acknowledge(worker.info.id, key);
    }
  }
  const auto expired = attempts_.renew_leases(worker, listed);
  // It may have dropped them because its assignment was lost on the way.
  if (!expired.empty()) assign(worker);
  for (const auto& key : expired) attempts_.resend(key, worker.info.id);
}

bool Membership::on_heartbeat(const WorkerId& id, const protocol::Heartbeat& heartbeat) {
  const Worker* const worker = workers_.find(id);
  // What comes on another connection may be the last words of a process that is gone.
  const bool known =
      worker != nullptr && worker->online && worker->info.incarnation == heartbeat.incarnation;
  if (!known) {
    io_.send_worker(id, protocol::SayHello{});
    return false;
  }
  if (worker->problem != heartbeat.problem.substr(0, kMaxText)) due_.status = true;
  workers_.take_heartbeat(id, heartbeat, s_.now.steady);
  compare_tasks(*worker, heartbeat);
  return true;
}

void Membership::on_report(const WorkerId& id, const protocol::Heartbeat& report) {
  if (!on_heartbeat(id, report)) return;
  const std::size_t before = workers_.at(id).problems.size();
  workers_.set_problems(id, report.problems, s_.plans);
  due_.status = due_.status || workers_.at(id).problems.size() != before;
}

void Membership::on_beat(const Beat& beat) {
  const Worker* const worker = workers_.find(beat.worker);
  protocol::Heartbeat heartbeat = beat.heartbeat;
  // The connections overtake each other, so only the main one says what is loaded.
  if (worker != nullptr) {
    heartbeat.loaded = worker->loaded;
    heartbeat.resident_bytes = worker->resident_bytes;
  }
  // The time it was given up is no part of its rhythm.
  if (!on_heartbeat(beat.worker, heartbeat)) return;
  for (const Milliseconds at : beat.at) workers_.detector(beat.worker).beat(at);
}

void Membership::on_worker_status(const PeerStatus& status) {
  // "online" says little: whether it is the process we know its next heartbeat tells.
  const Worker* const worker = workers_.find(WorkerId(status.peer.id));
  if (worker == nullptr || status.online) return;
  set_offline(*worker, status.is_orderly_stop ? Loss::stopped : Loss::crashed,
              "the worker is gone");
}

void Membership::on_bus_connected_again() {
  attempts_.restart_timeouts();
  for (const auto& [id, worker] : workers_) {
    workers_.detector(id).begin(s_.now.steady);
    if (!worker.online) continue;
    assign(worker);
    attempts_.resend_all(id);
  }
}

void Membership::lose_silent_workers() {
  workers_.tick(s_.now.steady);
  const DetectorOptions options{.phi = static_cast<double>(s_.config.worker_silence_phi),
                                .longest = Milliseconds(s_.config.worker_silence_ms)};
  const auto is_heard = [&](const Worker& worker) {
    return worker.online && s_.now.steady - last_heard(worker) <= kLately;
  };
  const auto heard = std::count_if(workers_.begin(), workers_.end(),
                                   [&](const auto& entry) { return is_heard(entry.second); });
  for (const auto& [id, worker] : workers_) {
    if (!io_.is_connected()) continue;
    if (!worker.known && heard > 0 && s_.control.is_from_leader() &&
        worker.detector.is_silent_for(s_.now.steady, kTimeToFollow)) {
      set_offline(worker, Loss::silent, "the worker did not follow the new leader");
    }
    if (!worker.online) continue;
    // Where all are silent at once it is more likely we who hear nothing.
    const bool is_anyone_else_heard = heard > (is_heard(worker) ? 1 : 0);
    if (is_anyone_else_heard ? worker.detector.is_silent(s_.now.steady, options)
                             : worker.detector.is_silent_for(s_.now.steady, options.longest)) {
      set_offline(worker, Loss::silent, "the worker stopped sending heartbeats");
    }
  }
}

void Membership::assign_all() {
  for (const auto& [id, worker] : workers_) {
    if (!worker.online) continue;
    if (worker.assigned && same_work(*worker.assigned, work_of(s_, worker)) &&
        worker.reserves == reserves_of(s_, worker))
      continue;
    assign(worker);
  }
}

}  // namespace hyps::hub
