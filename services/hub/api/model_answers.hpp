// What people are told of models and their partitions (API.md).
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "services/hub/state/state.hpp"

namespace hyps::hub {

nlohmann::json short_model_json(const State& s, const protocol::ModelRecord& model);
// With plan_json and files. REQUIRES: there is one of this name.
nlohmann::json model_json(const State& s, const ModelName& name);
std::string model_text(const State& s, const ModelName& name);  // the same
// One entry a copy; one without a worker where there is none. `model`: empty for all.
nlohmann::json partitions_json(const State& s, const std::string& model);

}  // namespace hyps::hub
