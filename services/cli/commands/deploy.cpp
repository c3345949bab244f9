// hyps deploy: a model for a cluster.
#include "services/cli/cluster/deploy.hpp"

#include <memory>

#include "common/base/printable.hpp"
#include "services/cli/commands/options.hpp"

namespace hyps::cli {
namespace {

// Counts the flags and the options of --unset as named. The latter still have their defaults.
Status name_flags_and_unset(DeployOptions& options, const Texts& unset) {
  const SettingTable table = settings_of(options);
  for (const Setting& row : table) {
    if (row.holds<bool>() && row.json().get<bool>()) options.named.insert(row.key);
  }
  const std::set<std::string> given = options.named;
  for (const std::string& name : unset) {
    const auto row = std::ranges::find(table, "--" + name, &Setting::option);
    if (row == table.end()) {
      return invalid(
          "--unset takes an option of the model without its dashes, such as fast or "
          "short-results, and not '" +
          printable(name) + "'");
    }
    if (given.contains(row->key))
      return invalid(row->option + " is both given and unset; omit one");
    options.named.insert(row->key);
  }
  return {};
}

}  // namespace

void add_deploy(Cli& cli) {
  auto options = std::make_shared<DeployOptions>();
  const Arguments verb = cli.add_verb("deploy", "Install a model on the cluster", false);
  verb.option("--name", &options->name,
              "Name of the model in the cluster. It is needed to replace a model from another "
              "source [that of its file, folder or repository]");
  for (const auto& [heading, table] : sections_of(*options))
    add_options(verb, table, heading, &options->named);
  auto unset = std::make_shared<Texts>();
  verb.option("--unset", unset.get(),
              "Return these options of a deployed model to their defaults: "
              "fast,replicas. It keeps all others that the command does not name")
      .separated_by(',')
      .one_at_a_time();
  options->resets = false;
  verb.flag("--reset", &options->resets, "Keep none of a deployed model's options");
  verb.option("--timeout", &options->timeout_s,
              "Seconds to wait until the model is ready [120, plus 1 per MB of weights; less if it "
              "fits no worker]");
  verb.flag("--no-wait", &options->no_wait, "Return as soon as the hub has stored the model");
  verb.flag("--no-test", &options->no_test,
            "Do not run a test input through the model before the upload");
  cli.when_given(verb, [&cli, options, unset]() -> Result<int> {
    HYPS_CHECK(name_flags_and_unset(*options, *unset));
    return deploy(cli, *options);
  });
}

}  // namespace hyps::cli
