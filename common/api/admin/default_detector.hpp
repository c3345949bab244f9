// The detector for requests that name no model. Deploying another one does not change it.
#pragma once

#include "common/api/admin/catalog.hpp"

namespace hyps {

// The names of the detectors that have a plan.
Result<std::vector<std::string>> list_detectors(Catalog& catalog);

// The stored name if it is among the detectors, or else the only detector. Pure.
Result<std::string> choose_default_detector(const std::vector<std::string>& detectors,
                                            const std::string& stored);

// Call it before deploying the detector `next`. It stores the current default, or `next` if there
// is no detector yet, and returns that name. The name is empty if the default is ambiguous.
// `next` replaces one of its own `second_models`, which had to be deployed before it.
Result<std::string> store_default_detector(client::Client& client, const std::string& next,
                                           const std::vector<std::string>& second_models = {});

}  // namespace hyps
