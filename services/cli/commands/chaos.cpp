// hyps chaos: does harm to a node of a running cluster and shows what came of it.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <memory>

#include "common/base/random.hpp"
#include "common/cluster/runtime/process.hpp"
#include "services/cli/chaos/accelerator_nodes.hpp"
#include "services/cli/chaos/control_nodes.hpp"
#include "services/cli/chaos/experiment.hpp"
#include "services/cli/cli.hpp"
#include "services/cli/output/indented.hpp"
#include "services/worker/corruption.hpp"

namespace hyps::cli {

namespace {

struct ChaosOptions {
  Experiment::Options experiment;
  Fault fault;
  std::string project;
  double seconds = 0;        // the fault's; of a kill: until the worker is started again, 0: never
  double watch_seconds = 3;  // after it has ended
  double every = 2;
  double for_seconds = 30;
  std::uint64_t seed = 0;
};

constexpr Milliseconds kLearnTime{1000};
constexpr Milliseconds kPatience{60'000};
constexpr int kSlowPercent = 5;

Milliseconds ms_of(double seconds) { return Milliseconds(static_cast<int>(seconds * 1000)); }

Result<std::unique_ptr<Nodes>> nodes_of(const ChaosOptions& options) {
  return options.project.empty() ? local_nodes() : compose_nodes(options.project);
}

double begin_of(const ChaosTimeline& timeline) {
  return timeline.lines().empty() ? 0 : timeline.lines().front().ms;
}

nlohmann::json json_of(Experiment& experiment, const Experiment::Summary& s) {
  const ChaosTimeline& timeline = experiment.timeline();
  nlohmann::json lines = nlohmann::json::array();
  for (const auto& line : timeline.lines()) {
    lines.push_back({{"ms", line.ms - begin_of(timeline)}, {"text", line.text}});
  }
  std::vector<std::string> moved;
  moved.reserve(s.moved.size());
  for (const auto& move : s.moved)
    moved.push_back(fmt::format("{} {} -> {}", move.partition, move.from, move.to));
  return {{"timeline", lines},
          {"accepted", s.jobs.accepted},
          {"answered", s.jobs.answered},
          {"unanswered", s.jobs.asked - s.jobs.answered},
          {"failed", s.jobs.failed},
          {"wrong", s.jobs.wrong},
          {"recovered", timeline.recovered()},
          {"resumed", timeline.resumed()},
          {"longest_recovery_ms", timeline.longest_recovery_ms()},
          {"longest_pause_before_ms", s.pause_before_ms},
          {"longest_pause_ms", s.pause_ms},
          {"first_answer_ms", s.first_answer_ms},
          {"published_once",
           {{"images", s.once.asked},
            {"lost", s.once.asked - s.once.answered},
            {"failed", s.once.failed},
            {"wrong", s.once.wrong}}},
          {"outvoted", s.outvoted},
          {"quarantined", s.quarantined},
          {"moved", moved}};
}

std::string text_of(Experiment& experiment, const Experiment::Summary& s, bool has_jobs) {
  const ChaosTimeline& timeline = experiment.timeline();
  std::string out;
  const double begin = begin_of(timeline);
  for (const auto& line : timeline.lines()) {
    if (!line.is_routine) out += fmt::format("{:>9.1f} ms  {}\n", line.ms - begin, line.text);
  }
  if (timeline.left_out() > 0) out += fmt::format("… and {} more\n", timeline.left_out());
  const std::size_t tasks = timeline.recovered();
  out += tasks == 0 ? "\nrecovered   no task had to run again"
                    : fmt::format("\nrecovered   {} interrupted task{} ran again within {:.1f} ms",
                                  tasks, tasks == 1 ? "" : "s", timeline.longest_recovery_ms());
  if (const std::size_t jobs = timeline.resumed(); jobs > 0)
    out += fmt::format("\nresumed     {} job{} from the hub's disk", jobs, jobs == 1 ? "" : "s");
  for (const auto& move : s.moved) {
    out += fmt::format("\nmoved       {} was on {}, and is now on {}", move.partition,
                       move.from.empty() ? "no worker" : move.from,
                       move.to.empty() ? "no worker" : move.to);
  }
  if (s.outvoted > 0 || !s.quarantined.empty()) {
    out += fmt::format("\nvotes       {} wrong outputs were caught; quarantined: {}{}", s.outvoted,
                       fmt::join(s.quarantined, ", "), s.quarantined.empty() ? "none" : "");
  }
  if (!has_jobs) return out + "\n";
  out += fmt::format(
      "\nanswers     longest pause {:.1f} ms, compared with {:.1f} ms before the first fault",
      s.pause_ms, s.pause_before_ms);
  if (s.first_answer_ms >= 0) {
    out += fmt::format("\n            the first new job finished {:.1f} ms after the first fault",
                       s.first_answer_ms);
  }
  out += fmt::format("\nsent once   {} images, {} lost, {} failed, {} wrong", s.once.asked,
                     s.once.asked - s.once.answered, s.once.failed, s.once.wrong);
  return out + fmt::format("\njobs        {} accepted, {} answered, {} failed, {} wrong{}\n",
                           s.jobs.accepted, s.jobs.answered, s.jobs.failed, s.jobs.wrong,
                           s.first_error.empty() ? "" : "; the first failure: " + s.first_error);
}

Result<int> report(const Cli& cli, Experiment& experiment, bool has_jobs) {
  const Experiment::Summary summary = experiment.summary();
  fmt::print("{}", cli.json() ? indented(json_of(experiment, summary)) + "\n"
                              : text_of(experiment, summary, has_jobs));
  const auto unanswered = summary.jobs.asked - summary.jobs.answered;
  if (unanswered > 0 && runtime::stop_requested().load()) {
    fmt::print(stderr, "interrupted; {} jobs were still open\n", unanswered);
  } else if (unanswered > 0) {
    return Error{ErrorKind::disconnected,
                 fmt::format("{} jobs have no result after {} s; run `hyps chaos heal` to restart "
                             "dead nodes so that the jobs continue",
                             unanswered, kPatience.count() / 1000)};
  }
  return summary.jobs.failed + summary.jobs.wrong + summary.once.wrong > 0 ? kBadResult : kOk;
}

Status check_node(Nodes& nodes, const std::string& node) {
  HYPS_TRY(const auto names, nodes.names());
  if (std::find(names.begin(), names.end(), node) != names.end()) return {};
  std::string all;
  for (const std::string& name : names) all += " " + name;
  return Error{ErrorKind::not_found, "no node '" + node + "'; there are" + all};
}

Result<int> run_one(const Cli& cli, ChaosOptions options) {
  auto nodes = accelerator_nodes(cli);
  if (!nodes || !check_node(*nodes, options.fault.node)) {
    HYPS_TRY(auto processes, nodes_of(options));
    nodes = with_control_nodes(std::move(processes));
  }
  if (options.fault.node == "broker" && !check_node(*nodes, "broker"))
    options.fault.node = "mosquitto";
  if (options.fault.node == "leader") {
    HYPS_TRY(options.fault.node, find_leader(cli));
  }
  HYPS_CHECK(check_node(*nodes, options.fault.node));
  const std::string& node = options.fault.node;
  const bool corrupts = options.fault.what == "corrupt";
  if (corrupts && !is_worker(node.substr(node.rfind('-') + 1)))
    return invalid("only a worker can be corrupted; `hyps get workers` lists them");
  runtime::install_signal_handlers();
  HYPS_TRY(const auto experiment, Experiment::make(cli, std::move(nodes), options.experiment));
  HYPS_CHECK(experiment->learn(kLearnTime));
  HYPS_CHECK(experiment->begin(options.fault));
  const bool flips_bit = corrupts && options.fault.step == worker::kOneWeight;
  if (flips_bit) experiment->await_self_check(node, 2 * kPatience);
  experiment->work_for(ms_of(options.seconds));
  HYPS_CHECK(experiment->end(options.seconds > 0 && !flips_bit));
  experiment->work_for(ms_of(options.watch_seconds));
  experiment->finish(kPatience);
  auto code = report(cli, *experiment, !options.experiment.no_jobs);
  if (corrupts && !flips_bit && options.seconds == 0 && !cli.json())
    fmt::print("\n{} computes wrongly until you run `hyps chaos heal`.\n", node);
  return code;
}

Fault random_fault(const std::vector<std::string>& names, Random& random) {
  const char* const whats[] = {"kill", "pause", "slow"};
  return {whats[random.below(3)], names[random.below(names.size())], kSlowPercent};
}

// One fault at a time: each has ended when the next begins.
Result<int> run_random(const Cli& cli, const ChaosOptions& options) {
  HYPS_TRY(auto nodes, nodes_of(options));
  HYPS_TRY(const auto names, nodes->names());
  runtime::install_signal_handlers();
  const std::uint64_t seed = options.seed != 0 ? options.seed : random_number() >> 32U;
  Random random(seed);
  HYPS_TRY(const auto experiment, Experiment::make(cli, std::move(nodes), options.experiment));
  HYPS_CHECK(experiment->learn(kLearnTime));
  const int faults = std::max(1, static_cast<int>(options.for_seconds / options.every));
  for (int i = 0; i < faults && !runtime::stop_requested().load(); ++i) {
    HYPS_CHECK(experiment->begin(random_fault(names, random)));
    experiment->work_for(ms_of(options.every / 2));
    HYPS_CHECK(experiment->end(true));
    experiment->work_for(ms_of(options.every / 2));
  }
  experiment->finish(kPatience);
  HYPS_TRY(const int code, report(cli, *experiment, !options.experiment.no_jobs));
  if (!cli.json()) fmt::print("again       --seed {}\n", seed);
  return code;
}

Result<int> run_heal(const Cli& cli, const ChaosOptions& options) {
  const auto processes = nodes_of(options);
  if (processes) HYPS_CHECK((*processes)->heal());
  const auto accelerators = accelerator_nodes(cli);
  if (!accelerators && !processes) return processes.error();
  if (accelerators) HYPS_CHECK(accelerators->heal());
  fmt::print("all nodes are running\n");
  return kOk;
}

void add_common(const Arguments& verb, ChaosOptions& options) {
  verb.option("--project", &options.project,
              "Target this compose project, such as `deploy` [the running `hyps up`]");
}

void add_load(const Arguments& verb, ChaosOptions& options) {
  verb.option("--model", &options.experiment.model,
              "Model to use; required if several are deployed");
  verb.option("--image", &options.experiment.images, "Images to send [random noise]")
      .existing_path();
  verb.option("--jobs", &options.experiment.jobs_open, "Number of concurrent jobs")
      .between(1, 64)
      .show_default();
  verb.flag("--no-jobs", &options.experiment.no_jobs,
            "Send no jobs, and observe those of other clients");
}

// `seconds`: how long it lasts, unless --seconds says otherwise.
Arguments add_deed(const Arguments& chaos, Cli& cli, const std::shared_ptr<ChaosOptions>& options,
                   const std::string& what, const std::string& summary, double seconds,
                   const std::string& seconds_summary) {
  const Arguments verb = chaos.verb(what, summary);
  verb.option("node", &options->fault.node,
              "Name of an accelerator, of the node in `hyps up` or in the compose file, or "
              "`leader` for all processes "
              "of the leading control node")
      .required();
  verb.option("--watch", &options->watch_seconds, "Seconds to keep observing after the fault")
      .between(0.0, 3600.0)
      .show_default();
  add_common(verb, *options);
  add_load(verb, *options);
  const auto lasts = std::make_shared<double>(seconds);
  verb.option("--seconds", lasts.get(), seconds_summary).between(0.05, 3600.0);
  cli.when_given(verb, [&cli, options, what, lasts] {
    options->fault.what = what;
    options->seconds = *lasts;
    return run_one(cli, *options);
  });
  return verb;
}

void add_deeds(const Arguments& chaos, Cli& cli, const std::shared_ptr<ChaosOptions>& options) {
  add_deed(chaos, cli, options, "kill", "Kill a node with SIGKILL or `docker kill`", 0,
           "Restart a killed worker or control node after this many seconds [never; other services "
           "restart "
           "immediately]");
  add_deed(chaos, cli, options, "pause",
           "Pause a node with SIGSTOP or `docker pause`, then resume it", 5, "Duration [5]");
  add_deed(chaos, cli, options, "corrupt", "Make a worker compute wrongly", 0,
           "Duration [until `hyps chaos heal`]")
      .option("--step", &options->fault.step,
              "Kind of step to corrupt; weight flips one bit of a loaded weight, and waits until "
              "the worker notices")
      .one_of(std::vector<std::string>(worker::kCorruptibleSteps.begin(),
                                       worker::kCorruptibleSteps.end()))
      .show_default();
  const Arguments slow =
      add_deed(chaos, cli, options, "slow", "Limit a node's CPU time", 10, "Duration [10]");
  options->fault.percent = kSlowPercent;
  slow.option("--percent", &options->fault.percent, "Percentage of one core")
      .between(1, 99)
      .show_default();
}

}  // namespace

void add_chaos(Cli& cli) {
  auto options = std::make_shared<ChaosOptions>();
  const Arguments verb = cli.add_verb(
      "chaos", "Kill, pause, slow or corrupt a node of a cluster and see what happens", true);
  verb.option("--every", &options->every, "Seconds from one random fault to the next")
      .between(0.2, 3600.0)
      .show_default();
  verb.option("--for", &options->for_seconds, "Total duration in seconds")
      .between(0.2, 86'400.0)
      .show_default();
  verb.option("--seed", &options->seed, "Random seed, to repeat a sequence of faults [a new seed]");
  add_common(verb, *options);
  add_load(verb, *options);
  add_deeds(verb, cli, options);
  const Arguments heal =
      verb.verb("heal", "Restart killed nodes, resume paused ones and end corruption");
  add_common(heal, *options);
  cli.when_given(heal, [&cli, options] { return run_heal(cli, *options); });
  verb.footer(
      "Examples:\n  hyps chaos kill w2\n  hyps chaos pause hub --seconds 5\n  hyps chaos slow w1 "
      "--percent 5 --seconds 20\n  hyps chaos corrupt w1\n  hyps chaos --every 2 --for 30\n  hyps "
      "chaos heal\nThe command "
      "sends jobs meanwhile, and compares each result with the one before\nthe fault. The exit "
      "code is 0 if every job got the correct result.");
  cli.when_given(verb, [&cli, options] { return run_random(cli, *options); });
}

}  // namespace hyps::cli
