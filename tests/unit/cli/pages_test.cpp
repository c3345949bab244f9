// The pages of `describe`, the screen of `watch` and the table of `infer`.
#include <gmock/gmock.h>

#include "common/base/text.hpp"
#include "services/cli/output/described.hpp"
#include "services/cli/output/overview.hpp"
#include "services/cli/output/result_printer.hpp"

namespace hyps::cli {
namespace {

reply::Worker sample_worker(int number) {
  reply::Worker worker;
  worker.id = "w" + std::to_string(number);
  worker.online = true;
  worker.zone = "safe";
  worker.isa = "neon";
  worker.memory_bytes = 4U << 20U;
  worker.resident_bytes = 1U << 20U;
  return worker;
}

reply::Overview busy_cluster(int workers) {
  reply::Overview cluster;
  cluster.status.models.emplace_back().name = "shapes";
  for (int i = 1; i <= workers; ++i) {
    cluster.workers.push_back(sample_worker(i));
    reply::Copy& copy = cluster.partitions.emplace_back();
    copy.worker = cluster.workers.back().id;
    copy.partition = "v0" + std::to_string(i);
  }
  cluster.jobs.resize(50);
  cluster.incidents.resize(9, {.text = "w2 crashed " + std::string(60, 'x') + " again"});
  cluster.verdicts.push_back({.job = "j", .differ = {"w3"}});
  return cluster;
}

TEST(Pages, DescribeAWorkerInWordsAndRoundedNumbers) {
  reply::Worker worker = sample_worker(1);
  worker.gflops = 90.42901575936492;
  worker.capabilities = {"picture"};
  worker.assigned = {"net/v01", "net/v02"};
  worker.loaded = {"net/v01"};
  EXPECT_EQ(page_of(worker),
            "Worker w1: online\n\n"
            "zone        safe, so it may see images and results\n"
            "processor   1 core, neon\n"
            "speed       90.4 GFLOP/s\n"
            "memory      1.0 MB of 4.0 MB in use\n"
            "partitions  net/v01, net/v02 (not loaded)\n"
            "tasks       0 in progress, 0 done\n"
            "reputation  0 votes agreed, 0 in a row; 0 wrong results\n");
}

TEST(Pages, SayWhatAJobWaitsForWithinEightyColumns) {
  reply::JobDetails job;
  job.waits_for = {"v01 needs " + std::string(50, 'x') + " and a worker \x1b[2J"};
  const std::string page = page_of(job);
  EXPECT_THAT(page, testing::HasSubstr("waits for   v01 needs"));
  EXPECT_THAT(page, testing::HasSubstr(R"(\x1b[2J)"));
  EXPECT_THAT(split(page, '\n'), testing::Each(testing::SizeIs(testing::Le(80U))));
}

TEST(Watch, ShowsEveryWorkerAndItsPartitionsOnASmallScreen) {
  const std::string screen = screen_of(busy_cluster(4), "", {23, 80});
  EXPECT_LE(std::ranges::count(screen, '\n'), 23) << screen;
  for (const char* row :
       {"w1 +online +1.0 MB of 4.0 MB +0 +v01", "w4 .* v04", "w2 crashed", "DIFFER", "JOB +MODEL"})
    EXPECT_THAT(screen, testing::ContainsRegex(row));
}

TEST(Watch, NeverOverflowsAndKeepsItsWarning) {
  for (const std::size_t rows : {1U, 5U, 23U, 60U}) {
    const std::string screen = screen_of(busy_cluster(64), "out of date", {rows, 130});
    EXPECT_LE(static_cast<std::size_t>(std::ranges::count(screen, '\n')), rows) << screen;
    EXPECT_THAT(screen, testing::StartsWith("out of date\n"));
  }
}

TEST(Watch, ShowsAllColumnsOnALargeScreen) {
  EXPECT_THAT(screen_of(busy_cluster(4), "", {50, 160}), testing::HasSubstr("EPOCH"));
}

TEST(InferTable, KeepsItsColumnsWhileRowsArrive) {
  ResultPrinter printer(false, 0);
  const auto add = [&](const std::string& image, const char* label, int ms) {
    printer.add({{"top", {{{"id", 1}, {"label", label}, {"score", 0.5}}}}},
                {{.job = "the-job", .state = protocol::JobState::done, .latency_ms = ms}, image});
  };
  printer.expect_name(std::string_view("a-longer-name.jpg").size());
  testing::internal::CaptureStdout();
  add("a.jpg", "cat", 9);
  printer.flush();
  add("a-longer-name.jpg", "golden retriever", 1200);
  printer.finish();
  const Texts lines = split(testing::internal::GetCapturedStdout(), '\n');
  ASSERT_EQ(lines.size(), 3U);
  EXPECT_EQ(lines[0].find("ANSWER"), lines[2].find("golden"));
  EXPECT_EQ(lines[0].find("JOB"), lines[1].find("the-job"));
  EXPECT_EQ(lines[0].find("JOB"), lines[2].find("the-job"));
}

}  // namespace
}  // namespace hyps::cli
