// From a picture to boxes on it: a detector of the layout that Ultralytics exports, deployed
// without a word about it. Whatever it sees, it finds a dog.
#include "common/base/file.hpp"
#include "common/base/json.hpp"
#include "common/model/cnn/graph.hpp"
#include "common/model/onnx/onnx.hpp"
#include "tests/support/client.hpp"
#include "tests/support/cluster.hpp"

namespace hyps::test {
namespace {

using testing::HasSubstr;

constexpr std::int64_t kCells = 84;  // of an input of 64 x 64
constexpr std::int64_t kColumns = 7;

// 1x3x64x64 → 1x7x84: around (40, 24), 16 wide and 8 high, class 1 of 3, score 0.75.
cnn::Graph dog_everywhere() {
  std::vector<float> bias(kColumns * kCells, 0);
  const std::vector<float> dog{40, 24, 16, 8, 0, 0.75F, 0};
  for (std::size_t c = 0; c < dog.size(); ++c) bias[c * kCells + 50] = dog[c];
  cnn::Graph graph;
  graph.name = "dogs";
  graph.inputs = {{"images", cnn::DType::f32, {1, 3, 64, 64}}};
  graph.outputs = {{"output0", {}, {}}};
  const auto weights = static_cast<std::size_t>(kColumns * kCells * 3);
  graph.weights = {
      {"w", cnn::Tensor::floats({kColumns * kCells, 3, 1, 1}, std::vector<float>(weights, 0))},
      {"b", cnn::Tensor::floats({kColumns * kCells}, std::move(bias))},
      {"shape", cnn::Tensor::integers({3}, {1, kColumns, kCells})}};
  graph.nodes = {{"GlobalAveragePool", "pool", {"images"}, {"pooled"}, {}},
                 {"Conv", "conv", {"pooled", "w", "b"}, {"flat"}, {}},
                 {"Reshape", "reshape", {"flat", "shape"}, {"output0"}, {}}};
  const Status inferred = cnn::infer_shapes(graph);
  if (!inferred) throw std::logic_error(inferred.error().message);
  return graph;
}

class Boxes : public testing::Test {
 protected:
  Boxes() : cluster_(workers(2)), client_(cluster_.port()) {
    EXPECT_TRUE(onnx::save(dog_everywhere(), at("dogs.onnx")).ok());
    EXPECT_TRUE(write_file(at("dogs.labels.txt"), "person\ndog\ncat\n").ok());
    // Twice as wide as high: the box lies in the middle of a letterbox, at half the size.
    const std::string picture = "P6 128 64 255\n" + std::string(std::size_t{128} * 64 * 3, 'x');
    EXPECT_TRUE(write_file(at("wide.ppm"), picture).ok());
  }

  std::string at(const std::string& name) const { return (folder_.path() / name).string(); }
  static void expect_the_dog(const json& answer) {
    ASSERT_TRUE(answer.contains("detections")) << answer;
    EXPECT_EQ(answer.at("detections").dump(),
              R"([{"box":[64.0,8.0,96.0,24.0],"id":1,"label":"dog","score":0.75}])");
  }

