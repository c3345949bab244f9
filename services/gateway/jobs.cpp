#include "services/gateway/jobs.hpp"

#include "common/api/replies/replies.hpp"
#include "common/cluster/runtime/process.hpp"
#include "common/vision/types/codec.hpp"

namespace hyps::gateway {

std::optional<Json> run_job(client::Client& client, const std::string& model, const Blob& payload,
                            const char* name, Milliseconds deadline) {
  const auto outcome = client.infer({.job = JobId(client::random_name()),
                                     .model = ModelName(model),
                                     .keep = "all",
                                     .picture = payload,
                                     .name = name,
                                     .durability = "none",
                                     .discoverable = false},
                                    deadline - runtime::now().steady);
  if (!outcome) return std::nullopt;
  return parse_json(outcome->text());
}

Status check_outcome(const Json& outcome) {
  const auto read = outcome.get<reply::Outcome>();
  if (read.is_done()) return {};
  const bool is_overload = kind_of(read.error_code).is(protocol::FailureKind::kOverload);
  return Error{is_overload ? ErrorKind::overloaded : ErrorKind::invalid, read.error};
}

Result<ImageResult> boxes_in(const Json& outcome) {
  HYPS_CHECK(check_outcome(outcome));
  auto result = read_result(outcome);
  if (result && result->is(ImageResult::Kind::boxes)) return result;
  return Error{ErrorKind::corrupt, result ? "the result has no boxes" : result.error().message};
}

}  // namespace hyps::gateway
