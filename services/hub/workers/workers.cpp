#include "services/hub/workers/workers.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

#include "services/hub/storage/keys.hpp"
#include "services/hub/storage/records.hpp"
#include "services/hub/tasks/delivery.hpp"
#include "services/hub/tasks/recovery.hpp"
#include "services/hub/tasks/relays.hpp"
#include "services/hub/tasks/replicas.hpp"

namespace hyps::hub {

namespace {

constexpr Milliseconds kLately{600};  // three heartbeats
// Workers move to a new leader immediately, but its broker has no last will of those that failed.
constexpr Milliseconds kTimeToFollow{700};
constexpr std::size_t kMaxText = WorkerRegistry::kMaxText;

protocol::Assign work_of(const State& s, const Worker& worker) {
  protocol::Assign assign{worker.info.incarnation, {}};
  for (const auto& [id, plan] : s.plans) {
    for (const auto& partition : plan.declared()) {
      const auto* route = route_to(plan, partition.name, worker.info.id);
      if (route == nullptr) continue;
      if (!may_run(worker, partition)) continue;
      protocol::AssignedPartition assigned{id,
                                           partition.name,
                                           partition::to_string(partition.kind),
                                           static_cast<std::uint64_t>(partition.memory_bytes()),
                                           {},
                                           route->epoch};
      for (const auto& bundle : plan.bundles) {
        if (bundle.partition == partition.name) assigned.files = bundle.files;
      }
      assign.partitions.push_back(std::move(assigned));
    }
  }
  return assign;
}

bool same_work(const protocol::Assign& a, const protocol::Assign& b) {
  return a.incarnation == b.incarnation &&
         std::equal(a.partitions.begin(), a.partitions.end(), b.partitions.begin(),
                    b.partitions.end(), [](const auto& x, const auto& y) {
                      return x.plan == y.plan && x.partition == y.partition && x.epoch == y.epoch &&
                             x.files == y.files;
                    });
}

void assign(State& s, const Worker& worker) {
  s.workers.assign(worker.info.id, work_of(s, worker));
  s.io.send_worker(worker.info.id, *worker.assigned);
}

void set_offline(State& s, const Worker& worker, const std::string& why) {
  const bool was_online = worker.online;
  if (!worker.known) s.due.snapshot = true;  // it may be replaced at once
  s.workers.set_offline(worker.info.id);
  if (!was_online) return;
  lose_tasks(s, worker.info.id, why);
  end_relays_to(s, worker.info.id);
  s.due.snapshot = s.due.status = s.due.schedule = true;
  s.io.log(Log::Level::warn, "worker.offline", {{"worker", worker.info.id.text}, {"why", why}});
}

void settle_previous_process(State& s, const Worker& worker, std::uint64_t incarnation) {
  if (incarnation == worker.info.incarnation) {
    s.suspects.absolve(worker.info.id);
    return;
  }
  lose_tasks(s, worker.info.id, "the worker restarted");
  if (incarnation != worker.replaced) return;
  s.io.log(Log::Level::warn, "worker.twins",
           {{"worker", worker.info.id.text}, {"why", "two processes have this name"}});
}

Milliseconds last_heard(const Worker& worker) { return worker.detector.last_heard(); }

// Room for one more: the one that has been away for longest and has no routes is forgotten.
bool make_room(State& s) {
  if (static_cast<std::int64_t>(s.workers.size()) < s.config.max_workers) return true;
  auto oldest = s.workers.end();
  for (auto at = s.workers.begin(); at != s.workers.end(); ++at) {
    if (at->second.online || !work_of(s, at->second).partitions.empty()) continue;
    if (oldest == s.workers.end() || last_heard(at->second) < last_heard(oldest->second))
      oldest = at;
  }
  if (oldest == s.workers.end()) return false;
  const WorkerId id = oldest->first;
  s.io.erase({worker_key(id), condition_key(id), drain_key(id)});
  s.workers.remove(id);
  return true;
}

}  // namespace

void on_hello(State& s, const WorkerId& id, const protocol::Hello& hello) {
  if (hello.info.id != id || !is_valid_name(id.text)) {
    ++s.tally.dropped_frames;
    return s.io.log(Log::Level::warn, "worker.wrong_name", {{"worker", id.text}});
  }
  if (s.workers.find(id) == nullptr && !make_room(s)) {
    return s.io.log(Log::Level::error, "worker.no_room", {{"worker", id.text}});
  }
  protocol::WorkerInfo info = hello.info;
  info.isa = info.isa.substr(0, kMaxText);
  info.arithmetic = info.arithmetic.substr(0, 2 * kMaxText);
  const Worker* known = s.workers.find(id);
  if (known != nullptr) settle_previous_process(s, *known, info.incarnation);
  const bool has_changed = known == nullptr || known->info != info;
  // Should this be lost, the next Hello brings it again.
  if (has_changed) s.io.put(worker_key(id), encode_worker(info));
  if (has_changed || !known->online) s.due.snapshot = s.due.status = true;
  const Worker& worker = s.workers.set_online(info, s.now.steady);
  s.workers.learn_capabilities(id, hello);
  s.io.log(Log::Level::info, "worker.hello", {{"worker", id.text}});
  end_relays_to(s, id);  // it has dropped what was on its way
  assign(s, worker);
  resend_tasks(s, id);
  s.due.schedule = true;
}

void on_pace(State& s, const WorkerId& id, const protocol::Pace& pace) {
  const Worker* worker = s.workers.find(id);
  const auto is_amount = [](double value) { return std::isfinite(value) && value >= 0; };
  if (worker == nullptr || !is_amount(pace.gflops) || !is_amount(pace.cores)) return;
  s.io.send_worker(id, protocol::ReadsPalettes{});
  protocol::Pace told = pace;
  told.machine = told.machine.substr(0, kMaxText);
  if (worker->pace == told) return;
  s.workers.set_pace(id, std::move(told));
  s.due.snapshot = true;
}

namespace {

// nullptr: this worker need not have the task now.
Lease* lease_of(State& s, const WorkerId& worker, const protocol::TaskKey& key) {
  const auto at = s.jobs.find_task(key);
  if (!at) return nullptr;
  Task& task = at->task();
  if (Attempt* given = task.with(worker); given != nullptr) {
    return task.is(Task::State::dispatched) ? &given->lease : nullptr;
  }
  Attempt* copy = s.ballots.find_replica(key, worker);
  return copy != nullptr && copy->is_awaited() ? &copy->lease : nullptr;
}

void renew_leases(State& s, const Worker& worker, const std::set<protocol::TaskKey>& listed) {
  const WorkerId& id = worker.info.id;
  std::vector<protocol::TaskKey> lapsed;
  for (const auto& key : worker.credits.all()) {
    Lease* lease = lease_of(s, id, key);
    if (lease == nullptr) continue;
    if (listed.contains(key)) {
      lease->renew(s.now.steady);
    } else if (lease->has_lapsed(s.now.steady - s.lag, Milliseconds(s.config.lease_ms))) {
      lease->lapse(s.now.steady);
      lapsed.push_back(key);
    }
  }
  // It may have dropped them because its assignment was lost on the way.
  if (!lapsed.empty()) assign(s, worker);
  for (const auto& key : lapsed) {
    if (s.ballots.find_replica(key, id) != nullptr) resend_copy(s, key, id);
    const auto at = s.jobs.find_task(key);
    Attempt* attempt = at ? at->task().with(id) : nullptr;
    if (attempt != nullptr) send_request(s, *at, *attempt, Inputs::all);
  }
}

void compare_tasks(State& s, const Worker& worker, const protocol::Heartbeat& heartbeat) {
  std::set<protocol::TaskKey> listed;
  for (const auto& key : heartbeat.tasks) {
    if (listed.size() < WorkerRegistry::kMaxListed) listed.insert(key);
  }
  for (const auto& key : listed) {
    if (worker.straggles_with != key && !is_awaited(s, worker.info.id, key)) {
      s.io.acknowledge(worker.info.id, key);
    }
  }
  renew_leases(s, worker, listed);
}

}  // namespace

void on_heartbeat(State& s, const WorkerId& id, const protocol::Heartbeat& heartbeat) {
  const Worker* const worker = s.workers.find(id);
  // What comes on another connection may be the last words of a process that is gone.
  const bool known =
      worker != nullptr && worker->online && worker->info.incarnation == heartbeat.incarnation;
  if (!known) return s.io.send_worker(id, protocol::SayHello{});
  if (worker->problem != heartbeat.problem.substr(0, kMaxText)) s.due.status = true;
  s.workers.take_heartbeat(id, heartbeat, s.now.steady);
  compare_tasks(s, *worker, heartbeat);
}

void on_beat(State& s, const Beat& beat) {
  on_heartbeat(s, beat.worker, beat.heartbeat);
  const Worker* const worker = s.workers.find(beat.worker);
  // The time it was given up is no part of its rhythm.
  if (worker == nullptr || !worker->online) return;
  if (worker->info.incarnation != beat.heartbeat.incarnation) return;
  for (const Milliseconds at : beat.at) s.workers.detector(beat.worker).beat(at);
}

void on_worker_status(State& s, const WorkerId& id, bool online) {
  // "online" says little: whether it is the process we know its next heartbeat tells.
  const Worker* const worker = s.workers.find(id);
  if (worker == nullptr || online) return;
  set_offline(s, *worker, "the worker is gone");
}

void on_bus_connected_again(State& s) {
  restart_timeouts(s);
  for (const auto& [id, worker] : s.workers) {
    s.workers.detector(id).begin(s.now.steady);
    if (!worker.online) continue;
    assign(s, worker);
    resend_tasks(s, id);
  }
}

void lose_silent_workers(State& s) {
  s.workers.tick(s.now.steady);
  const DetectorOptions options{.phi = static_cast<double>(s.config.worker_silence_phi),
                                .longest = Milliseconds(s.config.worker_silence_ms)};
  const auto is_heard = [&](const Worker& worker) {
    return worker.online && s.now.steady - last_heard(worker) <= kLately;
  };
  const auto heard = std::count_if(s.workers.begin(), s.workers.end(),
                                   [&](const auto& entry) { return is_heard(entry.second); });
  for (const auto& [id, worker] : s.workers) {
    if (!s.io.is_connected()) continue;
    if (!worker.known && heard > 0 && s.control.is_from_leader() &&
        worker.detector.is_silent_for(s.now.steady, kTimeToFollow)) {
      set_offline(s, worker, "the worker did not follow the new leader");
    }
    if (!worker.online) continue;
    // Where all are silent at once it is more likely we who hear nothing.
    const bool is_anyone_else_heard = heard > (is_heard(worker) ? 1 : 0);
    if (is_anyone_else_heard ? worker.detector.is_silent(s.now.steady, options)
                             : worker.detector.is_silent_for(s.now.steady, options.longest)) {
      set_offline(s, worker, "the worker stopped sending heartbeats");
    }
  }
}

void assign_all(State& s) {
  for (const auto& [id, worker] : s.workers) {
    if (!worker.online) continue;
    if (worker.assigned && same_work(*worker.assigned, work_of(s, worker))) continue;
    assign(s, worker);
  }
}

}  // namespace hyps::hub
