#include "services/cli/client.hpp"

#include <fmt/format.h>

#include <chrono>
#include <cstdlib>

#include "common/base/json.hpp"
#include "common/base/printable.hpp"
#include "common/base/random.hpp"
#include "common/protocol/codec.hpp"

namespace hyps::cli {

namespace {

using Clock = std::chrono::steady_clock;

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

Client::~Client() {
  if (incoming_) incoming_->close();
  if (bus_) bus_->stop(200);
}

bool Client::pump(const std::function<bool()>& until, Milliseconds timeout) {
  const auto deadline = Clock::now() + timeout;
  while (!until()) {
    auto incoming = incoming_->pop_until(deadline);
    if (!incoming) return false;
    switch (incoming->kind) {
      case Incoming::Kind::connected:
        ++connections_;
        break;
      case Incoming::Kind::waiting:
        waiting_reason_ = std::move(incoming->reason);
        break;
      case Incoming::Kind::dropped:
        dropped_reason_ = std::move(incoming->reason);
        break;
      case Incoming::Kind::forbidden:
        forbidden_.insert(incoming->message.topic);
        break;
      case Incoming::Kind::message:
        handle(std::move(incoming->message));
    }
  }
  return true;
}

void Client::handle(bus::Message message) {
  if (message.topic == reply_topic()) {
    replies_.emplace(std::strtoull(message.correlation.c_str(), nullptr, 10),
                     query_reply(message.payload));
    return;
  }
  if (message.topic != bus::inbox(self_)) {
    messages_.push_back(std::move(message));
    return;
  }
  const auto decoded = protocol::decode(message.payload);
  if (!decoded) return;  // not from a hub of ours; the request will be sent again
  if (const auto* reply = std::get_if<protocol::Reply>(&*decoded)) {
    replies_.emplace(reply->request, reply->json);
  } else if (const auto* refused = std::get_if<protocol::Refused>(&*decoded);
             refused != nullptr && refused->request != 0) {
    replies_.emplace(refused->request, Error{kind_named(refused->kind), refused->message});
  } else if (const auto* chunk = std::get_if<protocol::Chunk>(&*decoded)) {
    take_chunk(*chunk);
  } else {
    file_answers_.push_back(*decoded);
  }
}

Error Client::may_not() const {
  return {ErrorKind::unsupported,
          fmt::format("{}: {}", user_.empty() ? "a command to the hub" : user_ + " may not do this",
                      forbidden_.empty()
                          ? dropped_reason_
                          : "the broker refuses it for this role; see docs/security.md")};
}

Result<nlohmann::json> Client::request(protocol::Message message, Milliseconds timeout) {
  const std::uint64_t number = random_number() | 1U;
  set_request(message, number);
  return exchange({.topic = bus::outbox(self_), .payload = protocol::encode(message)}, number,
                  timeout);
}

Result<nlohmann::json> Client::exchange(const bus::Message& message, std::uint64_t number,
                                        Milliseconds timeout) {
  if (forbidden_.contains(message.topic)) return may_not();
  const auto deadline = Clock::now() + timeout;
  dropped_reason_.clear();
  while (Clock::now() < deadline) {
    HYPS_CHECK(bus_->publish(message));
    const auto is_settled = [&] {
      return replies_.contains(number) || forbidden_.contains(message.topic) ||
             !dropped_reason_.empty();
    };
    if (!pump(is_settled, Milliseconds(1000))) continue;
    if (!replies_.contains(number)) return may_not();
    const Result<std::string> reply = replies_.extract(number).mapped();
    if (!reply) return reply.error();
    auto json = parse_json_or_discard(*reply);
    if (json.is_discarded()) {
      return Error{ErrorKind::corrupt,
                   "the hub's reply is not JSON; check that the hub and this program have "
                   "compatible versions"};
    }
    return json;
  }
  return Error{ErrorKind::disconnected,
               fmt::format("no hub answers at broker {}:{} within {} s", broker_.host, broker_.port,
                           timeout.count() / 1000)};
}

Result<nlohmann::json> Client::query(const std::string& what, const std::string& name,
                                     Milliseconds timeout) {
  auto reply = request(protocol::Query{0, what, name}, timeout);
  if (user_.empty() || !forbidden_.contains(bus::outbox(self_))) return reply;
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

std::optional<bus::Message> Client::next_message(Milliseconds timeout) {
  if (!pump([&] { return !messages_.empty(); }, timeout)) return std::nullopt;
  bus::Message message = std::move(messages_.front());
  messages_.pop_front();
  return message;
}

Result<std::string> choose_model(Client& client, const std::string& given) {
  if (!given.empty()) {
    // Who may only ask models has to know them.
    const Status known = client.check_model(given);
    return known.ok() || is_refusal(known.error()) ? Result(given) : known.error();
  }
  const auto reply = client.query("models");
  if (!reply && is_refusal(reply.error())) {
    return Error{ErrorKind::unsupported, "this role may not list models; name one with --model"};
  }
  if (!reply) return reply.error();
  const auto& models = reply->at("models");
  if (models.size() == 1) return models[0].value("name", "");
  std::string names;
  for (const auto& model : models) names += " " + model.value("name", "");
  return Error{ErrorKind::invalid,
               models.empty() ? "no model is deployed; see hyps deploy"
                              : "several models are deployed; use --model with one of:" + names};
}

}  // namespace hyps::cli
