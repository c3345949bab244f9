// The frames that a WebSocket client sends.
#include "common/cluster/http/websocket.hpp"

#include "tests/fuzz/check.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace hyps;
  const std::string frames = fuzz::text_of(data, size);
  const auto whole = http::FrameDecoder().decode(frames);
  fuzz::require(whole.payload.size() + whole.reply.size() <= size + 2, "more bytes than were sent");
  http::FrameDecoder decoder;
  http::FrameDecoder::Output pieces;
  for (const char& byte : frames) {
    const auto output = decoder.decode({&byte, 1});
    pieces.payload += output.payload;
    pieces.reply += output.reply;
  }
  fuzz::require(pieces.payload == whole.payload && pieces.reply == whole.reply,
                "the output depends on the pieces");
  return 0;
}
