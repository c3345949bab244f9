#include "services/gateway/jobs.hpp"

#include "common/cluster/runtime/process.hpp"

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

}  // namespace hyps::gateway
