// The status and the metrics show failed cameras and stopped gateways.
#include <fmt/format.h>
#include <gmock/gmock.h>

#include "common/base/json.hpp"
#include "common/cluster/protocol/version.hpp"
#include "services/hub/api/metrics.hpp"
#include "world.hpp"

namespace hyps::hub {
namespace {

using nlohmann::json;
using testing::HasSubstr;
using testing::Not;

class GatewayHealth : public testing::Test {
 protected:
  void define(const std::string& camera, const std::string& record = "{}") {
    w.request(protocol::PutRecord{1, "camera/" + camera, record});
    w.advance(500);
  }
  void publish(const std::string& topic, const std::string& payload) {
    w.step(ForeignMessage{"hyps/gateway/" + topic, Blob::of(payload)});
    w.advance(500);
  }
  // `problems` is by camera.
  void beat(const std::string& gateway, const std::map<std::string, std::string>& problems,
            json health = {{"api", true}}) {
    health["cameras"] = json::object();
    for (const auto& [name, why] : problems) {
      health["cameras"][name] = {{"state", why.empty() ? "online" : "failed"}, {"problem", why}};
    }
    publish(gateway + "/beat",
            json{{"protocol", protocol::kProtocolVersion}, {"health", health}}.dump());
  }
  // The retained status, so that a change that is not published fails the test.
  json status() {
    w.advance(500);
    const auto last =
        std::find_if(w.published.rbegin(), w.published.rend(),
                     [](const Publish& one) { return one.topic == bus::kClusterStatus; });
    return parse_json(last->payload);
  }
  std::string problem() { return status()["problem"]; }
  [[nodiscard]] std::string metrics() const { return metrics_text(w.state(), {}); }

  World w;
};

TEST_F(GatewayHealth, AFailedCameraIsAProblemUntilItRecoversOrIsRemoved) {
  EXPECT_FALSE(status().contains("cameras"));
  define("door");
  define("yard");
  EXPECT_EQ(status()["cameras"]["starting"], 2);
  beat("pi", {{"door", "wrong password"}, {"yard", ""}, {"undefined", "gone"}});
  EXPECT_EQ(problem(), "camera door: wrong password");
  EXPECT_EQ(status()["cameras"],
            json({{"starting", 0}, {"online", 1}, {"failed", 1}, {"unknown", 0}}));
  EXPECT_THAT(metrics(), HasSubstr("hyps_camera_online{camera=\"door\"} 0\n"));
  EXPECT_THAT(metrics(), HasSubstr("hyps_camera_online{camera=\"yard\"} 1\n"));
  beat("pi", {{"door", ""}, {"yard", "frozen"}});
  EXPECT_EQ(problem(), "camera yard: frozen");
  define("yard", "");
  EXPECT_EQ(problem(), "");
  EXPECT_THAT(metrics(), Not(HasSubstr("yard")));
}

TEST_F(GatewayHealth, AStoppedOrSilentGatewayIsAProblem) {
  define("door");
  for (const bool is_silent : {false, true}) {
    beat("pi", {{"door", ""}});
    EXPECT_EQ(problem(), "");
    is_silent ? w.advance(15'000) : publish("pi/status", "offline");
    EXPECT_THAT(problem(), HasSubstr("gateway pi: offline"));
    EXPECT_THAT(problem(), HasSubstr("camera door: no gateway is reading"));
    EXPECT_THAT(metrics(), HasSubstr("hyps_gateway_online{gateway=\"pi\"} 0\n"));
  }
}

TEST_F(GatewayHealth, AGatewayWhoseCamerasWereTakenOverIsOnlyListed) {
  define("door");
  beat("first", {});
  beat("second", {{"door", ""}}, {{"api", false}});
  publish("second/status", "offline");
  EXPECT_EQ(problem(), "");
  beat("first", {{"door", ""}});
  EXPECT_EQ(status()["gateways"][1], json({{"name", "second"}, {"online", false}}));
  w.advance(25 * 3600 * 1000);
  EXPECT_FALSE(status().contains("gateways"));
  EXPECT_THAT(problem(), HasSubstr("camera door"));
}

TEST_F(GatewayHealth, ARestartedHubWaitsForTheGatewaysBeforeItComplains) {
  define("door");
  w.crash_hub(1000);
  w.start_hub();
  publish("pi/status", "offline");
  EXPECT_EQ(problem(), "");
  w.advance(15'000);
  EXPECT_THAT(problem(), testing::AllOf(HasSubstr("gateway pi"), HasSubstr("camera door")));
}

TEST_F(GatewayHealth, NamesAGatewayOfAnotherProtocol) {
  publish("pi/beat", R"({"id": "pi", "health": {"api": true, "cameras": {}}})");
  EXPECT_EQ(
      problem(),
      fmt::format(
          "gateway pi: its machine speaks protocol 1, and the hub speaks {}; upgrade its machine",
          protocol::kProtocolVersion));
  beat("pi", {});
  EXPECT_EQ(problem(), "");
}

TEST_F(GatewayHealth, ReportsTheFailuresOfAnApi) {
  json counts{{"requests", 9}, {"late", 2}, {"failed", 1}};
  beat("pi", {}, {{"api", true}, {"problem", ""}, {"zmq", counts}});
  EXPECT_EQ(status()["gateways"][0]["zmq"]["last_request_unix_ms"], 0);
  counts["last_request_unix_ms"] = 1'700'000'000'000;
  beat("pi", {}, {{"api", true}, {"problem", "late"}, {"zmq", counts}});
  EXPECT_EQ(problem(), "gateway pi: late");
  EXPECT_EQ(status()["gateways"][0]["zmq"], counts);
  EXPECT_THAT(metrics(), HasSubstr("hyps_zmq_late_replies_total{gateway=\"pi\"} 2\n"));
}

TEST_F(GatewayHealth, ManyFailuresAndMalformedHeartbeatsGiveAShortProblem) {
  std::map<std::string, std::string> problems;
  for (int i = 0; i < 50; ++i) {
    define("camera" + std::to_string(i));
    problems["camera" + std::to_string(i)] = std::to_string(i % 5) + std::string(1000, 'x');
  }
  beat("pi", problems);
  EXPECT_THAT(problem(),
              HasSubstr("cameras camera0, camera10, camera15, camera20, and 6 more: 0x"));
  EXPECT_LT(problem().size(), 1200U);
  const auto with = [](const json& health) {
    return json{{"protocol", protocol::kProtocolVersion}, {"health", health}}.dump();
  };
  for (const std::string& text :
       {std::string(), std::string("[]"), with(7), with({{"api", true}})}) {
    publish("pi/beat", text);
    EXPECT_THAT(problem(), HasSubstr("gateway pi: its heartbeat is malformed")) << text;
  }
}

}  // namespace
}  // namespace hyps::hub
