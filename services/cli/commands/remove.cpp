// hyps remove: a model out of a cluster.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <memory>
#include <thread>

#include "services/cli/cli.hpp"
#include "services/cli/cluster/client_connection.hpp"
#include "services/gateway/records.hpp"

namespace hyps::cli {

namespace {

struct RemoveOptions {
  std::string model;
  bool force = false;
};

void warn_of_cameras(Client& client, const std::string& model) {
  const auto records = gateway::fetch_records(client);
  if (!records) return;  // A hub before 0.3.0 has no cameras.
  std::vector<std::string> names;
  for (const auto& [name, camera] : records->cameras) {
    if (camera.model == model) names.push_back(name);
  }
  if (names.empty()) return;
  fmt::print(stderr,
             "These cameras used {0} and now get no results: {1}. Deploy {0} again, or change them "
             "with `hyps camera add` or `hyps camera remove`.\n",
             model, fmt::join(names, ", "));
}

Result<int> remove(const Cli& cli, const RemoveOptions& options) {
  constexpr int kTries = 20;  // jobs may come, or be closing, between the two requests
  const ModelName model(options.model);
  HYPS_TRY(const auto client, connect_client(cli, Milliseconds(5000)));
  auto reply = client->request(protocol::Remove{0, model});
  const auto has_jobs = [&] { return !reply && reply.error().kind == ErrorKind::overloaded; };
  for (int i = 0; options.force && has_jobs() && i < kTries; ++i) {
    HYPS_TRY(const std::int64_t count, client->cancel_jobs_of(model));
    if (count > 0) fmt::print("{} job{} cancelled\n", count, count == 1 ? "" : "s");
    if (i > 0) std::this_thread::sleep_for(Milliseconds(100));
    reply = client->request(protocol::Remove{0, model});
  }
  if (has_jobs() && !options.force) {
    return Error{reply.error().kind, reply.error().message + ", or use --force"};
  }
  if (!reply) return reply.error();
  fmt::print("{} is removed\n", model.text);
  (void)std::fflush(stdout);
  warn_of_cameras(*client, model.text);
  return kOk;
}

}  // namespace

void add_remove(Cli& cli) {
  auto options = std::make_shared<RemoveOptions>();
  const Arguments verb = cli.add_verb("remove", "Remove a model from the cluster", false);
  verb.option("model", &options->model, "Name in the cluster").required();
  verb.flag("--force", &options->force, "Cancel its unfinished jobs");
  cli.when_given(verb, [&cli, options] { return remove(cli, *options); });
}

}  // namespace hyps::cli
