#include "services/cli/chaos/experiment.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <sstream>
#include <utility>

#include "common/base/file.hpp"
#include "common/cluster/messaging/topics.hpp"
#include "common/cluster/runtime/process.hpp"
#include "common/cluster/transport/announcement.hpp"
#include "services/cli/models/pictures.hpp"
#include "services/worker/corruption.hpp"

namespace hyps::cli {

namespace {

constexpr std::size_t kMaxPictureBytes = 16U << 20U;
constexpr int kPictures = 3;
constexpr double kLearnPatienceMs = 60'000;
constexpr double kRepeatMs = 3000;
constexpr Milliseconds kSlice{50};

}  // namespace

Result<std::unique_ptr<Experiment>> Experiment::make(const Cli& cli, std::unique_ptr<Nodes> nodes,
                                                     const Options& options) {
  HYPS_TRY(auto client,
           connect_client(cli, Milliseconds(5000),
                          {"hyps/+/events", bus::kAllStatus, bus::kAnnouncementTopic}));
  std::unique_ptr<Experiment> experiment(
      new Experiment(std::move(client), std::move(nodes), options));
  if (options.no_jobs) {
    experiment->asking_ = false;
    experiment->load_.emplace(std::vector<Blob>());
    return experiment;
  }
  HYPS_TRY(experiment->options_.model, choose_model(*experiment->client_, options.model));
  HYPS_CHECK(experiment->load_payloads());
  HYPS_CHECK(experiment->connect_plain_clients(cli));
  return experiment;
}

Experiment::~Experiment() { (void)end(false); }

Status Experiment::load_payloads() {
  std::vector<Blob> payloads;
  for (const std::string& image : options_.images) {
    HYPS_TRY(payloads.emplace_back(), read_file(image, kMaxPictureBytes));
  }
  load_.emplace(payloads.empty() ? noise_pictures(kPictures) : std::move(payloads));
  return {};
}

// With control nodes, they use a follower, which stands for an address that outlasts the leader.
Status Experiment::connect_plain_clients(const Cli& cli) {
  HYPS_TRY(bus::MqttOptions options, plain_options(cli));
  HYPS_TRY(const auto status, reply::ask<reply::ClusterStatus>(*client_));
  const reply::Control control = status.control.value_or(reply::Control());
  for (const reply::ControlNode& node : control.nodes) {
    if (node.name == control.leader || node.state != "online") continue;
    options.host = node.host;
    if (options.tls.authority.empty()) options.port = node.port;  // That is the services' port.
  }
  plain_.emplace(std::move(options), bus::output_topic(ModelName(options_.model)));
  return {};
}

Status Experiment::learn(Milliseconds time) {
  if (asking_) {
    const double patience_ms = now_ms() + kLearnPatienceMs;
    while (!load_->has_learned() && load_->first_error().empty() && now_ms() < patience_ms &&
           !runtime::stop_requested().load()) {
      pump(now_ms() + static_cast<double>(kSlice.count()));
    }
    if (!load_->first_error().empty()) {
      return Error{ErrorKind::invalid, "the model rejects these images even without a fault: " +
                                           load_->first_error() + "; choose others with --image"};
    }
    if (!load_->has_learned()) {
      return Error{
          ErrorKind::disconnected,
          fmt::format("the cluster returned no result within {:.0f} s, even without a fault; see "
                      "`hyps get models`",
                      kLearnPatienceMs / 1000)};
    }
  }
  learned_from_ms_ = now_ms();
  work_for(time);
  pause_before_ms_ = load_->longest_pause(learned_from_ms_, now_ms());
  placed_ = placement();
  Summary before;
  read_reputations(before);
  outvoted_before_ = before.outvoted;
  weight_faults_before_ = count_weight_faults();
  return {};
}

Status Experiment::begin(const Fault& fault) {
  if (!harm_ms_) harm_ms_ = now_ms();
  const double at_ms = now_ms();
  if (fault.what == "kill") {
    HYPS_CHECK(nodes_->kill(fault.node));
    timeline_.note(at_ms, fault.node + " killed");
  } else if (fault.what == "pause") {
    HYPS_CHECK(nodes_->pause(fault.node));
    timeline_.note(at_ms, fault.node + " paused");
  } else if (fault.what == "corrupt") {
    const auto& steps = worker::kCorruptibleSteps;
    const auto step = static_cast<int>(std::ranges::find(steps, fault.step) - steps.begin());
    HYPS_CHECK(nodes_->signal(fault.node, worker::kFirstCorruptionSignal + step));
    timeline_.note(at_ms,
                   fault.node + (fault.step == worker::kOneWeight ? " flips a bit of a weight"
                                                                  : " computes wrongly"));
  } else {
    HYPS_CHECK(nodes_->slow(fault.node, fault.percent));
    timeline_.note(at_ms, fmt::format("{} slowed to {} %", fault.node, fault.percent));
  }
  fault_ = fault;
  return {};
}

Status Experiment::end(bool revive) {
  if (!fault_) return {};
  const Fault fault = *std::exchange(fault_, std::nullopt);
  const double at_ms = now_ms();
  if (fault.what == "pause") {
    HYPS_CHECK(nodes_->resume(fault.node));
    timeline_.note(at_ms, fault.node + " resumed");
  } else if (fault.what == "slow") {
    HYPS_CHECK(nodes_->unslow(fault.node));
    timeline_.note(at_ms, fault.node + " runs at full speed again");
  } else if (revive && fault.what == "corrupt") {
    HYPS_CHECK(nodes_->signal(fault.node, worker::kHealingSignal));
    timeline_.note(at_ms, fault.node + " computes correctly again");
  } else if (revive && is_worker(fault.node)) {
    HYPS_CHECK(nodes_->heal());
    timeline_.note(at_ms, fault.node + " started again");
  }
  return {};
}

void Experiment::work_for(Milliseconds time) {
  pump(now_ms() + static_cast<double>(time.count()));
  worked_until_ms_ = now_ms();
}

void Experiment::await_self_check(const std::string& node, Milliseconds patience) {
  const double until_ms = now_ms() + static_cast<double>(patience.count());
  while (now_ms() < until_ms && !runtime::stop_requested().load()) {
    work_for(Milliseconds(500));
    if (count_weight_faults() > weight_faults_before_)
      return timeline_.note(now_ms(), node + " has found the changed weight, and loaded it again");
  }
  timeline_.note(
      now_ms(), node + " has reported nothing; `hyps get partitions` shows whether it has weights");
}

std::uint64_t Experiment::count_weight_faults() {
  const auto workers = reply::list<reply::Worker>(*client_);
  if (!workers) return 0;
  std::uint64_t count = 0;
  for (const auto& worker : *workers) count += worker.weight_faults;
  return count;
}

void Experiment::finish(Milliseconds patience) {
  asking_ = false;
  const double until_ms = now_ms() + static_cast<double>(patience.count());
  while (load_->expects_answers(now_ms()) && now_ms() < until_ms &&
         !runtime::stop_requested().load()) {
    pump(now_ms() + static_cast<double>(kSlice.count()));
  }
}

Experiment::Summary Experiment::summary() {
  Summary summary;
  summary.jobs = load_->counts();
  summary.once = load_->counts_once();
  // An image that the broker has not acknowledged is still with its publisher.
  if (plain_) summary.once.asked = std::max(plain_->acknowledged(), summary.once.answered);
  read_reputations(summary);
  summary.first_error = load_->first_error();
  summary.pause_before_ms = pause_before_ms_;
  const double harm_ms = harm_ms_.value_or(now_ms());
  summary.pause_ms = load_->longest_pause(harm_ms, worked_until_ms_);
  const double first_ms = load_->first_answer_after(harm_ms);
  if (first_ms >= 0) summary.first_answer_ms = first_ms - harm_ms;
  for (const auto& [partition, workers] : placement()) {
    const auto before = placed_.find(partition);
    if (before == placed_.end() || before->second == workers) continue;
    summary.moved.push_back({partition, before->second, workers});
  }
  return summary;
}

void Experiment::read_reputations(Summary& summary) {
  const auto reply = reply::list<reply::Worker>(*client_);
  if (!reply) return;
  summary.outvoted = -outvoted_before_;
  for (const auto& worker : *reply) {
    summary.outvoted += static_cast<int>(worker.reputation.lies);
    if (worker.reputation.quarantined) summary.quarantined.push_back(worker.id);
  }
}

double Experiment::now_ms() const {
  return std::chrono::duration<double, std::milli>(std::chrono::steady_clock::now() - begin_)
      .count();
}

// Refused while the broker is away: asked again when it is back.
void Experiment::publish(const Question& question) {
  (void)client_->submit(
      {JobId(question.job), ModelName(options_.model), {}, "all", {}, question.payload});
}

void Experiment::ask() {
  while (asking_ && load_->open().size() < static_cast<std::size_t>(options_.jobs_open)) {
    publish(load_->next(fmt::format("{}-{}", run_, load_->counts().asked), now_ms()));
  }
}

void Experiment::publish_once_if_due() {
  constexpr double kPeriodMs = 200;
  if (!asking_ || !load_->has_learned() || !plain_->has_subscribed() || now_ms() < publish_once_ms_)
    return;
  publish_once_ms_ = now_ms() + kPeriodMs;
  const auto image = load_->next_once(now_ms());
  if (!image) return;
  plain_->publish(bus::input_topic(ModelName(options_.model)), image->payload, run_ + image->job);
}

void Experiment::take_plain_results() {
  if (!plain_) return;
  for (const bus::Message& message : plain_->take_results()) {
    if (!message.correlation.starts_with(run_)) continue;
    const auto answer = parse_json_or_discard(message.payload.text());
    if (answer.is_object())
      load_->take_answer(message.correlation.substr(run_.size()), answer, now_ms());
  }
}

void Experiment::ask_again_if_due() {
  if (client_->connections() == connections_ && now_ms() < ask_again_ms_) return;
  connections_ = client_->connections();
  ask_again_ms_ = now_ms() + kRepeatMs;
  for (const Question& question : load_->open()) publish(question);
}

void Experiment::take(const bus::Message& message) {
  if (const auto status = bus::parse_status_topic(message.topic)) {
    if (message.payload.empty()) return;
    return timeline_.take_status(now_ms(), status->id, message.payload.text() == bus::kOnline);
  }
  if (message.topic == bus::kAnnouncementTopic) {
    const auto control = bus::decode_announcement(message.payload.text());
    if (control && control->is_from_leader()) timeline_.take_leader(now_ms(), control->leader);
    return;
  }
  if (message.topic == client_->answer_topic()) {
    const auto answer = parse_json_or_discard(message.payload.text());
    if (answer.is_object()) load_->take_answer(message.correlation, answer, now_ms());
    return;
  }
  std::istringstream lines{std::string(message.payload.text())};
  for (std::string line; std::getline(lines, line);) {
    const auto event = reply::read<reply::JobEvent>(parse_json_or_discard(line));
    if (event && event->event == protocol::EventKind::accepted) load_->take_accepted(event->job);
    if (event) timeline_.take_event(now_ms(), *event);
  }
}

void Experiment::pump(double until_ms) {
  while (now_ms() < until_ms && !runtime::stop_requested().load()) {
    ask();
    publish_once_if_due();
    take_plain_results();
    ask_again_if_due();
    const auto rest = Milliseconds(static_cast<int>(until_ms - now_ms()) + 1);
    if (const auto message = client_->next_message(std::min(rest, kSlice))) take(*message);
  }
}

// Partition → its workers.
std::map<std::string, std::string> Experiment::placement() {
  std::map<std::string, std::string> placed;
  const auto reply = reply::list<reply::Copy>(*client_);
  if (!reply) return placed;
  for (const auto& row : *reply) {
    std::string& workers = placed[row.model + "/" + row.partition];
    workers += (workers.empty() ? "" : ",") + row.worker;
  }
  return placed;
}

}  // namespace hyps::cli
