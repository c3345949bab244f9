// hyps deploy: a model for a cluster.
#include "services/cli/cluster/deploy.hpp"

#include <memory>

#include "services/cli/commands/options.hpp"

namespace hyps::cli {

void add_deploy(Cli& cli) {
  auto options = std::make_shared<DeployOptions>();
  const Arguments verb = cli.add_verb("deploy", "Install a model on the cluster", false);
  verb.option("--name", &options->name,
              "Name of the model in the cluster [that of its file, folder or repository]");
  for (const auto& [heading, table] : sections_of(*options)) add_options(verb, table, heading);
  verb.option("--timeout", &options->timeout_s,
              "Seconds to wait until the model is ready [120, plus 1 per MB of weights; less if it "
              "fits no worker]");
  verb.flag("--no-wait", &options->no_wait, "Return as soon as the hub has stored the model");
  verb.flag("--no-test", &options->no_test,
            "Do not run a test input through the model before the upload");
  cli.when_given(verb, [&cli, options] { return deploy(cli, *options); });
}

}  // namespace hyps::cli
