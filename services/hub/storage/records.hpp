// The store's records but for jobs (job_json.hpp).
#pragma once

#include <string>

#include "common/base/blob.hpp"
#include "common/base/result.hpp"
#include "common/cluster/protocol/manager.hpp"
#include "common/cluster/protocol/worker.hpp"
#include "common/cluster/voting/reputation.hpp"
#include "services/hub/state/file_store.hpp"
#include "services/hub/state/model_catalog.hpp"

namespace hyps::hub {

// Models and plans are both kept as a ModelRecord; a plan's has no files, and a model's no
// plan_json.
Blob encode_model(const protocol::ModelRecord& model);
Result<protocol::ModelRecord> decode_model(const Blob& record);
Blob encode_worker(const protocol::WorkerInfo& worker);
Result<protocol::WorkerInfo> decode_worker(const Blob& record);
Blob encode_condition(const protocol::Condition& condition);
Result<protocol::Condition> decode_condition(const Blob& record);
Blob encode_ref(const protocol::TensorRef& ref);
Result<protocol::TensorRef> decode_ref(const std::string& tensor, const Blob& record);
std::int64_t decode_ref_bytes(const Blob& record);  // 0: it is damaged
Blob encode_file(const FileRecord& file);
Result<FileRecord> decode_file(const Blob& record);
Blob encode_totals(const Totals& totals);
Result<Totals> decode_totals(const Blob& record);
Blob encode_reputation(const voting::Reputation& reputation);
Result<voting::Reputation> decode_reputation(const Blob& record);

}  // namespace hyps::hub
