// What is too large for one message: files, outputs and pictures.
#include <chrono>

#include "common/base/random.hpp"
#include "common/base/text.hpp"
#include "common/client/client.hpp"
#include "common/protocol/codec.hpp"
#include "common/runtime/file_transfer.hpp"
#include "common/runtime/process.hpp"

namespace hyps::client {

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

Result<std::vector<protocol::FileRef>> Client::upload(
    const std::vector<std::pair<std::filesystem::path, std::string>>& files,
    const std::function<void(std::uint64_t, std::uint64_t)>& progress) {
  const Lock only_transfer(file_mutex_);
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
    Lock lock(mutex_);
    wait(lock, Milliseconds(200),
         [&] { return !file_answers_.empty() || !dropped_reason_.empty(); });
    if (forbidden_.contains(bus::outbox(self_))) return may_not();
    if (!dropped_reason_.empty()) return Error{ErrorKind::invalid, dropped_reason_};
    const auto answers = std::exchange(file_answers_, {});
    lock.unlock();
    for (const auto& answer : answers) {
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
  if (!hub_reads_submits_) {
    lock.unlock();
    const auto model = query("model", picture.model.text);
    if (!model.ok() && !is_refusal(model.error())) return model.error();
    lock.lock();
    hub_reads_submits_ =
        model.ok() && model->value("submit", false) && !forbidden_.contains(bus::outbox(self_));
  }
  const bool in_chunks = *hub_reads_submits_ && properties.empty() &&
                         picture.picture.size() <= PictureLine::kMostBytes;
  lock.unlock();
  if (!in_chunks) return publish_input(picture, properties);
  return enqueue(picture.job, protocol::encode(picture));
}

bool Client::submit_with_options(protocol::SubmitWithOptions image) {
  image.submit.answer_topic = answer_topic();
  return enqueue(image.submit.job, protocol::encode(image));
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

std::optional<Blob> Client::infer(const protocol::SubmitWithOptions& image, Milliseconds timeout) {
  const JobId& job = image.submit.job;
  const auto deadline = Clock::now() + timeout;
  Lock lock(mutex_);
  const auto& awaited = outcomes_[job.text];
  while (!awaited && Clock::now() < deadline) {
    const int restarts = connections_ + hub_arrivals_;
    lock.unlock();
    submit_with_options(image);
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

std::string Client::input_topic(const ModelName& model) const {
  return bus::input_topic(model, is_valid_name(options_.user) ? options_.user : "");
}

Status Client::check_access(const ModelName& model) const {
  if (!is_forbidden(input_topic(model))) return {};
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
  const Status status = bus_->publish({.topic = input_topic(picture.model),
                                       .payload = picture.picture,
                                       .response_topic = picture.answer_topic,
                                       .correlation = picture.job.text,
                                       .properties = std::move(properties)});
  if (!status.ok() && status.error().kind == ErrorKind::overloaded) return false;
  if (!status.ok()) return status.error();
  return true;
}

}  // namespace hyps::client
