// hyps drain: a worker that is to be updated, rebooted or taken away.
#include <fmt/format.h>

#include <chrono>
#include <memory>
#include <thread>

#include "common/cluster/runtime/process.hpp"
#include "services/cli/cli.hpp"
#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/output/progress.hpp"

namespace hyps::cli {

namespace {

struct DrainOptions {
  std::string worker;
  bool undo = false;
  bool release = false;
  bool forget = false;
  int timeout_s = 60;
};

// Why its partitions stay, as the models tell it; empty: nothing is known.
Result<std::string> problems(Client& client) {
  HYPS_TRY(const auto reply, reply::list<reply::Model>(client));
  std::string all;
  for (const auto& model : reply) {
    const std::string& problem = model.problem;
    if (problem.empty()) continue;
    all += (all.empty() ? "" : "; ") + model.name + ": " + problem;
  }
  return all;
}

Result<int> release_or_forget(Client& client, const DrainOptions& options) {
  // The hub forgets an unknown worker without complaint, which would hide a mistake in the name.
  if (options.forget) HYPS_CHECK(reply::ask<reply::Worker>(client, options.worker));
  const char* what = options.forget ? protocol::kForgetWorker : protocol::kReleaseWorker;
  HYPS_CHECK(client.request(protocol::Query{0, what, options.worker}));
  fmt::print("{} {}\n", options.worker,
             options.forget ? "is no longer listed" : "is not quarantined any more");
  return kOk;
}

Result<int> drain(const Cli& cli, const DrainOptions& options) {
  HYPS_TRY(const auto client, connect_client(cli, Milliseconds(5000)));
  if (options.release || options.forget) return release_or_forget(*client, options);
  HYPS_TRY(const auto reply,
           client->request(protocol::Drain{0, WorkerId(options.worker), options.undo}));
  if (options.undo) {
    fmt::print("{} may hold partitions again\n", options.worker);
    return kOk;
  }
  Progress progress("moving the partitions that " + options.worker + " holds");
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(options.timeout_s);
  while (std::chrono::steady_clock::now() < deadline && !runtime::stop_requested().load()) {
    HYPS_TRY(const auto worker, reply::ask<reply::Worker>(*client, options.worker));
    if (worker.assigned.empty() && worker.tasks == 0) {
      fmt::print("{} holds nothing and can be stopped. It takes work again after a restart\n",
                 options.worker);
      return kOk;
    }
    std::this_thread::sleep_for(Milliseconds(200));
  }
  HYPS_TRY(const std::string why, problems(*client));
  return Error{ErrorKind::overloaded,
               fmt::format("{} still holds partitions after {} s{}; --undo lets it keep them",
                           options.worker, options.timeout_s, why.empty() ? "" : ": " + why)};
}

}  // namespace

void add_drain(Cli& cli) {
  auto options = std::make_shared<DrainOptions>();
  const Arguments verb =
      cli.add_verb("drain", "Move all partitions off a worker before maintenance", false);
  verb.option("worker", &options->worker, "Name in the cluster").required();
  verb.flag("--undo", &options->undo, "Return the worker to service");
  verb.flag("--release", &options->release, "Instead, end the worker's quarantine");
  verb.flag("--forget", &options->forget, "Instead, remove a worker that is offline from the list");
  verb.check([options] {
    const bool are_several =
        options->undo ? options->release || options->forget : options->release && options->forget;
    return std::string(are_several ? "choose one of --undo, --release and --forget" : "");
  });
  verb.option("--timeout", &options->timeout_s, "Seconds to wait").show_default();
  cli.when_given(verb, [&cli, options] { return drain(cli, *options); });
}

}  // namespace hyps::cli
