// Links a model to the second models that it names with --then (README.md, "Second models").
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

// Whether the model may be deployed with these settings, given the models that it uses and those
// that use it.
Status check_links(const State& s, const ModelName& name, const protocol::ModelSpec& spec);
// Fails if another model runs this one on its objects.
Status check_unused(const State& s, const ModelName& name);

// The model's own files, followed by those that its second models have now, with a prefix for each.
// Errors: not_found or invalid, if one is missing or has failed.
Result<std::vector<protocol::FileRef>> with_linked_files(const State& s,
                                                         std::vector<protocol::FileRef> files,
                                                         const protocol::ModelSpec& spec);

}  // namespace hyps::hub
