// Collects the workers' telemetry for the estimator (common/plan/planning) and for the managers.
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

// These three ignore an unknown worker. Links are stored, so that a restarted hub knows them.
void on_condition(State& s, const WorkerId& id, const protocol::Condition& report);
// Measures the worker's uplink by a tensor that it has sent.
void note_stream(State& s, const WorkerId& id, const bus::Arrival& arrival);
void note_run(WorkerRegistry& workers, Due& due, const WorkerId& id, const ModelName& model,
              const partition::Partition& partition, double compute_ms, Milliseconds now);

// Times a stored task for the planner, if it belongs to a single image and had its cores alone.
void note_step(const WorkerRegistry& workers, PlanTable& plans, const Task& task,
               const Worker& worker, double compute_s);

// Omits a downlink rate that is close to another worker's uplink rate, because that uplink may have
// limited the measurement.
protocol::Condition condition_of(const State& s, const Worker& worker);
protocol::Conditions conditions_of(const State& s);
std::vector<protocol::ModelPace> model_paces_of(const Worker& worker);
protocol::ModelPaces model_paces(const WorkerRegistry& workers);
protocol::ObservedCosts observed_costs(const WorkerRegistry& workers, const PlanState& plan);

}  // namespace hyps::hub
