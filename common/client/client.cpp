#include "common/client/client.hpp"

#include <fmt/format.h>

#include <chrono>
#include <cstdlib>

#include "common/base/json.hpp"
#include "common/base/printable.hpp"
#include "common/base/random.hpp"
#include "common/protocol/codec.hpp"

namespace hyps::client {

namespace {

// The request number is the first member of every request.
void set_request(protocol::Message& message, std::uint64_t request) {
  std::visit(
      [&](auto& body) {
        if constexpr (requires { body.request; }) body.request = request;
        if constexpr (requires { body.deploy; }) body.deploy.request = request;
      },
      message);
}

ErrorKind kind_named(const std::string& name) {
  for (const ErrorKind kind :
       {ErrorKind::invalid, ErrorKind::not_found, ErrorKind::unsupported, ErrorKind::overloaded,
        ErrorKind::disconnected, ErrorKind::corrupt, ErrorKind::io}) {
    if (name == to_string(kind)) return kind;
  }
  return ErrorKind::invalid;
}

// On hyps/query, errors arrive as JSON too.
Result<std::string> query_reply(const Blob& payload) {
  const auto reply = parse_json_or_discard(payload.text());
  const auto has_text = [&](const char* key) {
    return reply.contains(key) && reply[key].is_string();
  };
  if (!has_text("kind") || !has_text("error")) return std::string(payload.text());
  return Error{kind_named(reply["kind"]), reply["error"]};
}

}  // namespace

bool is_refusal(const Error& error) { return error.kind == ErrorKind::unsupported; }

std::string random_name() { return fmt::format("{:016x}", random_number()); }

bool Client::consume(const bus::Message& message) {
  if (message.topic == reply_topic()) {
    take_reply(std::strtoull(message.correlation.c_str(), nullptr, 10),
               query_reply(message.payload));
    return true;
  }
  if (message.topic == bus::inbox(self_)) {
    auto frame = protocol::decode(message.payload);
    if (frame && std::holds_alternative<protocol::FramePermit>(*frame)) return false;
    if (frame) take_frame(std::move(*frame));
    return true;
  }
  const auto awaited = outcomes_.find(message.correlation);
  if (message.topic != answer_topic() || awaited == outcomes_.end()) return false;
  awaited->second = message.payload;
  return true;
}

std::optional<protocol::FramePermit> Client::permit_in(const bus::Message& message) const {
  if (message.topic != bus::inbox(self_)) return std::nullopt;
  const auto frame = protocol::decode(message.payload);
  const auto* permit = frame ? std::get_if<protocol::FramePermit>(&*frame) : nullptr;
  return permit == nullptr ? std::nullopt : std::optional(*permit);
}

void Client::take_frame(protocol::Message frame) {
  if (const auto* reply = std::get_if<protocol::Reply>(&frame)) {
    take_reply(reply->request, reply->json);
  } else if (const auto* refused = std::get_if<protocol::Refused>(&frame);
             refused != nullptr && refused->request != 0) {
    take_reply(refused->request, Error{kind_named(refused->kind), refused->message});
  } else if (std::holds_alternative<protocol::RecordsChanged>(frame)) {
    ++record_changes_;
  } else if (const auto* chunk = std::get_if<protocol::Chunk>(&frame)) {
    take_chunk(*chunk);
  } else {
    file_answers_.push_back(std::move(frame));
  }
}

void Client::take_reply(std::uint64_t number, Result<std::string> reply) {
  const auto awaited = replies_.find(number);
  if (awaited != replies_.end() && !awaited->second) awaited->second = std::move(reply);
}

bus::Message Client::to_hub(const protocol::Message& message) const {
  return {.topic = bus::outbox(self_), .payload = protocol::encode(message)};
}

void Client::notify(const protocol::Message& message) {
  bus::Message packet = to_hub(message);
  packet.is_expendable = true;
  (void)publish(std::move(packet));
}

Error Client::may_not() const {
  return {ErrorKind::unsupported,
          fmt::format(
              "{}: {}",
              options_.user.empty() ? "a command to the hub" : options_.user + " may not do this",
              forbidden_.empty() ? dropped_reason_
                                 : "the broker refuses it for this role; see docs/security.md")};
}

Result<nlohmann::json> Client::request(protocol::Message message, Milliseconds timeout) {
  const std::uint64_t number = random_number() | 1U;
  set_request(message, number);
  return exchange(to_hub(message), number, timeout);
}

Result<nlohmann::json> Client::exchange(const bus::Message& message, std::uint64_t number,
                                        Milliseconds timeout) {
  Lock lock(mutex_);
  const auto deadline = Clock::now() + timeout;
  dropped_reason_.clear();
  auto& awaited = replies_[number];
  const auto is_refused = [&] {
    return forbidden_.contains(message.topic) || !dropped_reason_.empty();
  };
  const auto is_settled = [&] { return awaited || is_refused(); };
  // Repeating a request faster would add to the load of a hub that is late.
  constexpr Milliseconds kFirstPause{1000};
  constexpr Milliseconds kLongestPause{4000};
  for (Milliseconds pause = kFirstPause; !is_settled() && Clock::now() < deadline;
       pause = std::min(2 * pause, kLongestPause)) {
    const int restarts = connections_ + hub_arrivals_;
    if (const Status sent = publish_unlocked(lock, message); !sent) awaited = sent.error();
    // A restart ends the pause, but not its first second: the hub's first status can follow the
    // request.
    wait(lock, kFirstPause, is_settled);
    wait(lock,
         std::min(pause - kFirstPause, std::chrono::ceil<Milliseconds>(deadline - Clock::now())),
         [&] { return is_settled() || connections_ + hub_arrivals_ != restarts; });
  }
  const auto reply = std::move(replies_.extract(number).mapped());
  if (!reply && is_refused()) return may_not();
  lock.unlock();
  if (!reply) {
    return Error{ErrorKind::disconnected,
                 fmt::format("no hub answers at broker {}:{} within {} s", options_.mqtt.host,
                             options_.mqtt.port, timeout.count() / 1000)};
  }
  if (!reply->ok()) return reply->error();
  auto json = parse_json_or_discard(reply->value());
  if (!json.is_discarded()) return json;
  return Error{
      ErrorKind::corrupt,
      "the hub's reply is not JSON; check that the hub and this program have compatible versions"};
}

Result<nlohmann::json> Client::query(const std::string& what, const std::string& name,
                                     Milliseconds timeout) {
  auto reply = request(protocol::Query{0, what, name}, timeout);
  if (options_.user.empty() || !is_forbidden(bus::outbox(self_))) return reply;
  // A guest may not send requests, but may use the public query topic.
  const std::uint64_t number = random_number();
  const nlohmann::json question{{"what", what}, {"name", printable(name)}};
  return exchange({.topic = bus::kQueries,
                   .payload = Blob::of(question.dump()),
                   .response_topic = reply_topic(),
                   .correlation = std::to_string(number)},
                  number, timeout);
}

Result<std::int64_t> Client::cancel_jobs_of(const ModelName& model) {
  std::int64_t count = 0;
  for (std::int64_t left = 1; left > 0;) {
    HYPS_TRY(const auto reply, request(protocol::Cancel{0, {}, model}));
    count += reply.value("cancelled", std::int64_t{0});
    left = reply.value("left", std::int64_t{0});
  }
  return count;
}

Status Client::check_model(const std::string& name) {
  const auto known = query("model", name);
  return known.ok() ? Status() : Status(known.error());
}

}  // namespace hyps::client
