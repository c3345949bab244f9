// hyps replay: the input of a finished job once more, as a new job.
#include <fmt/format.h>

#include <memory>

#include "services/cli/cli.hpp"
#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/output/indented.hpp"

namespace hyps::cli {

namespace {

Result<int> replay(const Cli& cli, const std::string& job) {
  HYPS_TRY(const auto client, connect_client(cli, Milliseconds(5000)));
  HYPS_TRY(const auto reply,
           client->request(protocol::Replay{0, JobId(job), JobId(random_name())}));
  if (cli.json()) {
    fmt::print("{}\n", indented(reply));
    return kOk;
  }
  HYPS_TRY(const auto again, reply::read<reply::Outcome>(reply));
  fmt::print("{} was resubmitted as {}; see hyps logs {}, or hyps/{}/output\n", job, again.job,
             again.job, again.model);
  return kOk;
}

}  // namespace

void add_replay(Cli& cli) {
  auto job = std::make_shared<std::string>();
  const Arguments verb =
      cli.add_verb("replay", "Run a finished job again from its stored input", true);
  verb.option("job", job.get(), "The job, as in `hyps get jobs --failed`").required();
  cli.when_given(verb, [&cli, job] { return replay(cli, *job); });
}

}  // namespace hyps::cli
