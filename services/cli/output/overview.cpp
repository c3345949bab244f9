#include "services/cli/output/overview.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "common/api/replies/story.hpp"
#include "common/base/printable.hpp"
#include "common/base/wrap.hpp"
#include "services/cli/output/lists.hpp"
#include "services/cli/output/table.hpp"

namespace hyps::cli {
namespace {

constexpr ScreenSize kLargeScreen{.rows = 40, .columns = 120};

template <typename Row>
std::vector<Row> first_rows(std::vector<Row> rows, std::size_t count) {
  rows.resize(std::min(rows.size(), count));
  return rows;
}

// Leaves out the lines that rarely change and report no trouble.
std::string brief_status(reply::ClusterStatus status) {
  status.disk_written_bytes_per_day.reset();
  const bool admits_anyone = status.access == "open" || status.access == "anonymous";
  if (!admits_anyone || status.loopback_only) status.access.clear();
  if (std::ranges::all_of(status.gateways, [](const auto& one) { return one.online && !one.zmq; }))
    status.gateways.clear();
  return cli::shown(status);
}

std::string brief_workers(const reply::Overview& cluster) {
  Table table({"WORKER", "STATE", "MEMORY", "DONE", "PARTITIONS"});
  for (const reply::Worker& worker : cluster.workers) {
    Texts held;
    for (const reply::Copy& copy : cluster.partitions) {
      if (copy.worker != worker.id) continue;
      held.push_back((cluster.status.models.size() > 1 ? copy.model + "/" : "") + copy.partition);
    }
    table.add({worker.id, worker_state(worker), memory_text(worker), std::to_string(worker.done),
               worker.problem.empty() ? fmt::to_string(fmt::join(held, " ")) : worker.problem});
  }
  return table.text();
}

std::string brief_jobs(const std::vector<reply::Job>& jobs) {
  Table table({"JOB", "MODEL", "STATE", "MS", "ANSWER"});
  for (const reply::Job& job : jobs) {
    table.add({job.job, job.model, enum_name(job.state),
               job.is_done() ? std::to_string(job.latency_ms.value_or(0)) : "-", answer_text(job)});
  }
  return table.text();
}

std::vector<ScreenPart> brief_parts(const reply::Overview& cluster) {
  constexpr std::size_t kStatusLines = 4;
  constexpr std::size_t kWorkerLines = 9;
  std::vector<ScreenPart> parts{{brief_status(cluster.status), kStatusLines},
                                {brief_workers(cluster), kWorkerLines}};
  if (!cluster.incidents.empty()) parts.push_back({cli::shown(first_rows(cluster.incidents, 2))});
  std::vector<reply::Verdict> disputed = reply::notable_verdicts(cluster.verdicts);
  std::erase_if(disputed, [](const reply::Verdict& one) { return one.differ.empty(); });
  if (!disputed.empty()) parts.push_back({cli::shown(first_rows(disputed, 2))});
  parts.push_back({brief_jobs(first_rows(cluster.jobs, 10))});
  return parts;
}

}  // namespace

std::vector<std::string> detailed_tables(const reply::Overview& cluster) {
  std::vector tables{cli::shown(cluster.status)};
  if (!cluster.incidents.empty()) tables.push_back(cli::shown(first_rows(cluster.incidents, 4)));
  tables.push_back(cli::shown(cluster.workers));
  if (!cluster.verdicts.empty())
    tables.push_back(cli::shown(reply::notable_verdicts(cluster.verdicts)));
  tables.push_back(cli::shown(cluster.partitions));
  tables.push_back(cli::shown(first_rows(cluster.jobs, 10)));
  return tables;
}

std::string screen_of(const reply::Overview& cluster, const std::string& warning,
                      const ScreenSize& size) {
  std::vector<ScreenPart> parts;
  if (size.rows < kLargeScreen.rows || size.columns < kLargeScreen.columns) {
    parts = brief_parts(cluster);
  } else {
    for (std::string& table : detailed_tables(cluster)) parts.push_back({std::move(table)});
  }
  if (!warning.empty())
    parts.insert(parts.begin(), {wrapped("", printable(warning), size.columns), size.rows});
  return fitted(parts, size);
}

}  // namespace hyps::cli
