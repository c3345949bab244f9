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
  ::SSL_CTX_set_ciphersuites(tls.get(), kCiphers);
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
  SSL_set_mode(tls_, SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);  // The queue grows between attempts.
  ::SSL_set_accept_state(tls_);
}

void Socket::connect_tls(SSL_CTX* context) {
  accept_tls(context);
  if (tls_ != nullptr) ::SSL_set_connect_state(tls_);
}

bool Socket::handshake() {
  while (tls_ != nullptr) {
    const int result = ::SSL_do_handshake(tls_);
    if (result == 1) return true;
    if (!wait_after(result, POLLIN)) break;
  }
  return false;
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

short Socket::awaited_after(long result, short events) const {
  if (tls_ == nullptr) return result < 0 && (errno == EAGAIN || errno == EINTR) ? events : short{0};
  const int error = ::SSL_get_error(tls_, static_cast<int>(result));
  if (error == SSL_ERROR_WANT_READ) return POLLIN;
  return error == SSL_ERROR_WANT_WRITE ? POLLOUT : 0;
}

bool Socket::wait_after(long result, short events) const {
  const short awaited = awaited_after(result, events);
  return awaited != 0 && wait_for(awaited);
}

long Socket::write_once(std::string_view bytes) {
  const std::string_view part = bytes.substr(0, 1U << 20U);
  return tls_ != nullptr ? ::SSL_write(tls_, part.data(), static_cast<int>(part.size()))
                         : ::send(fd_, part.data(), part.size(), MSG_NOSIGNAL);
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
    const long count = write_once(bytes);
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

bool Socket::send_queued() {
  queue_awaits_ = 0;
  while (!queued_.empty()) {
    const long count = write_once(queued_);
    if (count <= 0) {
      queue_awaits_ = awaited_after(count, POLLOUT);
      return queue_awaits_ != 0;
    }
    queued_.erase(0, static_cast<std::size_t>(count));
  }
  return true;
}

bool Socket::pass_input(const Sink& sink) {
  Record bytes;
  const long count = read_once(bytes);
  // A TLS record may be incomplete or have no payload.
  return count > 0 ? sink({bytes.data(), static_cast<std::size_t>(count)})
                   : awaited_after(count, POLLIN) != 0;
}

// There is no limit on silence, because MQTT clients choose their own keep-alive time.
void Socket::relay(Socket& other, Milliseconds timeout, const Sink& on_own, const Sink& on_other) {
  // A sink may also reply to its own side, as with pongs.
  const auto may_read = [](const Socket& from, const Socket& to) {
    return to.queued_.empty() && from.queued_.size() < 4 * sizeof(Record);
  };
  const auto interest = [&](const Socket& from, const Socket& to) {
    const auto events = static_cast<short>(from.queue_awaits_ | (may_read(from, to) ? POLLIN : 0));
    return pollfd{events == 0 ? -1 : from.fd_, events, 0};
  };
  const int on = 1;
  ::setsockopt(fd_, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
  while (other.send_queued() && send_queued()) {
    std::array both{interest(*this, other), interest(other, *this)};
    const bool is_idle = queued_.empty() && other.queued_.empty();
    if (::poll(both.data(), both.size(), is_idle ? -1 : static_cast<int>(timeout.count())) <= 0)
      return;
    if (both[0].revents != 0 && may_read(*this, other) && !pass_input(on_own)) return;
    if (both[1].revents != 0 && may_read(other, *this) && !other.pass_input(on_other)) return;
  }
}

void Socket::flush(Milliseconds timeout) {
  expire_after(timeout);
  write(queued_);
  queued_.clear();
}

void Socket::shut_down() const { ::shutdown(fd_, SHUT_RDWR); }

}  // namespace hyps::http
