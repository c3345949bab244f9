// The whole manager on an in-memory bus: fetches a model, plans it, uploads bundles, sets the plan.
#include "services/manager/shell.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <thread>

#include "common/model/onnx/onnx.hpp"
#include "common/plan/partition/partition.hpp"
#include "services/manager/options.hpp"
#include "tests/support/memory_bus.hpp"
#include "tests/unit/manager/world.hpp"
#include "tests/unit/worker/fake_hub.hpp"
#include "tests/unit/worker/small_graph.hpp"

namespace hyps::manager::testing {
namespace {

namespace fs = std::filesystem;
using ::testing::HasSubstr;

class ManagerShell : public ::testing::Test {
 protected:
  void SetUp() override {
    truth_.version = 1;
    truth_.workers = {worker("w1", 1U << 20U)};
  }
  void TearDown() override {
    stopped_ = true;
    if (thread_.joinable()) thread_.join();
  }

  void start(std::uint64_t cache_bytes = 1U << 30U) {
    ShellOptions options;
    options.core.settle = Milliseconds(0);
    options.cache_folder = folder_.path() / "cache";
    options.cache_bytes = cache_bytes;
    options.profiles = folder_.path() / "profiles";
    options.build = build_;
    shell_ = std::make_unique<Shell>(options, bus::make_memory_bus(broker_, "manager"));
    thread_ = std::thread([this] { shell_->run(stopped_); });
    EXPECT_TRUE(hub_.greet<protocol::ServiceHello>().has_value());
    hub_.show(truth_);
  }
  // Skips the reports of phases.
  std::optional<protocol::ModelFailed> next_failure() {
    for (int i = 0; i < 60; ++i) {
      auto failed = hub_.next<protocol::ModelFailed>();
      if (!failed || failed->waits_for != protocol::ModelWait::plan) return failed;
    }
    return std::nullopt;
  }
  fs::path write_model() {
    const fs::path file = folder_.path() / "model.onnx";
    const Status saved = onnx::save(worker::testing::small_graph(), file);
    EXPECT_TRUE(saved.ok()) << saved.error().message;
    return file;
  }
  void deploy(const std::vector<fs::path>& files, const std::string& plan_json = "") {
    protocol::ModelRecord model;
    model.name = ModelName("small");
    model.state = protocol::ModelState::waiting;
    model.spec.plan_json = plan_json;
    for (const fs::path& file : files) model.files.push_back(hub_.add_file(file));
    truth_.models = {model};
  }
  fs::path write_text(const std::string& name, const std::string& text) {
    EXPECT_TRUE(write_file(folder_.path() / name, text).ok());
    return folder_.path() / name;
  }
  std::vector<fs::path> model_files() {
    write_model();
    std::vector<fs::path> files{folder_.path() / "model.onnx"};
    if (fs::exists(folder_.path() / "weights.bin")) files.push_back(folder_.path() / "weights.bin");
    return files;
  }

