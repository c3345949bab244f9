// hyps get: lists from the hub.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <memory>

#include "common/api/admin/faults.hpp"
#include "common/base/arguments/spelling.hpp"
#include "common/base/units.hpp"
#include "services/cli/cli.hpp"
#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/cluster/counts.hpp"
#include "services/cli/cluster/event_history.hpp"
#include "services/cli/cluster/outputs.hpp"
#include "services/cli/commands/camera.hpp"
#include "services/cli/output/indented.hpp"
#include "services/cli/output/lists.hpp"

namespace hyps::cli {

namespace {

struct GetOptions {
  std::string what;
  std::string job;
  std::string folder = ".";
  std::string name;
  bool failed = false;
  bool in_doubt = false;
  bool draw = false;
  bool save = false;
  EventFilter events;
  std::string by;
};

// What is wrong with words that do not go together.
std::string problem_of(const Cli& cli, const GetOptions& options) {
  const bool wants_counts = options.what == "counts";
  if (!wants_counts && (cli.format == "csv" || !options.by.empty())) {
    return "-o csv and --by apply only to counts: hyps get counts --by hour -o csv";
  }
  if (options.failed && options.what != "jobs") {
    return "--failed applies only to jobs: hyps get jobs --failed";
  }
  if (options.in_doubt && (options.what != "jobs" || options.failed))
    return "--in-doubt applies only to jobs, and not with --failed: hyps get jobs --in-doubt";
  const bool wants_output = options.what == "output";
  const bool wants_events = options.what == "events";
  if (options.draw && !wants_output && !wants_events)
    return "--draw applies only to output and events: hyps get output JOB --draw";
  if (options.events.rejected && !wants_events) return "--rejected applies only to events";
  if (options.events != EventFilter() && !wants_events && !wants_counts) {
    return "--camera, --label, --since and --until apply only to events and counts: hyps get "
           "events --camera door";
  }
  if ((wants_events || wants_counts) && !options.name.empty())
    return options.what + " have no --model; use --camera";
  const bool wants_checkpoints = options.what == "checkpoints";
  if (options.save && !wants_checkpoints)
    return "--save applies only to checkpoints: hyps get checkpoints JOB --save";
  if ((wants_output || wants_checkpoints) != options.job.empty()) return "";
  if (options.job.empty()) return "a job ID is required: hyps get " + options.what + " JOB";
  if (options.what == "workers" || options.what == "models" || options.what == "jobs") {
    return fmt::format("`hyps get {}` lists all of them. Did you mean `hyps describe {} {}`?",
                       options.what, singular_or_plural(options.what), options.job);
  }
  return "only `hyps get output JOB` and `hyps get checkpoints JOB` take a name";
}

Result<int> run(const Cli& cli, const GetOptions& options) {
  if (options.what == "cameras") return list_cameras(cli);
  const bool wants_output = options.what == "output";
  HYPS_TRY(const auto client, connect_client(cli, Milliseconds(5000)));
  if (options.what == "events") {
    return get_events(cli, *client, options.events, options.draw ? options.folder : "");
  }
  if (options.what == "counts") return get_counts(cli, *client, options.events, options.by);
  if (options.what == "checkpoints")
    return get_checkpoints(cli, *client, options.job, options.save ? options.folder : "");
  if (options.draw) return draw_output(cli, *client, options.job, options.folder);
  if (wants_output) return get_outputs(cli, *client, options.job, options.folder);
  std::string what = options.failed ? "failed_jobs" : options.what;
  if (options.in_doubt) what = reply::Job::kInDoubt;
  HYPS_TRY(const auto reply, client->query(what, options.name));
  // Jobs outlive their model; an empty list may be a slip of the pen.
  if (!options.name.empty() && reply.contains(options.what) && reply.at(options.what).empty()) {
    HYPS_CHECK(client->check_model(options.name));
  }
  HYPS_TRY(const auto text, cli.json() ? indented(reply) + "\n"
                                       : shown(options.in_doubt ? what : options.what, reply));
  fmt::print("{}", text);
  return kOk;
}

Result<int> check_cluster(const Cli& cli) {
  HYPS_TRY(const auto client, connect_client(cli, Milliseconds(5000)));
  HYPS_TRY(const Texts faults, ask_faults(*client, reply::kTimeout));
  if (cli.json()) {
    fmt::print("{}\n", indented(Json{{"healthy", faults.empty()}, {"faults", faults}}));
  } else {
    fmt::print("{}\n",
               faults.empty() ? "the cluster is healthy" : fmt::to_string(fmt::join(faults, "\n")));
  }
  return faults.empty() ? kOk : kBadResult;
}

}  // namespace

void add_status(Cli& cli) {
  const Arguments verb = cli.add_verb("status", "Show the state of the cluster", true);
  auto checks = std::make_shared<bool>(false);
  verb.flag("--check", checks.get(),
            "Print only what has failed, and end with exit code 1 if anything has");
  cli.when_given(verb, [&cli, checks] {
    if (*checks) return check_cluster(cli);
    GetOptions options;
    options.what = "status";
    return run(cli, options);
  });
}

void add_get(Cli& cli) {
  auto options = std::make_shared<GetOptions>();
  const Arguments verb =
      cli.add_verb("get",
                   "List workers, models, cameras, events, counts, jobs, "
                   "partitions, votes or incidents; fetch a job's output or checkpoints",
                   false);
  verb.option("-o,--output-format", &cli.format, "Output format")
      .one_of({"table", "json", "csv"})
      .show_default();
  verb.option("what", &options->what, "What to list or fetch")
      .required()
      .one_of({"workers", "models", "cameras", "events", "counts", "jobs", "partitions", "votes",
               "incidents", "status", "output", "checkpoints"});
  verb.option("job", &options->job, "For `get output` and `get checkpoints`: the job's ID");
  verb.flag("--save", &options->save,
            "For `get checkpoints`: write those that are kept as .npy files");
  verb.option("--dir", &options->folder,
              "The folder for the NAME.npy files of `get output`, and for --draw and --save")
      .show_default();
  verb.flag("--draw", &options->draw,
            "For `get output`: write the annotated image as JOB.jpg instead. For `get events`: "
            "also write their pictures as ID.jpg");
  verb.option("--camera", &options->events.camera, "Only events or counts of this camera");
  verb.option("--label", &options->events.label,
              "Only those with these labels or groups: person,vehicle");
  verb.option("--since", &options->events.since,
              "From this long ago or this time: 1h30m, 1w, today, 08:00, 2026-12-29 [the latest "
              "100 events; a week of counts]");
  verb.option("--until", &options->events.until, "Up to this time, or to the end of this day");
  verb.option("--by", &options->by, "Sum the counts of each line by this period [day]")
      .one_of({"hour", "day"});
  verb.flag("--rejected", &options->events.rejected,
            "Instead of the events, list the objects that a recheck has rejected");
  verb.option("--model", &options->name, "Only jobs or partitions of this model");
  verb.flag("--failed", &options->failed,
            "Only failed jobs; their input is kept (hyps describe job, hyps replay)");
  verb.flag("--in-doubt", &options->in_doubt,
            "Only jobs that a faulty worker may have computed wrongly (hyps replay --in-doubt)");
  verb.check([&cli, options] { return problem_of(cli, *options); });
  cli.when_given(verb, [&cli, options] { return run(cli, *options); });
}

}  // namespace hyps::cli
