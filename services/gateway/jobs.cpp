#include "services/gateway/jobs.hpp"

#include "common/cluster/runtime/process.hpp"
#include "common/vision/types/codec.hpp"

namespace hyps::gateway {

std::optional<Json> run_job(client::Client& client, const std::string& model, const Blob& payload,
                            const char* name, Milliseconds deadline) {
  const auto outcome = client.infer(
      {.submit = {JobId(client::random_name()), ModelName(model), "", "all", {}, payload, name},
       .durable = false,
       .discoverable = false},
      deadline - runtime::now().steady);
  if (!outcome) return std::nullopt;
  return parse_json(outcome->text());
}

Status check_outcome(const Json& outcome) {
  if (outcome.at("state") == "done") return {};
  // The hub's refusals have no code.
  const std::string why = outcome.at("error");
  const bool is_overload = why.starts_with("the queue is full") || why.ends_with("per second");
  return Error{is_overload ? ErrorKind::overloaded : ErrorKind::invalid, why};
}

Result<ImageResult> boxes_in(const Json& outcome) {
  HYPS_CHECK(check_outcome(outcome));
  auto result = read_result(outcome);
  if (result && result->is(ImageResult::Kind::boxes)) return result;
  return Error{ErrorKind::corrupt, result ? "the result has no boxes" : result.error().message};
}

}  // namespace hyps::gateway
