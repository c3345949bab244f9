// ONNX Runtime as a second opinion on every operator, where onnxruntime-node is installed
// (tests/README.md).
#include <cmath>
#include <cstdlib>
#include <fstream>
#include <sstream>

#include "common/base/file.hpp"
#include "common/model/cnn/measured.hpp"
#include "common/model/onnx/onnx.hpp"
#include "fitting.hpp"
#include "tests/support/heads.hpp"
#include "tests/support/paths/paths.hpp"

namespace hyps::cnn::testing {
namespace {

namespace fs = std::filesystem;

const fs::path kScript = test::source_dir() / "tests/unit/cnn/onnxruntime.js";

bool run_command(const std::string& command) { return std::system(command.c_str()) == 0; }

bool is_installed() {
  return run_command("cd '" + kScript.parent_path().string() +
                     "' && node -e \"require.resolve('onnxruntime-node')\" 2>/dev/null");
}

std::string text_of(const fs::path& file) {
  std::ostringstream text;
  text << std::ifstream(file).rdbuf();
  return text.str();
}

// Modes of Resize and Upsample about which the two differ.
bool is_disputed_resize(const Case& test) {
  const auto found = test.attributes.find("coordinate_transformation_mode");
  // A place on the border of two pixels: in float32 or in double?
  if (found == test.attributes.end()) {
    return std::get<std::string>(test.attributes.at("mode")) == "nearest";
  }
  const auto& coordinates = std::get<std::string>(found->second);
  return coordinates == "tf_half_pixel_for_nn" ||  // with linear: what is its neighbour?
         coordinates == "align_corners" ||         // the output's length, rounded or not?
         coordinates == "tf_crop_and_resize";      // are batch and channels cropped too?
}

// Where ONNX leaves open what is right, or where ONNX Runtime differs from ONNX's own reference.
bool is_disputed(const Case& test) {
  constexpr std::int64_t kUint8 = 2;
  const auto& given = test.attributes;
  const bool integers = !test.inputs.empty() && test.inputs[0]->type == DType::i64;
  if (test.op == "Cast") return std::get<std::int64_t>(given.at("to")) == kUint8;  // of -1.5?
  // A place outside along one axis is moved along the other one too.
  if (test.op == "GridSample") return std::get<std::string>(given.at("padding_mode")) == "border";
  if (test.op == "Pow" || test.op == "Range") return integers;  // beyond the type's ends
  // Goes through float32.
  if (test.op == "Mod") return integers && std::get<std::int64_t>(given.at("fmod")) != 0;
  if (test.op == "Max" || test.op == "Min") return integers;  // takes 2^31 for less than 3
  if (test.op == "Resize" || test.op == "Upsample") return is_disputed_resize(test);
  if (test.op != "Squeeze") return false;
  // An empty list of axes: none, or all?
  return test.inputs.size() > 1 ? element_count(test.inputs[1]->shape) == 0
                                : std::get<Ints>(given.at("axes")).empty();
}

// Cases that the operator accepts, in any opset, with all inputs as weights.
std::vector<Case> cases_of(const Operator& op, std::size_t count) {
  constexpr std::int64_t kSmall = 1 << 14;
  std::vector<Case> cases;
  for (std::uint64_t seed = 0; seed < 40 * count && cases.size() < count; ++seed) {
    Random random(seed);
    Case test{std::string(op.type), {}, {Tensor{}}};
    test.opset = static_cast<int>(random.between(op.opset_min, op.opset_max));
    make_inputs_fit(random, test);
    test.variable = {};
    Graph graph = graph_of(test);
    if (is_disputed(test) || !infer_shapes(graph).ok() || graph.outputs[0].bytes() > kSmall)
      continue;
    const NodeContext context = context_of(graph, graph.nodes[0]);
    if (op.flops(context) <= kSmall && element_count(context.outputs[0].shape) > 0) {
      cases.push_back(test);
    }
  }
  return cases;
}

std::string describe(const Case& test) {
  std::ostringstream text;
  text << test.op << " in opset " << test.opset;
  for (const auto& input : test.inputs) {
    text << ", " << (input ? to_string(input->type) + (" " + to_string(input->shape)) : "none");
  }
  for (const auto& [name, value] : test.attributes) {
    text << ", " << name << "=";
    if (const auto* word = std::get_if<std::string>(&value)) text << *word;
    if (const auto* number = std::get_if<std::int64_t>(&value)) text << *number;
    if (const auto* number = std::get_if<float>(&value)) text << *number;
    if (const auto* list = std::get_if<Ints>(&value)) text << to_string(*list);
  }
  return text.str();
}

void compare(const Result<std::vector<Tensor>>& ours, const fs::path& stem) {
  ASSERT_TRUE(ours.ok()) << ours.error().message;
  std::istringstream shapes(text_of(stem.string() + ".shapes"));
  for (std::size_t i = 0; i < ours->size(); ++i) {
    const Tensor mine = without_filling(ours->at(i));
    std::string shape;
    std::getline(shapes, shape);
    std::ostringstream expected;
    for (std::size_t axis = 0; axis < mine.shape.size(); ++axis) {
      expected << (axis == 0 ? "" : "x") << mine.shape[axis];
    }
    ASSERT_EQ(expected.str(), shape);
    const std::string bytes = text_of(stem.string() + "." + std::to_string(i));
    const Tensor theirs{mine.type, mine.shape, Blob::copy_of(bytes)};
    ASSERT_EQ(mine.data.size(), theirs.data.size());
    if (mine.type == DType::f32) {
      expect_near(mine, theirs, 1e-4);
    } else if (mine.type == DType::i64) {
      EXPECT_EQ(Ints(mine.i64().begin(), mine.i64().end()),
                Ints(theirs.i64().begin(), theirs.i64().end()));
    } else {
      EXPECT_TRUE(mine.data == theirs.data) << "the integers differ";
    }
  }
}

TEST(OnnxRuntime, GivesTheSame) {
  if (!is_installed()) GTEST_SKIP() << "onnxruntime-node is not installed";
  const TemporaryFolder folder;
  std::map<std::string, Case> cases;  // by the stem of their files
  const char* many = std::getenv("HYPS_CASES");
  const std::size_t count = many == nullptr ? 25 : std::strtoul(many, nullptr, 10);
  for (const Operator* op : onnx_operators()) {
    const auto some = cases_of(*op, count);
    for (std::size_t i = 0; i < some.size(); ++i) {
      const std::string stem = std::string(op->type) + "_" + std::to_string(i);
      Graph graph = graph_of(some[i]);
      ASSERT_TRUE(infer_shapes(graph).ok());
      ASSERT_TRUE(onnx::save(graph, folder.path() / (stem + ".onnx"), stem + ".weights").ok());
      cases.emplace(stem, some[i]);
    }
  }
  ASSERT_TRUE(run_command("node '" + kScript.string() + "' '" + folder.path().string() + "'"));
  std::map<std::string, int> compared;
  for (const auto& [name, test] : cases) {
    SCOPED_TRACE(describe(test));
    const fs::path stem = folder.path() / name;
    const bool refused = fs::exists(stem.string() + ".error");
    compared[test.op] += refused ? 0 : 1;
    if (!refused) compare(run_all(test), stem);
  }
  for (const Operator* op : onnx_operators()) {
    EXPECT_GT(compared[std::string(op->type)], 0) << op->type << " was never compared";
  }
}

// What detectors end in, on predictions of all kinds: few boxes, many, none.
TEST(OnnxRuntime, GivesTheSameForWholeHeads) {
  if (!is_installed()) GTEST_SKIP() << "onnxruntime-node is not installed";
  const TemporaryFolder folder;
  std::map<std::string, Result<std::vector<Tensor>>> ours;  // by the stem of their files
  for (std::uint64_t seed = 0; seed < 30; ++seed) {
    Random random(seed);
    std::vector<test::Predicted> boxes(seed % (test::kBoxes + 1));
    for (test::Predicted& box : boxes) {
      const float x = random.uniform(0, 16);
      const float y = random.uniform(0, 4);
      box = {{x, y, x + 12, y + 12}, values_of(random_tensor(random, {test::kClasses}))};
    }
    const std::vector<Graph> heads{test::yolov10(), test::ultralytics_nms(),
                                   test::yolov7_end2end()};
    for (std::size_t i = 0; i < heads.size(); ++i) {
      Graph graph = heads[i];
      ASSERT_TRUE(fold_constants(graph).ok());
      const Status status = infer_shapes(graph);
      ASSERT_TRUE(status.ok()) << status.error().message;
      const std::string stem = std::to_string(i) + "_" + std::to_string(seed);
      ours.emplace(stem, run_reference(graph, {test::predictions(boxes)}));
      graph.weights[graph.inputs[0].name] = test::predictions(boxes);
      graph.inputs.clear();
      ASSERT_TRUE(onnx::save(graph, folder.path() / (stem + ".onnx"), stem + ".weights").ok());
    }
  }
  ASSERT_TRUE(run_command("node '" + kScript.string() + "' '" + folder.path().string() + "'"));
  for (const auto& [name, outputs] : ours) {
    SCOPED_TRACE("head and seed " + name);
    ASSERT_EQ(text_of(folder.path() / (name + ".error")), "");
    compare(outputs, folder.path() / name);
  }
}

}  // namespace
}  // namespace hyps::cnn::testing
