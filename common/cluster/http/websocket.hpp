// The server's side of WebSockets (RFC 6455) that carry a stream of bytes, as they do for MQTT.
#pragma once

#include "common/cluster/http/server.hpp"

namespace hyps::http {

[[nodiscard]] bool wants_websocket(const Request& request);
// Returns a reply that connects the WebSocket's payload to a TCP server, or status 400. It selects
// the first subprotocol of the client that starts with `protocol`.
Reply accept_websocket(const Request& request, std::string_view protocol, Tunnel tunnel);

std::string binary_frame(std::string_view payload);

// Decodes a client's frames, in pieces of any size. It holds at most one header and one control
// frame, however long a message is.
class FrameDecoder {
 public:
  struct Output {
    std::string payload;
    std::string reply;  // Frames for the client: pongs, and the last one.
  };
  Output decode(std::string_view bytes);
  // True after a closing or malformed frame. Further bytes are ignored.
  [[nodiscard]] bool is_closed() const { return is_closed_; }

 private:
  [[nodiscard]] std::size_t header_size() const;
  void begin_frame(Output& output);
  void end_frame(Output& output);
  void close(Output& output, std::string_view status);

  std::string header_;
  std::string control_payload_;
  std::uint64_t size_ = 0;
  std::uint64_t position_ = 0;
  bool is_closed_ = false;
};

}  // namespace hyps::http
