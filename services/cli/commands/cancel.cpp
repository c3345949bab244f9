// hyps cancel: jobs that nobody wants answered any more.
#include <fmt/format.h>

#include <memory>

#include "common/api/replies/replies.hpp"
#include "services/cli/cli.hpp"
#include "services/cli/cluster/client_connection.hpp"

namespace hyps::cli {

namespace {

struct CancelOptions {
  std::vector<std::string> jobs;
  std::string model;
};

Result<int> cancel(const Cli& cli, const CancelOptions& options) {
  HYPS_TRY(const auto client, connect_client(cli, Milliseconds(5000)));
  if (!options.model.empty()) {
    HYPS_TRY(const std::int64_t count, client->cancel_jobs_of(ModelName(options.model)));
    fmt::print("{}: {} job{} cancelled\n", options.model, count, count == 1 ? "" : "s");
  }
  for (const std::string& job : options.jobs) {
    HYPS_TRY(const auto done, reply::command(*client, protocol::Cancel{0, JobId(job), {}}));
    fmt::print("{} {}\n", job, done.cancelled > 0 ? "is cancelled" : "has ended already");
  }
  return kOk;
}

}  // namespace

void add_cancel(Cli& cli) {
  auto options = std::make_shared<CancelOptions>();
  const Arguments verb = cli.add_verb("cancel", "Cancel unfinished jobs", false);
  verb.option("jobs", &options->jobs, "Jobs, as in `hyps get jobs`");
  verb.option("--model", &options->model, "All jobs of this model");
  verb.check([options]() -> std::string {
    const bool says_which = !options->jobs.empty() || !options->model.empty();
    return says_which ? "" : "name a job, or pass --model NAME";
  });
  cli.when_given(verb, [&cli, options] { return cancel(cli, *options); });
}

}  // namespace hyps::cli
