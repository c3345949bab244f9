// hyps leave: ends what `hyps init` or `hyps join` began on this machine.
#include <fmt/format.h>

#include "services/cli/cli.hpp"
#include "services/cli/install/installed.hpp"

namespace hyps::cli {

namespace {

Result<int> leave() {
  HYPS_CHECK(check_installed());
  HYPS_CHECK(stop_services());
  fmt::print(
      "All hyps services on this machine are stopped. Settings (/etc/hyps) and data "
      "(/var/lib/hyps) are "
      "kept;\n"
      "`sudo apt purge hyps` removes them.\n");
  return kOk;
}

}  // namespace

void add_leave(Cli& cli) {
  const Arguments verb =
      cli.add_verb("leave", "Stop and disable this machine's services (needs root)", false);
  cli.when_given(verb, [] { return leave(); });
}

}  // namespace hyps::cli
