// Packed weights in the worker's cache: made at the first opening, used at the next, and never
// trusted.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <fstream>
#include <mutex>
#include <sstream>
#include <thread>

#include "common/base/file.hpp"
#include "common/plan/bundle/write.hpp"
#include "common/plan/partition/partition.hpp"
#include "services/worker/compute_thread.hpp"
#include "services/worker/corruption.hpp"
#include "services/worker/open_cached.hpp"
#include "tests/unit/worker/small_graph.hpp"

namespace hyps::worker::testing {
namespace {

namespace fs = std::filesystem;

class WorkerPacked : public ::testing::Test {
 protected:
  void SetUp() override {
    partition::Request request;
    request.model_name = "small";
    request.threshold.value = 1 << 20U;
    auto plan = partition::make_plan(graph_, request);
    ASSERT_TRUE(plan.ok()) << plan.error().message;
    const auto& part = plan->partitions.at(1);
    ASSERT_TRUE(bundle::write(graph_, *plan, part, {}, folder_.path() / "bundle").ok());
    start();
    load_ = {1, {plan->id(), part.name, partition::to_string(part.kind), 1000, {}, 1}};
    for (const auto& entry : fs::directory_iterator(folder_.path() / "bundle")) {
      const auto content = map_file(entry.path());
      ASSERT_TRUE(content.ok());
      load_.partition.files.push_back(
          {entry.path().filename(), content->size(), digest_of(content->bytes())});
    }
    put_files();
  }
  void start(std::uint64_t limit_bytes = 1U << 20U) {
    cache_ = std::make_unique<BundleCache>(folder_.path() / "cache", limit_bytes);
    ASSERT_TRUE(cache_->open().ok());
  }
  void put_files() {
    for (const auto& file : load_.partition.files) {
      fs::copy_file(folder_.path() / "bundle" / file.name,
                    cache_->files_folder() / file.digest.hex(),
                    fs::copy_options::overwrite_existing);
    }
    EXPECT_TRUE(cache_->keep(load_.partition.files, {{Digest(), {}}}));
  }
  fs::path weights() {
    for (const auto& file : load_.partition.files) {
      if (file.name == "weights.bin") return cache_->files_folder() / file.digest.hex();
    }
    return {};
  }
  [[nodiscard]] std::vector<fs::path> packed() const {
    std::vector<fs::path> found;
    for (const auto& entry : fs::directory_iterator(folder_.path() / "cache" / "packed")) {
      found.push_back(entry.path());
    }
    return found;
  }
  // What it computes, opened anew.
  std::string answer() {
    auto runner = open_cached(load_, *cache_, *engine_, mapped_);
    EXPECT_TRUE(runner.ok()) << (runner.ok() ? "" : runner.error().message);
    if (!runner) return "nothing";
    auto outputs = (*runner)->run({random_input(3).data});
    EXPECT_TRUE(outputs.ok());
    return std::string(outputs->at(0).text());
  }
  static void flip(const fs::path& file, std::streamoff at) {
    std::fstream stream(file, std::ios::in | std::ios::out | std::ios::binary);
    stream.seekg(at);
    const char byte = static_cast<char>(stream.get() ^ 1);
    stream.seekp(at);
    stream.put(byte);
  }

