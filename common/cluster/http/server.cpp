#include "common/cluster/http/server.hpp"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <openssl/ssl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <filesystem>
#include <list>
#include <map>
#include <system_error>
#include <thread>

#include "common/cluster/http/session.hpp"

namespace hyps::http {
namespace {

// This many connections beyond the limit get an explanation. Further ones are closed.
constexpr std::size_t kSpareConnections = 16;

class Listener final : public Server {
 public:
  Listener(Options options, Handler handler)
      : options_(std::move(options)), handler_(std::move(handler)) {}
  ~Listener() override {
    acceptor_.request_stop();
    ::shutdown(fd_, SHUT_RDWR);
    acceptor_ = {};
    for (const Connection& connection : connections_) connection.socket.shut_down();
    connections_.clear();
    ::close(fd_);
  }
  Listener(const Listener&) = delete;
  Listener& operator=(const Listener&) = delete;

  Status start() {
    HYPS_CHECK(update_certificate());
    if (options_.listening_socket < 0) HYPS_CHECK(bind());
    acceptor_ = std::jthread([this](const std::stop_token& stop) {
      while (!stop.stop_requested()) accept();
    });
    return {};
  }

 private:
  Status bind() {
    const auto& [host, port] = options_.address;
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(static_cast<std::uint16_t>(port));
    if (::inet_pton(AF_INET, host.c_str(), &address.sin_addr) != 1) {
      return invalid("'" + host + "' is not an IPv4 address");
    }
    const int on = 1;
    ::setsockopt(fd_, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (::bind(fd_, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0 ||
        ::listen(fd_, SOMAXCONN) != 0) {
      return Error{ErrorKind::io, fmt::format("cannot bind to {}:{}: {}", host, port,
                                              std::generic_category().message(errno))};
    }
    return {};
  }

  struct Connection {
    explicit Connection(int fd) : socket(fd) {}
    Socket socket;
    const std::string peer = socket.peer();
    bool is_admitted = false;  // Only the acceptor uses it.
    std::shared_ptr<SSL_CTX> tls;
    std::atomic<bool> has_ended{false};
    std::jthread thread;
  };

  // Loads the certificate if its file has changed. After an error, the previous one stays in use.
  Status update_certificate() {
    if (options_.certificate.empty() && options_.authority.empty()) return {};
    std::error_code ignored;
    const auto written = std::filesystem::last_write_time(options_.certificate, ignored);
    if (tls_ && written == certificate_written_) return {};
    const std::shared_ptr<SSL_CTX> tls(::SSL_CTX_new(::TLS_server_method()), ::SSL_CTX_free);
    if (!tls || SSL_CTX_set_min_proto_version(tls.get(), TLS1_2_VERSION) != 1 ||
        ::SSL_CTX_use_certificate_chain_file(tls.get(), options_.certificate.c_str()) != 1 ||
        ::SSL_CTX_use_PrivateKey_file(tls.get(), options_.key.c_str(), SSL_FILETYPE_PEM) != 1 ||
        ::SSL_CTX_check_private_key(tls.get()) != 1) {
      return invalid(fmt::format("cannot read {} and {} as a certificate and its key, in PEM",
                                 options_.certificate, options_.key));
    }
    if (!options_.authority.empty()) {
      if (::SSL_CTX_load_verify_file(tls.get(), options_.authority.c_str()) != 1)
        return invalid("cannot use " + options_.authority + " as a certificate authority");
      ::SSL_CTX_set_verify(tls.get(), SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
    }
    tls_ = tls;
    certificate_written_ = written;
    return {};
  }

  // A full server closes a connection of the address that has the most, so that one machine cannot
  // keep the others out.
  bool make_room_for(const std::string& peer) {
    std::map<std::string, std::size_t> counts;
    std::size_t total = 0;
    for (const Connection& one : connections_) {
      if (!one.is_admitted) continue;
      ++counts[one.peer];
      ++total;
    }
    if (total < options_.max_connections) return true;
    Connection* victim = nullptr;
    std::size_t most = counts[peer] + 2;
    for (Connection& one : connections_) {
      if (!one.is_admitted || counts[one.peer] < most) continue;
      most = counts[one.peer];
      victim = &one;
    }
    if (victim == nullptr) return false;
    victim->is_admitted = false;
    victim->socket.shut_down();
    return true;
  }

  void accept() {
    const int fd = ::accept4(fd_, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
    connections_.remove_if([](const Connection& one) { return one.has_ended.load(); });
    if (fd < 0) return std::this_thread::sleep_for(Milliseconds(10));
    Connection& connection = connections_.emplace_back(fd);
    connection.is_admitted = make_room_for(connection.peer);
    if (!connection.is_admitted &&
        connections_.size() > options_.max_connections + kSpareConnections) {
      return connections_.pop_back();
    }
    (void)update_certificate();
    connection.tls = tls_;
    try {
      connection.thread =
          std::jthread(&Listener::run, this, std::ref(connection), connection.is_admitted);
    } catch (const std::system_error&) {
      connections_.pop_back();
    }
  }

  // A browser would remember a permanent redirect, even after the server has given up TLS.
  [[nodiscard]] Reply redirect(const Request& request) const {
    if (request.header("host").empty()) return options_.error(400, "this port needs HTTPS");
    const std::string url = "https://" + request.header("host") + request.path +
                            (request.query.empty() ? "" : "?") + request.query;
    Reply reply = options_.error(307, "this port needs HTTPS; use " + url);
    reply.headers["Location"] = url;
    return reply;
  }

  void run(Connection& connection, bool is_admitted) const {
    connection.socket.expire_after(options_.timeout);
    const bool lacks_tls =
        connection.tls && options_.authority.empty() && connection.socket.begins_with_plain_http();
    if (connection.tls && !lacks_tls) connection.socket.accept_tls(connection.tls.get());
    Options once = options_;
    once.keep_alive = false;
    if (connection.socket.has_expired()) {
      // The client has sent nothing.
    } else if (lacks_tls) {
      serve(connection.socket, once, std::bind_front(&Listener::redirect, this));
    } else if (is_admitted) {
      serve(connection.socket, options_, handler_);
    } else {
      serve(connection.socket, once, [&](const Request&) {
        return once.error(503, fmt::format("all {} connections are in use", once.max_connections));
      });
    }
    connection.has_ended = true;
    connection.socket.shut_down();
  }

  const Options options_;
  const Handler handler_;
  const int fd_ = options_.listening_socket >= 0 ? options_.listening_socket
                                                 : ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  std::shared_ptr<SSL_CTX> tls_;
  std::filesystem::file_time_type certificate_written_;
  std::list<Connection> connections_;  // Only the acceptor changes it.
  std::jthread acceptor_;
};

}  // namespace

Result<std::unique_ptr<Server>> Server::listen(Options options, Handler handler) {
  auto server = std::make_unique<Listener>(std::move(options), std::move(handler));
  HYPS_CHECK(server->start());
  return std::unique_ptr<Server>(std::move(server));
}

Result<std::unique_ptr<Server>> Server::listen(const std::string& address, int port,
                                               Answer answer) {
  return listen({.address = {address, port}}, [answer = std::move(answer)](const Request& request) {
    return request.method == "GET" ? answer(request.path)
                                   : Reply{405, "only GET is answered here\n"};
  });
}

}  // namespace hyps::http
