// hyps watch: workers, partitions and jobs, live in the terminal.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <memory>
#include <thread>

#include "common/api/replies/story.hpp"
#include "services/cli/cli.hpp"
#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/output/lists.hpp"
#include "services/cli/output/screen.hpp"

namespace hyps::cli {

namespace {

constexpr std::size_t kJobsShown = 10;

Result<std::vector<std::string>> tables(Client& client, Milliseconds timeout) {
  constexpr std::size_t kIncidentsShown = 4;
  HYPS_TRY(const auto status, reply::ask<reply::ClusterStatus>(client, "", timeout));
  HYPS_TRY(const auto workers, reply::list<reply::Worker>(client, "", timeout));
  HYPS_TRY(const auto partitions, reply::list<reply::Copy>(client, "", timeout));
  HYPS_TRY(auto jobs, reply::list<reply::Job>(client, "", timeout));
  HYPS_TRY(const auto votes, reply::ask<reply::Votes>(client, "", timeout));
  if (jobs.size() > kJobsShown) jobs.resize(kJobsShown);
  std::vector all{shown(status), shown(workers), shown(partitions), shown(jobs)};
  if (!votes.verdicts.empty())
    all.insert(all.begin() + 2, shown(reply::notable_verdicts(votes.verdicts)));
  // A hub before 0.5.0 has no incidents.
  if (auto incidents = reply::list<reply::Incident>(client, "", timeout);
      incidents && !incidents->empty()) {
    incidents->resize(std::min(incidents->size(), kIncidentsShown));
    all.insert(all.begin() + 1, shown(*incidents));
  }
  return all;
}

ScreenSize screen_size() {
  constexpr std::size_t kBelow = 2;  // what is written below, and the cursor's line
  winsize size{};
  if (::ioctl(1, TIOCGWINSZ, &size) != 0 || size.ws_row <= kBelow || size.ws_col == 0) return {};
  return {size.ws_row - kBelow, size.ws_col};
}

// Nothing is left to be done: no need to wait for a hub that is silent.
void end_now(int /*signal*/) { ::_exit(kOk); }

Result<int> run(const Cli& cli, int period_ms) {
  HYPS_TRY(const auto client, connect_client(cli, Milliseconds(5000)));
  const bool terminal = ::isatty(1) == 1;
  if (terminal) (void)std::signal(SIGINT, end_now);
  std::vector<std::string> latest;
  while (true) {
    const auto all = tables(*client, terminal ? Milliseconds(3000) : reply::kTimeout);
    if (!terminal) {  // one picture, for a script or a file
      if (!all) return all.error();
      fmt::print("{}", fmt::join(*all, "\n"));
      return kOk;
    }
    // The hub may be restarting: say so and go on looking.
    if (all) latest = *all;
    std::vector<std::string> parts = latest;
    if (!all)
      parts.insert(parts.begin(), all.error().message + "\nThe tables below are out of date.\n");
    const std::string text = fitted(parts, screen_size());
    fmt::print("\x1b[H\x1b[J{}(Ctrl-C ends)", text);
    flush_output();
    std::this_thread::sleep_for(Milliseconds(period_ms));
  }
}

}  // namespace

void add_watch(Cli& cli) {
  auto period_ms = std::make_shared<int>(500);
  const Arguments verb =
      cli.add_verb("watch", "Watch incidents, workers, votes, partitions and jobs live", false);
  verb.option("--period-ms", period_ms.get(), "Refresh interval in milliseconds")
      .between(50, 60'000)
      .show_default();
  cli.when_given(verb, [&cli, period_ms] { return run(cli, *period_ms); });
}

}  // namespace hyps::cli
