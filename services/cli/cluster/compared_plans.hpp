// Every strategy's plan of a model, side by side.
#pragma once

#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/models/cut_options.hpp"

namespace hyps::cli {

// A table, or JSON. `client`: each is tried there too, with this picture; nullptr: only predicted.
Status compare_plans(const Model& model, const CutOptions& cut, bool as_json, Client* client,
                     const Blob& picture);

}  // namespace hyps::cli
