#include "services/control/joining.hpp"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <netdb.h>
#include <unistd.h>

#include <array>
#include <nlohmann/json.hpp>
#include <thread>

#include "common/base/bounded_queue.hpp"
#include "common/base/file.hpp"
#include "common/base/ids.hpp"
#include "common/base/json.hpp"
#include "common/base/random.hpp"
#include "common/cluster/runtime/log.hpp"
#include "common/cluster/runtime/process.hpp"
#include "common/cluster/transport/probe.hpp"
#include "services/control/conversion.hpp"
#include "services/control/etcd_process.hpp"

namespace hyps::control {
namespace {

namespace fs = std::filesystem;

// The first byte of a reply. An error is not encrypted, because the secrets may differ.
constexpr char kAdmitted = '+';
constexpr char kRefused = '-';
constexpr char kWait = '.';

// This machine's IPv4 address on the route to a host. Nothing is sent.
Result<std::string> address_towards(const std::string& host) {
  addrinfo hints{};
  hints.ai_family = AF_INET;
  hints.ai_socktype = SOCK_DGRAM;
  addrinfo* found = nullptr;
  if (::getaddrinfo(host.c_str(), "1", &hints, &found) != 0) {
    return Error{ErrorKind::disconnected, "cannot find an IPv4 address of " + host};
  }
  const int fd = ::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  sockaddr_in own{};
  socklen_t size = sizeof own;
  const bool has_route = ::connect(fd, found->ai_addr, found->ai_addrlen) == 0 &&
                         ::getsockname(fd, reinterpret_cast<sockaddr*>(&own), &size) == 0;
  ::close(fd);
  ::freeaddrinfo(found);
  if (!has_route) return Error{ErrorKind::disconnected, "there is no route to " + host};
  std::array<char, INET_ADDRSTRLEN> text{};
  return std::string(::inet_ntop(AF_INET, &own.sin_addr, text.data(), text.size()));
}

Result<Peer> new_incarnation(Peer self, const std::string& other_host) {
  self.incarnation = random_number();
  if (self.host.empty()) {
    HYPS_TRY(self.host, address_towards(other_host));
  }
  return self;
}

Result<Peer> decode_request(const seal::SecretBox& cipher, std::string_view request) {
  const auto text = cipher.decrypt(request);
  if (!text) {
    return invalid("all control nodes need the same store_key_file and the same hub certificate");
  }
  try {
    Peer joiner = parse_json(*text);
    const auto is_port = [](int port) { return port > 0 && port <= 65536 - kPortsPerNode; };
    if (is_valid_name(joiner.name) && is_valid_name(joiner.host) && is_port(joiner.port) &&
        is_port(joiner.broker_port)) {
      return joiner;
    }
  } catch (const nlohmann::json::exception& error) {
    return invalid(std::string("the request to join is malformed: ") + error.what());
  }
  return invalid("the request to join has an invalid name, address or port");
}

JoinReply decode_reply(const seal::SecretBox& cipher, std::string_view reply) {
  if (reply.starts_with(kRefused)) return invalid(std::string(reply.substr(1)));
  if (!reply.starts_with(kAdmitted)) return std::nullopt;
  HYPS_TRY(const std::string text, cipher.decrypt(reply.substr(1)));
  return decode_membership(text);
}

Result<std::string> wait_for_own_leadership(EtcdProcess& process, Etcd& etcd) {
  constexpr Milliseconds kTimeout{60'000};
  for (const auto deadline = runtime::now().steady + kTimeout; runtime::now().steady < deadline;
       std::this_thread::sleep_for(Milliseconds(50))) {
    HYPS_CHECK(process.keep_running());
    if (const auto health = etcd.health(); health && !health->leader.empty()) return health->self;
  }
  return Error{ErrorKind::disconnected, "etcd did not start within a minute"};
}

}  // namespace

void report_problem(const Options& options, const char* event, const Error& error) {
  const auto reported = read_file(options.folder / kProblemFile, 1U << 16U);
  if (reported && reported->text() == error.message) return;
  runtime::log_error(event, {{"why", error.message}});
  std::error_code ignored;
  fs::create_directories(options.folder, ignored);
  (void)write_file(options.folder / kProblemFile, error.message);
}

Status check_machine(const Peer& self) {
  HYPS_CHECK(find_etcd());
  for (int port = self.port; port < self.port + kPortsPerNode; ++port) {
    if (bus::probe("127.0.0.1", port, 100)) {
      return invalid(fmt::format("another program uses port {}; change control_port", port));
    }
  }
  return {};
}

std::string handle_join(const Options& options, std::string_view request,
                        const JoinHandler& handler) {
  const seal::SecretBox cipher(options.join_secret);
  const auto joiner = decode_request(cipher, request);
  const JoinReply reply = joiner ? handler(*joiner) : joiner.error();
  if (!reply) return {kWait};
  if (!reply->ok()) return kRefused + reply->error().message;
  return kAdmitted + cipher.encrypt(encode(reply->value()));
}

Status join_cluster(const Options& options, bus::Bus& bus, const std::string& broker_host,
                    store::Store& store, const std::atomic<bool>& stopped) {
  constexpr Milliseconds kRetryDelay{250};
  constexpr Milliseconds kReplyTimeout{750};
  constexpr Milliseconds kSilenceTimeout{60'000};  // The hub is silent while it converts its store.
  HYPS_CHECK(check_machine(options.self));
  std::error_code ignored;
  fs::remove_all(options.folder, ignored);
  const std::string reply_topic = fmt::format("{}/{:x}", kJoinTopic, random_number());
  const auto replies = std::make_shared<BoundedQueue<std::string>>(1);
  bus.subscribe(reply_topic);
  bus.start({.message =
                 [replies](const bus::Message& reply) {
                   replies->try_push(std::string(reply.payload.text()));
                 },
             .connected = {},
             .disconnected = {}});
  const seal::SecretBox cipher(options.join_secret);
  Result<Peer> self = Error();
  Milliseconds last_reply = runtime::now().steady;
  const auto ask = [&]() -> JoinReply {
    if (!self) self = new_incarnation(options.self, broker_host);
    if (!self) return self.error();
    (void)bus.publish({.topic = kJoinTopic,
                       .payload = Blob::of(cipher.encrypt(nlohmann::json(*self).dump())),
                       .response_topic = reply_topic});
    if (const auto reply = replies->pop_until(std::chrono::steady_clock::now() + kReplyTimeout)) {
      last_reply = runtime::now().steady;
      return decode_reply(cipher, *reply);
    }
    if (runtime::now().steady - last_reply < kSilenceTimeout) return std::nullopt;
    return Error{
        ErrorKind::disconnected,
        "no hub replies; check that the cluster runs, and has this release or a later one"};
  };
  for (; !stopped; std::this_thread::sleep_for(kRetryDelay)) {
    const JoinReply reply = ask();
    if (reply && !reply->ok()) {
      report_problem(options, "control.not_admitted", reply->error());
      continue;
    }
    fs::remove(options.folder / kProblemFile, ignored);
    if (reply) return write_membership(store, reply->value());
  }
  return {};
}

Status found_cluster(const Options& options, const Peer& joiner, store::Store& store) {
  constexpr Milliseconds kEtcdTimeout{20'000};
  std::error_code ignored;
  fs::remove_all(options.folder, ignored);
  HYPS_TRY(const Peer self, new_incarnation(options.self, joiner.host));
  HYPS_TRY(Membership membership, create_cluster(options.folder / "tls", self));
  HYPS_TRY(const auto identity, issue_identity(options.folder / "tls", membership));
  EtcdProcess process(options.folder, membership, identity, options.election_timeout);
  auto etcd = std::make_unique<Etcd>(http::Address{"127.0.0.1", self.port}, identity, kEtcdTimeout);
  HYPS_TRY(membership.self.etcd_id, wait_for_own_leadership(process, *etcd));
  HYPS_TRY(const auto journal,
           begin_term(std::move(etcd), seal::SecretBox(membership.ledger_secret), {},
                      {1, self.name, {membership.self}}));
  HYPS_TRY(store::Batch imported, import_records(store, options.placement_of, *journal));
  membership.has_etcd_data = true;
  return write_membership(store, membership, std::move(imported));
}

}  // namespace hyps::control
