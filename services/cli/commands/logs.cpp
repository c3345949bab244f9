// hyps logs: a job's timeline, what happens in the cluster, or what one of its processes says.
#include <fmt/format.h>

#include <cstdio>
#include <fstream>
#include <iostream>
#include <memory>
#include <sstream>
#include <thread>

#include "common/base/file.hpp"
#include "common/base/printable.hpp"
#include "services/cli/cli.hpp"
#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/local/cluster_note.hpp"
#include "services/cli/output/indented.hpp"
#include "services/cli/output/lists.hpp"
#include "services/cli/output/trace.hpp"

namespace hyps::cli {

namespace {

constexpr Milliseconds kPause{300};  // between two looks

struct LogsOptions {
  std::string job;
  std::string node;
  std::string trace;
  bool follow = false;
};

std::string problem_of(const LogsOptions& options) {
  if (!options.job.empty() && !options.node.empty())
    return "pass either --of NODE or a job ID, not both";
  if (!options.trace.empty() && (options.job.empty() || options.follow)) {
    return "--trace needs one job and cannot follow it: hyps logs JOB --trace FILE";
  }
  if (!options.job.empty() || !options.node.empty() || options.follow) return "";
  return "a job ID is required: hyps logs JOB; --of NODE for a process, --follow for all events";
}

// Whoever reads along wants each line now.
void print_now(const std::string& text) {
  fmt::print("{}", text);
  flush_output();
}

std::string line_of(const Cli& cli, const reply::JobEvent& event) {
  return cli.json() ? dump(event) + "\n" : event_text(event);
}

// The job's events until it is finished.
Result<int> follow_job(const Cli& cli, Client& client, const std::string& job) {
  std::int64_t told = 0;
  while (true) {
    HYPS_TRY(const auto reply, reply::ask<reply::JobDetails>(client, job));
    for (const reply::JobEvent& event : reply.timeline) {
      const auto number = event.n;
      if (number <= told) continue;
      told = number;
      print_now(line_of(cli, event));
    }
    if (!is_unfinished(reply.state)) return kOk;
    std::this_thread::sleep_for(kPause);
  }
}

Result<int> show_job(const Cli& cli, const LogsOptions& options) {
  HYPS_TRY(const auto client, connect_client(cli, Milliseconds(5000)));
  if (options.follow) return follow_job(cli, *client, options.job);
  HYPS_TRY(const auto reply, reply::ask<reply::JobDetails>(*client, options.job));
  if (!options.trace.empty()) {
    HYPS_CHECK(write_file(options.trace, trace_of(reply).dump() + "\n"));
    fmt::print(stderr, "{}: open it in https://ui.perfetto.dev or chrome://tracing\n",
               options.trace);
    return kOk;
  }
  fmt::print("{}",
             cli.json() ? indented(Json(reply.timeline)) + "\n" : timeline_text(reply.timeline));
  return kOk;
}

// Of all models, as it happens, until Ctrl-C.
Result<int> follow_all(const Cli& cli) {
  HYPS_TRY(const auto client, connect_client(cli, Milliseconds(5000), {"hyps/+/events"}));
  while (true) {
    const auto message = client->next_message(kPause);
    if (!message) continue;
    std::istringstream lines{std::string(message->payload.text())};
    for (std::string line; std::getline(lines, line);) {
      const auto event = reply::read<reply::JobEvent>(parse_json_or_discard(line));
      if (!event) continue;
      print_now(cli.json() ? line + "\n"
                           : fmt::format("{:<18} {}", printable(event->job), event_text(*event)));
    }
  }
}

// A process of `hyps up` writes into a file; which one, its standard output tells.
Result<std::filesystem::path> log_of(const std::string& node) {
  const auto cluster = find_local_cluster();
  if (!cluster) {
    return Error{
        ErrorKind::not_found,
        "`hyps up` is not running here; for the log of " + node +
            ", run `journalctl --unit 'hyps-*'` on its machine, or `docker logs` for containers"};
  }
  const auto found = cluster->nodes.find(node);
  if (found == cluster->nodes.end() || found->second == 0) {
    return Error{ErrorKind::not_found, "no process '" + node + "' of `hyps up` runs here"};
  }
  std::error_code error;
  const auto file =
      std::filesystem::read_symlink(fmt::format("/proc/{}/fd/1", found->second), error);
  if (!error) return file;
  return Error{ErrorKind::io,
               "cannot find the log file that " + node + " writes to: " + error.message()};
}

Result<int> show_node(const LogsOptions& options) {
  HYPS_TRY(const auto file, log_of(options.node));
  std::ifstream log(file);
  if (!log) return Error{ErrorKind::io, "cannot read " + file.string()};
  while (true) {
    std::ostringstream news;
    if (log.peek() != std::ifstream::traits_type::eof()) news << log.rdbuf();
    print_now(news.str());
    if (!options.follow) return kOk;
    log.clear();
    std::this_thread::sleep_for(kPause);
  }
}

}  // namespace

void add_logs(Cli& cli) {
  auto options = std::make_shared<LogsOptions>();
  const Arguments verb =
      cli.add_verb("logs", "Show a job's timeline, live events or a service's log", true);
  verb.option("job", &options->job, "The job, as in `hyps get jobs`");
  verb.option("--of", &options->node, "Show the log of this `hyps up` process: hub, manager, w2");
  verb.flag("-f,--follow", &options->follow,
            "Follow the job until it finishes; without a job, follow all events");
  verb.option("--trace", &options->trace,
              "Write the job's timeline into this file, as a trace for ui.perfetto.dev");
  verb.check([options] { return problem_of(*options); });
  cli.when_given(verb, [&cli, options] {
    if (!options->node.empty()) return show_node(*options);
    return options->job.empty() ? follow_all(cli) : show_job(cli, *options);
  });
}

}  // namespace hyps::cli
