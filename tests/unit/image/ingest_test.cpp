#include <gmock/gmock.h>

#include "common/model/cnn/npy.hpp"
#include "common/model/npz/npz.hpp"
#include "tests/unit/image/pictures.hpp"

namespace hyps::image {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

const cnn::Value kInput{"data", cnn::DType::f32, {1, 3, 8, 8}};
const std::vector<cnn::Value> kInputs{kInput};

Result<cnn::Tensor> no_proto(const Blob&) { return Error{ErrorKind::invalid, "bad proto"}; }
Result<cnn::Tensor> right_proto(const Blob&) {
  return cnn::Tensor::floats({1, 3, 8, 8}, std::vector<float>(192, 0.5F));
}

TEST(Ingest, PreprocessesAPicture) {
  const Image picture = testing::noise(20, 30, 1);
  const auto expected = preprocess(picture, Preprocess{}, kInput);
  const auto tensor = ingest(Blob::of(testing::ppm_of(picture)), Preprocess{}, kInputs, no_proto);
  ASSERT_TRUE(tensor.ok()) << tensor.error().message;
  EXPECT_EQ(tensor->tensors[0].data, expected->data);
}

TEST(Ingest, TakesATensorAsItIs) {
  const cnn::Tensor sent = *right_proto({});
  const auto npy = ingest(Blob::of(cnn::to_npy(sent)), Preprocess{}, kInputs, no_proto);
  ASSERT_TRUE(npy.ok()) << npy.error().message;
  EXPECT_EQ(npy->tensors[0].data, sent.data);
  const auto proto = ingest(Blob::copy_of("\x08\x01"), Preprocess{}, kInputs, right_proto);
  ASSERT_TRUE(proto.ok()) << proto.error().message;
  EXPECT_EQ(proto->tensors[0].data, sent.data);
}

TEST(Ingest, SaysWhereThePictureLies) {
  const Image picture = testing::noise(20, 30, 1);
  const auto of_picture =
      ingest(Blob::of(testing::ppm_of(picture)), Preprocess{}, kInputs, no_proto);
  ASSERT_TRUE(of_picture.ok()) << of_picture.error().message;
  EXPECT_EQ(of_picture->placement, placement_in(20, 30, Preprocess{}, kInput));
  const auto of_tensor =
      ingest(Blob::of(cnn::to_npy(*right_proto({}))), Preprocess{}, kInputs, no_proto);
  ASSERT_TRUE(of_tensor.ok()) << of_tensor.error().message;
  const Placement whole{.width = 8, .height = 8, .input_width = 8, .input_height = 8};
  EXPECT_EQ(of_tensor->placement, whole);
}

TEST(Placement, TravelsAsATensor) {
  const Placement placement{640, 480, 0, 52, 1.5F, 1.5F, 416, 416};
  const cnn::Tensor tensor = to_tensor(placement);
  const cnn::Value value = placement_value("@picture");
  EXPECT_EQ(tensor.shape, value.shape);
  EXPECT_EQ(tensor.type, value.type);
  EXPECT_EQ(placement_of(tensor), placement);
  EXPECT_EQ(placement_of(cnn::Tensor::floats({2}, {1, 2})), Placement{}) << "somebody else's";
}

TEST(Ingest, SaysWhatIsWrongWithThePayload) {
  const auto problem = [](const std::string& payload, TensorParser parser) {
    const auto tensor = ingest(Blob::copy_of(payload), Preprocess{}, kInputs, parser);
    return tensor.ok() ? "none" : tensor.error().message;
  };
  EXPECT_THAT(problem("", no_proto), HasSubstr("empty"));
  EXPECT_THAT(
      problem("hello", no_proto),
      HasSubstr("5 bytes is not an image (JPEG, PNG, WebP, HEIC, TIFF, BMP, GIF, PNM; binary or "
                "base64), nor a tensor in a .npy, .npz or ONNX .pb file (bad proto)"));
  for (const char* text :
       {"b'/9j/'", R"({"image": "b'/9j/'"})", "data:image/png;base64,b'/9j/'", "{'image': '/9j/'}"})
    EXPECT_THAT(problem(text, no_proto), HasSubstr("Python's notation"));
  EXPECT_THAT(problem("\xff\xd8\xff", no_proto), HasSubstr("JPEG"));
  const cnn::Tensor small = cnn::Tensor::floats({1, 3}, {1, 2, 3});
  EXPECT_THAT(
      problem(cnn::to_npy(small), no_proto),
      HasSubstr("the tensor sent is float32 1x3; the model's input 'data' is float32 1x3x8x8"));
}

const std::vector<cnn::Value> kTwoInputs{kInput, {"size", cnn::DType::i64, {1, 2}}};

std::string archive_of(const npz::Arrays& arrays) { return npz::to_npz(arrays).value(); }

TEST(Ingest, TakesAnArrayForEachInputFromAnArchive) {
  const cnn::Tensor data = *right_proto({});
  const cnn::Tensor size = cnn::Tensor::integers({1, 2}, {416, 608});
  const std::string archive = archive_of({{"size", size}, {"data", data}});
  const auto tensors = ingest(Blob::of(archive), Preprocess{}, kTwoInputs, no_proto);
  ASSERT_TRUE(tensors.ok()) << tensors.error().message;
  ASSERT_EQ(tensors->tensors.size(), 2U);
  EXPECT_EQ(tensors->tensors[0].data, data.data);
  EXPECT_EQ(tensors->tensors[1].data, size.data);
  const auto one = ingest(Blob::of(archive_of({{"data", data}})), Preprocess{}, kInputs, no_proto);
  ASSERT_TRUE(one.ok()) << one.error().message;
  EXPECT_EQ(one->tensors[0].data, data.data);
}

TEST(Ingest, SaysWhichInputIsMissingWrongOrTooMuch) {
  const cnn::Tensor data = *right_proto({});
  const cnn::Tensor size = cnn::Tensor::integers({1, 2}, {416, 608});
  const auto problem = [](const std::string& payload) {
    const auto tensors = ingest(Blob::of(payload), Preprocess{}, kTwoInputs, right_proto);
    return tensors.ok() ? "none" : tensors.error().message;
  };
  EXPECT_THAT(problem(archive_of({{"data", data}})),
              HasSubstr("no array 'size'; the model's inputs are 'data' (float32 1x3x8x8), 'size' "
                        "(int64 1x2)"));
  EXPECT_THAT(problem(archive_of({{"data", data}, {"size", size}, {"x", size}})),
              HasSubstr("an array 'x', which is not an input"));
  EXPECT_THAT(problem(archive_of({{"data", data}, {"size", cnn::Tensor::floats({1, 2}, {1, 2})}})),
              HasSubstr("is float32 1x2; the model's input 'size' is int64 1x2"));
  const auto large = cnn::Tensor::floats({1, 3, 64, 64}, std::vector<float>(12288, 1));
  EXPECT_THAT(problem(archive_of({{"data", large}, {"size", size}})),
              HasSubstr("exceed the size limit"));
  for (const std::string& single :
       {testing::ppm_of(testing::noise(20, 30, 1)), cnn::to_npy(data)}) {
    EXPECT_THAT(problem(single), HasSubstr("the model has 2 inputs, 'data' (float32 1x3x8x8)"));
    EXPECT_THAT(problem(single), HasSubstr("send an .npz archive"));
    EXPECT_THAT(problem(single), HasSubstr("hyps deploy --input NAME=FILE.npy"));
  }
}

}  // namespace
}  // namespace hyps::image
