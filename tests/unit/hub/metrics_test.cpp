// What Prometheus is told, and that deploy/grafana/README.md lists all of it.
#include "services/hub/api/metrics.hpp"

#include <gmock/gmock.h>

#include <map>
#include <set>
#include <sstream>

#include "common/base/file.hpp"
#include "common/cluster/protocol/board.hpp"
#include "tests/support/paths/paths.hpp"
#include "world.hpp"

namespace hyps::hub {
namespace {

using testing::HasSubstr;

class Metrics : public testing::Test {
 protected:
  void SetUp() override {
    w.add_worker("w1", true);
    w.add_worker("w2", false);
    w.deploy();
    w.beat();
    w.run_dry();
  }
  [[nodiscard]] std::string text() const { return metrics_text(w.state(), {1000, 2000, 3}); }
  // Of the line that begins so.
  [[nodiscard]] double value(const std::string& sample) const {
    std::istringstream lines(text());
    for (std::string line; std::getline(lines, line);) {
      if (line.starts_with(sample + " ")) return std::stod(line.substr(sample.size() + 1));
    }
    ADD_FAILURE() << "there is no " << sample;
    return -1;
  }

  World w;
};

// A row a metric, as the table has them: name, type, label, meaning.
std::string table_of(const std::string& metrics) {
  std::map<std::string, std::string> labels;
  std::istringstream all(metrics);
  for (std::string line; std::getline(all, line);) {
    const std::size_t brace = line.find('{');
    if (line.starts_with('#') || brace == std::string::npos) continue;
    const std::string label = line.substr(brace + 1, line.find('=') - brace - 1);
    labels[line.substr(0, line.find("_bucket{") == std::string::npos ? brace : brace - 7)] = label;
  }
  std::string table;
  std::string help;
  std::istringstream heads(metrics);
  for (std::string line; std::getline(heads, line);) {
    std::istringstream words(line);
    std::string hash;
    std::string kind;
    std::string name;
    words >> hash >> kind >> name;
    if (hash != "#") continue;
    std::string rest = line.substr(hash.size() + kind.size() + name.size() + 3);
    if (kind == "HELP") help = rest;
    if (kind == "TYPE") {
      table += "| `" + name + "` | " + rest + " | " + labels[name] + " | " + help + " |\n";
    }
  }
  return table;
}

TEST_F(Metrics, AreListedForPeople) {
  w.request(protocol::PutRecord{1, "camera/door", "{}"});
  w.request(protocol::PutRecord{2, "accelerator/coral",
                                R"({"name": "coral", "address": "zmq://pc:1", "model": "net"})"});
  w.step(ForeignMessage{"hyps/gateway/pi/beat",
                        heartbeat_with({{"zmq", {{"requests", 0}, {"late", 0}, {"failed", 0}}}})});
  w.advance(500);
  const std::string table = table_of(text());
  const auto readme = read_file(test::source_dir() / "deploy/grafana/README.md", 1U << 20U);
  ASSERT_TRUE(readme.ok());
  EXPECT_THAT(std::string(readme->text()), HasSubstr(table)) << "it should be:\n" << table;
}

TEST_F(Metrics, AreNamedAsPrometheusWantsThem) {
  std::set<std::string> names;
  std::istringstream lines(text());
  for (std::string line; std::getline(lines, line);) {
    if (!line.starts_with("# TYPE ")) continue;
    const std::string name = line.substr(7, line.find(' ', 7) - 7);
    EXPECT_TRUE(name.starts_with("hyps_")) << name;
    EXPECT_EQ(name.ends_with("_total"), line.ends_with(" counter")) << line;
    EXPECT_TRUE(names.insert(name).second) << name << " is there twice";
  }
  EXPECT_GT(names.size(), 40U);
}

TEST_F(Metrics, CountWhatBecomesOfJobs) {
  w.infer("job1");
  w.infer("job2");
  EXPECT_EQ(value("hyps_jobs_waiting{model=\"net\"}") + value("hyps_jobs_running{model=\"net\"}"),
            2);
  w.settle();
  EXPECT_EQ(value("hyps_jobs_accepted_total{model=\"net\"}"), 2);
  EXPECT_EQ(value("hyps_jobs_answered_total{model=\"net\"}"), 2);
  EXPECT_EQ(value("hyps_job_latency_seconds_count{model=\"net\"}"), 2);
  EXPECT_EQ(value("hyps_job_latency_seconds_bucket{model=\"net\",le=\"+Inf\"}"), 2);
  const auto partitions = static_cast<double>(w.plan.partitions.size());
  EXPECT_EQ(value("hyps_partitions_computed_total{model=\"net\"}"), 2 * partitions);
  EXPECT_EQ(value("hyps_model_partitions{model=\"net\"}"), partitions);
  EXPECT_EQ(value("hyps_worker_tasks_done_total{worker=\"w1\"}") +
                value("hyps_worker_tasks_done_total{worker=\"w2\"}"),
            2 * partitions);
  EXPECT_GE(value("hyps_checkpoints_total"), 2 * partitions);
  EXPECT_GT(value("hyps_checkpoint_bytes_total"), 0);
  w.infer("job3", "");
  w.run_dry();
  EXPECT_EQ(value("hyps_jobs_refused_total"), 1);
  for (const char* job : {"job1", "job2"}) EXPECT_EQ(text().find(job), std::string::npos);
}

TEST_F(Metrics, CountWhatIsTakenBackFromTheDead) {
  w.infer("job1");
  while (w.state().workers.at(WorkerId("w1")).credits.empty()) ASSERT_TRUE(w.deliver_next());
  w.kill_worker("w1");
  w.run_dry();
  EXPECT_EQ(value("hyps_worker_online{worker=\"w1\"}"), 0);
  EXPECT_EQ(value("hyps_worker_online{worker=\"w2\"}"), 1);
  EXPECT_EQ(value("hyps_partitions_recovered_total{model=\"net\"}"), 1);
  EXPECT_EQ(value("hyps_suspects"), 1);
  w.start_worker("w1");
  w.settle();
  EXPECT_EQ(value("hyps_suspects"), 0);
  EXPECT_EQ(value("hyps_jobs_answered_total{model=\"net\"}"), 1);
}

TEST_F(Metrics, TellOfTheHubItself) {
  EXPECT_EQ(value("hyps_bus_received_bytes_total"), 1000);
  EXPECT_EQ(value("hyps_bus_sent_bytes_total"), 2000);
  EXPECT_EQ(value("hyps_hub_events_waiting"), 3);
  EXPECT_EQ(value("hyps_hub_accepting"), 1);
  EXPECT_EQ(value("hyps_hub_start_time_seconds"), 1'700'000'000);
}

TEST_F(Metrics, ShowAPisUnderVoltageAndThrottling) {
  protocol::Heartbeat heartbeat;
  heartbeat.incarnation = w.state().workers.at(WorkerId("w1")).info.incarnation;
  heartbeat.problems = {protocol::kUnderVoltage, {protocol::ProblemCode::other, "something else"}};
  w.from_worker("w1", heartbeat);
  EXPECT_EQ(value("hyps_worker_under_voltage{worker=\"w1\"}"), 1);
  EXPECT_EQ(value("hyps_worker_under_voltage{worker=\"w2\"}"), 0);
  EXPECT_EQ(value("hyps_worker_thermal_throttling{worker=\"w1\"}"), 0);
  heartbeat.problems = {protocol::kThermalThrottling};
  heartbeat.problem = protocol::kThermalThrottling.message;
  w.from_worker("w1", heartbeat);
  EXPECT_EQ(value("hyps_worker_thermal_throttling{worker=\"w1\"}"), 1);
  EXPECT_EQ(w.query("worker", "w1")["problem"], protocol::kThermalThrottling.message);
}

TEST(Latencies, AreInTheBucketThatTheyFit) {
  Latencies latencies;
  for (const std::int64_t ms : {0, 5, 6, 60'000, 60'001}) latencies.add(ms);
  EXPECT_EQ(latencies.counts().front(), 2U);
  EXPECT_EQ(latencies.counts()[1], 1U);
  EXPECT_EQ(latencies.counts()[latencies.counts().size() - 2], 1U);
  EXPECT_EQ(latencies.counts().back(), 1U);
  EXPECT_EQ(latencies.sum_ms(), 120'012);
}

TEST_F(Metrics, ProbesAreToldWhetherItLivesAndTakesJobs) {
  const auto reply = [&](const std::string& path) { return reply_to(w.state(), {}, path); };
  EXPECT_EQ(reply("/metrics").text, metrics_text(w.state(), {}));
  EXPECT_EQ(reply("/healthz").status, 200);
  EXPECT_EQ(reply("/readyz").status, 200);
  EXPECT_EQ(reply("/").status, 404);
  w.step(DiskFree{1, 1 << 30});
  EXPECT_EQ(reply("/readyz").status, 503);
  EXPECT_THAT(reply("/readyz").text, HasSubstr("disk full"));
  EXPECT_EQ(reply("/healthz").status, 200);
  w.step(DiskFree{1LL << 40, 1LL << 40});
  w.step(BusDisconnected{});
  EXPECT_EQ(reply("/readyz").text, "not connected to the broker\n");
}

}  // namespace
}  // namespace hyps::hub
