// Which model has made an index, so that a search needs no cluster and uses no other model.
#pragma once

#include <string>

#include "common/api/replies/replies.hpp"
#include "services/cli/models/model_files.hpp"
#include "services/cli/search/index.hpp"

namespace hyps::cli {

// Identifies the network and the settings beside it, wherever its files lie.
Result<std::string> digest_of_model(const std::string& model);

// What a row says about the revision that serves. It is null if the hub does not tell its origin.
Json maker_of(const reply::ModelDetails& model);

// The index's own model, or else the one that is `named`. Errors: invalid, if that is another.
Result<ModelFiles> model_for(const Index& index, const std::string& named);

}  // namespace hyps::cli
