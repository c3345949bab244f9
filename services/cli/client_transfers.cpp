// What is too large for one message: files, outputs and pictures.
#include <chrono>

#include "common/base/random.hpp"
#include "common/base/text.hpp"
#include "common/protocol/codec.hpp"
#include "common/runtime/file_transfer.hpp"
#include "common/runtime/process.hpp"
#include "services/cli/client.hpp"

namespace hyps::cli {

void Client::take_chunk(const protocol::Chunk& chunk) {
  if (!streams_) return;  // of a request that was given up
  auto arrival = streams_->accept("hub", chunk, runtime::now().steady);
  if (!arrival.ok()) return;  // a stream with a gap; it is asked for again
  ++chunks_;
  if (*arrival) arrivals_.push_back(std::move(**arrival));
}

Result<std::vector<protocol::FileRef>> Client::upload(
    const std::vector<std::pair<std::filesystem::path, std::string>>& files,
    const std::function<void(std::uint64_t, std::uint64_t)>& progress) {
  runtime::FileUploader uploader;
  std::vector<protocol::FileRef> references;
  for (const auto& [path, name] : files) {
    HYPS_TRY(references.emplace_back(), uploader.add(path, name));
  }
  const auto send = [&](const std::vector<protocol::PartPut>& parts) {
    for (const auto& part : parts) {
      // A full queue is no loss: the uploader sends again what is not acknowledged.
      (void)bus_->publish({.topic = bus::outbox(self_), .payload = protocol::encode(part)});
    }
  };
  auto last_progress = std::chrono::steady_clock::now();
  std::uint64_t bytes_done = 0;
  while (!uploader.idle()) {
    send(uploader.on_tick(runtime::now().steady));
    pump([&] { return !file_answers_.empty() || !dropped_reason_.empty(); }, Milliseconds(200));
    if (forbidden_.contains(bus::outbox(self_))) return may_not();
    if (!dropped_reason_.empty()) return Error{ErrorKind::invalid, dropped_reason_};
    for (const auto& answer : std::exchange(file_answers_, {})) {
      if (const auto* stored = std::get_if<protocol::PartStored>(&answer)) {
        send(uploader.on_stored(*stored, runtime::now().steady));
      } else if (const auto* refused = std::get_if<protocol::Refused>(&answer)) {
        if (const auto error = uploader.on_refused(*refused)) return *error;
      }
    }
    if (uploader.bytes_done() > bytes_done) {
      bytes_done = uploader.bytes_done();
      last_progress = std::chrono::steady_clock::now();
      progress(bytes_done, uploader.bytes_total());
    }
    if (std::chrono::steady_clock::now() - last_progress > std::chrono::seconds(30)) {
      return Error{ErrorKind::disconnected,
                   "the upload stalled for 30 s; check that the hub is running"};
    }
  }
  return references;
}

Result<Blob> Client::output(const std::string& job, const std::string& tensor, std::size_t bytes) {
  constexpr Milliseconds kPatience{10'000};  // without a chunk
  constexpr int kTries = 3;
  if (forbidden_.contains(bus::outbox(self_))) return may_not();
  const std::uint64_t number = random_number() | 1U;
  for (int attempt = 0; attempt < kTries; ++attempt) {
    streams_.emplace(bytes, bytes);
    arrivals_.clear();
    HYPS_CHECK(bus_->publish(
        {.topic = bus::outbox(self_),
         .payload = protocol::encode(protocol::OutputGet{number, JobId(job), tensor})}));
    std::size_t seen = 0;
    const auto news = [&] {
      return !arrivals_.empty() || replies_.contains(number) || chunks_ > seen;
    };
    do {
      seen = chunks_;
    } while (pump(news, kPatience) && arrivals_.empty() && !replies_.contains(number));
    if (replies_.contains(number)) return replies_.extract(number).mapped().error();
    if (!arrivals_.empty()) break;
  }
  streams_.reset();
  if (arrivals_.empty()) {
    return Error{ErrorKind::disconnected,
                 "the hub did not send the outputs; check that it is running"};
  }
  return arrivals_.back().data;
}

Result<bool> Client::submit(protocol::Submit picture, const Properties& properties) {
  picture.answer_topic = answer_topic_;
  if (!hub_reads_submits_) {
    const auto model = query("model", picture.model.text);
    if (!model.ok() && !is_refusal(model.error())) return model.error();
    hub_reads_submits_ =
        model.ok() && model->value("submit", false) && !forbidden_.contains(bus::outbox(self_));
  }
  if (!*hub_reads_submits_ || !properties.empty() ||
      picture.picture.size() > PictureLine::kMostBytes) {
    return publish_input(picture, properties);
  }
  if (line_ == nullptr || line_connection_ != connections_) {
    auto line = std::make_shared<PictureLine>(random_number());
    const auto source = [line](std::size_t bytes) {
      return std::optional<Blob>(line->next(bytes));
    };
    if (!bus_->send(bus::outbox(self_), source).ok()) return false;  // the connection is gone
    line_ = std::move(line);
    line_connection_ = connections_;
  }
  line_->add(std::move(picture));
  bus_->wake();
  return true;
}

std::string Client::input_topic(const ModelName& model) const {
  return bus::input_topic(model, is_valid_name(user_) ? user_ : "");
}

Status Client::check_access(const ModelName& model) const {
  if (!forbidden_.contains(input_topic(model))) return {};
  return Error{ErrorKind::unsupported, (user_.empty() ? "an anonymous client" : user_) +
                                           " may not use the model '" + model.text +
                                           "'; ask the operator for access to it"};
}

// As anybody may who speaks MQTT.
Result<bool> Client::publish_input(const protocol::Submit& picture, Properties properties) {
  properties.insert(properties.end(), {{"job-id", picture.job.text},
                                       {"keep", picture.keep},
                                       {"source", picture.source},
                                       {"name", picture.name}});
  const Status status = bus_->publish({.topic = input_topic(picture.model),
                                       .payload = picture.picture,
                                       .response_topic = picture.answer_topic,
                                       .correlation = picture.job.text,
                                       .properties = std::move(properties)});
  if (!status.ok() && status.error().kind == ErrorKind::overloaded) return false;
  if (!status.ok()) return status.error();
  return true;
}

}  // namespace hyps::cli
