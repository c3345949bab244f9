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

Result<double> answer_latency_s(Client& client, const ModelName& model, const Blob& picture) {
  const std::string job = random_name();
  const auto deadline = std::chrono::steady_clock::now() + kTrialPatience;
  bool is_sent = false;
  while (std::chrono::steady_clock::now() < deadline) {
    if (!is_sent) {
      HYPS_TRY(is_sent, client.submit({JobId(job), model, "", "all", {}, picture}));
    }
    const auto message = client.next_message(Milliseconds(1000));
    if (!message || message->correlation != job) continue;
    const auto answer = parse_json_or_discard(message->payload.text());
    if (answer.is_discarded()) return Error{ErrorKind::corrupt, "the result is not JSON"};
    if (answer.value("state", "") == "done") return answer.value("latency_ms", 0.0) / 1000;
    return Error{ErrorKind::invalid, answer.value("error", "the job failed")};
  }
  return Error{ErrorKind::disconnected, "timed out waiting for the result"};
}

Result<double> median_latency_s(Client& client, const ModelName& model, const Blob& picture) {
  HYPS_TRY(const auto ready, wait_until_ready(client, model.text, kUntilKnown));
  HYPS_CHECK(answer_latency_s(client, model, picture));
  std::vector<double> all_s;
  for (int i = 0; i < kTrialPictures; ++i) {
    HYPS_TRY(const double latency_s, answer_latency_s(client, model, picture));
    all_s.push_back(latency_s);
  }
  std::sort(all_s.begin(), all_s.end());
  return all_s[all_s.size() / 2];
}

}  // namespace

Result<double> try_latency_s(Client& client, const Model& model, partition::Plan plan,
                             const Blob& picture) {
  const ModelName name("trial-" + random_name());
  plan.model = name.text;
  const ScratchFolder scratch("hyps-trial");
  HYPS_TRY(const Files paths, files_of(model, scratch.path()));
  HYPS_TRY(const auto files, client.upload(paths, [](std::uint64_t, std::uint64_t) {}));
  HYPS_CHECK(client.request(protocol::Deploy{0, name, files, partition::to_json(plan)}));
  auto latency_s = median_latency_s(client, name, picture);
  // Also after a failure: a model with unfinished jobs cannot be removed.
  const auto cancelled = client.cancel_jobs_of(name);
  const auto removed = client.request(protocol::Remove{0, name});
  if (!cancelled) return cancelled.error().about("cancelling the jobs of " + name.text);
  if (!removed) return removed.error().about("removing " + name.text);
  return latency_s;
}

}  // namespace hyps::cli
