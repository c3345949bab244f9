#include "services/hub/workers/model_paces.hpp"

#include "common/partition/shortcuts.hpp"
#include "common/planning/planning.hpp"
#include "services/hub/workers/conditions.hpp"

namespace hyps::hub {

namespace {

constexpr double kLeast_ms = 5;  // else it tells what a task takes, not what its layers do
constexpr double kAlone = 1.1;   // times as long as without other programs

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

double gflops_of(const Worker& worker) { return worker.pace->gflops * worker.pace->cores; }

}  // namespace

void note_run(State& s, const WorkerId& id, const ModelName& model,
              const partition::Partition& partition, double compute_ms) {
  const bool tells =
      partition::has_layers(partition.kind) &&
      !(partition.kind == partition::Kind::tile && partition::reads_picture(partition)) &&
      compute_ms >= kLeast_ms;
  const Worker* worker = s.workers.find(id);
  if (!tells || worker == nullptr) return;
  ModelSpeed& speed = s.workers.speed(id, model);
  if (!speed.begin_sample(s.now.steady)) return;
  if (!has_its_cores(s, *worker) || condition_of(s, *worker).slowdown > kAlone) return;
  const double gflops = planning::work_of(partition) / compute_ms * 1e-6;
  if (speed.add_sample(gflops / gflops_of(*worker))) s.due.snapshot = true;
}

std::vector<protocol::ModelPace> model_paces_of(const Worker& worker) {
  std::vector<protocol::ModelPace> paces;
  for (const auto& [model, speed] : worker.model_speeds) {
    if (speed.fraction() <= 0 || !worker.pace) continue;
    paces.push_back({model, worker.info.id, speed.fraction() * gflops_of(worker)});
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
