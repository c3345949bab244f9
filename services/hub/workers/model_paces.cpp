#include "services/hub/workers/model_paces.hpp"

#include <algorithm>
#include <functional>

#include "common/partition/shortcuts.hpp"
#include "common/planning/planning.hpp"
#include "services/hub/workers/conditions.hpp"

namespace hyps::hub {

namespace {

constexpr double kLeast_ms = 5;  // else it tells what a task takes, not what its layers do
constexpr double kAlone = 1.1;   // times as long as without other programs
constexpr Milliseconds kBetween{500};
constexpr std::size_t kRuns = 15;
constexpr std::size_t kFewest = 5;
constexpr double kTold = 1.33;  // times as fast, or as slow: managers are told

// Others that use the same cores would make it look slow, and be counted with their own work too.
bool has_its_cores(const State& s, const Worker& worker) {
  if (!worker.pace || worker.pace->gflops <= 0) return false;
  double cores = 0;
  for (const auto& [id, other] : s.workers) {
    const bool is_beside =
        other.online && other.pace && other.pace->machine == worker.pace->machine;
    if (is_beside) cores += other.pace->cores;
  }
  return cores <= worker.pace->machine_cores;
}

// What a third of the runs reached: a load is told some seconds after it began.
double reached(std::deque<double> parts) {
  const auto third = parts.begin() + static_cast<std::ptrdiff_t>(parts.size() / 3);
  std::nth_element(parts.begin(), third, parts.end(), std::greater());
  return *third;
}

double gflops_of(const Worker& worker) { return worker.pace->gflops * worker.pace->cores; }

}  // namespace

void note_run(State& s, const WorkerId& id, const ModelName& model,
              const partition::Partition& partition, double compute_ms) {
  const bool tells =
      partition::has_layers(partition.kind) &&
      !(partition.kind == partition::Kind::tile && partition::reads_picture(partition)) &&
      compute_ms >= kLeast_ms;
  Worker* worker = s.find_worker(id);
  if (!tells || worker == nullptr) return;
  ModelSpeed& speed = worker->model_speeds[model];
  if (s.now.steady - speed.last < kBetween) return;
  speed.last = s.now.steady;
  if (!has_its_cores(s, *worker) || condition_of(s, *worker).slowdown > kAlone) return;
  const double gflops = planning::work_of(partition) / compute_ms * 1e-6;
  speed.parts.push_back(gflops / gflops_of(*worker));
  if (speed.parts.size() > kRuns) speed.parts.pop_front();
  if (speed.parts.size() < kFewest) return;
  const double now = reached(speed.parts);
  const auto [less, more] = std::minmax(now, speed.told);
  if (more < less * kTold) return;
  speed.told = now;
  s.snapshot_due = true;
}

std::vector<protocol::ModelPace> model_paces_of(const Worker& worker) {
  std::vector<protocol::ModelPace> paces;
  for (const auto& [model, speed] : worker.model_speeds) {
    if (speed.told <= 0 || !worker.pace) continue;
    paces.push_back({model, worker.info.id, speed.told * gflops_of(worker)});
  }
  return paces;
}

protocol::ModelPaces model_paces(const State& s) {
  protocol::ModelPaces all;
  for (const auto& [id, worker] : s.workers) {
    for (auto& pace : model_paces_of(worker)) all.paces.push_back(std::move(pace));
  }
  return all;
}

}  // namespace hyps::hub
