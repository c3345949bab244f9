// hyps models: well-known networks that `hyps deploy NAME` fetches.
#include <fmt/format.h>

#include <memory>
#include <nlohmann/json.hpp>

#include "common/base/units.hpp"
#include "services/cli/cli.hpp"
#include "services/cli/models/networks.hpp"
#include "services/cli/output/indented.hpp"
#include "services/cli/output/table.hpp"

namespace hyps::cli {

namespace {

Result<int> run(const Cli& cli) {
  HYPS_TRY(const auto all, networks());
  Table table({"NAME", "SIZE", "LICENCE", "WHAT IT DOES", "SHA-256"});
  nlohmann::json list = nlohmann::json::array();
  constexpr std::size_t kShown = 12;  // digits: -o json has them all
  for (const Network& network : all) {
    table.add({network.name, format_bytes(network.bytes), network.licence, network.what,
               network.sha256.substr(0, kShown)});
    list.push_back({{"name", network.name},
                    {"bytes", network.bytes},
                    {"licence", network.licence},
                    {"what", network.what},
                    {"sha256", network.sha256}});
  }
  fmt::print("{}", cli.json() ? indented(list) + "\n"
                              : table.text() + "hyps deploy NAME fetches and installs one\n");
  return kOk;
}

}  // namespace

void add_models(Cli& cli) {
  const Arguments verb =
      cli.add_verb("models", "List the pretrained models that `deploy` can download", true);
  cli.when_given(verb, [&cli] { return run(cli); });
}

}  // namespace hyps::cli
