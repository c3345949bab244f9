// hyps remove: a model out of a cluster.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <memory>

#include "common/api/admin/records.hpp"
#include "services/cli/cli.hpp"
#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/cluster/deploy.hpp"

namespace hyps::cli {

namespace {

struct RemoveOptions {
  std::string model;
  bool force = false;
};

void warn_of_cameras(Client& client, const std::string& model) {
  const auto records = fetch_records(client);
  if (!records) return;
  std::vector<std::string> names;
  for (const auto& [name, camera] : records->cameras) {
    if (camera.model == model) names.push_back(name);
  }
  if (names.empty()) return;
  fmt::print(stderr,
             "These cameras used {0} and now get no results: {1}. Deploy {0} again, or change them "
             "with `hyps camera set` or `hyps camera remove`.\n",
             model, fmt::join(names, ", "));
}

Result<int> remove(const Cli& cli, const RemoveOptions& options) {
  HYPS_TRY(const auto client, connect_client(cli, Milliseconds(5000)));
  HYPS_CHECK(remove_model(*client, options.model, options.force));
  fmt::print("{} is removed\n", options.model);
  (void)std::fflush(stdout);
  warn_of_cameras(*client, options.model);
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