  TemporaryFolder folder_;
  cnn::Graph graph_ = small_graph();
  Load load_;
  std::unique_ptr<BundleCache> cache_;
  std::unique_ptr<engine::Engine> engine_ = engine::make_onednn_engine(1);
  MappedWeights mapped_;
};

TEST_F(WorkerPacked, AreUsedInsteadOfTheBundlesWeightsWhichAreNotEvenChecked) {
  const auto expected = answer();
  ASSERT_EQ(packed().size(), 1U);
  ASSERT_FALSE(weights().empty());
  fs::resize_file(weights(), 0);
  fs::resize_file(weights(), fs::file_size(folder_.path() / "bundle" / "weights.bin"));
  start();  // another life
  EXPECT_EQ(answer(), expected);
}

TEST_F(WorkerPacked, AreMadeAnewWhenDamagedOrCutShort) {
  const auto expected = answer();
  ASSERT_EQ(packed().size(), 1U);
  const auto file = packed().front();
  const auto whole = read_file(file, 1U << 20U);
  ASSERT_TRUE(whole.ok());
  flip(file, static_cast<std::streamoff>(whole->size()) - 3);
  EXPECT_EQ(answer(), expected);
  EXPECT_EQ(*read_file(file, 1U << 20U), *whole) << "not rebuilt";
  fs::resize_file(file, whole->size() / 2);
  EXPECT_EQ(answer(), expected);
  EXPECT_EQ(*read_file(file, 1U << 20U), *whole) << "not rebuilt";
}

TEST_F(WorkerPacked, AreMadeAnewWhenTheyChangeWhileTheyAreUsed) {
  std::mutex mutex;
  std::vector<Event> told;
  std::atomic<int> faults = 0;
  const auto count = [&] {
    const std::lock_guard lock(mutex);
    return told.size();
  };
  ComputeThread thread(engine::make_onednn_engine(1), *cache_, [&](const Event& event) {
    const std::lock_guard lock(mutex);
    std::holds_alternative<WeightsChanged>(event) ? void(++faults) : told.push_back(event);
  });
  const auto compute = [&](TaskId task) {
    const std::size_t before = count();
    thread.add(Compute{1, {{task, {{"x", random_input(3).data}}}}});
    while (count() == before) std::this_thread::yield();
    const std::lock_guard lock(mutex);
    const auto* computed = std::get_if<Computed>(&told.back());
    return computed == nullptr ? "nothing" : std::string(computed->outputs.at(0).data.text());
  };
  thread.add(load_);
  while (count() == 0) std::this_thread::yield();
  const std::string expected = compute(1);
  ASSERT_NE(expected, "nothing");
  const auto file = packed().front();
  for (const std::streamoff at : {4099, 4103, 4107}) flip(file, at);
  EXPECT_EQ(compute(2), expected);
  EXPECT_EQ(faults, 1);
  EXPECT_EQ(answer(), expected);
}

TEST_F(WorkerPacked, AreLoadedAgainWhenABitFlipsInAnIdleWorker) {
  BoundedQueue<Event> events(8);
  const auto next = [&] {
    return events.pop_until(std::chrono::steady_clock::now() + std::chrono::minutes(1)).value();
  };
  const std::string expected = answer();
  ComputeThread thread(
      engine::make_onednn_engine(1), *cache_, [&](const Event& event) { events.push(event); },
      Milliseconds(20));
  thread.add(load_);
  ASSERT_TRUE(std::holds_alternative<Loaded>(next()));
  install_corruption_signals();
  ASSERT_EQ(std::raise(kFirstCorruptionSignal + static_cast<int>(kCorruptibleSteps.size()) - 1), 0);
  EXPECT_EQ(std::get<WeightsChanged>(next()).serial, 1U);
  thread.add(Compute{1, {{1, {{"x", random_input(3).data}}}}});
  EXPECT_EQ(std::get<Computed>(next()).outputs.at(0).data.text(), expected);
}

TEST_F(WorkerPacked, ServeTwoTasksAtATimeWithTheSameBits) {
  BoundedQueue<Event> events(8);
  const auto next = [&] {
    return events.pop_until(std::chrono::steady_clock::now() + std::chrono::minutes(1)).value();
  };
  const std::string expected = answer();
  ComputeThread thread(engine::make_onednn_engine(4), *cache_,
                       [&](const Event& event) { events.push(event); });
  const auto begin = [&](TaskId task) {
    thread.add(Compute{1, {{task, {{"x", random_input(3).data}}}}, {}, task > 0, true});
  };
  thread.add(load_);
  ASSERT_TRUE(std::holds_alternative<Loaded>(next()));
  begin(0);
  for (TaskId task = 1; task < 1200; ++task) {  // Several trials of both ways.
    begin(task);
    if (task % 500 == 25) thread.add(Retain{1, 1U << 20U});
    ASSERT_EQ(std::get<Computed>(next()).outputs.at(0).data.text(), expected);
  }
}

TEST_F(WorkerPacked, OfRottenWeightsAreNotMade) {
  flip(weights(), 5);
  const auto refused = open_cached(load_, *cache_, *engine_, mapped_);
  ASSERT_FALSE(refused.ok());
  EXPECT_EQ(refused.error().kind, ErrorKind::corrupt);
  EXPECT_TRUE(packed().empty());
  put_files();  // fetched again
  EXPECT_NE(answer(), "nothing");
}

TEST_F(WorkerPacked, KeepNobodyFromComputingWhenTheyCannotBeWritten) {
  const auto expected = answer();
  fs::remove_all(folder_.path() / "cache" / "packed");
  EXPECT_EQ(answer(), expected);
}

TEST_F(WorkerPacked, GoFirstWhereTheCacheIsTooSmall) {
  const auto expected = answer();
  start(1);
  EXPECT_FALSE(cache_->keep(load_.partition.files, {{Digest(), {}}}))
      << "assigned ones alone are above it";
  EXPECT_TRUE(packed().empty());
  EXPECT_EQ(answer(), expected) << "used while it is there, deleted or not";
  EXPECT_TRUE(packed().empty());
  EXPECT_TRUE(fs::exists(weights())) << "assigned ones stay";
}

// Two of a group of three tiles, with weights of 300 KB.
class WorkerPackedTiles : public ::testing::Test {
 protected:
  void SetUp() override {
    const cnn::Graph graph = wide_graph();
    partition::Request request;
    request.model_name = "wide";
    request.tiles = {{"conv1", "conv3", 3}};
    const auto plan = partition::make_plan(graph, request);
    ASSERT_TRUE(plan.ok()) << plan.error().message;
    ASSERT_TRUE(cache_.open().ok());
    std::vector<protocol::FileRef> all;
    for (const auto& part : plan->partitions) {
      if (part.kind != partition::Kind::tile || loads_.size() == 2) continue;
      const auto bundle = folder_.path() / part.name.text;
      ASSERT_TRUE(bundle::write(graph, *plan, part, {}, bundle).ok());
      bundles_.push_back(bundle);
      loads_.push_back({loads_.size() + 1, {plan->id(), part.name, "tile", 1000, {}, 1}});
      for (const auto& entry : fs::directory_iterator(bundle)) {
        const auto content = map_file(entry.path());
        loads_.back().partition.files.push_back(
            {entry.path().filename(), content->size(), digest_of(content->bytes())});
        fs::copy_file(entry.path(),
                      cache_.files_folder() / loads_.back().partition.files.back().digest.hex(),
                      fs::copy_options::overwrite_existing);
        all.push_back(loads_.back().partition.files.back());
      }
    }
    ASSERT_EQ(loads_.size(), 2U);
    EXPECT_TRUE(cache_.keep(all, {{Digest(), {}}}));
  }
  static cnn::Graph wide_graph() {
    Random random(3);
    cnn::Graph graph;
    graph.name = "wide";
    graph.inputs = {{"v0", cnn::DType::f32, {1, 32, 24, 24}}};
    graph.outputs = {{"v3", cnn::DType::f32, {}}};
    for (int i = 1; i <= 3; ++i) {
      const std::string number = std::to_string(i);
      graph.weights["w" + number] = random_tensor(random, {64, i == 1 ? 32 : 64, 3, 3});
      graph.nodes.push_back({"Conv",
                             "conv" + number,
                             {"v" + std::to_string(i - 1), "w" + number},
                             {"v" + number},
                             {{"pads", std::vector<std::int64_t>{1, 1, 1, 1}}}});
    }
    EXPECT_TRUE(cnn::infer_shapes(graph).ok());
    return graph;
  }
  static std::vector<Blob> compute(Runner& runner) {
    Random random(4);
    std::vector<Blob> inputs;
    for (const auto& input : runner.inputs())
      inputs.push_back(random_tensor(random, input.shape).data);
    return runner.run(inputs).value();
  }
  // What they compute without a cache.
  std::vector<Blob> expected(std::size_t tile) {
    return compute(**open_bundle(bundles_.at(tile), "tile", *engine_));
  }
  std::unique_ptr<Runner> open(std::size_t tile) {
    auto runner = open_cached(loads_.at(tile), cache_, *engine_, mapped_);
    EXPECT_TRUE(runner.ok()) << (runner.ok() ? "" : runner.error().message);
    return std::move(runner).value();
  }
  [[nodiscard]] std::vector<std::uintmax_t> packed_bytes() const {
    std::vector<std::uintmax_t> bytes;
    for (const auto& entry : fs::directory_iterator(folder_.path() / "cache" / "packed")) {
      bytes.push_back(entry.file_size());
    }
    std::sort(bytes.rbegin(), bytes.rend());
    return bytes;
  }
  // Of large packed files in this process.
  static int mappings() {
    std::ifstream maps("/proc/self/maps");
    int count = 0;
    for (std::string line; std::getline(maps, line);) {
      if (line.find("/cache/packed/") == std::string::npos) continue;
      std::uintptr_t begin = 0;
      std::uintptr_t end = 0;
      char dash = 0;
      std::istringstream(line) >> std::hex >> begin >> dash >> end;
      count += end - begin > kWeights / 2 ? 1 : 0;
    }
    return count;
  }