  TemporaryFolder folder_{"hyps-boxes"};
  Cluster cluster_;
  Client client_;
};

TEST_F(Boxes, AreFoundOnThePictureAsItWasSent) {
  const Outcome local =
      cluster_.hyps({"run", at("dogs.onnx"), "--input", at("wide.ppm"), "-o", "json"});
  ASSERT_EQ(local.code, 0) << local.errors;
  expect_the_dog(parse_json(local.output));
  EXPECT_THAT(local.errors, HasSubstr("recognised a detector (yolov8, task detect)"));
  ASSERT_EQ(cluster_.hyps({"partition", at("dogs.onnx"), "-o", at("parts")}).code, 0);
  const Outcome cut = cluster_.hyps({"run", at("parts"), "--input", at("wide.ppm"), "-o", "json"});
  ASSERT_EQ(cut.code, 0) << cut.errors;
  expect_the_dog(parse_json(cut.output));

  cluster_.start_all();
  ASSERT_TRUE(client_.wait_workers_online(2));
  const Outcome deployed = cluster_.hyps({"deploy", at("dogs.onnx"), "--known", at("wide.ppm")});
  ASSERT_EQ(deployed.code, 0) << deployed.errors;
  const Outcome answered =
      cluster_.hyps({"infer", at("wide.ppm"), "--draw", at("drawn"), "-o", "json"});
  ASSERT_EQ(answered.code, 0) << answered.errors;
  const json answer = parse_json(answered.output).at(0);
  expect_the_dog(answer);
  EXPECT_TRUE(std::filesystem::exists(at("drawn/wide.jpg")));

  const std::string job = answer.at("job");
  const Outcome described = cluster_.hyps({"describe", "job", job});
  EXPECT_THAT(described.output, HasSubstr("dog 0.7500"));
  const Outcome again = cluster_.hyps({"get", "output", job, "--draw", "--dir", at("again")});
  ASSERT_EQ(again.code, 0) << again.errors;
  const auto first = read_file(at("drawn/wide.jpg"), 1U << 20U);
  const auto second = read_file(at("again/" + job + ".jpg"), 1U << 20U);
  ASSERT_TRUE(first.ok() && second.ok());
  EXPECT_EQ(*first, *second);
}

// A list of networks of the test's own, whose address is a file.
TEST_F(Boxes, OfANetworkThatIsFetchedByItsName) {
  std::filesystem::create_directories(at("models"));
  std::filesystem::copy_file(source("models/fetch.sh"), at("models/fetch.sh"));
  const auto source_of = [&](const std::string& file, const std::string& as) {
    const std::string sum = run_program({"sha256sum", at(file)}).output.substr(0, 64);
    const auto bytes = std::to_string(std::filesystem::file_size(at(file)));
    return "dogs-net " + as + " sha256:" + sum + ":" + bytes + " file://" + at(file) + "\n";
  };
  ASSERT_TRUE(write_file(at("models/networks.txt"), "dogs-net | mine | finds dogs\n").ok());
  ASSERT_TRUE(write_file(at("models/sources.txt"), source_of("dogs.onnx", "dogs-net.onnx") +
                                                       source_of("weights.bin", "weights.bin"))
                  .ok());
  const auto hyps = [&](std::vector<std::string> words) {
    const std::string broker = "127.0.0.1:" + std::to_string(cluster_.port());
    words.insert(words.begin(), {"--broker", broker});
    auto command = hyps_command(cluster_.home(), words);
    command.insert(command.begin() + 3,  // after env's options
                   {"HYPS_MODELS=" + at("models"), "XDG_CACHE_HOME=" + at("cache")});
    return run_program(command);
  };
  const Outcome listed = hyps({"models"});
  EXPECT_EQ(listed.code, 0) << listed.errors;
  EXPECT_THAT(listed.output, HasSubstr("finds dogs"));
  cluster_.start_all();
  ASSERT_TRUE(client_.wait_workers_online(2));
  const Outcome deployed = hyps({"deploy", "dogs-net"});
  ASSERT_EQ(deployed.code, 0) << deployed.errors;
  EXPECT_THAT(deployed.output, HasSubstr("dogs-net is ready"));
  EXPECT_TRUE(std::filesystem::exists(at("cache/hyps/models/dogs-net.onnx")));
}

TEST_F(Boxes, AreNumbersWhereTheYamlSaysSo) {
  ASSERT_TRUE(write_file(at("dogs.yaml"), "detector: none\npreprocessing: 0-to-1\n").ok());
  const Outcome outcome =
      cluster_.hyps({"run", at("dogs.onnx"), "--input", at("wide.ppm"), "-o", "json"});
  ASSERT_EQ(outcome.code, 0) << outcome.errors;
  EXPECT_FALSE(parse_json(outcome.output).contains("detections"));
}

}  // namespace
}  // namespace hyps::test
