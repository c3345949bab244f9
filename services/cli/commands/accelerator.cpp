// hyps accelerator: inference servers that compute whole images for the cluster.
#include <fmt/format.h>

#include <thread>

#include "common/base/printable.hpp"
#include "common/cluster/runtime/process.hpp"
#include "services/cli/cluster/accelerators.hpp"
#include "services/cli/commands/options.hpp"
#include "services/cli/output/indented.hpp"
#include "services/cli/output/lists.hpp"
#include "services/cli/output/table.hpp"

namespace hyps::cli {
namespace {

// Returns its entry in the status once it serves, or once it can only wait for an image.
Result<reply::Accelerator> await_verdict(Client& client, const protocol::Accelerator& accelerator) {
  const Milliseconds deadline = runtime::now().steady + std::chrono::minutes(2);
  while (runtime::now().steady < deadline && !runtime::stop_requested().load()) {
    HYPS_TRY(const auto status, reply::ask<reply::ClusterStatus>(client));
    for (const reply::Accelerator& one : status.accelerators) {
      const protocol::AcceleratorState state = one.state;
      const std::string problem = printable(one.problem);
      if (one.name != accelerator.name || state == protocol::AcceleratorState::starting) continue;
      if (state == protocol::AcceleratorState::unreachable)
        return Error{ErrorKind::disconnected, problem};
      if (!problem.empty()) return invalid(problem);
      if (state == protocol::AcceleratorState::serving || accelerator.known.empty()) return one;
    }
    std::this_thread::sleep_for(Milliseconds(100));
  }
  return Error{ErrorKind::disconnected, "its test has not finished; see `hyps get status`"};
}

Result<int> add_and_test(const Cli& cli, protocol::Accelerator accelerator) {
  HYPS_TRY(const auto client, connect_client(cli, Milliseconds(5000)));
  HYPS_TRY(accelerator.model, choose_model(*client, accelerator.model));
  HYPS_TRY(const std::string known_image, check_accelerator(*client, accelerator));
  HYPS_TRY(const Records records, fetch_records(*client));
  if (records.accelerators.contains(accelerator.name)) {
    return invalid("the accelerator '" + accelerator.name + "' exists; remove it first");
  }
  runtime::install_signal_handlers();
  HYPS_CHECK(put_accelerator(*client, {}, accelerator, known_image));
  const auto state = await_verdict(*client, accelerator);
  if (!state) {
    HYPS_CHECK(remove_accelerator(*client, accelerator.name));
    return state.error().about(accelerator.name + " is not added");
  }
  if (cli.json()) {
    fmt::print("{}\n", indented(Json(*state)));
  } else if (state->state == protocol::AcceleratorState::serving) {
    fmt::print("{} agrees with a CPU worker, and computes {} from now on\n{} sends it {}\n",
               accelerator.name, accelerator.model, state->host, state->format);
  } else {
    fmt::print("{} is on trial until {} finds a clear object; `hyps accelerator list` shows when\n",
               accelerator.name, accelerator.model);
  }
  return kOk;
}

Result<int> list_accelerators(const Cli& cli) {
  HYPS_TRY(const auto client, connect_client(cli, Milliseconds(5000)));
  HYPS_TRY(const auto status, reply::ask<reply::ClusterStatus>(*client));
  Table table({"ACCELERATOR", "ADDRESS", "MODEL", "STATE", "HOST", "FORMAT", "DONE", "PROBLEM"});
  for (const reply::Accelerator& one : status.accelerators) {
    table.add({one.name, one.address, one.model, as_words(enum_name(one.state)), one.host,
               one.format, std::to_string(one.done), one.problem});
  }
  fmt::print("{}", cli.json() ? indented(Json(status.accelerators)) + "\n" : table.text());
  return kOk;
}

Result<int> remove_named(const Cli& cli, const std::string& name) {
  HYPS_TRY(const auto client, connect_client(cli, Milliseconds(5000)));
  HYPS_TRY(const Records records, fetch_records(*client));
  if (!records.accelerators.contains(name)) {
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
  add_options(adding, settings_of(*options));
  cli.when_given(adding, [&cli, options] { return add_and_test(cli, *options); });
  cli.when_given(verb.verb("list", "List the accelerators and their states"),
                 [&cli] { return list_accelerators(cli); });
  const Arguments removing = verb.verb("remove", "Stop using an accelerator");
  removing.option("name", &options->name, "Name of the accelerator").required();
  cli.when_given(removing, [&cli, options] { return remove_named(cli, options->name); });
}

}  // namespace hyps::cli
