#include "common/cluster/client/client.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <thread>

#include "common/base/json.hpp"
#include "common/base/printable.hpp"
#include "common/base/random.hpp"
#include "common/base/text.hpp"
#include "common/cluster/messaging/inbox.hpp"
#include "common/cluster/protocol/codec.hpp"
#include "common/cluster/runtime/file_transfer.hpp"
#include "common/cluster/runtime/process.hpp"

namespace hyps::client {

namespace {

constexpr const char* kHubStatuses = "hyps/hub/+/status";
constexpr std::size_t kMaxUnreadMessages = 4096;

bool is_watched(const std::vector<std::string>& filters, const std::string& topic) {
  return std::ranges::any_of(filters, [&](const auto& one) { return bus::matches(one, topic); });
}

// The request number is the first member of every request.
void set_request(protocol::Message& message, std::uint64_t request) {
  std::visit(
      [&](auto& body) {
        if constexpr (requires { body.request; }) body.request = request;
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

// These two return the messages that follow the hub's answer.
Result<std::vector<protocol::PartPut>> take_part(runtime::FileUploader& uploader,
                                                 const protocol::Message& answer) {
  const auto* stored = std::get_if<protocol::PartStored>(&answer);
  if (stored == nullptr) return std::vector<protocol::PartPut>();
  return uploader.on_stored(*stored, runtime::now().steady);
}

Result<std::vector<protocol::PartGet>> take_part(runtime::FileFetcher& fetcher,
                                                 const protocol::Message& answer) {
  const auto* part = std::get_if<protocol::Part>(&answer);
  if (part == nullptr) return std::vector<protocol::PartGet>();
  auto next = fetcher.on_part(*part, runtime::now().steady);
  if (!fetcher.problem().empty()) return Error{ErrorKind::io, fetcher.problem()};
  return next;
}

}  // namespace

Client::Client(Options options)
    : options_(std::move(options)),
      self_{bus::Role::client,
            (is_valid_name(options_.user) ? options_.user + "/" : "cli-") + random_name()} {}

Client::~Client() {
  update([this] { is_closing_ = true; });
  if (bus_) bus_->stop(200);
}

Result<std::unique_ptr<Client>> Client::start(Options options) {
  std::unique_ptr<Client> client(new Client(std::move(options)));
  HYPS_CHECK(client->connect());
  return client;
}

Status Client::connect() {
  bus::MqttOptions mqtt = options_.mqtt;
  mqtt.report = [this](std::string_view event, const auto& fields) {
    if (options_.mqtt.report) options_.mqtt.report(event, fields);
    update([&] {
      if (event == "bus.waiting") obstacle_ = bus::Obstacle::unreachable;
      for (const auto& [key, value] : fields) {
        if (key == "obstacle") obstacle_ = enum_named<bus::Obstacle>(value);
        if (key != "reason") continue;
        if (event == "bus.message_dropped") dropped_reason_ = value;
        if (event == "bus.waiting" || event == "seal.missing") waiting_reason_ = value;
      }
    });
  };
  mqtt.refused = [this](const std::string& topic) { update([&] { forbidden_.insert(topic); }); };
  HYPS_TRY(bus_, options_.make_bus(mqtt, self_));
  bus_->subscribe(bus::inbox(self_));
  bus_->subscribe(answer_topic());
  bus_->subscribe(reply_topic());
  if (!is_watched(options_.watched, "hyps/hub/any/status")) bus_->subscribe(kHubStatuses);
  for (const std::string& topic : options_.watched) bus_->subscribe(topic);
  bus_->start({
      .message = [this](bus::Message message) { receive(std::move(message)); },
      .connected =
          [this] {
            update([this] {
              ++connections_;
              obstacle_ = bus::Obstacle::unreachable;
            });
          },
      .disconnected = [this](const std::string&) { update([this] { online_hubs_.clear(); }); },
  });
  return {};
}

void Client::update(const std::function<void()>& change) {
  const Lock lock(mutex_);
  change();
  changed_.notify_all();
}

void Client::receive(bus::Message message) {
  Lock lock(mutex_);
  const bool is_hub_status = bus::matches(kHubStatuses, message.topic);
  if (is_hub_status && message.payload.text() == bus::kOnline) {
    online_hubs_.insert(message.topic);
    ++hub_arrivals_;
    hub_protocol_ = bus::announced_protocol(message);
  } else if (is_hub_status && !message.payload.empty()) {
    online_hubs_.erase(message.topic);
  }
  if (is_hub_status ? is_watched(options_.watched, message.topic) : !consume(message)) {
    // Backpressure must not hold up a reply for which the reader is waiting.
    changed_.wait(lock, [this] {
      return messages_.size() < kMaxUnreadMessages || waiters_ > 0 || is_closing_;
    });
    messages_.push_back(std::move(message));
  }
  lock.unlock();
  changed_.notify_all();
}

bool Client::wait(Lock& lock, Milliseconds timeout, const std::function<bool()>& until) {
  ++waiters_;
  if (messages_.size() >= kMaxUnreadMessages) changed_.notify_all();
  const bool has_happened = changed_.wait_for(lock, timeout, until);
  --waiters_;
  return has_happened;
}

Status Client::publish(bus::Message message) { return bus_->publish(std::move(message)); }

Status Client::publish_unlocked(Lock& lock, bus::Message message) {
  lock.unlock();
  Status status = publish(std::move(message));
  lock.lock();
  return status;
}

std::optional<bus::Message> Client::next_message(Milliseconds timeout) {
  Lock lock(mutex_);
  if (!wait(lock, timeout, [this] { return !messages_.empty(); })) return std::nullopt;
  bus::Message message = std::move(messages_.front());
  messages_.pop_front();
  return message;
}

Status Client::wait_for_broker(Milliseconds timeout) {
  Lock lock(mutex_);
  if (wait(lock, timeout, [this] { return connections_ > 0; })) return {};
  return Error{ErrorKind::disconnected, waiting_reason_};
}

void Client::tick() {
  bus_->tick();
  const Lock lock(mutex_);
  forbidden_.clear();
}

bus::Obstacle Client::obstacle() const {
  const Lock lock(mutex_);
  return obstacle_;
}

bool Client::is_hub_online() const {
  const Lock lock(mutex_);
  return !online_hubs_.empty();
}

int Client::connections() const {
  const Lock lock(mutex_);
  return connections_;
}

int Client::record_changes() const {
  const Lock lock(mutex_);
  return record_changes_ + hub_arrivals_;
}

bool Client::is_forbidden(const std::string& topic) const {
  const Lock lock(mutex_);
  return forbidden_.contains(topic);
}

bool is_refusal(const Error& error) { return error.kind == ErrorKind::unsupported; }

Error slow_hub(const std::string& host, int port, Milliseconds waited) {
  return {ErrorKind::disconnected,
          fmt::format("the hub at broker {}:{} is online, but has not answered within {} s; it may "
                      "be overloaded or frozen, so try again, and check its machine if this lasts",
                      host, port, waited.count() / 1000)};
}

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
    if (!is_settled() && !online_hubs_.empty() && hub_protocol_ != protocol::kProtocolVersion) {
      awaited = Error{
          ErrorKind::disconnected,
          protocol::mismatch("this machine's hyps", protocol::kProtocolVersion, hub_protocol_)};
    }
    wait(lock,
         std::min(pause - kFirstPause, std::chrono::ceil<Milliseconds>(deadline - Clock::now())),
         [&] { return is_settled() || connections_ + hub_arrivals_ != restarts; });
  }
  const auto reply = std::move(replies_.extract(number).mapped());
  if (!reply && is_refused()) return may_not();
  lock.unlock();
  if (!reply && is_hub_online()) return slow_hub(options_.mqtt.host, options_.mqtt.port, timeout);
  if (!reply) {
    return Error{ErrorKind::disconnected,
                 fmt::format("no hub answers at broker {}:{} within {} s", options_.mqtt.host,
                             options_.mqtt.port, timeout.count() / 1000)};
  }
  if (!reply->ok()) return reply->error();
  auto json = parse_json_or_discard(reply->value());
  if (!json.is_discarded()) return json;
  return Error{ErrorKind::corrupt, "the hub's reply is not JSON"};
}

Result<nlohmann::json> Client::query(const std::string& what, const std::string& name,
                                     Milliseconds timeout) {
  auto reply = request(protocol::Query{0, what, name}, timeout);
  if (!is_forbidden(bus::outbox(self_))) return reply;
  // Users and guests may not send requests, but may use the public query topic.
  return public_query({{"what", what}, {"name", printable(name)}}, timeout);
}

// The hub refuses queries beyond its rate, which a command that reads many pages can reach.
Result<nlohmann::json> Client::public_query(const nlohmann::json& question, Milliseconds timeout) {
  constexpr Milliseconds kPause{200};
  for (const auto deadline = Clock::now() + timeout;; std::this_thread::sleep_for(kPause)) {
    const std::uint64_t number = random_number();
    auto reply = exchange({.topic = bus::kQueries,
                           .payload = Blob::of(question.dump()),
                           .response_topic = reply_topic(),
                           .correlation = std::to_string(number)},
                          number, timeout);
    if (reply || reply.error().kind != ErrorKind::overloaded || Clock::now() >= deadline)
      return reply;
  }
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

void Client::take_chunk(const protocol::Chunk& chunk) {
  const auto awaited = outputs_.find({chunk.task.job.text, chunk.tensor});
  if (awaited == outputs_.end() || chunk.total > awaited->second.max_bytes) {
    return streams_.drop("hub", chunk.stream);
  }
  const auto arrival = streams_.accept("hub", chunk, runtime::now().steady);
  if (!arrival.ok()) return;  // a stream with a gap; it is asked for again
  ++awaited->second.chunks;
  if (*arrival) awaited->second.data = (*arrival)->data;
}

template <typename Transfer>
Status Client::complete(Transfer& transfer, const OnProgress& progress) {
  const Lock only_transfer(file_mutex_);
  const auto send = [&](const auto& parts) {
    // A full queue is no loss, because the transfer repeats what is not answered.
    for (const auto& part : parts) (void)publish(to_hub(part));
  };
  auto last_progress = Clock::now();
  std::uint64_t bytes_done = 0;
  while (!transfer.idle()) {
    send(transfer.on_tick(runtime::now().steady));
    Lock lock(mutex_);
    wait(lock, Milliseconds(200),
         [&] { return !file_answers_.empty() || !dropped_reason_.empty(); });
    if (forbidden_.contains(bus::outbox(self_))) return may_not();
    if (!dropped_reason_.empty()) return Error{ErrorKind::invalid, dropped_reason_};
    const auto answers = std::exchange(file_answers_, {});
    lock.unlock();
    for (const auto& answer : answers) {
      if (const auto* refused = std::get_if<protocol::Refused>(&answer)) {
        if (const auto error = transfer.on_refused(*refused)) return *error;
      } else {
        HYPS_TRY(const auto next, take_part(transfer, answer));
        send(next);
      }
    }
    if (transfer.bytes_done() > bytes_done) {
      bytes_done = transfer.bytes_done();
      last_progress = Clock::now();
      progress(bytes_done, transfer.bytes_total());
    }
    if (Clock::now() - last_progress > std::chrono::seconds(30)) {
      return Error{ErrorKind::disconnected,
                   "the transfer stalled for 30 s; check that the hub is running"};
    }
  }
  return {};
}

Result<std::vector<protocol::FileRef>> Client::upload(
    const std::vector<std::pair<std::filesystem::path, std::string>>& files,
    const OnProgress& progress) {
  runtime::FileUploader uploader;
  std::vector<protocol::FileRef> references;
  for (const auto& [path, name] : files) {
    HYPS_TRY(references.emplace_back(), uploader.add(path, name));
  }
  HYPS_CHECK(complete(uploader, progress));
  return references;
}

Status Client::fetch(const std::vector<protocol::FileRef>& files,
                     const std::filesystem::path& folder, const OnProgress& progress) {
  runtime::FileFetcher fetcher(folder);
  for (const protocol::FileRef& file : files) fetcher.want(file);
  return complete(fetcher, progress);
}

Result<std::string> Client::download(const protocol::FileRef& file) {
  const Lock only_transfer(file_mutex_);
  Lock lock(mutex_);
  std::string text;
  while (text.size() < file.bytes) {
    file_answers_.clear();
    HYPS_CHECK(publish_unlocked(lock, to_hub(protocol::PartGet{file.digest, text.size()})));
    if (!wait(lock, Milliseconds(5000), [this] { return !file_answers_.empty(); })) break;
    const auto* part = std::get_if<protocol::Part>(&file_answers_.back());
    if (part == nullptr || part->data.empty()) break;
    text += part->data.text();
  }
  if (digest_of(text) == file.digest) return text;
  return Error{ErrorKind::disconnected, "the hub did not send " + file.name + "; try again"};
}

Result<Blob> Client::output(const std::string& job, const std::string& tensor, std::size_t bytes,
                            Milliseconds silence) {
  constexpr int kTries = 3;
  Lock lock(mutex_);
  if (forbidden_.contains(bus::outbox(self_))) return may_not();
  streams_.expire(runtime::now().steady, Milliseconds(10'000));
  const std::uint64_t number = random_number() | 1U;
  const auto& refusal = replies_[number];
  const Output& awaited = outputs_[{job, tensor}] = {bytes};
  const auto is_settled = [&] { return awaited.data || refusal; };
  for (int attempt = 0; attempt < kTries && !is_settled(); ++attempt) {
    if (!publish_unlocked(lock, to_hub(protocol::OutputGet{number, JobId(job), tensor}))) break;
    std::size_t seen = 0;
    do {
      seen = awaited.chunks;
    } while (wait(lock, silence, [&] { return is_settled() || awaited.chunks > seen; }) &&
             !is_settled());
  }
  Result<Blob> result =
      Error{ErrorKind::disconnected, "the hub did not send the outputs; check that it is running"};
  if (refusal && !refusal->ok()) result = refusal->error();
  if (awaited.data) result = *awaited.data;
  replies_.erase(number);
  outputs_.erase({job, tensor});
  return result;
}

Result<bool> Client::submit(protocol::Submit picture, const Properties& properties) {
  picture.answer_topic = answer_topic();
  Lock lock(mutex_);
  // The first request shows whether the broker lets this user send frames.
  if (!may_send_frames_) {
    lock.unlock();
    const auto model = query("model", picture.model.text);
    if (!model.ok() && !is_refusal(model.error())) return model.error();
    lock.lock();
    may_send_frames_ = model.ok() && !forbidden_.contains(bus::outbox(self_));
  }
  const bool in_chunks =
      *may_send_frames_ && properties.empty() && picture.picture.size() <= PictureLine::kMostBytes;
  lock.unlock();
  if (!in_chunks) return publish_input(picture, properties);
  return enqueue(picture.job, protocol::encode(picture));
}

bool Client::send(protocol::Submit image) {
  image.answer_topic = answer_topic();
  return enqueue(image.job, protocol::encode(image));
}

bool Client::enqueue(const JobId& job, Blob frame) {
  const Lock lock(line_mutex_);
  if (const int connection = connections(); line_ == nullptr || line_connection_ != connection) {
    auto line = std::make_shared<PictureLine>(random_number());
    const auto source = [line](std::size_t bytes) {
      return std::optional<Blob>(line->next(bytes));
    };
    if (!bus_->send(bus::outbox(self_), source).ok()) return false;  // the connection is gone
    line_ = std::move(line);
    line_connection_ = connection;
  }
  line_->add(job, std::move(frame));
  bus_->wake();
  return true;
}

bool Client::is_queued(const JobId& job) {
  const Lock lock(line_mutex_);
  return line_ != nullptr && line_connection_ == connections() && line_->contains(job);
}

std::optional<Blob> Client::infer(const protocol::Submit& image, Milliseconds timeout) {
  const JobId& job = image.job;
  const auto deadline = Clock::now() + timeout;
  Lock lock(mutex_);
  const auto& awaited = outcomes_[job.text];
  while (!awaited && Clock::now() < deadline) {
    const int restarts = connections_ + hub_arrivals_;
    lock.unlock();
    send(image);
    lock.lock();
    wait(lock, std::chrono::ceil<Milliseconds>(deadline - Clock::now()),
         [&] { return awaited || connections_ + hub_arrivals_ != restarts; });
  }
  std::optional<Blob> outcome = outcomes_.extract(job.text).mapped();
  lock.unlock();
  if (outcome) return outcome;
  (void)publish(to_hub(protocol::Cancel{random_number() | 1U, job, {}}));
  const Lock line_lock(line_mutex_);
  if (line_ != nullptr) line_->remove(job);
  return std::nullopt;
}

Status Client::check_access(const ModelName& model) const {
  if (!is_forbidden(bus::input_topic(model))) return {};
  return Error{ErrorKind::unsupported,
               (options_.user.empty() ? "an anonymous client" : options_.user) +
                   " may not use the model '" + model.text +
                   "'; ask the operator for access to it"};
}

// As anybody may who speaks MQTT.
Result<bool> Client::publish_input(const protocol::Submit& picture, Properties properties) {
  properties.insert(properties.end(), {{"job-id", picture.job.text},
                                       {"keep", picture.keep},
                                       {"source", picture.source},
                                       {"name", picture.name}});
  const Status status = bus_->publish({.topic = bus::input_topic(picture.model),
                                       .payload = picture.picture,
                                       .response_topic = picture.answer_topic,
                                       .correlation = picture.job.text,
                                       .properties = std::move(properties)});
  if (!status.ok() && status.error().kind == ErrorKind::overloaded) return false;
  if (!status.ok()) return status.error();
  return true;
}

}  // namespace hyps::client
