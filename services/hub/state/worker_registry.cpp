#include "services/hub/state/worker_registry.hpp"

#include <algorithm>
#include <limits>

namespace hyps::hub {

namespace {

void forget_process(Worker& worker) {
  worker.weight_faults = 0;
  worker.faults_at.clear();
  worker.problem.clear();
  worker.problems.clear();
  worker.assigned.reset();
  worker.loaded.clear();
  worker.draining = false;
  worker.straggles_with.reset();
  if (worker.condition) worker.condition->slowdown = 1;
}

void estimate(Worker& worker) {
  worker.device = planning::device_of(worker.info, worker.pace,
                                      worker.condition.value_or(protocol::Condition()));
}

}  // namespace

void WorkerRegistry::restore(Worker worker) {
  estimate(worker);
  rows_[worker.info.id] = std::move(worker);
}

const Worker& WorkerRegistry::set_online(const protocol::WorkerInfo& info, Milliseconds now) {
  Worker& worker = rows_[info.id];
  if (worker.info.incarnation != info.incarnation) {
    if (std::exchange(worker.replaced, worker.info.incarnation) == info.incarnation) {
      worker.twin_heard = now;
    }
    forget_process(worker);
  }
  worker.info = info;
  worker.online = worker.known = true;
  worker.detector.begin(now);
  estimate(worker);
  return worker;
}

void WorkerRegistry::set_offline(const WorkerId& id) {
  Worker& worker = rows_.at(id);
  worker.online = false;
  worker.known = true;
  worker.assigned.reset();
  worker.loaded.clear();
  worker.resident_bytes = 0;
  worker.straggles_with.reset();
}

void WorkerRegistry::take_heartbeat(const WorkerId& id, const protocol::Heartbeat& heartbeat,
                                    Milliseconds now) {
  Worker& worker = rows_.at(id);
  worker.detector.heard(now);
  worker.loaded = heartbeat.loaded;
  worker.loaded.resize(std::min(worker.loaded.size(), kMaxListed));
  worker.resident_bytes = heartbeat.resident_bytes;
  if (heartbeat.arriving_rate > 0) worker.arriving_rate = heartbeat.arriving_rate;
  worker.problem = heartbeat.problem.substr(0, kMaxText);
  if (worker.straggles_with && std::ranges::count(heartbeat.tasks, *worker.straggles_with) == 0) {
    worker.straggles_with.reset();
  }
}

void WorkerRegistry::set_problems(const WorkerId& id, std::vector<protocol::WorkerProblem> problems,
                                  const PlanTable& plans) {
  constexpr std::size_t kMaxProblems = 1000;
  Worker& worker = rows_.at(id);
  problems.resize(std::min(problems.size(), kMaxProblems));
  std::vector<protocol::WorkerProblem> excused;
  for (protocol::WorkerProblem& problem : problems) {
    for (std::string* text : {&problem.message, &problem.plan.text, &problem.partition.text})
      *text = text->substr(0, kMaxText);
    // After the file is repaired, the problem lasts until the worker's next try.
    const PlanState* plan = plans.find(problem.plan);
    if (std::ranges::count(worker.excused, problem) > 0 ||
        (plan != nullptr && lacks_bundle(worker, *plan, problem.partition)))
      excused.push_back(problem);
  }
  worker.problems = std::move(problems);
  worker.excused = std::move(excused);
}

void WorkerRegistry::tick(Milliseconds now) {
  constexpr Milliseconds kLateTick{300};
  const Milliseconds gap = now - std::exchange(last_tick_, now).value_or(now);
  if (gap <= kLateTick) return;
  for (auto& [id, worker] : rows_) worker.detector.forgive(gap);
}

void WorkerRegistry::release_credit(const WorkerId& id, const protocol::TaskKey& task) {
  if (Worker* worker = lookup(rows_, id)) worker->credits.give_back(task);
}

bool WorkerRegistry::note_computed(const WorkerId& id, const protocol::TaskKey& task,
                                   double compute_ms, Milliseconds now) {
  Worker* worker = lookup(rows_, id);
  if (worker == nullptr) return false;
  const bool was_late = worker->straggles_with == task;
  if (was_late) worker->straggles_with.reset();
  const bool is_news = worker->credits.computed(task, compute_ms, now) || was_late;
  if (is_news) worker->busy_ms += compute_ms;
  return is_news;
}

bool WorkerRegistry::add_weight_fault(const WorkerId& id, std::uint64_t number, Milliseconds now) {
  Worker& worker = rows_.at(id);
  if (number <= worker.weight_faults) return false;
  worker.weight_faults = number;
  worker.faults_at.push_back(now);
  if (worker.faults_at.size() > tuning::kMaxWeightFaults)
    worker.faults_at.erase(worker.faults_at.begin());
  return true;
}

void WorkerRegistry::note_stored(const WorkerId& id, std::int64_t compute_us) {
  Worker& worker = rows_.at(id);
  ++worker.done;
  worker.compute_us += compute_us;
}

void WorkerRegistry::mark_straggler(const WorkerId& id, const protocol::TaskKey& task) {
  Worker* worker = lookup(rows_, id);
  if (worker != nullptr && !worker->straggles_with) worker->straggles_with = task;
}

void WorkerRegistry::set_vote_late(const WorkerId& id, const protocol::TaskKey& task,
                                   bool is_late) {
  Worker* worker = lookup(rows_, id);
  if (worker != nullptr && is_late) worker->late.insert(task);
  if (worker != nullptr && !is_late) worker->late.erase(task);
}

void WorkerRegistry::forget_missing(const Digest& file) {
  for (auto& [id, worker] : rows_) worker.lacks.erase(file);
}

void WorkerRegistry::set_pace(const WorkerId& id, protocol::Pace pace) {
  rows_.at(id).pace = std::move(pace);
  estimate(rows_.at(id));
}

void WorkerRegistry::set_condition(const WorkerId& id, const protocol::Condition& condition) {
  rows_.at(id).condition = condition;
  estimate(rows_.at(id));
}

double WorkerRegistry::spare_cores(const Worker& worker, bool only_busy) const {
  if (worker.pace.machine.empty() || worker.pace.machine_cores == 0) {
    return std::numeric_limits<double>::infinity();
  }
  double used = 0;
  for (const auto& [id, other] : rows_) {
    if (!other.online || (only_busy && other.credits.empty())) continue;
    if (other.pace.machine == worker.pace.machine) used += other.pace.cores;
  }
  return worker.pace.machine_cores - used;
}

void WorkerRegistry::set_sources(const WorkerId& id, const std::vector<std::string>& sources) {
  constexpr std::size_t kMaxSources = 64;
  auto& own = rows_.at(id).sources;
  own.clear();
  for (const std::string& source : sources) {
    if (own.size() < kMaxSources && is_valid_name(source)) own.insert(source);
  }
}

void WorkerRegistry::forget_model(const ModelName& model) {
  for (auto& [id, worker] : rows_) worker.model_speeds.erase(model);
}

const voting::Reputation& WorkerRegistry::reputation(const WorkerId& id) const {
  static const voting::Reputation none;
  const auto* known = lookup(reputations_, id);
  return known == nullptr ? none : *known;
}

bool WorkerRegistry::judge(const WorkerId& id, bool agreed) {
  voting::Reputation& reputation = reputations_[id];
  const bool was_quarantined = reputation.quarantined;
  agreed ? reputation.agreed() : reputation.lied();
  if (reputation.quarantined && !was_quarantined) newly_quarantined_.insert(id);
  return reputation.quarantined != was_quarantined;
}

std::vector<std::reference_wrapper<const Worker>> WorkerRegistry::devices() const {
  std::vector<std::reference_wrapper<const Worker>> found;
  for (const auto& [id, worker] : rows_) {
    if (abilities_of(worker).holds_partitions) found.emplace_back(worker);
  }
  return found;
}

}  // namespace hyps::hub
