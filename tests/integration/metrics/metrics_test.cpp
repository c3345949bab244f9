// /metrics of a real hub, read by curl and by Debian's Prometheus, which runs every query of the
// dashboard and evaluates the alerts.
#include "common/base/json.hpp"
#include "common/cluster/http/server.hpp"
#include "tests/support/shapes_cluster.hpp"

namespace hyps::test {
namespace {

using testing::HasSubstr;

std::string replaced(std::string text, const std::string& old, const std::string& with) {
  for (std::size_t at = 0; (at = text.find(old, at)) != std::string::npos; at += with.size()) {
    text.replace(at, old.size(), with);
  }
  return text;
}

bool is_there(const std::string& program) {
  return run_program({"sh", "-c", "command -v " + program}).code == 0;
}

std::string get(int port, const std::string& path, std::vector<std::string> more = {}) {
  more.insert(more.begin(), {"curl", "--silent"});
  more.push_back("http://127.0.0.1:" + std::to_string(port) + path);
  return run_program(more).output;
}

class Measured : public ShapesCluster {
 protected:
  Measured() { cluster_.set("hub", "metrics_port=" + std::to_string(port_)); }
  // Until it is there; the last one seen.
  [[nodiscard]] std::string get_until(const std::string& wanted) const {
    std::string text;
    for (int waited = 0; waited < 100; ++waited) {
      text = get(port_, "/metrics");
      if (text.find(wanted) != std::string::npos) break;
      std::this_thread::sleep_for(std::chrono::milliseconds(200));
    }
    return text;
  }

  const int port_ = free_port().value();
};

TEST_F(Measured, AHubAnswersScrapersAndProbes) {
  start_and_deploy();
  expect_still_answering();
  EXPECT_THAT(get_until("\nhyps_jobs_answered_total{model=\"shapes\"} 1\n"),
              HasSubstr("\nhyps_jobs_answered_total{model=\"shapes\"} 1\n"));
  EXPECT_EQ(get(port_, "/healthz"), "ok\n");
  EXPECT_EQ(get(port_, "/readyz"), "ok\n");
  cluster_.kill("hub");
  cluster_.start("hub");
  EXPECT_THAT(get_until("\nhyps_jobs_answered_total{model=\"shapes\"} 0\n"),
              HasSubstr("\nhyps_jobs_answered_total{model=\"shapes\"} 0\n"));
  EXPECT_EQ(cluster_.terminate("hub"), 0);
}

TEST_F(Measured, AHubWhosePortIsTakenWorksAndWaitsForIt) {
  auto stranger = http::Server::listen("127.0.0.1", port_, [](const std::string&) {
    return http::Reply{200, "somebody else\n"};
  });
  ASSERT_TRUE(stranger.ok()) << stranger.error().message;
  start_and_deploy();
  expect_still_answering();
  EXPECT_EQ(get(port_, "/metrics"), "somebody else\n");
  EXPECT_THAT(cluster_.log("hub"), HasSubstr("metrics.not_served"));
  stranger->reset();
  EXPECT_THAT(get_until("hyps_build_info"), HasSubstr("hyps_build_info"));
}

// Of a real Prometheus with the shipped settings, but for the hub's address and the pace.
class Prometheus {
 public:
  explicit Prometheus(int hub_port) {
    for (const char* file : {"prometheus.yaml", "alerts.yaml"}) {
      std::string text = text_of(source("deploy/grafana") / file);
      text = replaced(text, "hub:9184", "127.0.0.1:" + std::to_string(hub_port));
      std::ofstream(folder_.path() / file) << replaced(text, "interval: 15s", "interval: 1s");
    }
    std::filesystem::create_directory(folder_.path() / "metrics");
    std::ofstream(folder_.path() / "metrics/key") << "an open cluster ignores this key";
    process_ =
        Process({"prometheus", "--config.file", (folder_.path() / "prometheus.yaml").string(),
                 "--storage.tsdb.path", (folder_.path() / "data").string(), "--web.listen-address",
                 "127.0.0.1:" + std::to_string(port_)},
                folder_.path() / "log");
  }
  [[nodiscard]] json ask(const std::string& path, const std::vector<std::string>& more = {}) const {
    return parse_json_or_discard(get(port_, "/api/v1/" + path, more));
  }
  [[nodiscard]] json query(const std::string& expression) const {
    return ask("query", {"--data-urlencode", "query=" + expression});
  }
  [[nodiscard]] std::string log() const { return text_of(folder_.path() / "log"); }

 private:
  TemporaryFolder folder_{"hyps-prometheus"};
  int port_ = free_port().value();
  Process process_;
};

std::vector<std::string> dashboard_queries() {
  const json dashboard = parse_json(text_of(source("deploy/grafana/dashboard.json")));
  std::vector<std::string> queries;
  for (const json& panel : dashboard.at("panels")) {
    for (const json& target : panel.at("targets")) {
      queries.push_back(replaced(target.at("expr"), "$__rate_interval", "10s"));
    }
  }
  return queries;
}

TEST_F(Measured, PrometheusRunsEveryQueryOfTheDashboard) {
  if (!is_there("prometheus")) GTEST_SKIP() << "no prometheus here: deploy/install.sh test";
  start_and_deploy();
  const Prometheus prometheus(port_);
  std::vector<std::string> left = dashboard_queries();
  ASSERT_GT(left.size(), 20U);
  json reply;
  for (int tries = 0; tries < 60 && !left.empty(); ++tries) {
    expect_still_answering();
    std::erase_if(left, [&](const std::string& query) {
      reply = prometheus.query(query);
      const bool is_filter = query.ends_with("> 0");  // there may be nothing to tell
      return reply.is_object() && reply.value("status", "") == "success" &&
             (is_filter || !reply.at("data").at("result").empty());
    });
    std::this_thread::sleep_for(std::chrono::milliseconds(500));
  }
  EXPECT_THAT(left, testing::IsEmpty()) << reply << "\n" << prometheus.log();

  const json groups = prometheus.ask("rules").at("data").at("groups");
  ASSERT_EQ(groups.size(), 1U);
  for (const json& rule : groups.at(0).at("rules")) EXPECT_EQ(rule.at("health"), "ok") << rule;
}

TEST(Alerts, FireWhenTheyShould) {
  if (!is_there("promtool")) GTEST_SKIP() << "no promtool here: deploy/install.sh test";
  const Outcome checked = run_program({"promtool", "check", "config", "--syntax-only",
                                       source("deploy/grafana/prometheus.yaml").string()});
  EXPECT_EQ(checked.code, 0) << checked.output << checked.errors;
  const Outcome tested = run_program(
      {"promtool", "test", "rules", source("tests/integration/metrics/alerts.yaml").string()});
  EXPECT_EQ(tested.code, 0) << tested.output << tested.errors;
}

}  // namespace
}  // namespace hyps::test
