// A model's revision, and the history of its versions (README.md, "Versions").
#pragma once

#include "common/cluster/protocol/manager.hpp"

namespace hyps::hub {

// The revision that results and replies name.
std::string revision_name(const protocol::ModelRecord& model);
// The version to which a rollback returns, or null.
const protocol::EarlierVersion* previous_version(const protocol::ModelRecord& model);
// The history that `next` has once it has replaced `model`.
std::vector<protocol::EarlierVersion> history_after(const protocol::ModelRecord& model,
                                                    const protocol::ModelRecord& next);
// Omits the files of second models.
std::vector<protocol::FileRef> own_files(std::vector<protocol::FileRef> files);

}  // namespace hyps::hub