  TemporaryFolder folder_;
  std::shared_ptr<bus::MemoryBroker> broker_ = bus::make_memory_broker();
  hyps::testing::FakeHub hub_{broker_, {bus::Role::manager, "manager"}};
  protocol::Snapshot truth_;
  Builder build_ = build;
  std::unique_ptr<Shell> shell_;
  std::atomic<bool> stopped_ = false;
  std::thread thread_;
};

TEST_F(ManagerShell, AModelGetsItsPlanAndEveryBundleIsInTheHub) {
  auto files = model_files();
  files.push_back(write_text("labels.txt", "cat\ndog\nbird\n"));
  deploy(files);
  start();
  const auto set = hub_.next<SetPlan>();
  ASSERT_TRUE(set.has_value());
  EXPECT_EQ(set->model.text, "small");
  EXPECT_EQ(set->model_files, truth_.models[0].files);
  const auto plan = partition::plan_from_json(set->plan_json);
  ASSERT_TRUE(plan.ok());
  ASSERT_EQ(set->bundles.size(), plan->partitions.size());
  for (const protocol::BundleRef& bundle : set->bundles) {
    EXPECT_NE(plan->find(bundle.partition), nullptr);
    for (const protocol::FileRef& file : bundle.files) {
      EXPECT_TRUE(hub_.files().contains(file.digest)) << bundle.partition.text << "/" << file.name;
      EXPECT_GT(file.bytes, 0U) << "the hub stores no empty files";
    }
  }
  protocol::ModelRecord& model = truth_.models[0];
  model.plan = plan->id();
  model.plan_json = set->plan_json;
  model.bundles = set->bundles;
  ++truth_.version;
  hub_.show(truth_);
  const auto routes = hub_.next<SetRoutes>();
  ASSERT_TRUE(routes.has_value());
  EXPECT_EQ(routes->routes.size(), plan->partitions.size());
  EXPECT_EQ(routes->problem, "");
}

TEST_F(ManagerShell, TakesTheProfilesThatTheHubHas) {
  truth_.workers.push_back(worker("w2", 1U << 20U));
  deploy(model_files());
  hub_.add_profile("w2", R"({"device": "none"})");
  start();
  ASSERT_TRUE(hub_.next<SetPlan>().has_value()) << "one that says nothing is no obstacle";
  const auto kept = read_file(folder_.path() / "profiles" / "w2.json", 100);
  ASSERT_TRUE(kept.ok());
  EXPECT_EQ(kept->text(), R"({"device": "none"})");
  EXPECT_FALSE(fs::exists(folder_.path() / "profiles" / "w1.json"));
}

TEST_F(ManagerShell, DamagedBundlesAreMadeAgainAsTheyWere) {
  auto files = model_files();
  files.push_back(write_text("labels.txt", "cat\ndog\nbird\n"));
  deploy(files);
  start();
  const auto first = hub_.next<SetPlan>();
  ASSERT_TRUE(first.has_value());
  protocol::ModelRecord& model = truth_.models[0];
  const auto plan = partition::plan_from_json(first->plan_json);
  ASSERT_TRUE(plan.ok());
  model.plan = plan->id();
  model.plan_json = first->plan_json;
  model.bundles = first->bundles;
  // Others than it was planned for; the plan stays nevertheless.
  truth_.workers = {worker("w8", 1U << 12U), worker("w9", 1U << 21U, false)};
  ++truth_.version;
  truth_.damaged = {plan->id()};
  hub_.show(truth_);
  const auto again = hub_.next<SetPlan>();
  ASSERT_TRUE(again.has_value());
  EXPECT_EQ(again->plan_json, first->plan_json);
  ASSERT_EQ(again->bundles.size(), first->bundles.size());
  for (std::size_t i = 0; i < first->bundles.size(); ++i) {
    EXPECT_EQ(again->bundles[i].files, first->bundles[i].files) << "the same bytes";
  }
}

TEST_F(ManagerShell, NothingIsLeftInTheCacheAfterwards) {
  deploy(model_files());
  start();
  ASSERT_TRUE(hub_.next<SetPlan>().has_value());
  EXPECT_FALSE(fs::exists(folder_.path() / "cache" / "work"));
}

TEST_F(ManagerShell, PartitionsMoveWhileACancelledBuilderIsStillBusy) {
  std::atomic<bool> is_blocked = false;
  std::atomic<bool> has_planned_stream = false;
  build_ = [&](const BuildOrder& order, const std::atomic<bool>& /*cancelled*/) {
    (order.wanted_objective == "latency" ? is_blocked : has_planned_stream) = true;
    is_blocked.wait(true);
    return BuildFailure{PrepareFailed::Cause::running, "no better"};
  };
  const auto serve_until = [this](const auto& condition) {
    for (int i = 0; i < 300; ++i) {
      if (condition()) return true;
      (void)hub_.wait<SetPlan>(std::chrono::milliseconds(100));
    }
    return false;
  };
  const auto show = [this](bool is_streaming) {
    ++truth_.version;
    truth_.reports = {{truth_.models.at(0).name, is_streaming}};
    hub_.show(truth_);
  };
  deploy(model_files());
  const partition::Plan plan = chain("small", 2, 1000);
  protocol::ModelRecord& model = truth_.models[0];
  model.plan = plan.id();
  model.plan_json = partition::to_json(plan);
  start();
  model.routes = hub_.next<SetRoutes>().value().routes;
  truth_.workers = {worker("w2", 100), worker("w3", 100)};  // The plan is too large for them.
  show(false);
  EXPECT_TRUE(serve_until([&] { return is_blocked.load(); }));

  show(true);
  truth_.workers.push_back(worker("w4", 1U << 20U));
  show(true);
  std::optional<SetRoutes> moved = hub_.next<SetRoutes>();
  for (int i = 0; i < 10 && moved && !moved->problem.empty(); ++i) moved = hub_.next<SetRoutes>();
  EXPECT_TRUE(moved && moved->problem.empty());
  EXPECT_FALSE(has_planned_stream);
  is_blocked = false;
  is_blocked.notify_all();
  EXPECT_TRUE(serve_until([&] { return has_planned_stream.load(); }));
  stopped_ = true;
  thread_.join();
}

TEST_F(ManagerShell, ABuildThatTakesLongIsReported) {
  std::atomic<bool> is_blocked = true;
  build_ = [&](const BuildOrder& order, const std::atomic<bool>& cancelled) {
    is_blocked.wait(true);
    return build(order, cancelled);
  };
  deploy(model_files());
  start();
  const std::string wanted = "the manager is building the plan";
  std::string problem;
  for (int i = 0; i < 30 && problem != wanted; ++i)
    problem = hub_.next<protocol::ModelFailed>().value_or(protocol::ModelFailed()).problem;
  EXPECT_EQ(problem, wanted);
  is_blocked = false;
  is_blocked.notify_all();
  EXPECT_TRUE(hub_.next<SetPlan>().has_value());
}

class CachedSplitModel : public ManagerShell {
 protected:
  void SetUp() override {
    ManagerShell::SetUp();
    deploy_in_slices(2);
    start();
    ASSERT_TRUE(hub_.next<SetPlan>().has_value());
    model_digest_ = truth_.models[0].files[0].digest;
    cached_ = folder_.path() / "cache" / "work" / "files" / model_digest_.hex();
  }
  void deploy_in_slices(int count) {
    partition::Request request;
    request.model_name = "small";
    request.threshold.value = 1 << 20U;
    request.slices = {{"fc", count}};
    const auto plan = partition::make_plan(onnx::load(write_model()).value(), request);
    deploy(model_files(), partition::to_json(plan.value()));
    ++truth_.version;
  }

