// Reads the records that releases up to 0.7.0 stored. Each function returns the record in the
// present format, and leaves one unchanged that has it already. Errors: corrupt.
#pragma once

#include "common/base/blob.hpp"
#include "common/base/result.hpp"

namespace hyps::hub::format_1 {

Result<Blob> convert_model(const Blob& record);  // Plans have the same record.
Result<Blob> convert_worker(const Blob& record);
Result<Blob> convert_job(const Blob& record);

}  // namespace hyps::hub::format_1
