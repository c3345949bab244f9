// The command line's frame: what all verbs share.
#pragma once

#include <functional>
#include <string>

#include "common/base/arguments/arguments.hpp"
#include "common/base/result.hpp"

namespace hyps::cli {

enum ExitCode : int {
  kOk = 0,
  kBadResult = 1,
  kUsage = 2,
  kNotFound = 3,
  kInvalid = 4,
  kDisconnected = 5,
  kOverloaded = 6,
  kSystem = 7,
};
int exit_code_of(ErrorKind kind);

struct Cli {
  Arguments arguments{"hyps: run vision models on a handful of small devices"};
  std::string broker;            // HOST:PORT or empty
  std::string format = "table";  // or "json"
  // Set by the verb that was given; returns the exit code.
  std::function<Result<int>()> action;

  // A verb, with its -o option for data if `prints_data`.
  Arguments add_verb(const std::string& name, const std::string& summary, bool prints_data);
  // What a verb does.
  void when_given(const Arguments& verb, std::function<Result<int>()> does);
  [[nodiscard]] bool json() const { return format == "json"; }
};

// For options: what is wrong with "64M"; "" if nothing is.
std::string problem_of_bytes(const std::string& text);

// One file each in commands/.
void add_plan(Cli& cli);
void add_partition(Cli& cli);
void add_inspect(Cli& cli);
void add_run(Cli& cli);
void add_verify(Cli& cli);
void add_bench(Cli& cli);
void add_make_model(Cli& cli);
void add_up(Cli& cli);
void add_init(Cli& cli);
void add_join(Cli& cli);
void add_leave(Cli& cli);
void add_token(Cli& cli);
void add_deploy(Cli& cli);
void add_rollback(Cli& cli);
void add_alerts(Cli& cli);
void add_remove(Cli& cli);
void add_infer(Cli& cli);
void add_search(Cli& cli);
void add_status(Cli& cli);
void add_get(Cli& cli);
void add_describe(Cli& cli);
void add_logs(Cli& cli);
void add_backup(Cli& cli);
void add_certs(Cli& cli);
void add_access(Cli& cli);
void add_camera(Cli& cli);
void add_accelerator(Cli& cli);
void add_setup(Cli& cli);
void add_key(Cli& cli);
void add_login(Cli& cli);
void add_replay(Cli& cli);
void add_cancel(Cli& cli);
void add_drain(Cli& cli);
void add_profile(Cli& cli);
void add_models(Cli& cli);
void add_watch(Cli& cli);
void add_chaos(Cli& cli);
void add_help(Cli& cli);
void add_completion(Cli& cli);
void add_manual(Cli& cli);

int run_command_line(int argc, char** argv);

// Ends the command if its output cannot be written.
void flush_output();

}  // namespace hyps::cli
