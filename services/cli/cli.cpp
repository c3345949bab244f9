#include "services/cli/cli.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <cstdio>
#include <system_error>

#include "common/base/units.hpp"
#include "services/cli/help.hpp"
#include "services/cli/local/broker_address.hpp"
#include "services/cli/output/terminal.hpp"

namespace hyps::cli {

int exit_code_of(ErrorKind kind) {
  switch (kind) {
    case ErrorKind::invalid:
    case ErrorKind::unsupported:
    case ErrorKind::corrupt:
      return kInvalid;
    case ErrorKind::not_found:
      return kNotFound;
    case ErrorKind::overloaded:
      return kOverloaded;
    case ErrorKind::disconnected:
      return kDisconnected;
    case ErrorKind::io:
      return kSystem;
  }
  return kBadResult;
}

Arguments Cli::add_verb(const std::string& name, const std::string& summary, bool prints_data) {
  Arguments verb = arguments.verb(name, summary);
  if (prints_data) {
    verb.option("-o,--output-format", &format, "Output format")
        .one_of({"table", "json"})
        .show_default();
  }
  return verb;
}

void Cli::when_given(const Arguments& verb, std::function<Result<int>()> does) {
  verb.when_given([this, does = std::move(does)] { action = does; });
}

std::string problem_of_bytes(const std::string& text) {
  const auto bytes = parse_bytes(text);
  return bytes.ok() ? std::string() : bytes.error().message;
}

// A pipe's reader may have left on purpose.
static bool has_lost_output() {
  struct stat output {};
  const bool is_pipe = ::fstat(STDOUT_FILENO, &output) == 0 && S_ISFIFO(output.st_mode);
  return (std::fflush(stdout) != 0 || std::ferror(stdout) != 0) && !is_pipe;
}

void flush_output() {
  if (std::fflush(stdout) != 0) throw std::system_error(errno, std::generic_category());
}

static Result<int> run_action(Cli& cli) {
  try {
    return cli.action();
  } catch (const std::bad_alloc&) {
    return Error{ErrorKind::overloaded,
                 "this machine has too little memory for that; use a smaller model or input, or "
                 "run the command on a PC"};
  } catch (const std::system_error& error) {
    if (has_lost_output()) return kSystem;
    return Error{ErrorKind::io, error.what()};
  }
}

static int run_command_in(int argc, char** argv) {
  Cli cli;
  cli.arguments.version(HYPS_VERSION);
  cli.arguments.require_verb();
  cli.arguments
      .option("--broker", &cli.broker,
              "HOST:PORT of the cluster's MQTT broker [$HYPS_BROKER, the last `hyps up`, "
              "that of `hyps init` or `join`, 127.0.0.1:1883]")
      .check(
          [](const std::string& text) {
            const auto address = find_broker(text);
            return address.ok() ? std::string() : address.error().message;
          },
          "ADDRESS");
  cli.arguments.global_options();  // --broker may stand behind the verb
  cli.arguments.footer(
      "Run `hyps help COMMAND` for a command's options and an example.\n\n"
      "Exit codes: 0 success, 1 bad result, 2 wrong usage, 3 not found,\n"
      "4 invalid input, 5 unreachable or timed out, 6 out of capacity, 7 system error.\n"
      "To log in with a password, set HYPS_BROKER_USERNAME and HYPS_BROKER_PASSWORD.\n"
      "To use a certificate, pass --broker mqtts://HOST:8883 and set\n"
      "HYPS_BROKER_CERTIFICATE.");
  for (auto* add :
       {add_up,          add_models,     add_deploy,     add_infer,     add_search, add_status,
        add_watch,       add_help,       add_get,        add_describe,  add_logs,   add_camera,
        add_accelerator, add_rollback,   add_remove,     add_setup,     add_init,   add_join,
        add_leave,       add_token,      add_access,     add_certs,     add_login,  add_key,
        add_replay,      add_cancel,     add_alerts,     add_drain,     add_backup, add_chaos,
        add_run,         add_inspect,    add_plan,       add_partition, add_verify, add_bench,
        add_profile,     add_make_model, add_completion, add_manual}) {
    add(cli);
  }
  arrange_help(cli.arguments);
  if (const auto exit_code = cli.arguments.parse(argc, argv)) return *exit_code;
  const Result<int> result = run_action(cli);
  if (result.ok()) return *result;
  std::fprintf(stderr, "hyps: %s\n", result.error().message.c_str());
  return exit_code_of(result.error().kind);
}

int run_command_line(int argc, char** argv) {
  escape_standard_streams();
  const int code = run_command_in(argc, argv);
  if (!has_lost_output()) return code;
  std::fputs("hyps: the output could not be written, and is incomplete; is the disk full?\n",
             stderr);
  return kSystem;
}

}  // namespace hyps::cli
