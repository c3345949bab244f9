// How fast each worker is with each model: a worker's own measurement knows one small network, and
// others come to half of that speed or less. Managers plan by it.
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

void note_run(State& s, const WorkerId& worker, const ModelName& model,
              const partition::Partition& partition, double compute_ms);
std::vector<protocol::ModelPace> model_paces_of(const Worker& worker);
protocol::ModelPaces model_paces(const State& s);

}  // namespace hyps::hub
