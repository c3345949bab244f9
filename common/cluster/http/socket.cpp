#include "common/cluster/http/socket.hpp"

#include <netdb.h>
#include <netinet/tcp.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>

namespace hyps::http {
namespace {

using Record = std::array<char, 16U << 10U>;  // Holds a whole TLS record, so none stays buffered.

}  // namespace

Result<std::shared_ptr<SSL_CTX>> client_context(const Identity& identity) {
  const std::shared_ptr<SSL_CTX> tls(::SSL_CTX_new(::TLS_client_method()), ::SSL_CTX_free);
  if (!tls || ::SSL_CTX_load_verify_file(tls.get(), identity.authority.c_str()) != 1 ||
      ::SSL_CTX_use_certificate_chain_file(tls.get(), identity.certificate.c_str()) != 1 ||
      ::SSL_CTX_use_PrivateKey_file(tls.get(), identity.key.c_str(), SSL_FILETYPE_PEM) != 1) {
    return invalid("cannot read " + identity.certificate + ", its key or its authority");
  }
  ::SSL_CTX_set_verify(tls.get(), SSL_VERIFY_PEER, nullptr);
  return tls;
}

Socket::Socket(int fd) : fd_(fd) {
  const int on = 1;
  ::setsockopt(fd_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
}

Socket::~Socket() {
  ::SSL_free(tls_);
  ::close(fd_);
}

std::unique_ptr<Socket> Socket::connect(const Address& address, Milliseconds timeout) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* all = nullptr;
  if (::getaddrinfo(address.host.c_str(), std::to_string(address.port).c_str(), &hints, &all) !=
      0) {
    return nullptr;
  }
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owner(all, ::freeaddrinfo);
  for (const addrinfo* one = all; one != nullptr; one = one->ai_next) {
    auto socket = std::make_unique<Socket>(
        ::socket(one->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    socket->expire_after(timeout);
    if (::connect(socket->fd_, one->ai_addr, one->ai_addrlen) != 0 && errno != EINPROGRESS) {
      continue;
    }
    int error = ETIMEDOUT;
    socklen_t size = sizeof error;
    if (socket->wait_for(POLLOUT)) ::getsockopt(socket->fd_, SOL_SOCKET, SO_ERROR, &error, &size);
    if (error == 0) return socket;
  }
  return nullptr;
}

void Socket::accept_tls(SSL_CTX* context) {
  tls_ = ::SSL_new(context);
  if (tls_ == nullptr) return shut_down();
  ::SSL_set_fd(tls_, fd_);
  ::SSL_set_accept_state(tls_);
}

void Socket::connect_tls(SSL_CTX* context) {
  accept_tls(context);
  if (tls_ != nullptr) ::SSL_set_connect_state(tls_);
}

bool Socket::has_input() const {
  pollfd one{fd_, POLLIN, 0};
  return ::poll(&one, 1, 0) != 0;
}

bool Socket::begins_with_plain_http() const {
  char first = 0;
  return wait_for(POLLIN) && ::recv(fd_, &first, 1, MSG_PEEK) == 1 && first >= 'A' && first <= 'Z';
}

std::string Socket::peer() const {
  sockaddr_storage address{};
  socklen_t size = sizeof address;
  auto* generic = reinterpret_cast<sockaddr*>(&address);
  std::array<char, NI_MAXHOST> host{};
  if (::getpeername(fd_, generic, &size) == 0) {
    ::getnameinfo(generic, size, host.data(), host.size(), nullptr, 0, NI_NUMERICHOST);
  }
  return host.data();
}

bool Socket::wait_for(short events) const {
  const auto left = std::chrono::ceil<Milliseconds>(deadline_ - Clock::now()).count();
  pollfd one{fd_, events, 0};
  return left > 0 && ::poll(&one, 1, static_cast<int>(left)) != 0;
}

bool Socket::wait_after(long result, short events) const {
  if (tls_ == nullptr) return result < 0 && (errno == EAGAIN || errno == EINTR) && wait_for(events);
  const int error = ::SSL_get_error(tls_, static_cast<int>(result));
  return (error == SSL_ERROR_WANT_READ && wait_for(POLLIN)) ||
         (error == SSL_ERROR_WANT_WRITE && wait_for(POLLOUT));
}

long Socket::read_once(std::span<char> into) {
  return tls_ != nullptr ? ::SSL_read(tls_, into.data(), static_cast<int>(into.size()))
                         : ::recv(fd_, into.data(), into.size(), 0);
}

std::size_t Socket::read(std::span<char> into) {
  while (!has_expired()) {
    const long count = read_once(into);
    if (count > 0) return static_cast<std::size_t>(count);
    if (!wait_after(count, POLLIN)) break;
  }
  return 0;
}

bool Socket::write(std::string_view bytes) {
  while (!bytes.empty()) {
    const std::string_view part = bytes.substr(0, 1U << 20U);
    const long count = tls_ != nullptr
                           ? ::SSL_write(tls_, part.data(), static_cast<int>(part.size()))
                           : ::send(fd_, part.data(), part.size(), MSG_NOSIGNAL);
    if (count > 0) {
      bytes.remove_prefix(static_cast<std::size_t>(count));
    } else if (!wait_after(count, POLLOUT)) {
      return false;
    }
  }
  return true;
}

void Socket::linger() {
  if (tls_ != nullptr) ::SSL_shutdown(tls_);
  ::shutdown(fd_, SHUT_WR);
  Record ignored;
  while (wait_for(POLLIN) && ::recv(fd_, ignored.data(), ignored.size(), 0) > 0) {
  }
}

// There is no limit on silence, because MQTT clients choose their own keep-alive time.
void Socket::relay(Socket& other, Milliseconds timeout, const Sink& on_own, const Sink& on_other) {
  const auto pass = [&](Socket& from, const Sink& sink) {
    expire_after(timeout);
    other.expire_after(timeout);
    Record bytes;
    const long count = from.read_once(bytes);
    if (count > 0) return sink({bytes.data(), static_cast<std::size_t>(count)});
    // A TLS record may be incomplete or have no payload. The other direction must not wait for
    // more.
    return from.tls_ != nullptr &&
           ::SSL_get_error(from.tls_, static_cast<int>(count)) == SSL_ERROR_WANT_READ;
  };
  const int on = 1;
  ::setsockopt(fd_, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
  std::array<pollfd, 2> both{{{fd_, POLLIN, 0}, {other.fd_, POLLIN, 0}}};
  while (::poll(both.data(), both.size(), -1) > 0) {
    if (both[0].revents != 0 && !pass(*this, on_own)) return;
    if (both[1].revents != 0 && !pass(other, on_other)) return;
  }
}

void Socket::shut_down() const { ::shutdown(fd_, SHUT_RDWR); }

}  // namespace hyps::http
