// hyps rollback: returns a model to its previous version.
#include <memory>

#include "services/cli/cli.hpp"
#include "services/cli/cluster/deployment.hpp"
#include "services/cli/cluster/versions.hpp"

namespace hyps::cli {

void add_rollback(Cli& cli) {
  struct Options {
    std::string model;
    int timeout_s = kUntilKnown;
  };
  auto options = std::make_shared<Options>();
  const Arguments verb = cli.add_verb("rollback", "Return a model to its previous version", false);
  verb.option("model", &options->model, "Name in the cluster").required();
  verb.option("--timeout", &options->timeout_s,
              "Seconds to wait until that version serves [as for deploy]");
  cli.when_given(verb, [&cli, options]() -> Result<int> {
    HYPS_TRY(const auto client, connect_client(cli, Milliseconds(5000)));
    HYPS_CHECK(roll_back(*client, options->model, options->timeout_s));
    return kOk;
  });
}

}  // namespace hyps::cli
