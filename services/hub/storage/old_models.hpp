// Gives each model that a release before 0.8.0 stored its model.json.
#pragma once

#include "common/base/result.hpp"
#include "common/cluster/store/store.hpp"

namespace hyps::hub {

// A model keeps its plan and its revision. If a file with its settings is damaged, its model.json
// counts as damaged instead. A record that is damaged or converted already stays as it is.
Status convert_models(store::Store& store);

}  // namespace hyps::hub
