// The messages of Frigate's ZeroMQ detector, and the choice of a detector.
#include "services/gateway/zmq/frigate.hpp"

#include <gmock/gmock.h>

#include "common/api/admin/default_detector.hpp"
#include "services/gateway/api_health.hpp"
#include "services/gateway/options.hpp"

namespace hyps::gateway::frigate {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

template <typename Value>
Result<image::Image> image_for(const char* shape, const char* type, std::vector<Value> values) {
  const Json header{{"shape", parse_json(shape)}, {"dtype", type}};
  return image_of({Blob::of(header.dump()), Blob::of(std::move(values))});
}

TEST(Frigate, EveryLayoutAndScaleGivesTheSameImage) {
  for (const auto& image : {image_for<std::uint8_t>("[1,1,2,3]", "uint8", {0, 51, 255, 102, 0, 0}),
                            image_for<std::uint8_t>("[1,3,1,2]", "uint8", {0, 102, 51, 0, 255, 0}),
                            image_for<float>("[1,1,2,3]", "float32", {0, 51, 255, 102, 0, 0}),
                            image_for<float>("[1,3,1,2]", "float32", {0, 0.4F, 0.2F, 0, 1, 0})}) {
    ASSERT_TRUE(image) << image.error().message;
    EXPECT_EQ(std::pair(image->width, image->height), std::pair(2, 1));
    EXPECT_THAT(image->rgb, ElementsAre(0, 51, 255, 102, 0, 0));
  }
}

TEST(Frigate, RefusesMalformedTensors) {
  for (const char* shape :
       {"[1,1,1,3,1]", "[1,1,3]", "[2,1,1,3]", "[1,0,1,3]", "[1,-1,-1,3]", "[1,1,1,\"3\"]",
        "[1,1.5,1,3]", "[1,4294967297,1,3]", "[1,1,1,1]", "7", "null", "{}"}) {
    const auto image = image_for<std::uint8_t>(shape, "uint8", {1, 2, 3});
    ASSERT_FALSE(image) << shape;
    EXPECT_THAT(image.error().message, HasSubstr("the shape is"));
  }
  EXPECT_FALSE(image_for<std::uint8_t>("[1,1,1,3]", "uint8", {1, 2}));
  EXPECT_FALSE(image_for<std::uint8_t>("[1,1,1,3]", "int8", {1, 2, 3}));
  for (const float value : {-0.5F, 256.0F, std::nanf("")}) {
    EXPECT_FALSE(image_for<float>("[1,1,1,3]", "float32", {0, 0, value})) << value;
  }
  EXPECT_FALSE(image_of({}));
  EXPECT_FALSE(image_of({Blob::of(std::string(100'000, '[')), Blob()}));
}

TEST(Frigate, RowsAreFractionsWithTheTopFirstAndAlwaysTwenty) {
  ImageResult result;
  for (const std::size_t count : {1U, 30U}) {
    result.detections.assign(count, {16, 0.5, {20, 25, 100, 75}});
    const std::string rows = detection_rows(result, {200, 100, {}});
    std::array<std::array<float, 6>, 20> values{};
    ASSERT_EQ(rows.size(), sizeof values);
    std::memcpy(values.data(), rows.data(), rows.size());
    EXPECT_THAT(values[0], ElementsAre(16, 0.5F, 0.25F, 0.1F, 0.75F, 0.5F));
    EXPECT_EQ(values[19][1], count == 1 ? 0 : 0.5F);
  }
  EXPECT_EQ(empty_rows(), std::string(480, '\0'));
}

TEST(Frigate, AFileNamesADetector) {
  const std::vector<std::string> detectors{"yolo", "yolo.v2"};
  EXPECT_EQ(*detector_for("yolo.onnx", detectors), "yolo");
  EXPECT_EQ(*detector_for("yolo.v2", detectors), "yolo.v2");
  EXPECT_EQ(*detector_for("yolo.v2.onnx", detectors), "yolo.v2");
  EXPECT_THAT(detector_for("", detectors).error().message, HasSubstr("[yolo, yolo.v2]"));
}

TEST(Frigate, ASecuredClusterNeedsAValidListOfAddresses) {
  Options options;
  options.zmq_port = 5555;
  EXPECT_TRUE(complete(options));
  options.broker.username = "gateway";
  for (const char* list : {"", ",", "frigate.local", "10.0.0", "10.0.0.1/", "10.0.0.0/33",
                           "10.0.0.0/8x", "10.0.0.1,::1"}) {
    options.zmq_allow = list;
    EXPECT_FALSE(complete(options)) << list;
  }
  options.zmq_allow = "10.0.0.1,192.168.1.0/24";
  EXPECT_TRUE(complete(options));
}

TEST(DefaultDetector, IsTheStoredOneWhileItIsDeployed) {
  EXPECT_EQ(*choose_default_detector({"a", "b"}, "b"), "b");
  EXPECT_EQ(*choose_default_detector({"a"}, "b"), "a");
  EXPECT_FALSE(choose_default_detector({"a", "c"}, "b"));
  EXPECT_FALSE(choose_default_detector({}, "b"));
}

TEST(ApiHealth, ForgetsAFailureAfterAMinute) {
  ApiHealth health;
  health.note_failure("a request", invalid("why"), Milliseconds(1000));
  EXPECT_EQ(health.problem(Milliseconds(60'999)), "a request failed in the last minute: why");
  EXPECT_EQ(health.problem(Milliseconds(61'000)), "");
}

}  // namespace
}  // namespace hyps::gateway::frigate
