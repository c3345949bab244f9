#include "common/cluster/http/session.hpp"

#include <fmt/format.h>

#include <array>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <limits>
#include <utility>

#include "common/base/text.hpp"
#include "common/cluster/http/websocket.hpp"

namespace hyps::http {
namespace {

namespace beast = boost::beast::http;

constexpr std::uint32_t kMaxHeadBytes = 16U << 10U;
constexpr std::size_t kStreamStepBytes = 1U << 20U;
constexpr Milliseconds kTunnelTimeout{120'000};

// One request and its reply.
class Exchange {
 public:
  Exchange(Socket& socket, std::string& unparsed, const Options& options)
      : socket_(socket), unparsed_(unparsed), options_(options) {
    parser_.header_limit(kMaxHeadBytes);
    parser_.body_limit(std::numeric_limits<std::uint64_t>::max());  // Until read_body.
  }

  // Returns whether the connection can take another request.
  bool run(const Server::Handler& handler) {
    if (!parse_until([this] { return parser_.is_header_done(); })) {
      return parser_.got_some() && send(*failure_);
    }
    const Reply reply = handler(request());
    if (failure_) return send(*failure_);
    return reply.tunnel ? relay(reply) : send(reply);
  }

 private:
  bool fail(int status, const std::string& why) {
    failure_ = options_.error(status, why);
    return false;
  }

  bool fail_as_too_large() {
    return fail(413, fmt::format("the body exceeds {} bytes", options_.max_body_bytes));
  }

  bool receive() {
    if (unparsed_.size() > kMaxHeadBytes) return fail(400, "a chunk's header is too long");
    std::array<char, 64U << 10U> bytes;
    const std::size_t count = socket_.read(bytes);
    unparsed_.append(bytes.data(), count);
    if (count > 0) return true;
    if (!socket_.has_expired()) return fail(400, "the request is incomplete");
    return fail(408,
                fmt::format("the request did not arrive within {} ms", options_.timeout.count()));
  }

  bool parse_until(const std::function<bool()>& is_done) {
    socket_.expire_after(options_.timeout);
    boost::system::error_code error;
    while (!is_done()) {
      if ((error || unparsed_.empty()) && !receive()) return false;
      unparsed_.erase(
          0, parser_.put(boost::asio::const_buffer(unparsed_.data(), unparsed_.size()), error));
      if (error == beast::error::body_limit) return fail_as_too_large();
      if (error && error != beast::error::need_more) {
        return fail(400, "the request is malformed: " + error.message());
      }
    }
    return true;
  }

  bool stream(std::size_t bytes, const Request::Sink& sink) {
    for (std::size_t done = 0, timed = 0; done < bytes;) {
      if (done >= timed) {
        socket_.expire_after(options_.timeout);
        timed = done + kStreamStepBytes;
      }
      if (unparsed_.empty() && !receive()) return false;
      const std::string_view part = std::string_view(unparsed_).substr(0, bytes - done);
      if (!sink(part)) return false;
      done += part.size();
      unparsed_.erase(0, part.size());
    }
    return true;
  }

  Request request() {
    const auto& head = parser_.get();
    Request made;
    made.method = head.method() == beast::verb::head ? "GET" : std::string(head.method_string());
    const std::string target(head.target());
    const std::size_t mark = target.find('?');
    made.peer = socket_.peer();
    made.path = "/";
    for (const char letter : target.substr(0, mark)) {
      if (letter != '/' || !made.path.ends_with('/')) made.path += letter;
    }
    if (mark != std::string::npos) made.query = target.substr(mark + 1);
    for (const auto& field : head) {
      made.headers[lower_case(std::string(field.name_string()))] = std::string(field.value());
    }
    made.read_body = [this](const Request::MayHold& may_hold) -> std::optional<Blob> {
      const auto fits = [&] {
        return may_hold(parser_.content_length().value_or(parser_.get().body().size()));
      };
      if (parser_.content_length().value_or(0) > options_.max_body_bytes) fail_as_too_large();
      if (failure_ || !fits()) return std::nullopt;
      parser_.body_limit(options_.max_body_bytes);
      socket_.expire_after(options_.timeout);
      if (parser_.get().count(beast::field::expect) > 0) {
        socket_.write("HTTP/1.1 100 Continue\r\n\r\n");
      }
      parser_.eager(true);
      if (!parse_until([&] { return !fits() || parser_.is_done(); }) || !parser_.is_done()) {
        return std::nullopt;
      }
      return Blob::of(std::move(parser_.get().body()));
    };
    made.stream_body = std::bind_front(&Exchange::stream, this);
    return made;
  }

  bool send(const Reply& reply) {
    const bool keeps_alive =
        options_.keep_alive && !failure_ && parser_.is_done() && parser_.keep_alive();
    std::string head = fmt::format(
        "HTTP/1.1 {} {}\r\nContent-Type: {}\r\nContent-Length: {}\r\nConnection: {}\r\n",
        reply.status, std::string(beast::obsolete_reason(static_cast<beast::status>(reply.status))),
        reply.type, reply.text.size(), keeps_alive ? "keep-alive" : "close");
    for (const auto& [name, value] : reply.headers) head += fmt::format("{}: {}\r\n", name, value);
    socket_.expire_after(options_.timeout);
    if (!socket_.write(head + "\r\n")) return false;
    if (parser_.get().method() != beast::verb::head && !socket_.write(reply.text)) return false;
    if (!keeps_alive && reply.status != 408) socket_.linger();
    return keeps_alive;
  }

  bool relay(const Reply& reply) {
    // NOLINTNEXTLINE(bugprone-unchecked-optional-access)
    const auto& [address, identity, is_allowed] = *reply.tunnel;
    const auto other = Socket::connect(address, options_.timeout);
    if (!other) {
      return send(
          options_.error(502, fmt::format("cannot reach {}:{}", address.host, address.port)));
    }
    if (!identity.certificate.empty()) {
      const auto tls = client_context(identity);
      if (!tls) return send(options_.error(502, tls.error().message));
      other->connect_tls(tls->get());
    }
    reply.status == 101 ? relay_payload(reply, *other, is_allowed) : relay_request(reply, *other);
    return false;
  }

  void relay_request(const Reply& reply, Socket& other) {
    auto& fields = parser_.get();
    for (const auto& [name, value] : reply.headers) {
      fields.erase(name);
      if (!value.empty()) fields.insert(name, value);
    }
    std::string head = fmt::format("GET {} HTTP/1.1\r\n", std::string(fields.target()));
    for (const auto& field : fields) {
      head +=
          fmt::format("{}: {}\r\n", std::string(field.name_string()), std::string(field.value()));
    }
    if (!other.write(head + "\r\n" + unparsed_)) return;
    const auto copy_to = [](Socket& target) {
      return [&target](std::string_view bytes) {
        target.queue(bytes);
        return true;
      };
    };
    socket_.relay(other, kTunnelTimeout, copy_to(other), copy_to(socket_));
    other.flush(options_.timeout);
    socket_.flush(options_.timeout);
  }

  void relay_payload(const Reply& reply, Socket& other, const std::function<bool()>& is_allowed) {
    std::string head = "HTTP/1.1 101 Switching Protocols\r\n";
    for (const auto& [name, value] : reply.headers) head += fmt::format("{}: {}\r\n", name, value);
    FrameDecoder decoder;
    const auto is_open = [&] { return !is_allowed || is_allowed(); };
    const auto unwrap = [&](std::string_view bytes) {
      if (!is_open()) return false;
      const auto output = decoder.decode(bytes);
      other.queue(output.payload);
      socket_.queue(output.reply);
      return !decoder.is_closed();
    };
    const auto wrap = [&](std::string_view bytes) {
      if (!is_open()) return false;
      socket_.queue(binary_frame(bytes));
      return true;
    };
    socket_.queue(head + "\r\n");
    if (unwrap(unparsed_)) socket_.relay(other, kTunnelTimeout, unwrap, wrap);
    other.flush(options_.timeout);
    socket_.flush(options_.timeout);
    if (!is_open()) return;
    // A reset could discard what the client sent last, and the server's last packet.
    other.expire_after(options_.timeout);
    other.linger();
    socket_.expire_after(options_.timeout);
    socket_.linger();
  }

  Socket& socket_;
  std::string& unparsed_;
  const Options& options_;
  beast::request_parser<beast::string_body> parser_;
  std::optional<Reply> failure_;
};

}  // namespace

void serve(Socket& socket, const Options& options, const Server::Handler& handler) {
  std::string unparsed;
  while (Exchange(socket, unparsed, options).run(handler)) {
  }
}

}  // namespace hyps::http