  static constexpr std::size_t kWeights = std::size_t{4} * 9 * 64 * (32 + 64 + 64);
  TemporaryFolder folder_;
  BundleCache cache_{folder_.path() / "cache", 16U << 20U};
  std::unique_ptr<engine::Engine> engine_ = engine::make_onednn_engine(1);
  std::vector<Load> loads_;
  std::vector<fs::path> bundles_;
  MappedWeights mapped_;
};

TEST_F(WorkerPackedTiles, HaveTheirWeightsOnceOnDiskAndInMemory) {
  for (int life = 0; life < 2; ++life) {
    const auto first = open(0);
    const auto second = open(1);
    EXPECT_EQ(compute(*first), expected(0));
    EXPECT_EQ(compute(*second), expected(1));
    EXPECT_EQ(mappings(), 1);
    EXPECT_GE(second->footprint().shared, kWeights);
    const auto bytes = packed_bytes();
    ASSERT_EQ(bytes.size(), 3U);
    EXPECT_GE(bytes[0], kWeights);
    EXPECT_LE(bytes[1] + bytes[2], 8U << 10U);
  }
  EXPECT_EQ(mappings(), 0);
}

TEST_F(WorkerPackedTiles, AreMadeAnewWhereWhatTheyHaveInCommonIsDamagedOrGone) {
  open(0);
  open(1);
  for (const bool is_gone : {false, true}) {
    for (const auto& entry : fs::directory_iterator(folder_.path() / "cache" / "packed")) {
      if (entry.file_size() < kWeights) continue;
      if (is_gone) {
        fs::remove(entry.path());
      } else {
        std::fstream(entry.path(), std::ios::in | std::ios::out | std::ios::binary)
            .seekp(5000)
            .write("damage", 6);
      }
      break;
    }
    const auto second = open(1);
    const auto first = open(0);
    EXPECT_EQ(compute(*first), expected(0));
    EXPECT_EQ(compute(*second), expected(1));
    EXPECT_EQ(mappings(), 1);
  }
}

}  // namespace
}  // namespace hyps::worker::testing
