// Gives an accelerator's real client any bytes as its server's reply, over a loopback connection.
#pragma once

#include <arpa/inet.h>
#include <sys/socket.h>

#include <array>
#include <thread>

#include "common/base/descriptor.hpp"
#include "services/worker/accelerators/server.hpp"

namespace hyps::test {

// Answers one request of a model with two scores. A ZeroMQ reply follows a correct handshake.
inline Result<ImageResult> infer_with_reply(bool is_zmq, const std::string& reply) {
  using namespace std::string_literals;
  const Descriptor listener(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  sockaddr_in address{AF_INET, 0, {htonl(INADDR_LOOPBACK)}, {}};
  socklen_t size = sizeof address;
  auto* generic = reinterpret_cast<sockaddr*>(&address);
  if (::bind(listener.number(), generic, size) != 0 || ::listen(listener.number(), 1) != 0 ||
      ::getsockname(listener.number(), generic, &size) != 0) {
    return Error{ErrorKind::io, "cannot listen"};
  }
  const std::jthread server([&] {
    const Descriptor client(::accept(listener.number(), nullptr, nullptr));
    ::shutdown(listener.number(), SHUT_RDWR);
    const linger reset{1, 0};  // Thousands of closed connections would use up the ports.
    ::setsockopt(client.number(), SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
    const auto send = [&](const std::string& bytes) {
      ::send(client.number(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
    };
    if (is_zmq)
      send("\xff\0\0\0\0\0\0\0\0\x7f\3\0NULL"s + std::string(48, 0) +
           "\4\x19\5READY\x0bSocket-Type\0\0\0\3REP"s);
    std::string request;
    std::array<char, 1024> part{};
    for (ssize_t count = 0; (count = ::recv(client.number(), part.data(), part.size(), 0)) > 0;) {
      request.append(part.data(), static_cast<std::size_t>(count));
      if (!request.ends_with("pixels")) continue;
      send(reply);
      ::shutdown(client.number(), SHUT_WR);
    }
  });
  accelerators::Network network{{}, {{"y", cnn::DType::f32, {1, 2}}}, {}};
  if (is_zmq) network.reader.detector.emplace();
  const protocol::ServerAddress where{is_zmq, "127.0.0.1", ntohs(address.sin_port), "m"};
  const auto client =
      is_zmq ? accelerators::make_frigate_server(where) : accelerators::make_kserve_server(where);
  auto result = client->infer(
      network, {{cnn::DType::u8, {1, 1, 2, 3}, Blob::copy_of("pixels")}, {2, 1, 0, 0, 1, 1, 2, 1}},
      Milliseconds(10'000));
  ::shutdown(listener.number(), SHUT_RDWR);
  return result;
}

// A reply that infer_with_reply() accepts.
inline std::string correct_reply(bool is_zmq) {
  using namespace std::string_literals;
  if (is_zmq) return "\1\0\1\2{}\2\0\0\0\0\0\0\1\xe0"s + std::string(480, 0);
  const std::string json =
      R"({"outputs":[{"name":"y","datatype":"FP16","shape":[1,2],"parameters":{"binary_data_size":4}}]})";
  return "HTTP/1.1 200 OK\r\nContent-Length: " + std::to_string(json.size() + 4) +
         "\r\nInference-Header-Content-Length: " + std::to_string(json.size()) + "\r\n\r\n" + json +
         "1122";
}

}  // namespace hyps::test
