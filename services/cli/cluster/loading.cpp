#include "services/cli/cluster/loading.hpp"

#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <thread>

#include "common/base/printable.hpp"
#include "common/cluster/runtime/process.hpp"
#include "services/cli/output/progress.hpp"

namespace hyps::cli {
namespace {

struct LoadingState {
  std::uint64_t loaded_bytes = 0;
  std::uint64_t total_bytes = 0;
  std::vector<std::string> missing;
};

// A partition counts once each of its replicas is loaded somewhere. Copies may follow later.
LoadingState loading_state(const std::vector<reply::Copy>& routes, const std::string& plan) {
  struct Count {
    int routes = 0;
    int loaded = 0;
    int replicas = 1;
    std::uint64_t bytes = 0;
  };
  std::map<std::string, Count> counts;
  for (const auto& route : routes) {
    if (route.plan != plan) continue;
    Count& count = counts[route.partition];
    count = {count.routes + 1, count.loaded + (route.state == reply::Copy::State::loaded ? 1 : 0),
             route.replicas, static_cast<std::uint64_t>(route.memory_bytes)};
  }
  LoadingState state;
  for (const auto& [name, count] : counts) {
    state.total_bytes += count.bytes;
    if (count.loaded >= std::min(count.replicas, count.routes)) {
      state.loaded_bytes += count.bytes;
    } else {
      state.missing.push_back(name);
    }
  }
  return state;
}

// Whether a worker says that it cannot fetch or load one of them.
bool has_problem(Client& client, const std::vector<std::string>& partitions) {
  const auto reply = reply::list<reply::Worker>(client);
  if (!reply) return false;
  for (const auto& worker : *reply) {
    for (const reply::Problem& problem : worker.problems) {
      if (std::ranges::count(partitions, problem.partition) > 0) return true;
    }
  }
  return false;
}

}  // namespace

void wait_until_loaded(Client& client, const std::string& model, const std::string& plan,
                       std::chrono::steady_clock::time_point deadline) {
  // All missing partitions may be sharing the hub's link and disk.
  constexpr std::uint64_t kSlowestBytesPerSecond = 1'000'000;
  constexpr std::chrono::seconds kPatience{10};
  using Clock = std::chrono::steady_clock;
  LoadingState state;
  {
    Progress progress("loading " + model);
    for (auto changed = Clock::now(); !runtime::stop_requested().load();) {
      const auto reply = reply::list<reply::Copy>(client, model);
      if (!reply) return;
      LoadingState next = loading_state(*reply, plan);
      if (next.missing.empty()) return;
      if (next.missing != state.missing) changed = Clock::now();
      state = std::move(next);
      progress.show(state.loaded_bytes, state.total_bytes);
      const std::chrono::seconds transfer((state.total_bytes - state.loaded_bytes) /
                                          kSlowestBytesPerSecond);
      if (Clock::now() > std::min(deadline, changed + kPatience + transfer)) break;
      if (Clock::now() > changed + std::chrono::seconds(1) && has_problem(client, state.missing))
        break;
      std::this_thread::sleep_for(Milliseconds(50));
    }
  }
  if (state.missing.empty()) return;
  fmt::print(stderr,
             "these partitions are not loaded yet, so the first results may be slow: {}; see `hyps "
             "get workers`\n",
             printable(fmt::format("{}", fmt::join(state.missing, ", "))));
}

}  // namespace hyps::cli
