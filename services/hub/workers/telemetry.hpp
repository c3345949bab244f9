// Collects the workers' telemetry for the estimator (common/plan/planning) and for the managers.
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

// These two ignore an unknown worker. Links are stored, so that a restarted hub knows them.
void on_condition(State& s, const WorkerId& id, const protocol::Condition& report);
// Measures the worker's uplink by a tensor that it has sent.
void note_stream(State& s, const WorkerId& id, const bus::Arrival& arrival);
// Times a stored task for the planner, if its worker had its cores alone.
void note_run(WorkerRegistry& workers, PlanTable& plans, Due& due, const Task& task,
              const Worker& worker, double seconds, Milliseconds now);

std::map<ModelName, double> model_gflops_of(const Worker& worker);
protocol::ObservedCosts observed_costs(const WorkerRegistry& workers, const PlanState& plan);

}  // namespace hyps::hub
