#include "user_process.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <sstream>

#include "common/base/json.hpp"
#include "common/cluster/messaging/stream.hpp"
#include "common/cluster/messaging/topics.hpp"
#include "common/cluster/protocol/accelerators.hpp"
#include "common/cluster/protocol/codec.hpp"
#include "common/cluster/protocol/linked_files.hpp"
#include "common/plan/partition/regions.hpp"
#include "model.hpp"

namespace hyps::sim {

using bus::Peer;
using bus::Role;
using nlohmann::json;

namespace {

constexpr Milliseconds kUserTick{200};
constexpr const char* kAnswers = "users/user/answers";
constexpr const char* kWrong = "wrong";
constexpr int kLastJobs = 2;  // while all is well
const Peer kSelf{Role::client, "user"};

}  // namespace

UserProcess::UserProcess(World& world, Network& network, int jobs, Milliseconds period)
    : Process(world, network, "user", kUserTick) {
  make_jobs(jobs, Milliseconds(0), period);
}

std::string UserProcess::any_image() {
  return fmt::format("image {}", world_.random.below(world_.images)) +
         std::string(world_.image_padding, '.');
}

void UserProcess::make_jobs(int count, Milliseconds from, Milliseconds to) {
  for (int i = 0; i < count; ++i) {
    Job job;
    job.id = fmt::format("{}{}", world_.random.below(5) == 0 ? "live" : "job", next_job_++);
    job.image = any_image();
    job.quiet = !is_volatile(job.id) && world_.random.below(3) == 0;
    if (world_.random.below(3) == 0) job.response_topic = kAnswers;
    job.correlation = "of " + job.id;
    if (world_.random.below(3) == 0) job.source = world_.random.below(3) == 0 ? "gate" : "door";
    job.due = world_.random_ms(from.count(), to.count());
    // Bursts make frames of one camera run at the same time.
    if (i > 0 && world_.random.below(3) == 0) {
      job.due = jobs_.back().due + world_.random_ms(0, 300);
      job.source = jobs_.back().source;
    }
    jobs_.push_back(std::move(job));
  }
}

void UserProcess::on_start() {
  upload_files();
  ClientBus::Handlers handlers;
  handlers.message = [this](const bus::Message& message) { take_message(message); };
  handlers.connected = [this] { say([] { return "is connected"; }); };
  handlers.disconnected = [this] { say([] { return "has lost its connection"; }); };
  const ModelName model(kModel);
  bus_ = make_bus({bus::inbox(kSelf), bus::output_topic(model), bus::events_topic(model), kAnswers},
                  {}, std::move(handlers));
  bus_->start();
}

void UserProcess::on_crash() {
  bus_->stop();
  bury(std::exchange(bus_, nullptr));
}

// ---- deploying ----------------------------------------------------------------------------------

void UserProcess::set_options_for(std::size_t plan) {
  has_windows_ = partition::has_regions(plans()[plan]);
}

void UserProcess::redeploy(std::size_t plan) {
  set_options_for(plan);
  wanted_plan_json_ = partition::to_json(plans()[plan]);
  upload_.add(Blob::of(spec_text()));
  deployed_ = false;
  ++request_;
  say([&] { return fmt::format("wants plan {}", plans()[plan].id().text); });
}

std::string UserProcess::spec_text() const {
  return protocol::encode_spec({.windows = has_windows_ ? "auto" : "",
                                .plan_json = wanted_plan_json_,
                                .replica_mode = world_.asks_all_replicas ? "all" : "majority"});
}

void UserProcess::upload_files() {
  for (const auto& file : model_files()) upload_.add(file.data);
  upload_.add(Blob::of(spec_text()));
}

void UserProcess::deploy() {
  protocol::Deploy order{request_, ModelName(kModel), {}, spec_text()};
  for (const auto& file : model_files()) order.files.push_back(file.ref);
  order.files.push_back(protocol::spec_file(order.spec));
  (void)bus_->publish({bus::outbox(kSelf), protocol::encode(order), false, {}, {}, {}});
}

void UserProcess::proceed_with_deploying() {
  if (uses_accelerator_ && world_.random.below(10) == 0) {
    protocol::PutRecord put{0, std::string(protocol::kAcceleratorRecords) + kAccelerator, {}};
    if (world_.random.below(8) > 0)
      put.value = to_text(protocol::Accelerator{kAccelerator, "zmq://server:1", kModel});
    (void)bus_->publish({bus::outbox(kSelf), protocol::encode(put), false, {}, {}, {}});
  }
  if (deployed_) return;
  for (const auto& message : upload_.on_tick(now().steady)) {
    (void)bus_->publish({bus::outbox(kSelf), protocol::encode(message), false, {}, {}, {}});
  }
  if (!upload_.idle() || world_.clock.now() < deploy_due_) return;
  deploy_due_ = world_.clock.now() + Milliseconds(2500);
  deploy();
}

void UserProcess::take_reply(const Blob& frame) {
  const auto message = protocol::decode(frame);
  if (!message.ok()) return;
  if (const auto* stored = std::get_if<protocol::PartStored>(&*message)) upload_.on_stored(*stored);
  if (const auto* reply = std::get_if<protocol::Reply>(&*message)) {
    if (reply->request == request_) deployed_ = true;
  }
  const auto* refused = std::get_if<protocol::Refused>(&*message);
  // The hub has dropped the files of a model that it did not get to know: all over again.
  if (refused != nullptr && refused->request == request_) {
    upload_files();
  }
}

// ---- jobs ---------------------------------------------------------------------------------------

void UserProcess::publish_input(const std::string& image, const std::string& job_id,
                                const std::string& topic, const std::string& correlation,
                                const std::string& source) {
  bus::Message input;
  input.topic = bus::input_topic(ModelName(kModel));
  input.payload = Blob::copy_of(image);
  input.response_topic = topic;
  input.correlation = correlation;
  if (!job_id.empty()) input.properties = {{"job-id", job_id}};
  if (is_volatile(job_id)) input.properties.emplace_back("durability", "none");
  if (!source.empty()) {
    input.topic = bus::input_topic(ModelName(kModel), source);
    input.properties.emplace_back("keep", "newest");
  }
  (void)bus_->publish(std::move(input));
}

void UserProcess::ask(Job& job) {
  say([&] { return "asks for " + job.id; });
  if (!is_volatile(job.id) && world_.random.below(4) == 0) {
    submit(job);
  } else {
    publish_input(job.image, job.id, job.response_topic, job.correlation, job.source);
  }
  if (job.state == State::fresh) job.state = State::sent;
  const bool patient = job.state == State::accepted;
  job.due = world_.clock.now() +
            (patient ? world_.random_ms(8000, 15'000) : world_.random_ms(2000, 5000));
  if (world_.random.below(10) == 0) job.due = world_.clock.now() + Milliseconds(50);
}

void UserProcess::submit(const Job& job) {
  const protocol::Submit picture{JobId(job.id),      ModelName(kModel),
                                 job.source,         job.source.empty() ? "" : "newest",
                                 job.response_topic, Blob::copy_of(job.image)};
  bus::StreamWriter writer(stream_++, {}, 0, "", protocol::encode(picture));
  while (auto chunk = writer.next(50 + world_.image_padding / 4)) {
    (void)bus_->publish(
        {bus::outbox(kSelf), protocol::encode(std::move(*chunk)), false, {}, {}, {}});
  }
}

void UserProcess::ask_anonymously() {
  say([] { return "sends an image without a job-id"; });
  publish_input(any_image(), {}, {}, deployed_ ? kSentOnce + std::to_string(stream_++) : "nobody");
}

void UserProcess::ask_wrongly(const Job& job) {
  if (is_volatile(job.id)) return;  // A restarted hub does not know the ID.

  say([&] { return "uses the id of " + job.id + " for another image"; });
  publish_input("another image", job.id, kAnswers, kWrong);
}

void UserProcess::on_tick() {
  proceed_with_deploying();
  for (Job& job : jobs_) {
    if (job.due > world_.clock.now() || job.state == State::answered) continue;
    if (job.state == State::accepted && job.quiet) continue;
    ask(job);
    if (job.state == State::accepted && world_.random.below(4) == 0) ask_wrongly(job);
    if (job.state == State::sent && world_.random.below(8) == 0) ask_anonymously();
  }
}

void UserProcess::end_jobs() {
  std::erase_if(jobs_, [](const Job& job) { return job.state == State::fresh; });
  for (Job& job : jobs_) job.due = std::min(job.due, world_.clock.now() + Milliseconds(5000));
  make_jobs(kLastJobs, world_.clock.now(), world_.clock.now() + Milliseconds(2000));
}

UserProcess::Job* UserProcess::find(const std::string& id) {
  const auto found =
      std::find_if(jobs_.begin(), jobs_.end(), [&](const Job& job) { return job.id == id; });
  return found == jobs_.end() ? nullptr : &*found;
}

void UserProcess::take_message(const bus::Message& message) {
  if (message.topic == bus::inbox(kSelf)) return take_reply(message.payload);
  if (message.topic != bus::events_topic(ModelName(kModel))) return take_answer(message);
  std::istringstream events{std::string(message.payload.text())};
  for (std::string event; std::getline(events, event);) take_event(event);
}

void UserProcess::take_event(const std::string& text) {
  if (text.find("\"event\":\"accepted\"") == std::string::npos) return;
  Job* job = find(parse_json(text)["job"]);
  if (job == nullptr || job->state != State::sent) return;
  job->state = State::accepted;
  job->due = world_.clock.now() + world_.random_ms(8000, 15'000);
}

void UserProcess::take_answer(const bus::Message& message) {
  const json answer = parse_json(message.payload.text());
  say([&] { return "reads on " + message.topic + ": " + answer.dump(); });
  const std::string state = answer["state"];
  if (message.correlation == kWrong) {
    if (state == "done") world_.violate("another image was answered under a known job-id");
    return;
  }
  Job* job = find(answer["job"]);
  if (job == nullptr) return;
  if (state == "refused") {
    job->due = std::min(job->due, world_.clock.now() + Milliseconds(1000));
    return;
  }
  job->state = State::answered;
  if (state == "done" && !is_right_top(job->image, answer["top"])) {
    world_.violate("the user reads a wrong answer of " + job->id);
  }
}

std::string UserProcess::missing() const {
  if (!deployed_) return "the model is not deployed";
  for (const Job& job : jobs_) {
    const bool served = job.state == State::answered || (job.state == State::accepted && job.quiet);
    if (!served) return "the user has no answer of " + job.id;
  }
  return {};
}

}  // namespace hyps::sim
