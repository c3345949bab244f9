// hyps replay: the input of a finished job once more, as a new job.
#include <fmt/format.h>

#include <algorithm>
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

// A repeated command gives the new jobs the same IDs, so it computes none of them twice.
Result<int> replay_in_doubt(const Cli& cli) {
  HYPS_TRY(const auto client, connect_client(cli, Milliseconds(5000)));
  HYPS_TRY(const Json listed, client->query(reply::Job::kInDoubt));
  HYPS_TRY(auto jobs, reply::read<std::vector<reply::Job>>(listed, reply::Job::kList));
  std::ranges::reverse(jobs);
  Json replays = Json::array();
  for (const reply::Job& job : jobs) {
    if (!job.input_kept) continue;
    const JobId again(
        digest_of("again " + job.job + std::to_string(job.accepted_unix_ms)).hex().substr(0, 16));
    const auto reply = client->request(protocol::Replay{0, JobId(job.job), again});
    if (!reply && reply.error().kind == ErrorKind::not_found) continue;
    if (!reply) return reply.error().about("job " + job.job);
    replays.push_back(*reply);
    if (!cli.json()) fmt::print("{} was resubmitted as {}\n", job.job, again.text);
  }
  if (cli.json()) fmt::print("{}\n", indented(Json{{"replays", replays}}));
  if (jobs.empty()) fmt::print(stderr, "No job is in doubt.\n");
  if (replays.size() == jobs.size()) return kOk;
  fmt::print(stderr,
             "The hub no longer has the images of {} of the {} jobs in doubt. Send those again; "
             "`hyps get jobs --in-doubt` lists them.\n",
             jobs.size() - replays.size(), jobs.size());
  return kBadResult;
}

}  // namespace

void add_replay(Cli& cli) {
  auto job = std::make_shared<std::string>();
  auto in_doubt = std::make_shared<bool>(false);
  const Arguments verb =
      cli.add_verb("replay", "Run a finished job again from its stored input", true);
  verb.option("job", job.get(), "The job, as in `hyps get jobs --failed`");
  verb.flag("--in-doubt", in_doubt.get(),
            "Instead, run all jobs that a faulty worker may have computed wrongly");
  verb.check([job, in_doubt] {
    return std::string(job->empty() == *in_doubt ? "" : "give either a job's ID or --in-doubt");
  });
  cli.when_given(
      verb, [&cli, job, in_doubt] { return *in_doubt ? replay_in_doubt(cli) : replay(cli, *job); });
}

}  // namespace hyps::cli
