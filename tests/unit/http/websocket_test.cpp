#include "common/cluster/http/websocket.hpp"

#include <gtest/gtest.h>

namespace hyps::http {
namespace {

using namespace std::string_literals;

// The examples are those of RFC 6455.
TEST(WebSocket, AcceptsTheKeyAndSelectsTheProtocol) {
  Request request;
  EXPECT_EQ(accept_websocket(request, "mqtt", {}).status, 400);
  request.headers = {{"sec-websocket-key", "dGhlIHNhbXBsZSBub25jZQ=="},
                     {"sec-websocket-protocol", "chat, mqttv3.1, mqtt"}};
  const Reply reply = accept_websocket(request, "mqtt", {});
  EXPECT_EQ(reply.headers.at("Sec-WebSocket-Accept"), "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=");
  EXPECT_EQ(reply.headers.at("Sec-WebSocket-Protocol"), "mqttv3.1");
}

TEST(WebSocket, EncodesEachKindOfLength) {
  EXPECT_EQ(binary_frame("a"), "\x82\1a");
  EXPECT_TRUE(binary_frame(std::string(256, 'a')).starts_with("\x82\x7e\1\0a"s));
  EXPECT_TRUE(binary_frame(std::string(65536, 'a')).starts_with("\x82\x7f\0\0\0\0\0\1\0\0a"s));
}

TEST(WebSocket, DecodesFragmentsAndControlFramesInPiecesOfAnySize) {
  const std::string hello = "\x85\x37\xfa\x21\x3d\x7f\x9f\x4d\x51\x58";
  const std::string frames = "\2" + hello + "\x89" + hello + "\0\x80\0\0\0\0"s +
                             "\x80\xfe\1\0\0\0\0\0"s + std::string(256, '!') + "\x88\x80mask" +
                             "\x82" + hello;
  for (std::size_t size = 1; size <= frames.size(); ++size) {
    FrameDecoder decoder;
    FrameDecoder::Output all;
    for (std::size_t i = 0; i < frames.size(); i += size) {
      const auto output = decoder.decode(frames.substr(i, size));
      all.payload += output.payload;
      all.reply += output.reply;
    }
    EXPECT_EQ(all.payload, "Hello" + std::string(256, '!'));
    EXPECT_EQ(all.reply, "\x8a\5Hello\x88\2\x03\xe8");
  }
}

TEST(WebSocket, ClosesAfterAMalformedFrame) {
  for (const char* frame :
       {"\x82\1a", "\xc2\x81mask!", "\x83\x80mask", "\x09\x80mask", "\x89\xfe\1\1mask"}) {
    FrameDecoder decoder;
    const auto output = decoder.decode(frame);
    EXPECT_EQ(output.payload + output.reply, "\x88\2\x03\xea");
    EXPECT_TRUE(decoder.is_closed());
  }
}

}  // namespace
}  // namespace hyps::http
