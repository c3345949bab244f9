// What is run on says how large an input is that leaves its shape open.
#include "common/model/cnn/npy.hpp"
#include "common/model/npz/npz.hpp"
#include "services/cli/models/model_files.hpp"
#include "tests/unit/onnx/messages.hpp"

namespace hyps::cli {
namespace {

using onnx::test::add_node;
using onnx::test::add_value;
using onnx::test::FailsWith;
using onnx::test::Succeeds;

constexpr std::int64_t kOpen = -1;

class OpenShapes : public testing::Test {
 protected:
  // y = relu(x)
  void write_model(const cnn::Shape& shape) {
    onnx::test::ModelProto model = onnx::test::empty_model();
    add_value(*model.mutable_graph()->mutable_input(), "x", shape);
    add_value(*model.mutable_graph()->mutable_output(), "y", shape);
    add_node(model, "Relu", {"x"}, "y");
    write("model.onnx", model.SerializeAsString());
  }
  std::string write(const std::string& name, const std::string& bytes) {
    onnx::test::write_bytes(folder_.path() / name, bytes);
    return (folder_.path() / name).string();
  }
  Result<Model> load(const std::string& input, bool as_sent = true) {
    ModelFiles files;
    files.model = (folder_.path() / "model.onnx").string();
    files.inputs = {input};
    files.as_sent = as_sent;
    return load_model(files);
  }
  cnn::Shape shape_with(const std::string& input, bool as_sent = true) {
    const auto model = load(input, as_sent);
    EXPECT_THAT(model, Succeeds());
    return model ? model->graph.inputs[0].shape : cnn::Shape{};
  }

  const TemporaryFolder folder_;
  const cnn::Tensor two_ = cnn::Tensor::floats({2, 3, 1, 2}, std::vector<float>(12));
  const std::string wide_ = "P6 4 2 255\n" + std::string(24, 'a');  // a picture of 4x2 pixels
};

TEST_F(OpenShapes, AreThoseOfTheArrays) {
  write_model({kOpen, 3, kOpen, kOpen});
  EXPECT_EQ(shape_with(write("two.npy", cnn::to_npy(two_))), two_.shape);
  EXPECT_EQ(shape_with(write("two.npz", *npz::to_npz({{"x", two_}}))), two_.shape);
  EXPECT_EQ(shape_with(write("two.pb", onnx::to_tensor_proto(two_, "x"))), two_.shape);
}

TEST_F(OpenShapes, AreThoseOfThePictureWhereItsSettingsSaySo) {
  write_model({kOpen, 3, kOpen, kOpen});
  const std::string picture = write("wide.ppm", wide_);
  EXPECT_THAT(load(picture), FailsWith(ErrorKind::invalid, "specify its shape"));
  write("model.yaml", "resize: none\n");
  EXPECT_EQ(shape_with(picture), (cnn::Shape{1, 3, 2, 4}));
  write("model.yaml", "size: 3\n");
  EXPECT_EQ(shape_with(picture), (cnn::Shape{1, 3, 3, 6}));
}

TEST_F(OpenShapes, StayOneImageWhereTheFileIsAStackOfCases) {
  write_model({kOpen, 3, 1, 2});
  EXPECT_EQ(shape_with(write("two.npy", cnn::to_npy(two_)), false), (cnn::Shape{1, 3, 1, 2}));
}

TEST_F(OpenShapes, AGreyModelGetsAGreyPictureInItsLayout) {
  const std::string picture = write("wide.ppm", wide_);
  write("model.yaml", "preprocessing: 0-to-1\n");
  for (const cnn::Shape& shape : {cnn::Shape{1, 1, 28, 28}, cnn::Shape{1, 28, 28, 1}}) {
    write_model(shape);
    const auto model = load(picture);
    ASSERT_THAT(model, Succeeds());
    const auto inputs = load_inputs(model->payload, *model);
    ASSERT_THAT(inputs, Succeeds());
    EXPECT_EQ(inputs->tensors[0].shape, shape);
    EXPECT_FLOAT_EQ(inputs->tensors[0].f32()[0], 'a' / 255.0F);
  }
}

}  // namespace
}  // namespace hyps::cli
