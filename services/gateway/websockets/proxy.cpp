#include "services/gateway/websockets/proxy.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cctype>

#include "common/cluster/client/client.hpp"
#include "common/cluster/http/origin.hpp"
#include "common/cluster/http/socket.hpp"
#include "common/cluster/http/websocket.hpp"
#include "common/cluster/transport/announcement.hpp"
#include "services/gateway/http/api.hpp"
#include "services/gateway/http/dashboard.hpp"

namespace hyps::gateway {
namespace {

using namespace std::string_literals;

constexpr Milliseconds kBrokerTimeout{5000};
constexpr std::size_t kMaxReceivedBytes = 64U << 10U;

// MQTT 3.1.1 puts this length before a packet's body of up to 127 bytes, and a zero before that in
// a string.
std::string with_length(const std::string& bytes) {
  return static_cast<char>(bytes.size()) + bytes;
}

// Reads until the bytes are complete, the broker disconnects or the time is over.
template <typename Predicate>
std::string receive_until(http::Socket& socket, Predicate is_complete) {
  std::string received;
  std::array<char, 1024> part{};
  while (!is_complete(received) && received.size() < kMaxReceivedBytes) {
    const std::size_t count = socket.read(part);
    if (count == 0) break;
    received.append(part.data(), count);
  }
  return received;
}

// Whether a page of an unknown origin may connect. It may if the broker demands a password, or if
// it knows the cluster's ID, as a dashboard does that comes from another control node.
bool admits_other_origin(const http::Address& broker, const std::string& query) {
  const auto socket = http::Socket::connect(broker, kBrokerTimeout);
  // The broker would also refuse an ID that another client has taken.
  const std::string client = "hyps-websockets-" + client::random_name();
  if (!socket ||
      !socket->write("\x10" + with_length("\0\4MQTT\4\2\0\x3c\0"s + with_length(client)))) {
    return false;
  }
  const std::string connack = receive_until(*socket, [](auto& bytes) { return bytes.size() >= 4; });
  const bool is_refused = connack == "\x20\2\0\4"s || connack == "\x20\2\0\5"s;
  if (is_refused || !query.starts_with("cluster=")) return is_refused;

  const std::string id = query.substr(query.find('=') + 1);
  if (id.empty() || !std::ranges::all_of(id, [](unsigned char c) { return std::isalnum(c); })) {
    return false;
  }
  // The retained announcement arrives before the reply to the ping.
  const std::string subscribe = "\0\1\0"s + with_length(bus::kAnnouncementTopic) + '\0';
  socket->write("\x82" + with_length(subscribe) + "\xc0\0"s);
  return receive_until(*socket, [](auto& bytes) {
           return bytes.ends_with("\xd0\0"s);
         }).find(fmt::format(R"("cluster":"{}")", id)) != std::string::npos;
}

}  // namespace

http::Reply WebSocketProxy::operator()(const http::Request& request) const {
  const bool is_websocket = http::wants_websocket(request);
  if (request.method == "GET" && !is_websocket) return serve_file(files, request.path);
  const Status trusted = http::check_websocket_origin(request, trusted_origins);
  if (!trusted && !admits_other_origin(broker, request.query)) {
    return error_reply(403, trusted.error().message);
  }
  return is_websocket
             ? http::accept_websocket(request, "mqtt", {broker})
             : http::Reply{404, "the HTTP API is on the gateway's port, 32168 by default\n"};
}

}  // namespace hyps::gateway
