// Reads the records that releases up to 0.7.0 stored. Each `convert_` returns the record in the
// present format, and leaves one unchanged that has it already. Errors: corrupt.
#pragma once

#include "common/base/blob.hpp"
#include "common/base/result.hpp"
#include "common/cluster/protocol/manager.hpp"
#include "common/cluster/protocol/old_spec.hpp"

namespace hyps::hub::format_1 {

// A model's settings depend on its files too, so old_models.hpp finishes its conversion.
struct OldModel {
  protocol::ModelRecord record = {};
  protocol::OldRecord settings = {};
  bool is_converted = false;
};
Result<OldModel> read_model(const Blob& record);

Result<Blob> convert_plan(const Blob& record);
Result<Blob> convert_worker(const Blob& record);
Result<Blob> convert_job(const Blob& record);

}  // namespace hyps::hub::format_1
