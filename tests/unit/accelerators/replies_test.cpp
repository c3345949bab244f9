#include <gmock/gmock.h>

#include "common/base/random.hpp"
#include "services/worker/accelerators/server.hpp"
#include "tests/support/scripted_server.hpp"

namespace hyps::accelerators {
namespace {

TEST(Addresses, NameAServerAndItsModel) {
  const auto parsed = [](const char* address) {
    const auto server = protocol::server_of({"coral", address, "yolo"});
    return server ? server->host + " " + std::to_string(server->port) + " " + server->model : "";
  };
  EXPECT_EQ(parsed("zmq://pc.local:5555"), "pc.local 5555 yolo.onnx");
  EXPECT_EQ(parsed("zmq://10.0.0.2:5555/a.hef"), "10.0.0.2 5555 a.hef");
  EXPECT_EQ(parsed("http://pc:8000/"), "pc 8000 yolo");
  EXPECT_EQ(parsed("http://pc:8000/v2/models/big"), "pc 8000 big");
  EXPECT_EQ(parsed("http://pc:8000/v2/models/big/versions/2"), "pc 8000 big/versions/2");
  for (const char* bad : {"", "pc:1", "https://pc:1", "http://pc", "http://pc:0", "zmq://pc:70000",
                          "http://me:pw@pc:1", "http://pc:1/x", "http://pc:1/v2/models/a\r\nb"}) {
    EXPECT_EQ(parsed(bad), "") << bad;
  }
}

TEST(FrigateReplies, AreMappedFromTheLetterboxToTheImage) {
  std::vector<float> rows(120);
  std::ranges::copy(std::vector{1.0F, 0.5F, 0.25F, 0.5F, 0.5F, 1.5F}, rows.begin());
  const image::Placement letterbox{200, 100, 0, 25, 2, 2, 100, 100};
  const auto read = [&] {
    return read_frigate_reply(Blob::copy_of(std::as_bytes(std::span(rows))).text(),
                              {{"cat", "dog"}, answer::Detector()}, letterbox);
  };
  const auto result = read();
  ASSERT_TRUE(result.ok());
  ASSERT_EQ(result->detections.size(), 1U);
  EXPECT_EQ(result->detections[0].label, "dog");
  EXPECT_EQ(result->detections[0].box, (Box{100, 0, 200, 50}));
  rows[0] = 1e30F;
  EXPECT_FALSE(read().ok());
}

TEST(KserveReplies, MayBeDamagedAnywhere) {
  const std::vector<cnn::Value> outputs{{"y", cnn::DType::f32, {1, 2}}};
  const std::string head = R"({"outputs":[{"name":"y","datatype":"FP32","shape":[1,2],)";
  const std::string binary = head + R"("parameters":{"binary_data_size":8}}]})";
  const std::string text = head + R"("data":[1,2]}]})";
  EXPECT_TRUE(read_kserve_reply(binary + "aaaabbbb", binary.size(), outputs).ok());
  EXPECT_TRUE(read_kserve_reply(text, text.size(), outputs).ok());
  EXPECT_FALSE(read_kserve_reply(binary + "aaaa", binary.size(), outputs).ok());
  EXPECT_FALSE(read_kserve_reply(binary + "aaaa\xff\xff\xff\xff", binary.size(), outputs).ok());
  Random random(1);
  for (int i = 0; i < 5000; ++i) {
    std::string body = i % 2 == 0 ? text : binary + "aaaabbbb";
    body[random.below(body.size())] = static_cast<char>(random.between(32, 126));
    const auto tensors = read_kserve_reply(body, i % 2 == 0 ? SIZE_MAX : binary.size(), outputs);
    EXPECT_TRUE(!tensors || tensors->at(0).data.size() == 8) << body;
  }
}

TEST(RealClients, RefuseOversizedReplies) {
  const std::string chunked = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";
  const std::string little(50'000, 'x');
  for (const std::string& reply :
       {"HTTP/1.1 200 OK\r\nContent-Length: 900000000000\r\n\r\n" + little,
        chunked + "d18c2e2800\r\n" + std::string(4U << 20U, 'x')}) {
    const auto result = test::infer_with_reply(false, reply);
    ASSERT_FALSE(result.ok());
    EXPECT_THAT(result.error().message, testing::HasSubstr("oversized")) << reply.substr(0, 60);
  }
  // These announce more than they send. libcurl reserves no memory for that.
  EXPECT_FALSE(test::infer_with_reply(false, chunked + "d18c2e2800\r\n" + little).ok());
  EXPECT_FALSE(test::infer_with_reply(false, chunked + "1;" + little).ok());
}

TEST(RealClients, SurviveDamagedReplies) {
  Random random(1);
  for (const bool is_zmq : {false, true}) {
    EXPECT_TRUE(test::infer_with_reply(is_zmq, test::correct_reply(is_zmq)).ok()) << is_zmq;
    for (int i = 0; i < 200; ++i) {
      std::string reply = test::correct_reply(is_zmq);
      reply.replace(random.below(is_zmq ? 40 : reply.size()), random.below(3), random.below(12),
                    i % 2 == 0 ? '9' : static_cast<char>(random.next()));
      const auto result = test::infer_with_reply(is_zmq, reply);
      EXPECT_TRUE(result ? result->detections.size() <= 20 : result.error().kind != ErrorKind::io)
          << reply;
    }
  }
}

}  // namespace
}  // namespace hyps::accelerators
