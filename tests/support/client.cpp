#include "tests/support/client.hpp"

#include <sstream>

#include "common/base/json.hpp"
#include "common/cluster/protocol/codec.hpp"

namespace hyps::test {
namespace {

json parsed(const std::string& topic, std::string_view text) {
  json body = parse_json_or_discard(text);
  if (body.is_discarded()) ADD_FAILURE() << "no JSON on " << topic << ": " << text;
  return body;
}

}  // namespace

Client::Client(int port, const std::string& id) : self_{bus::Role::client, id} {
  bus::MqttOptions options;
  options.port = port;
  options.client_id = id;
  options.report = [](std::string_view, const auto&) {};  // brokers die here on purpose
  bus_ = bus::make_mqtt_bus(options);
  for (const std::string& filter : {bus::inbox(self_), answer_topic(), std::string("hyps/+/output"),
                                    std::string("hyps/+/events"), std::string("hyps/+/+/status")}) {
    bus_->subscribe(filter);
  }
  bus_->start({.message =
                   [this](bus::Message m) {
                     incoming_.push({false, std::move(m)});
                   },
               .connected =
                   [this] {
                     incoming_.push({true, {}});
                   },
               .disconnected = [](const std::string&) {}});
}

Client::~Client() {
  incoming_.close();
  bus_->stop(0);
}

void Client::ask(const std::string& model, const std::string& job, const Blob& payload,
                 const std::string& source) {
  const bus::Message question{.topic = bus::input_topic(ModelName(model), source),
                              .payload = payload,
                              .response_topic = answer_topic(),
                              .correlation = job,
                              .properties = {{"job-id", job}}};
  open_[job] = question;
  publish(question);
}

void Client::publish(const bus::Message& message) {
  const Status status = bus_->publish(message);
  EXPECT_TRUE(status.ok()) << status.error().message;
}

void Client::send(const protocol::Message& message) {
  publish({.topic = bus::outbox(self_), .payload = protocol::encode(message)});
}

bool Client::pump(const std::function<bool()>& until, int timeout_ms) {
  const auto deadline = Clock::now() + std::chrono::milliseconds(timeout_ms);
  while (!until()) {
    if (Clock::now() >= deadline) return false;
    if (auto incoming = incoming_.pop_until(std::min(deadline, ask_again_at_))) {
      handle(std::move(*incoming));
    }
    if (Clock::now() >= ask_again_at_) ask_again();
  }
  return true;
}

std::set<std::string> Client::unanswered() const {
  std::set<std::string> jobs;
  for (const auto& [job, question] : open_) jobs.insert(job);
  return jobs;
}

// Asks as long as nobody answers: one of them may be lost.
json Client::reply_to(const protocol::Message& request, int timeout_ms) {
  const auto deadline = Clock::now() + std::chrono::milliseconds(timeout_ms);
  while (Clock::now() < deadline) {
    send(request);
    if (pump([&] { return replies_.contains(requests_); }, 500)) return replies_.at(requests_);
  }
  return {};
}

bool Client::wait_query(const std::string& what, const std::string& name,
                        const std::function<bool(const json&)>& wanted, int timeout_ms) {
  const auto deadline = Clock::now() + std::chrono::milliseconds(timeout_ms);
  while (Clock::now() < deadline) {
    const json reply = query(what, name);
    if (reply.is_object() && !reply.contains("refused") && wanted(reply)) return true;
    listen(50);
  }
  return false;
}

bool Client::wait_workers_online(int count, int timeout_ms) {
  return wait_query(
      "status", "", [&](const json& s) { return s.value("workers_online", -1) == count; },
      timeout_ms);
}

void Client::handle(Incoming incoming) {
  if (incoming.connected) return ask_again();
  bus::Message& message = incoming.message;
  if (message.topic == bus::inbox(self_)) return take_reply(message.payload);
  if (const auto status = bus::parse_status_topic(message.topic)) {
    return take_status(*status, message.payload.text() == bus::kOnline);
  }
  if (!message.topic.ends_with("/events")) {
    json body = parsed(message.topic, message.payload.text());
    if (!body.is_discarded()) take_answer(message, std::move(body));
    return;
  }
  std::istringstream events{std::string(message.payload.text())};
  for (std::string event; std::getline(events, event);) {
    json body = parsed(message.topic, event);
    if (!body.is_discarded()) events_.push_back(std::move(body));
  }
}

void Client::take_status(const bus::StatusTopic& of, bool is_online) {
  if (!is_online) online_.erase(of.id);
  if (is_online) online_.insert(of.id);
  if (is_online && of.service == "hub") ask_again();
}

void Client::take_answer(const bus::Message& message, json body) {
  const std::string job = body.value("job", "");
  // Somebody else's, or published on the output topic: it answers no question of ours.
  if (message.topic == answer_topic()) open_.erase(message.correlation);
  answers_[job].push_back(
      {message.topic, message.correlation, std::string(message.payload.text()), std::move(body)});
}

void Client::take_reply(const Blob& frame) {
  const auto decoded = protocol::decode(frame);
  if (!decoded) {
    ADD_FAILURE() << "the hub sent what is no frame: " << decoded.error().message;
  } else if (const auto* reply = std::get_if<protocol::Reply>(&*decoded)) {
    replies_[reply->request] = parse_json_or_discard(reply->json);
  } else if (const auto* refused = std::get_if<protocol::Refused>(&*decoded);
             refused != nullptr && refused->request != 0) {
    replies_[refused->request] = {{"refused", refused->message}, {"kind", refused->kind}};
  } else {
    messages_.push_back(*decoded);
  }
}

void Client::ask_again() {
  ask_again_at_ = Clock::now() + std::chrono::seconds(3);
  for (const auto& [job, question] : open_) publish(question);
}

}  // namespace hyps::test