  Digest model_digest_;
  fs::path cached_;
};

TEST_F(CachedSplitModel, IsNotFetchedAgain) {
  deploy_in_slices(3);
  hub_.add_file(model_digest_, {});
  hub_.show(truth_);
  EXPECT_EQ(hub_.next<SetPlan>().value().plan_json, truth_.models[0].spec.plan_json);
}

TEST_F(CachedSplitModel, IsDroppedIfItIsDamaged) {
  ASSERT_TRUE(write_file(cached_, std::string(fs::file_size(cached_), 'x')).ok());
  deploy_in_slices(3);
  hub_.show(truth_);
  const auto failed = next_failure().value();
  EXPECT_NE(failed.waits_for, protocol::ModelWait::nothing);
  EXPECT_THAT(failed.problem, HasSubstr("will be fetched again"));
  EXPECT_FALSE(fs::exists(cached_));
}

TEST_F(CachedSplitModel, IsDroppedWithItsModel) {
  ASSERT_TRUE(fs::exists(cached_));
  truth_.models.clear();
  hub_.show(truth_);
  ASSERT_TRUE(hub_.greet<protocol::ServiceHello>().has_value());
  EXPECT_FALSE(fs::exists(cached_));
}

TEST_F(ManagerShell, AFileThatIsNoModelFailsForGood) {
  deploy({write_text("model.onnx", "this is no ONNX file")});
  start();
  const auto failed = next_failure();
  ASSERT_TRUE(failed.has_value());
  EXPECT_EQ(failed->waits_for, protocol::ModelWait::nothing);
  EXPECT_THAT(failed->problem, HasSubstr("model.onnx"));
}

TEST_F(ManagerShell, ABadPreprocessFileFailsForGood) {
  deploy(model_files());
  truth_.models[0].spec.reading = "colour: mauve\n";
  start();
  const auto failed = next_failure();
  ASSERT_TRUE(failed.has_value());
  EXPECT_EQ(failed->waits_for, protocol::ModelWait::nothing);
  EXPECT_THAT(failed->problem, HasSubstr("model.json"));
}

TEST_F(ManagerShell, TooSmallWorkersMakeItWait) {
  truth_.workers = {worker("w1", 100)};
  deploy(model_files());
  start();
  const auto failed = next_failure();
  ASSERT_TRUE(failed.has_value());
  EXPECT_NE(failed->waits_for, protocol::ModelWait::nothing);
  EXPECT_FALSE(failed->problem.empty());
  truth_.workers.push_back(worker("w2", 1U << 20U));
  ++truth_.version;
  hub_.show(truth_);
  EXPECT_TRUE(hub_.next<SetPlan>().has_value());
}

TEST_F(ManagerShell, NobodyInTheSafeZoneMakesItWait) {
  truth_.workers = {worker("w1", 1U << 20U, false)};
  deploy(model_files());
  start();
  const auto failed = next_failure();
  ASSERT_TRUE(failed.has_value());
  EXPECT_NE(failed->waits_for, protocol::ModelWait::nothing);
  EXPECT_THAT(failed->problem, HasSubstr("safe"));
}

TEST_F(ManagerShell, APlanForAnotherModelFailsForGood) {
  deploy(model_files(), partition::to_json(chain("small", 2, 40)));
  start();
  const auto failed = next_failure();
  ASSERT_TRUE(failed.has_value());
  EXPECT_EQ(failed->waits_for, protocol::ModelWait::nothing);
  EXPECT_THAT(failed->problem, HasSubstr("another model"));
}

TEST_F(ManagerShell, APlanMadeByHandIsTaken) {
  auto graph = onnx::load(write_model());
  ASSERT_TRUE(graph.ok());
  partition::Request request;
  request.model_name = "small";
  request.threshold.value = 1 << 20U;
  request.slices = {{"fc", 3}};
  const auto plan = partition::make_plan(*graph, request);
  ASSERT_TRUE(plan.ok()) << plan.error().message;
  deploy(model_files(), partition::to_json(*plan));
  start();
  const auto set = hub_.next<SetPlan>();
  ASSERT_TRUE(set.has_value());
  EXPECT_EQ(set->plan_json, partition::to_json(*plan));
}

TEST_F(ManagerShell, AModelIsPlannedForTheInputsThatCameWithIt) {
  deploy(model_files());
  truth_.models[0].spec.shapes = {{"x", {1, 9, 9, 9}}};
  start();
  const auto failed = next_failure();
  ASSERT_TRUE(failed.has_value());
  EXPECT_EQ(failed->waits_for, protocol::ModelWait::nothing);
  EXPECT_THAT(failed->problem, HasSubstr("is incompatible with 1x9x9x9"));
}

TEST_F(ManagerShell, AModelBeyondTheCacheFailsSayingSo) {
  deploy(model_files());
  start(100);
  const auto failed = next_failure();
  ASSERT_TRUE(failed.has_value());
  EXPECT_THAT(failed->problem, HasSubstr("cache_bytes"));
}

TEST_F(ManagerShell, RubbishOnItsInboxDoesNoHarm) {
  deploy(model_files());
  auto stranger = bus::make_memory_bus(broker_, "stranger");
  Random random(1);
  for (int i = 0; i < 500; ++i) {
    std::string rubbish(random.below(200), '\0');
    for (char& byte : rubbish) byte = static_cast<char>(random.below(256));
    ASSERT_TRUE(
        stranger->publish({.topic = "hyps/m/manager/in", .payload = Blob::of(rubbish)}).ok());
  }
  start();
  EXPECT_TRUE(hub_.next<SetPlan>().has_value());
}

TEST(ManagerOptions, TheSampleLoads) {
  Options options;
  runtime::Schema schema;
  declare(schema, options);
  ASSERT_TRUE(schema.load_yaml(schema.sample(), "sample").ok());
  EXPECT_TRUE(complete(options).ok());
  EXPECT_FALSE(options.cache_dir.empty());
}

}  // namespace
}  // namespace hyps::manager::testing
