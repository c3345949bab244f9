#include "services/cli/cluster/trial.hpp"

#include <algorithm>
#include <chrono>

#include "common/base/file.hpp"
#include "common/base/json.hpp"
#include "services/cli/cluster/deployment.hpp"
#include "services/cli/local/scratch_folder.hpp"

namespace hyps::cli {

namespace {

constexpr int kTrialPictures = 5;  // besides the first one, which finds caches cold
constexpr std::chrono::seconds kTrialPatience{120};

Result<reply::Outcome> result_of(Client& client, const ModelName& model, const Blob& picture,
                                 const Client::Properties& properties = {}) {
  const std::string job = random_name();
  const auto deadline = std::chrono::steady_clock::now() + kTrialPatience;
  bool is_sent = false;
  while (std::chrono::steady_clock::now() < deadline) {
    if (!is_sent) {
      HYPS_TRY(is_sent, client.submit({JobId(job), model, "", "all", {}, picture}, properties));
    }
    const auto message = client.next_message(Milliseconds(1000));
    if (!message || message->correlation != job) continue;
    auto outcome = reply::read<reply::Outcome>(parse_json_or_discard(message->payload.text()));
    return !outcome || outcome->state == protocol::JobState::done ? outcome
                                                                  : invalid(outcome->error);
  }
  return Error{ErrorKind::disconnected, "timed out waiting for the result"};
}

Result<double> median_latency_s(Client& client, const ModelName& model, const Blob& picture) {
  HYPS_CHECK(result_of(client, model, picture));
  std::vector<double> all_s;
  for (int i = 0; i < kTrialPictures; ++i) {
    HYPS_TRY(const auto result, result_of(client, model, picture));
    all_s.push_back(static_cast<double>(result.latency_ms.value_or(0)) / 1000);
  }
  std::sort(all_s.begin(), all_s.end());
  return all_s[all_s.size() / 2];
}

Result<std::vector<cnn::Tensor>> raw_outputs(Client& client, const ModelName& model,
                                             const cnn::Graph& graph, const Blob& image) {
  HYPS_TRY(const auto result, result_of(client, model, image, {{"outputs", "keep"}}));
  std::vector<cnn::Tensor> tensors;
  for (const cnn::Value& output : graph.outputs) {
    const auto bytes = static_cast<std::size_t>(output.bytes());
    HYPS_TRY(const Blob data, client.output(result.job, output.name, bytes));
    if (data.size() != bytes) return Error{ErrorKind::corrupt, "an output has the wrong size"};
    tensors.push_back({output.type, output.shape, Blob::copy_of(data.bytes())});
  }
  return tensors;
}

// Returns use(name) while the model is deployed under a temporary name.
template <typename Use>
auto while_deployed(Client& client, const Model& model, partition::Plan plan, const Use& use)
    -> decltype(use(ModelName())) {
  const ModelName name("trial-" + random_name());
  plan.model = name.text;
  const ScratchFolder scratch("hyps-trial");
  Deployment deployment{name.text, spec_of(model)};
  deployment.spec.plan_json = partition::to_json(plan);
  HYPS_CHECK(send_deployment(client, model, std::move(deployment), scratch.path()));
  const auto ready =
      wait_until_ready(client, name.text, kUntilKnown, cnn::cost_of(model.graph).weight_bytes);
  auto result = ready ? use(name) : ready.error();
  // Also after a failure: a model with unfinished jobs cannot be removed.
  const auto cancelled = client.cancel_jobs_of(name);
  const auto removed = client.request(protocol::Remove{0, name});
  if (!cancelled) return cancelled.error().about("cancelling the jobs of " + name.text);
  if (!removed) return removed.error().about("removing " + name.text);
  return result;
}

}  // namespace

Result<double> try_latency_s(Client& client, const Model& model, partition::Plan plan,
                             const Blob& picture) {
  return while_deployed(client, model, std::move(plan), [&](const ModelName& name) {
    return median_latency_s(client, name, picture);
  });
}

Result<std::vector<cnn::Tensor>> try_outputs(Client& client, const Model& model,
                                             partition::Plan plan, const Blob& image) {
  return while_deployed(client, model, std::move(plan), [&](const ModelName& name) {
    return raw_outputs(client, name, model.graph, image);
  });
}

}  // namespace hyps::cli
