// hyps watch: workers, partitions and jobs, live in the terminal.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <cstdio>
#include <memory>
#include <thread>

#include "services/cli/cli.hpp"
#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/output/overview.hpp"
#include "services/cli/output/quit_key.hpp"
#include "services/cli/output/terminal.hpp"

namespace hyps::cli {

namespace {

Result<reply::Overview> ask_overview(Client& client, Milliseconds timeout) {
  HYPS_TRY(auto cluster, reply::ask<reply::Overview>(client, "", timeout));
  // The overview has a few jobs of each state, but the table shows the latest ones.
  HYPS_TRY(cluster.jobs, reply::list<reply::Job>(client, "", timeout));
  return cluster;
}

ScreenSize screen_size() {
  constexpr std::size_t kBelow = 1;  // The last line says how to quit.
  winsize size{};
  if (::ioctl(1, TIOCGWINSZ, &size) != 0 || size.ws_row <= kBelow || size.ws_col == 0)
    return {.rows = ScreenSize().rows - kBelow};
  return {size.ws_row - kBelow, size.ws_col};
}

Result<int> run(const Cli& cli, int period_ms) {
  HYPS_TRY(const auto client, connect_client(cli, Milliseconds(5000)));
  if (::isatty(1) != 1) {  // one picture, for a script or a file
    HYPS_TRY(const auto cluster, ask_overview(*client, reply::kTimeout));
    fmt::print("{}", fmt::join(detailed_tables(cluster), "\n"));
    return kOk;
  }
  const char* key = quit_on_key() ? "q" : "Ctrl-C";
  reply::Overview latest;
  while (true) {
    // The hub may be restarting: say so and go on looking.
    const auto cluster = ask_overview(*client, Milliseconds(3000));
    if (cluster) latest = *cluster;
    const std::string warning =
        cluster ? "" : "The tables below are out of date: " + cluster.error().message;
    const std::string screen = screen_of(latest, warning, screen_size());
    print_unescaped(stdout, "\x1b[H\x1b[J");
    fmt::print("{}Press {} to quit.", screen, key);
    flush_output();
    std::this_thread::sleep_for(Milliseconds(period_ms));
  }
}

}  // namespace

void add_watch(Cli& cli) {
  auto period_ms = std::make_shared<int>(500);
  const Arguments verb =
      cli.add_verb("watch", "Watch workers, incidents and jobs live; q quits", false);
  verb.option("--period-ms", period_ms.get(), "Refresh interval in milliseconds")
      .between(50, 60'000)
      .show_default();
  cli.when_given(verb, [&cli, period_ms] { return run(cli, *period_ms); });
}

}  // namespace hyps::cli
