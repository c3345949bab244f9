// What people are told of models and their partitions (API.md).
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

reply::Model model_reply(const State& s, const protocol::ModelRecord& model);
// With plan_json and files. REQUIRES: there is one of this name.
std::string model_text(const State& s, const ModelName& name, bool is_for_operator);
// One entry a copy; one without a worker where there is none. `model`: empty for all.
std::vector<reply::Copy> copies_reply(const State& s, const std::string& model);

}  // namespace hyps::hub
