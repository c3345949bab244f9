// hyps accelerator: inference servers that compute whole images for the cluster.
#include <fmt/format.h>

#include <thread>

#include "common/base/printable.hpp"
#include "common/cluster/runtime/process.hpp"
#include "services/cli/cluster/accelerators.hpp"
#include "services/cli/output/table.hpp"

namespace hyps::cli {
namespace {

Result<nlohmann::json> accelerator_states(Client& client) {
  HYPS_TRY(const auto status, client.query("status"));
  return status.value("accelerators", nlohmann::json::array());
}

// Returns its entry in the status once it serves, or once it can only wait for an image.
Result<nlohmann::json> await_verdict(Client& client, const protocol::Accelerator& accelerator) {
  const Milliseconds deadline = runtime::now().steady + std::chrono::minutes(2);
  while (runtime::now().steady < deadline && !runtime::stop_requested().load()) {
    HYPS_TRY(const auto states, accelerator_states(client));
    for (const nlohmann::json& one : states) {
      const std::string state = one.value("state", "");
      const std::string problem = printable(one.value("problem", ""));
      if (one.value("name", "") != accelerator.name || state == "starting") continue;
      if (state == "unreachable") return Error{ErrorKind::disconnected, problem};
      if (!problem.empty()) return invalid(problem);
      if (state == "serving" || accelerator.known.empty()) return one;
    }
    std::this_thread::sleep_for(Milliseconds(100));
  }
  return Error{ErrorKind::disconnected, "its test has not finished; see `hyps get status`"};
}

Result<int> add_and_test(const Cli& cli, protocol::Accelerator accelerator) {
  HYPS_TRY(const auto client, connect_client(cli, Milliseconds(5000)));
  HYPS_TRY(accelerator.model, choose_model(*client, accelerator.model));
  if (!accelerator.known.empty()) accelerator.known = std::filesystem::absolute(accelerator.known);
  HYPS_TRY(const std::string known_image, check_accelerator(*client, accelerator));
  HYPS_TRY(const Accelerators present, fetch_accelerators(*client));
  if (present.contains(accelerator.name)) {
    return invalid("the accelerator '" + accelerator.name + "' exists; remove it first");
  }
  runtime::install_signal_handlers();
  HYPS_CHECK(put_accelerator(*client, accelerator, known_image));
  const auto state = await_verdict(*client, accelerator);
  if (!state) {
    HYPS_CHECK(remove_accelerator(*client, accelerator.name));
    return state.error().about(accelerator.name + " is not added");
  }
  if (cli.json()) {
    fmt::print("{}\n", state->dump(2));
  } else if (state->value("state", "") == "serving") {
    fmt::print("{} agrees with a CPU worker, and computes {} from now on\n{} sends it {}\n",
               accelerator.name, accelerator.model, state->value("host", ""),
               state->value("format", ""));
  } else {
    fmt::print("{} is on trial until {} finds a clear object; `hyps accelerator list` shows when\n",
               accelerator.name, accelerator.model);
  }
  return kOk;
}

Result<int> list_accelerators(const Cli& cli) {
  HYPS_TRY(const auto client, connect_client(cli, Milliseconds(5000)));
  HYPS_TRY(const auto states, accelerator_states(*client));
  Table table({"ACCELERATOR", "ADDRESS", "MODEL", "STATE", "HOST", "FORMAT", "DONE", "PROBLEM"});
  for (const nlohmann::json& one : states) {
    const auto text = [&one](const char* key) { return printable(one.value(key, "")); };
    std::string state = text("state");
    std::ranges::replace(state, '_', ' ');
    table.add({text("name"), text("address"), text("model"), state, text("host"), text("format"),
               std::to_string(one.value("done", std::int64_t{0})), text("problem")});
  }
  fmt::print("{}", cli.json() ? states.dump(2) + "\n" : table.text());
  return kOk;
}

Result<int> remove_named(const Cli& cli, const std::string& name) {
  HYPS_TRY(const auto client, connect_client(cli, Milliseconds(5000)));
  HYPS_TRY(const Accelerators present, fetch_accelerators(*client));
  if (!present.contains(name)) {
    return Error{ErrorKind::not_found, "no accelerator is called '" + name + "'"};
  }
  HYPS_CHECK(remove_accelerator(*client, name));
  fmt::print("{} is removed\n", name);
  return kOk;
}

}  // namespace

void add_accelerator(Cli& cli) {
  auto options = std::make_shared<protocol::Accelerator>();
  const Arguments verb =
      cli.add_verb("accelerator", "Let an accelerator's or a PC's server compute a model", true);
  verb.require_verb();
  verb.global_options();
  const Arguments adding = verb.verb("add", "Test a server against a CPU worker, and add it");
  adding.option("name", &options->name, "Name of the accelerator").required();
  adding
      .option("address", &options->address,
              "zmq://HOST:PORT[/FILE] for Frigate's detector protocol, or "
              "http://HOST:PORT[/v2/models/NAME] for KServe v2")
      .required();
  adding.option("--model", &options->model,
                "The model that it runs; required if several are deployed");
  adding.option("--known", &options->known,
                "A photo with objects of several classes, to test it with [wait for a camera]");
  cli.when_given(adding, [&cli, options] { return add_and_test(cli, *options); });
  cli.when_given(verb.verb("list", "List the accelerators and their states"),
                 [&cli] { return list_accelerators(cli); });
  const Arguments removing = verb.verb("remove", "Stop using an accelerator");
  removing.option("name", &options->name, "Name of the accelerator").required();
  cli.when_given(removing, [&cli, options] { return remove_named(cli, options->name); });
}

}  // namespace hyps::cli
