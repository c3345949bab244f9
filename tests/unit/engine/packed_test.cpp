// Packed weights in a file: the same bits as without, nothing of the graph read, damage noticed.
#include <gmock/gmock.h>

#include <fstream>
#include <limits>

#include "common/base/file.hpp"
#include "common/base/half.hpp"
#include "common/model/cnn/round_weights.hpp"
#include "common/model/engine/packed_file.hpp"
#include "graphs.hpp"

namespace hyps::engine::test {
namespace {

namespace fs = std::filesystem;

// Everything that makes constants: scaled and plain convolutions, groups, deconvolution, a norm by
// itself, products either way round, slopes, a repeated operand, an operator's reference.
Net net_of_all_constants(std::uint64_t seed) {
  Net net(seed);
  auto x =
      net.add("Relu", {net.norm(net.conv(net.input({1, 3, 12, 12}), {64, 3, 3, 3}, kSame), 64)});
  x = net.add("PRelu",
              {net.conv(x, {64, 8, 3, 3}, {{"pads", Ints{1, 1, 1, 1}}, {"group", std::int64_t{8}}}),
               net.weight({64, 1, 1})});
  x = net.add("Mul", {x, net.weight({1, 64, 1, 1})});
  x = net.norm(net.conv(x, {64, 64, 3, 3}, kSame), 64);
  x = net.add("Mul", {x, net.weight({1, 64, 1, 1})});
  x = net.add("ConvTranspose", {x, net.weight({64, 16, 2, 2})}, {{"strides", Ints{2, 2}}});
  x = net.add("Flatten", {x});
  x = net.add("Gemm", {x, net.weight({9216, 40}), net.weight({40})});
  x = net.add("Gemm", {x, net.weight({70, 40}), net.weight({70})},
              {{"transB", std::int64_t{1}}, {"alpha", 0.5F}});
  x = net.add("Pow", {x, net.constant(cnn::Tensor::floats({1, 1}, {3}))});
  net.output(x);
  return net;
}

cnn::Graph without_values(cnn::Graph graph) {
  for (auto& [name, weight] : graph.weights) {
    if (weight.type != cnn::DType::f32) continue;
    std::vector<float> none(weight.data.size() / sizeof(float),
                            std::numeric_limits<float>::quiet_NaN());
    weight.data = Blob::of(std::move(none));
  }
  return graph;
}

class PackedWeights : public ::testing::Test {
 protected:
  Packing to_file() { return {folder_.path() / "packed", key_, {}}; }
  Packing from_file() {
    auto file = PackedFile::open(folder_.path() / "packed", key_);
    EXPECT_TRUE(file.ok()) << (file.ok() ? "" : file.error().message);
    return {{}, {}, std::make_shared<PackedFile>(*file)};
  }
  std::vector<cnn::Tensor> run(const cnn::Graph& graph, const Packing& packing,
                               const std::vector<cnn::Tensor>& inputs) {
    auto executable = engine_->compile(graph, packing);
    EXPECT_TRUE(executable.ok()) << (executable.ok() ? "" : executable.error().message);
    auto outputs = (*executable)->run(inputs);
    EXPECT_TRUE(outputs.ok());
    return *outputs;
  }
  TemporaryFolder folder_;
  const Digest key_ = digest_of("what was packed");
  std::unique_ptr<Engine> engine_ = make_onednn_engine(2);
};

TEST_F(PackedWeights, GiveTheSameBitsAndTheGraphsOwnAreNotRead) {
  auto net = net_of_all_constants(1);
  const auto graph = *net.graph();
  const auto inputs = net.inputs();
  const auto expected = run(graph, {}, inputs);
  EXPECT_EQ(run(graph, to_file(), inputs)[0].data, expected[0].data);
  EXPECT_EQ(run(without_values(graph), from_file(), inputs)[0].data, expected[0].data);
  EXPECT_EQ(std::distance(fs::directory_iterator(folder_.path()), {}), 1) << "nothing else is left";
}

TEST_F(PackedWeights, OutliveTheirFile) {
  auto net = net_of_all_constants(1);
  const auto graph = *net.graph();
  const auto inputs = net.inputs();
  auto executable = engine_->compile(graph, to_file());
  ASSERT_TRUE(executable.ok());
  fs::remove(folder_.path() / "packed");
  EXPECT_EQ((*(*executable)->run(inputs))[0].data, run(graph, {}, inputs)[0].data);
}

TEST_F(PackedWeights, OfAnotherGraphAreNoticed) {
  auto net = net_of_all_constants(1);
  ASSERT_TRUE(engine_->compile(*net.graph(), to_file()).ok());
  const auto packing = from_file();
  for (const cnn::Shape& weights : {cnn::Shape{64, 3, 3, 3}, {3, 3, 1, 1}}) {
    Net other(2);
    other.output(other.conv(other.input({1, 3, 12, 12}), weights));
    const auto refused = engine_->compile(*other.graph(), packing);
    ASSERT_FALSE(refused.ok());
    EXPECT_EQ(refused.error().kind, ErrorKind::corrupt);
  }
}

TEST_F(PackedWeights, AFolderThatCannotBeWrittenIsAnErrorOfItsOwn) {
  auto net = net_of_all_constants(1);
  const auto refused = engine_->compile(*net.graph(), {folder_.path() / "no" / "folder", key_, {}});
  ASSERT_FALSE(refused.ok());
  EXPECT_EQ(refused.error().kind, ErrorKind::io);
}

// How much of the file is in this process's memory: "Rss:" of its mapping.
std::size_t resident_bytes_of(const fs::path& file) {
  std::ifstream maps("/proc/self/smaps");
  std::size_t bytes = 0;
  bool inside = false;
  for (std::string line; std::getline(maps, line);) {
    if (line.find('-') < line.find(' ')) inside = line.ends_with(file.string());
    if (inside && line.starts_with("Rss:")) bytes += std::stoul(line.substr(4)) * 1024;
  }
  return bytes;
}

// Layers of 256 KB each.
Net wide_net(std::uint64_t seed) {
  Net net(seed);
  auto x = net.input({1, 256});
  for (int i = 0; i < 16; ++i) {
    x = net.add("Gemm", {x, net.weight({256, 256})}, {{"transB", std::int64_t{1}}});
  }
  net.output(x);
  return net;
}

TEST_F(PackedWeights, ThatDoNotStayAreGivenBackAndTheBitsAreTheSame) {
  auto net = wide_net(3);
  const auto graph = *net.graph();
  const auto inputs = net.inputs();
  const auto expected = run(graph, {}, inputs);
  auto executable = *engine_->compile(graph, to_file());
  const auto footprint = executable->footprint();
  EXPECT_EQ(footprint.streamable, footprint.weights);
  EXPECT_GE(footprint.weights, 16U * 256 * 256 * 4);
  EXPECT_LE(footprint.window, 2U * 256 * 256 * 4) << "of two threads";
  const auto file = folder_.path() / "packed";
  for (const std::size_t kept : {std::size_t{0}, footprint.weights / 2, footprint.weights}) {
    executable->keep_weights(kept);
    for (int i = 0; i < 3; ++i) {
      executable->prefetch();
      EXPECT_EQ((*executable->run(inputs))[0].data, expected[0].data);
    }
    // Each has a bit of a page of its own, and the kernel maps neighbours of what is touched.
    const std::size_t neighbours = 256U << 10U;
    EXPECT_LE(resident_bytes_of(file), kept + neighbours);
    EXPECT_GE(resident_bytes_of(file) + neighbours, kept);
  }
  executable->keep_weights(0);
  EXPECT_LE(resident_bytes_of(file), 256U << 10U) << "given back at once";
}

// Of layers that images of a batch do one by one, and of those that they do together.
TEST_F(PackedWeights, AreGivenBackByABatchToo) {
  Net net(4);
  auto x = net.input({1, 256, 2, 2});
  for (int i = 0; i < 6; ++i) x = net.conv(x, {256, 256, 1, 1});
  x = net.add("GlobalAveragePool", {x});
  x = net.add("Flatten", {x});
  for (int i = 0; i < 6; ++i) {
    x = net.add("Gemm", {x, net.weight({256, 256})}, {{"transB", std::int64_t{1}}});
  }
  net.output(x);
  const auto graph = *net.graph();
  const std::vector batch{net.inputs(), net.inputs(), net.inputs()};
  auto executable = *engine_->compile(graph, to_file());
  ASSERT_TRUE(executable->gains_from_batches());
  executable->keep_weights(0);
  for (int i = 0; i < 2; ++i) {
    executable->prefetch();
    const auto outputs = executable->run_many(batch);
    ASSERT_TRUE(outputs.ok());
    for (std::size_t image = 0; image < batch.size(); ++image) {
      EXPECT_EQ((*outputs)[image][0].data, run(graph, {}, batch[image])[0].data);
    }
    EXPECT_LE(resident_bytes_of(folder_.path() / "packed"), 256U << 10U);
  }
}

// A disk that gives other bits than it was given: a run either has not read them, or says so.
TEST_F(PackedWeights, ThatChangeOnTheDiskGiveNoAnswer) {
  Net net(4);
  auto x = net.input({1, 64, 2, 2});
  for (int i = 0; i < 3; ++i) x = net.conv(x, {64, 64, 1, 1});
  net.output(x);
  const auto graph = *net.graph();
  const auto inputs = net.inputs();
  for (const std::size_t kept : {std::size_t{0}, std::size_t{1} << 20U}) {
    auto executable = *engine_->compile(graph, to_file());
    executable->keep_weights(kept);
    const auto right = executable->run(inputs);
    ASSERT_TRUE(right.ok());
    const auto path = folder_.path() / "packed";
    std::string bytes(read_file(path, 1U << 20U)->text());
    bytes[bytes.size() / 2] ^= 64;
    {
      std::fstream file(path, std::ios::in | std::ios::out | std::ios::binary);
      file.write(bytes.data(), static_cast<std::streamsize>(bytes.size()));
    }
    const auto changed = executable->run(inputs);
    if (changed.ok()) {
      EXPECT_EQ((*changed)[0].data, (*right)[0].data);
    } else {
      EXPECT_EQ(changed.error().kind, ErrorKind::corrupt);
    }
  }
}

// Convolutions of all kinds and products, with weights of 256 KB and more that are halves; one more
// is no half, and one is read by two layers and by an addition.
cnn::Graph net_of_halves(Net& net) {
  auto x = net.input({1, 128, 8, 8});
  for (int i = 0; i < 3; ++i) x = net.conv(x, {128, 128, 3, 3}, kSame);
  x = net.conv(x, {512, 128, 1, 1}, {{"strides", Ints{2, 2}}});
  x = net.conv(x, {128, 512, 1, 1});
  const auto shared = net.weight({256, 256});
  x = net.add("Flatten", {net.add("MaxPool", {x}, {{"kernel_shape", Ints{2, 2}}})});
  x = net.add("Gemm", {x, net.weight({256, 1152})}, {{"transB", std::int64_t{1}}});
  for (int i = 0; i < 2; ++i) x = net.add("Gemm", {x, shared}, {{"transB", std::int64_t{1}}});
  x = net.add("Add", {x, shared});
  net.output(net.add("ReduceMean", {x}, {{"axes", Ints{0}}}));
  cnn::Graph graph = net.graph().value();
  EXPECT_TRUE(cnn::round_weights(graph).ok());
  std::vector<float> halves;  // this one is no factor alone
  for (const float value : graph.weights.at(shared).f32()) halves.push_back(nearest_half(value));
  graph.weights[shared] = cnn::Tensor::floats({256, 256}, std::move(halves));
  graph.weights.at("w2") = random_tensor(net.random(), {128, 128, 3, 3});
  return graph;
}

// Memory of the process that is no page of a file.
std::size_t anonymous_bytes() {
  std::ifstream status("/proc/self/status");
  for (std::string line; std::getline(status, line);) {
    if (line.starts_with("RssAnon:")) return std::stoul(line.substr(8)) * 1024;
  }
  return 0;
}

class PackedHalves : public PackedWeights, public ::testing::WithParamInterface<Kernels> {};

TEST_P(PackedHalves, TakeHalfTheFileAndGiveTheSameBits) {
  engine_ = make_onednn_engine(2, GetParam());
  Net net(5);
  const auto graph = net_of_halves(net);
  const auto inputs = net.inputs();
  const auto expected = run(graph, {}, inputs);
  auto executable = *engine_->compile(graph, to_file());
  const auto footprint = executable->footprint();
  EXPECT_LT(fs::file_size(folder_.path() / "packed"), footprint.weights * 2 / 3);
  EXPECT_LT(footprint.filed, footprint.streamable * 2 / 3);
  const std::size_t all = footprint.streamable;
  for (const std::size_t kept : {all, std::size_t{0}, all / 4, all / 2, all * 3 / 4, all}) {
    for (int i = 0; i < 3; ++i) {
      executable->prefetch();
      EXPECT_EQ((*executable->run(inputs))[0].data, expected[0].data) << kept << " of " << all;
    }
    executable->keep_weights(kept);
    EXPECT_EQ((*executable->run_many({inputs, inputs}))[1][0].data, expected[0].data) << kept;
  }
  EXPECT_EQ(run(without_values(graph), from_file(), inputs)[0].data, expected[0].data);
}

INSTANTIATE_TEST_SUITE_P(Both, PackedHalves, ::testing::Values(Kernels::onednn, Kernels::xnnpack),
                         [](const auto& test) {
                           return test.param == Kernels::onednn ? "onednn" : "xnnpack";
                         });

// As the files of partitions are loaded.
TEST_P(PackedHalves, ArePackedFromFp16Weights) {
  engine_ = make_onednn_engine(2, GetParam());
  Net net(5);
  const auto graph = net_of_halves(net);
  const auto inputs = net.inputs();
  const auto expected = run(graph, {}, inputs);
  cnn::Graph narrowed = graph;
  int factors = 0;
  for (const auto& name : cnn::names_of_factors(graph)) {
    cnn::Tensor& weight = narrowed.weights.at(name);
    std::vector<std::byte> halves(weight.data.size() / 2);
    if (!narrow(weight.f32(), halves)) continue;
    weight = {cnn::DType::f16, weight.shape, Blob::of(std::move(halves))};
    ++factors;
  }
  ASSERT_EQ(factors, 5);
  EXPECT_EQ(run(narrowed, {}, inputs)[0].data, expected[0].data);
  EXPECT_EQ(run(narrowed, to_file(), inputs)[0].data, expected[0].data);
  EXPECT_EQ(run(narrowed, from_file(), inputs)[0].data, expected[0].data);
  EXPECT_EQ(run(graph, from_file(), inputs)[0].data, expected[0].data);
}

// 16 layers of 1 MB as floats.
TEST_F(PackedWeights, ThatAreHalvesTakeNoMoreMemoryThanTheyMay) {
  Net net(6);
  auto x = net.input({1, 512});
  for (int i = 0; i < 16; ++i) {
    x = net.add("Gemm", {x, net.weight({512, 512})}, {{"transB", std::int64_t{1}}});
  }
  net.output(x);
  cnn::Graph graph = *net.graph();
  ASSERT_TRUE(cnn::round_weights(graph).ok());
  const auto inputs = net.inputs();
  auto executable = *engine_->compile(graph, to_file());
  executable->keep_weights(0);
  ASSERT_TRUE(executable->run(inputs).ok());
  const std::size_t before = anonymous_bytes();
  const std::size_t layer = std::size_t{1} << 20U;
  const std::size_t window = 2 * layer;
  for (const std::size_t kept : {std::size_t{0}, 8 * layer, 12 * layer, 16 * layer}) {
    executable->keep_weights(kept);
    ASSERT_TRUE(executable->run(inputs).ok());
    // With 8 all are resident as halves, with 12 half of them as floats.
    const std::size_t floats = kept <= 8 * layer ? 0 : (kept - 8 * layer) * 2;
    EXPECT_LE(anonymous_bytes(), before + floats + window) << kept;
    EXPECT_GE(anonymous_bytes() + window, before + floats) << kept;
    EXPECT_LE(resident_bytes_of(folder_.path() / "packed"), kept + window) << kept;
  }
}

TEST_F(PackedWeights, InMemoryDoNotStream) {
  auto net = wide_net(3);
  auto executable = *engine_->compile(*net.graph());
  EXPECT_EQ(executable->footprint().streamable, 0U);
  executable->keep_weights(0);
  EXPECT_TRUE(executable->run(net.inputs()).ok());
}

// A band of rows of a map through three layers, as tiles of one group compute them; `own`: the seed
// of weights that only this one has.
cnn::Graph band_of(std::int64_t begin, std::int64_t rows, std::optional<std::uint64_t> own = {}) {
  Net net(7);
  auto x = net.input({1, 32, 40, 24});
  const auto integers = [&](std::int64_t a, std::int64_t b) {
    return net.constant(cnn::Tensor::integers({2}, {a, b}));
  };
  x = net.add("Slice", {x, integers(begin, 0), integers(begin + rows, 24), integers(2, 3)});
  x = net.add("Relu", {net.conv(x, {64, 32, 3, 3}, kSame)});
  x = net.norm(net.conv(x, {128, 64, 1, 1}), 128);
  x = net.add("LeakyRelu", {net.conv(x, {96, 128, 3, 3}, kSame)});
  net.output(x);
  cnn::Graph graph = net.graph().value();
  if (own) {
    Random random(*own);
    cnn::Tensor& last = graph.weights.at(graph.nodes[5].inputs[1]);
    last = random_tensor(random, last.shape);
  }
  return graph;
}

class SharedWeights : public PackedWeights, public ::testing::WithParamInterface<Kernels> {
 protected:
  void SetUp() override { engine_ = make_onednn_engine(2, GetParam()); }
  [[nodiscard]] fs::path file(const std::string& name) const { return folder_.path() / name; }
  std::unique_ptr<Executable> pack(const cnn::Graph& graph, const std::string& name) {
    auto executable = engine_->compile(graph, {file(name), key_, {}, shared_});
    EXPECT_TRUE(executable.ok()) << (executable.ok() ? "" : executable.error().message);
    return std::move(executable).value();
  }
  std::unique_ptr<Executable> open(const cnn::Graph& graph, const std::string& name) {
    auto own = std::make_shared<PackedFile>(PackedFile::open(file(name), key_).value());
    auto executable = engine_->compile(without_values(graph), {{}, {}, own, shared_});
    EXPECT_TRUE(executable.ok()) << (executable.ok() ? "" : executable.error().message);
    return std::move(executable).value();
  }
  const std::vector<cnn::Tensor> inputs_ = [] {
    Random random(1);
    return std::vector{random_tensor(random, {1, 32, 40, 24})};
  }();
  std::shared_ptr<Packing> shared_ =
      std::make_shared<Packing>(Packing{file("shared"), digest_of("of the group"), {}, {}});
};

TEST_P(SharedWeights, AreThereOnceAndChangeNoBit) {
  const auto first = band_of(0, 17);
  const auto second = band_of(11, 29);
  const auto of_first = run(first, {}, inputs_)[0].data;
  const auto of_second = run(second, {}, inputs_)[0].data;
  const std::size_t weights = std::size_t{4} * (64 * 32 * 9 + 128 * 64 + 96 * 128 * 9);
  {
    const auto a = pack(first, "a");
    const auto b = pack(second, "b");
    EXPECT_GE(fs::file_size(file("shared")), weights);
    EXPECT_LE(fs::file_size(file("a")) + fs::file_size(file("b")), 16U << 10U);
    for (const auto* one : {&a, &b}) {
      const std::size_t shared = (*one)->footprint().shared;
      EXPECT_LE(shared, (*one)->footprint().streamable);
      // XNNPACK has weights of its own where Winograd's form does not pay.
      EXPECT_GE(shared, GetParam() == Kernels::onednn ? weights : weights - 128 * 64 * 4);
    }
    for (const std::size_t kept : {weights, weights / 2, std::size_t{0}, weights}) {
      a->keep_weights(kept);
      b->keep_weights(weights - kept);
      EXPECT_EQ((*a->run(inputs_))[0].data, of_first) << kept;
      EXPECT_EQ((*b->run(inputs_))[0].data, of_second) << kept;
    }
  }
  shared_->ready =
      std::make_shared<PackedFile>(PackedFile::open(file("shared"), shared_->key).value());
  const auto a = open(first, "a");
  const auto b = open(second, "b");
  EXPECT_EQ((*a->run(inputs_))[0].data, of_first);
  EXPECT_EQ((*b->run(inputs_))[0].data, of_second);
}

TEST_P(SharedWeights, ThatOneHasOtherwiseAreItsOwn) {
  pack(band_of(0, 17), "a");
  const auto other = band_of(11, 29, 5);
  const auto expected = run(other, {}, inputs_)[0].data;
  const auto b = pack(other, "b");
  EXPECT_GE(fs::file_size(file("b")), 96U * 128 * 9 * 4);
  for (const std::size_t kept : {std::size_t{0}, std::size_t{1} << 20U}) {
    b->keep_weights(kept);
    for (int i = 0; i < 2; ++i) EXPECT_EQ((*b->run(inputs_))[0].data, expected);
  }
  EXPECT_EQ((*open(other, "b")->run(inputs_))[0].data, expected);
}

TEST_P(SharedWeights, ThatWerePackedAnewOtherwiseAreNoticed) {
  const auto graph = band_of(0, 17);
  pack(graph, "a");
  const auto own = std::make_shared<PackedFile>(PackedFile::open(file("a"), key_).value());
  shared_->ready.reset();
  EXPECT_EQ(engine_->compile(graph, {{}, {}, own, shared_}).error().kind, ErrorKind::corrupt);
  pack(band_of(0, 17, 5), "b");
  EXPECT_EQ(engine_->compile(graph, {{}, {}, own, shared_}).error().kind, ErrorKind::corrupt);
  EXPECT_EQ(engine_->compile(graph, {{}, {}, own, {}}).error().kind, ErrorKind::corrupt);
}

INSTANTIATE_TEST_SUITE_P(Both, SharedWeights, ::testing::Values(Kernels::onednn, Kernels::xnnpack),
                         [](const auto& test) {
                           return test.param == Kernels::onednn ? "onednn" : "xnnpack";
                         });

class PackedFiles : public ::testing::Test {
 protected:
  void SetUp() override {
    PackedWriter writer(path_, key_);
    for (const auto& content : contents_) {
      ASSERT_TRUE(writer.append(content.size(), std::as_bytes(std::span(content))).ok());
    }
    ASSERT_FALSE(fs::exists(path_)) << "seen before it is whole";
    ASSERT_TRUE(writer.finish().ok());
  }
  void expect_corrupt(const std::string& bytes) {
    ASSERT_TRUE(write_file(path_, std::string_view(bytes)).ok());
    const auto packed = PackedFile::open(path_, key_);
    ASSERT_FALSE(packed.ok());
    EXPECT_EQ(packed.error().kind, ErrorKind::corrupt);
  }
  [[nodiscard]] std::string file() const {
    return std::string(read_file(path_, 1U << 20U)->text());
  }
  TemporaryFolder folder_;
  const fs::path path_ = folder_.path() / "packed";
  const Digest key_ = digest_of("key");
  const std::vector<std::string> contents_{"", "a", std::string(10'000, 'b'), std::string(63, 'c')};
};

TEST_F(PackedFiles, HoldWhatWasWrittenAligned) {
  const auto packed = PackedFile::open(path_, key_);
  ASSERT_TRUE(packed.ok()) << packed.error().message;
  ASSERT_EQ(packed->constants().size(), contents_.size());
  for (std::size_t i = 0; i < contents_.size(); ++i) {
    const auto& [kind, bytes, digest, halves, file] = packed->constants()[i];
    EXPECT_FALSE(halves);
    EXPECT_EQ(bytes.text(), contents_[i]);
    EXPECT_EQ(kind, contents_[i].size());
    EXPECT_EQ(digest, digest_of(contents_[i]));
    EXPECT_EQ(reinterpret_cast<std::uintptr_t>(bytes.data()) % (bytes.size() < 4096 ? 64 : 4096),
              0U);
  }
}

TEST_F(PackedFiles, HoldHalvesInHalfTheBytes) {
  const std::vector<float> halves(100'000, 0.25F);
  std::vector<float> others = halves;
  others[99'999] = 0.1F;
  {
    PackedWriter writer(path_, key_);
    for (const auto& floats : {halves, others, halves}) {
      ASSERT_TRUE(writer.append(1, std::as_bytes(std::span(floats))).ok());
    }
    ASSERT_TRUE(writer.finish().ok());
  }
  const auto packed = PackedFile::open(path_, key_);
  ASSERT_TRUE(packed.ok()) << packed.error().message;
  for (std::size_t i = 0; i < 3; ++i) {
    const auto& constant = packed->constants().at(i);
    EXPECT_EQ(constant.halves, i != 1);
    EXPECT_EQ(constant.packed_bytes(), 400'000U);
    EXPECT_EQ(constant.bytes.size(), i == 1 ? 400'000U : 200'000U);
    EXPECT_EQ(constant.is(std::as_bytes(std::span(halves))), i != 1);
    EXPECT_EQ(constant.is(std::as_bytes(std::span(others))), i == 1);
  }
  EXPECT_EQ(packed->constants()[1].bytes.bytes().back(), std::byte{0x3d}) << "0.1";
}

TEST_F(PackedFiles, OfAnotherKeyAreRefused) {
  const auto packed = PackedFile::open(path_, digest_of("other"));
  ASSERT_FALSE(packed.ok());
  EXPECT_EQ(packed.error().kind, ErrorKind::corrupt);
  EXPECT_EQ(PackedFile::open(folder_.path() / "none", key_).error().kind, ErrorKind::not_found);
}

TEST_F(PackedFiles, AreRefusedAtAnyOtherLength) {
  const auto whole = file();
  for (std::size_t size = 0; size < whole.size(); size += 7) expect_corrupt(whole.substr(0, size));
  expect_corrupt(whole + "x");
}

TEST_F(PackedFiles, AreRefusedWithAnyByteOfTheirContentChanged) {
  const auto whole = file();
  const auto changed = [&](std::size_t at) {
    auto bytes = whole;
    bytes[at] = static_cast<char>(bytes[at] ^ 0x10);
    return bytes;
  };
  const std::size_t table = whole.size() - contents_.size() * 40;
  for (std::size_t at = 0; at < 56; ++at) expect_corrupt(changed(at));
  for (std::size_t at = table; at < whole.size(); ++at) expect_corrupt(changed(at));
  for (std::size_t at = 4096; at < 14'096; at += 97) expect_corrupt(changed(at));
}

TEST_F(PackedFiles, LeaveNothingWhenUnfinished) {
  {
    PackedWriter writer(folder_.path() / "other", key_);
    ASSERT_TRUE(writer.append(0, std::as_bytes(std::span(contents_[2]))).ok());
  }
  EXPECT_EQ(std::distance(fs::directory_iterator(folder_.path()), {}), 1);
}

}  // namespace
}  // namespace hyps::engine::test
