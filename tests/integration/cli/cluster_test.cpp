// Verbs that talk to a cluster, and `hyps up`, which is one.
#include "common/base/json.hpp"
#include "tests/support/shapes_cluster.hpp"
#include "up.hpp"

namespace hyps::test {
namespace {

using testing::HasSubstr;

class Talking : public ShapesCluster {
 protected:
  void SetUp() override { start_and_deploy(); }

  json parsed(const std::vector<std::string>& words) {
    const Outcome outcome = cluster_.hyps(words);
    EXPECT_EQ(outcome.code, 0) << words[0] << ": " << outcome.errors;
    json reply = parse_json_or_discard(outcome.output);
    EXPECT_FALSE(reply.is_discarded()) << words[0] << ": " << outcome.output;
    return reply;
  }
};

TEST_F(Talking, EveryListIsATableAndJson) {
  expect_still_answering();
  for (const char* what : {"workers", "models", "jobs", "partitions"}) {
    const json reply = parsed({"get", what, "-o", "json"});
    ASSERT_TRUE(reply.contains(what)) << reply;
    EXPECT_FALSE(reply.at(what).empty()) << what;
    const Outcome table = cluster_.hyps({"get", what});
    EXPECT_EQ(table.code, 0) << table.errors;
    EXPECT_EQ(static_cast<std::size_t>(std::count(table.output.begin(), table.output.end(), '\n')),
              reply.at(what).size() + 1)
        << "a head and a line each:\n"
        << table.output;
  }
  EXPECT_EQ(parsed({"get", "status", "-o", "json"}).at("jobs_done"), 1);
  EXPECT_EQ(cluster_.hyps({"watch"}).code, 0) << "one picture when piped";
}

TEST_F(Talking, StatusAndBothSingularAndPluralWork) {
  EXPECT_EQ(parsed({"status", "-o", "json"}).at("workers_online"), 2);
  EXPECT_THAT(cluster_.hyps({"status"}).output, HasSubstr("shapes: ready"));
  EXPECT_EQ(parsed({"get", "worker", "-o", "json"}).at("workers").size(), 2U);
  EXPECT_THAT(cluster_.hyps({"describe", "workers", "w1"}).output, HasSubstr("Worker w1: online"));
  EXPECT_THAT(cluster_.hyps({"describe", "models", "shapes"}).output,
              HasSubstr("Model shapes: ready"));
}

TEST_F(Talking, CheckpointsExplainTheTensorThatIsNotInTheModel) {
  expect_still_answering();
  const Outcome outcome = cluster_.hyps({"get", "checkpoints", "good-0"});
  EXPECT_THAT(outcome.output, HasSubstr("@picture"));
  EXPECT_THAT(outcome.errors, HasSubstr("@picture records the image's size"));
  EXPECT_EQ(cluster_.hyps({"get", "checkpoints", "good-0", "-o", "json"}).errors, "");
}

TEST_F(Talking, OneThingIsDescribedAndAJobHasItsTimeline) {
  expect_still_answering();
  EXPECT_EQ(parsed({"describe", "worker", "w1", "-o", "json"}).at("id"), "w1");
  EXPECT_EQ(parsed({"describe", "model", "shapes", "-o", "json"}).at("state"), "ready");
  EXPECT_EQ(parsed({"describe", "job", "good-0", "-o", "json"}).at("state"), "done");
  const json timeline = parsed({"logs", "good-0", "-o", "json"});
  EXPECT_EQ(timeline.front().at("event"), "accepted");
  EXPECT_EQ(timeline.back().at("event"), "answered");
  EXPECT_THAT(cluster_.hyps({"logs", "good-0"}).output, HasSubstr("stored"));
  const Outcome followed = cluster_.hyps({"logs", "--follow", "good-0"});
  EXPECT_EQ(followed.code, 0) << "a finished job is followed to its end at once";
  EXPECT_EQ(followed.output, cluster_.hyps({"logs", "good-0"}).output);
  EXPECT_EQ(cluster_.hyps({"logs"}).code, 2);
  const std::string svg = (cluster_.folder() / "plan.svg").string();
  EXPECT_EQ(cluster_.hyps({"describe", "model", "shapes", "--svg", svg}).code, 0);
  EXPECT_THAT(text_of(svg), HasSubstr("</svg>"));
  for (const char* kind : {"worker", "model", "job"}) {
    EXPECT_EQ(cluster_.hyps({"describe", kind, "nobody"}).code, 3) << kind;
  }
  EXPECT_EQ(cluster_.hyps({"logs", "nobody"}).code, 3);
}

TEST_F(Talking, InferAnswersEveryPictureInOrder) {
  std::vector<std::string> words{"infer", "-o", "json"};
  for (const Picture& picture : pictures_) {
    words.push_back(source("models/images/" + picture.file).string());
  }
  const json answers = parsed(words);
  ASSERT_EQ(answers.size(), pictures_.size());
  for (std::size_t i = 0; i < answers.size(); ++i) {
    EXPECT_THAT(answers[i].at("image").get<std::string>(), HasSubstr(pictures_[i].file));
    EXPECT_EQ(answers[i].at("top").at(0).at("label"), pictures_[i].label);
  }
  const Outcome piped = cluster_.hyps({"infer", source("models/images/star.jpg").string()});
  EXPECT_EQ(piped.errors, "") << "no progress bars when piped";
  EXPECT_THAT(piped.output, HasSubstr("star"));
}

TEST_F(Talking, InferGoesOnWhenTheHubIsKilledMeanwhile) {
  std::vector<std::string> words{"infer", "-o", "json"};
  for (int i = 0; i < 10; ++i) {
    for (const Picture& picture : pictures_) {
      words.push_back(source("models/images/" + picture.file).string());
    }
  }
  words.insert(words.begin(), {"--broker", "127.0.0.1:" + std::to_string(cluster_.port())});
  const auto output = cluster_.folder() / "answers.json";
  Process infer(hyps_command(cluster_.home(), words), output, cluster_.folder() / "errors");
  client_.wait_query("status", "", [](const json& s) { return s.at("jobs_done") > 5; });
  cluster_.kill("hub");
  cluster_.start("hub");
  EXPECT_EQ(infer.wait_ms(120'000), 0) << text_of(cluster_.folder() / "errors");
  const json answers = parse_json_or_discard(text_of(output));
  ASSERT_EQ(answers.size(), 10 * pictures_.size());
  for (std::size_t i = 0; i < answers.size(); ++i) {
    EXPECT_EQ(answers[i].at("top").at(0).at("label"), pictures_[i % pictures_.size()].label);
  }
}

TEST_F(Talking, ARefusedOrFailedPictureHasItsJobNamed) {
  const auto bad = cluster_.folder() / "text.jpg";
  std::ofstream(bad) << "no picture";
  const Outcome json_form = cluster_.hyps({"infer", bad.string(), "-o", "json"});
  EXPECT_EQ(json_form.code, 1);
  const json answers = parse_json_or_discard(json_form.output);
  ASSERT_EQ(answers.size(), 1U);
  EXPECT_EQ(answers[0].value("job", "").size(), 16U) << answers;
  const Outcome table = cluster_.hyps({"infer", bad.string()});
  EXPECT_THAT(table.output, testing::ContainsRegex("failed +[0-9a-f]{16} "));
}

TEST_F(Talking, AnUnansweredPictureHasItsJobNamed) {
  cluster_.pause("w1");
  cluster_.pause("w2");
  const Outcome table =
      cluster_.hyps({"infer", source("models/images/star.jpg").string(), "--timeout", "1"});
  cluster_.resume("w1");
  cluster_.resume("w2");
  EXPECT_EQ(table.code, 5);
  EXPECT_THAT(table.output, testing::ContainsRegex("unanswered +[0-9a-f]{16} +no result for 1 s"));
}

TEST_F(Talking, AModelThatIsNotThereIsNotFound) {
  const std::string star = source("models/images/star.jpg").string();
  EXPECT_EQ(cluster_.hyps({"infer", star, "--model", "nope"}).code, 3);
  EXPECT_EQ(cluster_.hyps({"get", "partitions", "--model", "nope"}).code, 3);
  EXPECT_EQ(cluster_.hyps({"get", "jobs", "--model", "nope"}).code, 3);
  EXPECT_EQ(cluster_.hyps({"get", "jobs", "--model", "shapes"}).code, 0) << "empty, but there";
}

TEST_F(Talking, WhatIsDescribedHasNoRawJson) {
  expect_still_answering();
  for (const auto& [kind, name] :
       std::vector<std::pair<std::string, std::string>>{{"model", "shapes"}, {"job", "good-0"}}) {
    const std::string text = cluster_.hyps({"describe", kind, name}).output;
    EXPECT_THAT(text, testing::Not(HasSubstr("{"))) << kind;
    EXPECT_THAT(text, testing::Not(HasSubstr("unix_ms"))) << kind;
  }
}

TEST(Login, ThatIsRefusedIsToldAsSuch) {
  Mosquitto broker("allow_anonymous false");
  broker.start();
  const TemporaryFolder home("hyps-login");
  const Outcome outcome = run_program(hyps_command(
      home.path(), {"--broker", "127.0.0.1:" + std::to_string(broker.port()), "get", "models"}));
  EXPECT_EQ(outcome.code, 5);
  EXPECT_THAT(outcome.errors, HasSubstr("refuses this user name or password"));
  EXPECT_THAT(outcome.errors, HasSubstr("HYPS_BROKER_PASSWORD"));
}

// Each worker can hold the whole model.
class Roomy : public ShapesCluster {
 protected:
  Roomy() : ShapesCluster(workers(2, "64M")) {}
};

TEST_F(Roomy, PlansAreTriedOnTheClusterAndLeaveNothingThere) {
  const std::string shapes = source("models/shapes.onnx").string();
  start_and_deploy();
  const Outcome compared =
      cluster_.hyps({"plan", shapes, "--cluster", "--compare", "--measure", "--image",
                     source("models/images/star.jpg").string(), "-o", "json"});
  ASSERT_EQ(compared.code, 0) << compared.errors;
  const json rows = parse_json(compared.output);
  int measured = 0;
  for (const json& row : rows) measured += row.value("measured_ms", 0.0) > 0 ? 1 : 0;
  EXPECT_GE(measured, 9) << rows;
  EXPECT_EQ(client_.query("models").at("models").size(), 1U);
  const Outcome deployed = cluster_.hyps(
      {"deploy", shapes, "--name", "pinned", "--strategy", "device", "--tiers", "w2,w1"});
  ASSERT_EQ(deployed.code, 0) << deployed.errors;
  EXPECT_THAT(deployed.output, HasSubstr("pinned is ready: it is not split;"));
  const json partitions = client_.query("partitions").at("partitions");
  for (const json& partition : partitions) {
    EXPECT_TRUE(partition.at("model") != "pinned" || partition.at("worker") == "w2") << partition;
  }
}

// As API.md shows it.
TEST_F(Talking, AnybodyMayAskInJson) {
  const auto ask = [&](const std::string& query) {
    const Outcome reply =
        run_program({"mosquitto_rr", "-p", std::to_string(cluster_.port()), "-V", "5", "-t",
                     "hyps/query", "-e", "hyps/c/me/reply", "-m", query, "-W", "10"});
    EXPECT_EQ(reply.code, 0) << query << ": " << reply.errors;
    return parse_json_or_discard(reply.output);
  };
  const json workers = ask(R"({"what": "workers"})")["workers"];
  ASSERT_EQ(workers.size(), 2U);
  EXPECT_EQ(workers[0]["id"], "w1");
  EXPECT_EQ(ask(R"({"what": "job", "name": "ghost"})"),
            (json{{"error", "no job is called 'ghost'"}, {"kind", "not found"}}));
}

TEST_F(Talking, WithoutAHubItSaysThatNobodyAnswers) {
  cluster_.kill("hub");
  const Outcome outcome = cluster_.hyps({"get", "models"});
  EXPECT_EQ(outcome.code, 5);
  EXPECT_THAT(outcome.errors, HasSubstr("hub"));
}

TEST_F(Up, IsAClusterThatTheOtherVerbsFindAndThatLeavesNothingRunning) {
  start({"--workers", "2", "--open", "1"});
  for (const pid_t pid : pids()) EXPECT_GT(pid, 0);
  EXPECT_EQ(hyps({"deploy", source("models/shapes.onnx").string()}).code, 0);
  const Outcome answer = hyps({"infer", source("models/images/star.jpg").string()});
  EXPECT_EQ(answer.code, 0) << answer.errors;
  EXPECT_THAT(answer.output, HasSubstr("star"));
  const std::vector<pid_t> children = pids();
  EXPECT_EQ(up_.terminate(), 0);
  EXPECT_TRUE(all_gone(children));
  EXPECT_EQ(hyps({"--broker", "127.0.0.1:1", "get", "models"}).code, 5);
}

TEST_F(Up, CommandsTypedWhileItStartsWaitForIt) {
  begin({"--workers", "2"});
  const Outcome deployed = hyps({"deploy", source("models/shapes.onnx").string()});
  EXPECT_EQ(deployed.code, 0) << deployed.errors;
}

TEST_F(Up, ItsBrokerIsSetUpAsTheDeployedOne) {
  start({"--workers", "1"});
  const auto settings_of = [](const std::filesystem::path& file) {
    std::set<std::string> settings;
    std::ifstream in(file);
    for (std::string line; std::getline(in, line);) {
      const bool own = line.starts_with("listener ") || line.starts_with("user ") ||
                       line.starts_with("http_dir ") || line.starts_with("socket_domain ");
      if (!line.empty() && line[0] != '#' && !own) settings.insert(line);
    }
    return settings;
  };
  EXPECT_EQ(settings_of(home_.path() / "up" / "hyps-mosquitto.conf"),
            settings_of(source("deploy/mosquitto.conf")));
}

TEST_F(Up, RefusesAPortThatIsTaken) {
  Mosquitto stranger;
  stranger.start();
  const Outcome outcome = hyps({"up", "--workers", "1", "--port", std::to_string(stranger.port())});
  EXPECT_EQ(outcome.code, 7);
  EXPECT_THAT(outcome.errors, HasSubstr("is taken by another program: omit --port"));
}

TEST_F(Up, ShowsTheLogOfWhoDoesNotStart) {
  const Outcome passing = hyps({"up", "--workers", "1", "--memory", "1"});
  EXPECT_EQ(passing.code, 4);
  EXPECT_THAT(passing.errors, HasSubstr("w1 does not start (exit code 2); its log ends:"));
  EXPECT_THAT(passing.errors, HasSubstr("1 B is too little"));
  const std::string folder = (home_.path() / "kept").string();
  const Outcome kept = hyps({"up", "--workers", "1", "--memory", "1", "--dir", folder});
  EXPECT_THAT(kept.errors, HasSubstr(folder + "/logs/w1.log"));
}

TEST_F(Up, TakesItsChildrenWithItWhenItIsKilled) {
  start({"--workers", "2"});
  const std::vector<pid_t> children = pids();
  up_.kill();
  EXPECT_TRUE(all_gone(children));
}

TEST_F(Up, StartsTheHubAgainAndItsDataIsStillThere) {
  start({"--workers", "2", "--restart-workers"});
  ASSERT_EQ(hyps({"deploy", source("models/shapes.onnx").string()}).code, 0);
  ::kill(pid_of("hub"), SIGKILL);
  ::kill(pid_of("w1"), SIGKILL);
  const Outcome answer = hyps({"infer", source("models/images/ring.jpg").string()});
  EXPECT_EQ(answer.code, 0) << answer.errors;
  EXPECT_THAT(answer.output, HasSubstr("ring"));
  EXPECT_THAT(text_of(log()), HasSubstr("hub is gone"));
}

TEST_F(Up, ListensOnlyOnTheLoopbackAddressesThatItPrints) {
  start({"--workers", "2"});
  std::istringstream sockets(run_program({"ss", "-Hltnp"}).output);
  int count = 0;
  for (std::string line; std::getline(sockets, line);) {
    for (const pid_t pid : pids()) {
      if (line.find("pid=" + std::to_string(pid) + ",") == std::string::npos) continue;
      std::string address;
      std::istringstream(line) >> address >> address >> address >> address;
      EXPECT_THAT(address, testing::StartsWith("127.0.0.1:"));
      EXPECT_THAT(text_of(log()), HasSubstr(address));
      ++count;
    }
  }
  EXPECT_EQ(count, 3) << "the broker, its port behind the WebSocket proxy, and metrics";
  // The proxy is a child of the broker, so it is found by its port.
  const std::string printed = text_of(log());
  const std::string prefix = "page     http://127.0.0.1:";
  const std::string port =
      std::to_string(std::stoi(printed.substr(printed.find(prefix) + prefix.size())));
  const std::string proxy = run_program({"ss", "-Hltn", "sport = :" + port}).output;
  EXPECT_THAT(proxy, HasSubstr(" 127.0.0.1:" + port));
  EXPECT_EQ(std::ranges::count(proxy, '\n'), 1);
}

TEST_F(Up, KeepsItsStoreOnDiskAndRemovesItAtExit) {
  auto command = hyps_command(home_.path(), {"up", "--workers", "1"});
  command.insert(command.begin() + 1, "--unset=TMPDIR");
  up_ = Process(command, log());
  ASSERT_EQ(hyps({"deploy", source("models/shapes.onnx").string()}).code, 0);
  ASSERT_EQ(up_.terminate(), 0);
  const std::string output = text_of(log());
  const std::size_t at = output.find("/var/tmp/hyps-up-");
  ASSERT_NE(at, std::string::npos) << output;
  EXPECT_FALSE(std::filesystem::exists(output.substr(at, output.find(' ', at) - at)));
}

TEST_F(Up, ARedeploymentChangesKeep) {
  start({"--workers", "2"});
  for (const std::string keep : {"all", "newest", "all"}) {
    const Outcome deployed =
        hyps({"deploy", source("models/shapes.onnx").string(), "--keep", keep});
    EXPECT_EQ(deployed.code, 0);
    EXPECT_EQ(deployed.errors, "");
    EXPECT_THAT(hyps({"get", "models", "-o", "json"}).output, HasSubstr("\"keep\": \"" + keep));
  }
}

TEST_F(Up, ControlCharactersInNamesDoNotReachTheTerminal) {
  start({"--workers", "2"});
  ASSERT_EQ(hyps({"deploy", source("models/shapes.onnx").string()}).code, 0);
  const std::string image = home_.path() / "x\x1b[2J\ny\xff.jpg";
  std::filesystem::copy(source("models/images/star.jpg"), image);
  const std::string job = parse_json(hyps({"infer", image, "-o", "json"}).output).at(0).at("job");
  const std::vector<std::vector<std::string>> commands{
      {"infer", image}, {"get", "jobs"}, {"watch"}, {"describe", "job", job}};
  for (const auto& command : commands) {
    EXPECT_THAT(hyps(command).output, HasSubstr(R"(x\x1b[2J\x0ay)")) << command[0];
  }
  EXPECT_THAT(hyps({"describe", "job", "\x1b[2J"}).errors, HasSubstr(R"(\x1b[2J)"));
}

}  // namespace
}  // namespace hyps::test
