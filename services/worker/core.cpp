#include "services/worker/core.hpp"

#include <algorithm>
#include <utility>

#include "common/cluster/security/secure_digest.hpp"
#include "common/plan/partition/regions.hpp"

namespace hyps::worker {

using protocol::FailureCode;
using protocol::TaskKey;

namespace {

constexpr Milliseconds kHelloAgain{500};
constexpr Milliseconds kHeartbeat{1000};
constexpr Milliseconds kPulse{200};    // between heartbeats on their own connection
constexpr Milliseconds kResend{3000};  // results that are out and not forgotten
constexpr Milliseconds kRetry{5000};   // a bundle that could not be fetched or loaded
constexpr Milliseconds kInputSilence{5000};
constexpr int kMaxSendsUnassigned = 4;
constexpr int kMaxResendDoublings = 3;
constexpr int kFaultReports = 10;
constexpr Milliseconds kFaultMemory{600'000};  // For a hub that was away.

std::string broken_of_task(const Task& task) {
  const bool complete = task.has_run && task.inputs.size() == task.wanted.size();
  if (task.state == TaskState::ready && !complete) return "a task is ready without its inputs";
  if (task.state == TaskState::receiving && complete) return "a complete task is not ready";
  if (task.state == TaskState::sending && task.outputs.empty()) return "a task sends nothing";
  if (task.state != TaskState::sending && !task.streams.empty()) {
    return "results are sent of a task that is not computed";
  }
  return {};
}

}  // namespace

Core::Core(CoreConfig config)
    : config_(std::move(config)),
      pace_(config_.pace),
      tasks_(config_.limits),
      partitions_({config_.info.memory_bytes, config_.limits.bytes, config_.process_bytes}, kRetry),
      // Numbers of a former life of this worker may still be on their way.
      next_stream_(config_.info.incarnation) {}

bus::Inbox::Bounds Core::arriving(const CoreConfig& config) {
  const std::size_t most = config.limits.most();
  return {most, 2 * most, kInputSilence};
}

Effects Core::step(const Event& event, Now now) {
  now_ = now;
  effects_.clear();
  std::visit([this](const auto& e) { on(e); }, event);
  for (const std::uint64_t stream : tasks_.take_abandoned()) {
    effects_.emplace_back(StopSending{stream});
  }
  for (const std::uint64_t stream : tasks_.take_dropped()) effects_.emplace_back(Drop{stream});
  ask_for_shared();
  schedule();
  tasks_.trim_kept(now_.steady);
  return std::exchange(effects_, {});
}

// ---- connection -------------------------------------------------------------------------------

void Core::on(const Connected&) {
  connected_ = true;
  say_hello();
  resend_all();
}

void Core::on(const Disconnected&) {
  connected_ = false;
  tasks_.drop_streams();
  for (auto& [key, task] : tasks_.all()) stop_sending(task);
}

void Core::on(const HubOnline&) {
  tasks_.drop_streams();
  for (auto& [key, task] : tasks_.all()) task.predates_hub = true;
  if (!connected_) return;
  say_hello();
  resend_all();
}

void Core::say_hello() {
  last_hello_ = now_.steady;
  if (fault_.number > 0 && now_.steady - fault_found_at_ < kFaultMemory)
    fault_reports_due_ = kFaultReports;
  publish(protocol::Hello{config_.info, pace_, config_.sources});
  beat();
}

protocol::Heartbeat Core::heartbeat() const {
  protocol::Heartbeat heartbeat;
  heartbeat.incarnation = config_.info.incarnation;
  heartbeat.tasks = tasks_.keys();
  heartbeat.loaded = partitions_.loaded_names();
  heartbeat.resident_bytes = partitions_.resident_bytes();
  heartbeat.problem = partitions_.problem();
  return heartbeat;
}

void Core::beat() {
  last_beat_ = now_.steady;
  protocol::Heartbeat report = heartbeat();
  report.problems = partitions_.problems();
  if (connected_ && fault_reports_due_ > 0) {
    --fault_reports_due_;
    report.fault = fault_;
    report.fault.intact_ms_ago = static_cast<std::uint64_t>((now_.steady - intact_at_).count());
  }
  publish(std::move(report));
}

void Core::pulse() {
  last_pulse_ = now_.steady;
  effects_.emplace_back(Pulse{heartbeat()});
}

// ---- inputs -----------------------------------------------------------------------------------

void Core::on(const TensorComing& event) { tasks_.on_coming(event, now_.steady); }

void Core::on(const TensorArrived& event) { tasks_.on_arrived(event.arrival, now_.steady); }

void Core::on(const TensorLost& event) { tasks_.on_lost(event); }

// ---- messages ---------------------------------------------------------------------------------

void Core::on(const Received& event) {
  std::visit([this](const auto& message) { on_message(message); }, event.message);
}

void Core::on(const Malformed& event) {
  ++tasks_.counters().malformed;
  log(Log::Level::warn, "frame.malformed", {{"reason", event.reason}});
}

void Core::on(const Measured& event) {
  pace_ = event.pace;
  if (connected_) publish(pace_);
}

template <typename Other>
void Core::on_message(const Other&) {
  on(Malformed{"unexpected message type for a worker"});
}

void Core::on_message(const protocol::Assign& assign) {
  if (assign.incarnation != config_.info.incarnation) {
    ++tasks_.counters().stale;
    return;
  }
  add(partitions_.assign(assign.partitions, assign.reserves, assign.networks));
  drop_unassigned();
  log(Log::Level::info, "assigned", {{"partitions", std::to_string(assign.partitions.size())}});
  beat();
}

// What was assigned and is so no more, the hub gives to somebody else.
void Core::drop_unassigned() {
  std::vector<TaskKey> gone;
  for (const auto& [key, task] : tasks_.all()) {
    if (task.state != TaskState::ready && task.state != TaskState::receiving) continue;
    if (task.assigned_once && partitions_.find(key_of(key)) == nullptr) gone.push_back(key);
  }
  for (const TaskKey& key : gone) tasks_.erase(key);
  for (auto& [key, task] : tasks_.all()) {
    if (partitions_.find(key_of(key)) != nullptr) task.assigned_once = true;
  }
}

void Core::on_message(const protocol::TaskAssignment& assignment) {
  for (const Step& step : assignment.steps)
    step.is_chained() ? tasks_.chain(step) : start_step(step);
}

void Core::start_step(const Step& step) {
  const Partition* partition = partitions_.find(key_of(step.task));
  const Task* known = tasks_.find(step.task);
  const Epoch old_epoch = known == nullptr ? step.epoch : known->epoch;
  const Tasks::Outcome outcome = tasks_.on_step(step, now_.steady);
  Task* task = tasks_.find(step.task);
  if (outcome == Tasks::Outcome::too_large) {
    fail(step.task, step.epoch, FailureCode::task_failed,
         "its inputs are larger than this worker's memory");
    return;
  }
  if (task == nullptr) return;
  if (partition != nullptr) task->assigned_once = true;
  if (partition != nullptr && partition->state == PartitionState::refused) {
    fail(step.task, step.epoch, FailureCode::task_failed,
         step.task.partition.text + " " + partition->problem);
    return;
  }
  const bool unanswered =
      std::exchange(task->predates_hub, false) || task->streams.empty() || step.epoch > old_epoch;
  if (outcome == Tasks::Outcome::known && task->state == TaskState::sending && unanswered) {
    send_results(step.task, *task);
  }
}

void Core::ask_for_shared() {
  if (!connected_) return;  // after Hello all inputs are sent again
  for (const TaskKey& key : tasks_.take_lacking()) {
    publish(protocol::Lacking{key, tasks_.find(key)->epoch});
  }
}

void Core::on_message(const protocol::Forget& forget) { tasks_.forget(forget.task, now_.steady); }

void Core::on_message(const protocol::SayHello&) {
  if (now_.steady - last_hello_ >= kHelloAgain) say_hello();
}

// ---- bundles ----------------------------------------------------------------------------------

void Core::on(const Fetched& event) { partitions_.on_fetched(event.serial); }

void Core::on(const FetchFailed& event) {
  if (!partitions_.on_fetch_failed(event.serial, event.message, now_.steady)) return;
  const Partition* partition = partitions_.find(event.serial);
  log(Log::Level::warn, "fetch.failed",
      {{"partition", to_string(partition->key())}, {"error", event.message}});
  fail_tasks_of(partition->key(), partition->problem);
  beat();
}

void Core::on(const Loaded& event) {
  answered();
  if (!partitions_.on_loaded(event)) {
    effects_.emplace_back(Unload{event.serial});  // no longer assigned
    return;
  }
  add(partitions_.retain());
  const PartitionKey partition = partitions_.find(event.serial)->key();
  for (auto& [key, task] : tasks_.all()) {
    if (task.state == TaskState::ready && key_of(key) == partition) task.load_us += event.load_us;
  }
  log(Log::Level::info, "loaded",
      {{"partition", to_string(partition)},
       {"bytes", std::to_string(event.resident_bytes)},
       {"ms", std::to_string(event.load_us / 1000)}});
  beat();
}

void Core::on(const LoadFailed& event) {
  answered();
  // The tasks wait, because the hub's copy of the files is probably intact.
  if (Effects again = event.has_damaged_cache ? partitions_.refetch(event.serial) : Effects();
      !again.empty()) {
    log(Log::Level::warn, "cache.damaged",
        {{"partition", to_string(partitions_.find(event.serial)->key())},
         {"error", event.message}});
    return add(std::move(again));
  }
  if (!partitions_.on_load_failed(event.serial, event.message, now_.steady)) return;
  add(partitions_.retain());
  const Partition* partition = partitions_.find(event.serial);
  log(Log::Level::warn, "load.failed",
      {{"partition", to_string(partition->key())}, {"error", event.message}});
  fail_tasks_of(partition->key(), partition->problem);
  beat();
}

// ---- computing --------------------------------------------------------------------------------

std::optional<TaskKey> Core::key_of_task(TaskId id) {
  for (const auto& [key, task] : tasks_.all()) {
    if (task.id == id) return key;
  }
  return std::nullopt;
}

void Core::on(const Computed& event) {
  answered(event.task);
  learn(event);
  const auto key = key_of_task(event.task);
  if (!key) return;  // nobody wants it any more
  Task& task = *tasks_.find(*key);
  task.state = TaskState::sending;
  task.outputs = event.outputs;
  const std::optional<int> number = protocol::number_of(key->partition);
  bool has_regions = number.has_value();
  for (Output& output : task.outputs) {
    has_regions = has_regions || partition::is_region_list(output.ref.tensor);
    if (number) output.ref.tensor = protocol::numbered(output.ref.tensor, *number);
  }
  if (has_regions) tasks_.keep_image(*key, now_.steady);
  task.inputs.clear();
  task.compute_us = event.compute_us;
  task.numerics = event.numerics;
  log(Log::Level::debug, "computed",
      {{"job", key->job.text},
       {"partition", to_string(key_of(*key))},
       {"epoch", std::to_string(task.epoch)},
       {"ms", std::to_string(event.compute_us / 1000)}});
  // Small outputs wait for those of the steps that follow, so that all leave in one packet.
  bool awaits_next = false;
  for (const Step& step : tasks_.take_unblocked(key->job)) {
    start_step(step);
    if (Task* next = tasks_.find(step.task); next != nullptr && !step.digests_only)
      awaits_next = next->is_awaited = true;
  }
  if (!awaits_next) send_results_of(key->job);
}

void Core::on(const ComputeFailed& event) {
  answered(event.task);
  const auto key = key_of_task(event.task);
  if (!key) return;
  if (event.code == FailureCode::no_memory && raise_loan(*tasks_.find(*key))) return;
  send_results_of(key->job);  // that it has made of the job before
  fail(*key, tasks_.find(*key)->epoch, event.code, event.message);
}

bool Core::raise_loan(Task& task) {
  for (const Loan loan : {Loan::spare, Loan::weights}) {
    if (loan <= task.loan || partitions_.image_bytes(loan) <= partitions_.image_bytes(task.loan))
      continue;
    task.loan = loan;
    task.state = TaskState::ready;
    return true;
  }
  return false;
}

// Tiles share their weights, so one flipped bit may be found several times in a row.
void Core::on(const WeightsChanged& event) {
  const Partition* partition = partitions_.find(event.serial);
  const Milliseconds intact_at = now_.steady - event.since_check;
  if (partition == nullptr || (fault_.number > 0 && intact_at <= fault_found_at_)) return;
  fault_ = {fault_.number + 1, partition->assigned.plan, partition->assigned.partition};
  intact_at_ = intact_at;
  fault_found_at_ = now_.steady;
  fault_reports_due_ = kFaultReports;
  beat();
}

// ---- results ----------------------------------------------------------------------------------

void Core::send_results(const TaskKey& key, Task& task) {
  stop_sending(task);
  task.sent = now_.steady;
  ++task.sends;
  if (!connected_) return;  // Connected sends them
  protocol::TaskDone done{
      key, task.epoch, {}, task.compute_us, task.load_us, protocol::digest_of_inputs(task.wanted)};
  done.numerics = task.numerics;
  for (const auto& [ref, data] : task.outputs) {
    done.outputs.push_back(ref);
    if (task.wants_secure_digests)
      done.secure_digests.push_back(seal::secure_digest_of(data.bytes()));
  }
  publish(std::move(done));
  if (task.digests_only) return;
  for (const Output& output : task.outputs) {
    if (std::ranges::count(task.kept, output.ref.tensor) > 0) continue;
    const std::uint64_t stream = ++next_stream_;
    task.streams.insert(stream);
    effects_.emplace_back(
        SendTensor{stream, key, task.epoch, output.ref.tensor, output.data, task.is_stored});
  }
}

void Core::send_results_of(const JobId& job) {
  for (auto& [key, task] : tasks_.all()) {
    const bool is_news = key.job == job && task.state == TaskState::sending && task.sends == 0;
    if (is_news) send_results(key, task);
  }
}

void Core::stop_sending(Task& task) {
  for (const std::uint64_t stream : task.streams) effects_.emplace_back(StopSending{stream});
  task.streams.clear();
}

void Core::on(const Sent& event) {
  for (auto& [key, task] : tasks_.all()) {
    if (task.streams.erase(event.stream) > 0) task.sent = now_.steady;
  }
}

void Core::resend_all() {
  for (auto& [key, task] : tasks_.all()) {
    if (task.state == TaskState::sending) send_results(key, task);
  }
}

void Core::resend_due() {
  std::vector<TaskKey> given_up;
  for (auto& [key, task] : tasks_.all()) {
    if (task.state != TaskState::sending || !task.streams.empty()) continue;
    // The pause doubles, because a hub that is late would fall further behind with each copy.
    const bool is_assigned = partitions_.find(key_of(key)) != nullptr;
    const int doublings = is_assigned ? std::clamp(task.sends - 1, 0, kMaxResendDoublings) : 0;
    if (now_.steady - task.sent < kResend * (1 << doublings)) continue;
    // Whoever has the partition now computes it; nobody needs to answer us.
    if (task.sends >= kMaxSendsUnassigned && !is_assigned) {
      given_up.push_back(key);
    } else {
      send_results(key, task);
    }
  }
  for (const TaskKey& key : given_up) tasks_.erase(key);
  tasks_.counters().expired += given_up.size();
}

void Core::fail(const TaskKey& key, Epoch epoch, FailureCode code, const std::string& message) {
  log(Log::Level::warn, "task.failed",
      {{"job", key.job.text}, {"partition", to_string(key_of(key))}, {"error", message}});
  publish(protocol::TaskFailure{key, epoch, code, message});
  tasks_.erase(key);
}

void Core::fail_tasks_of(const PartitionKey& partition, const std::string& message) {
  std::vector<std::pair<TaskKey, Epoch>> failed;
  for (const auto& [key, task] : tasks_.all()) {
    if (task.state == TaskState::ready && needs(key, partition)) {
      failed.emplace_back(key, task.epoch);
    }
  }
  for (const auto& [key, epoch] : failed) {
    fail(key, epoch, FailureCode::task_failed, key.partition.text + " " + message);
  }
}

// ---- time -------------------------------------------------------------------------------------

void Core::on(const Tick&) {
  const auto expired = tasks_.expire(
      now_.steady, [this](const TaskKey& key) { return partitions_.find(key_of(key)) != nullptr; });
  for (const TaskKey& key : expired) {
    log(Log::Level::warn, "task.expired",
        {{"job", key.job.text}, {"partition", to_string(key_of(key))}});
  }
  add(partitions_.retry(now_.steady));
  report_drops();
  if (connected_) resend_due();
  if (connected_ && now_.steady - last_beat_ >= kHeartbeat) beat();
  if (connected_ && now_.steady - last_pulse_ >= kPulse) pulse();
}

// What was dropped since the last report, once a heartbeat at most.
void Core::report_drops() {
  const Counters& now = tasks_.counters();
  if (now == reported_ || now_.steady - last_report_ < kHeartbeat) return;
  last_report_ = now_.steady;
  // Delivery is at least once, so repeated messages alone are no fault.
  reported_.repeated = now.repeated;
  const auto level = now == reported_ ? Log::Level::debug : Log::Level::warn;
  reported_ = now;
  log(level, "dropped",
      {{"malformed", std::to_string(now.malformed)},
       {"stale", std::to_string(now.stale)},
       {"mismatched", std::to_string(now.mismatched)},
       {"refused", std::to_string(now.refused)},
       {"expired", std::to_string(now.expired)},
       {"repeated", std::to_string(now.repeated)}});
}

// A message for nobody would only queue up; what it says is said again when the hub is there.
void Core::publish(protocol::Message message) {
  if (connected_) effects_.emplace_back(Publish{std::move(message)});
}

void Core::add(Effects effects) {
  effects_.insert(effects_.end(), std::make_move_iterator(effects.begin()),
                  std::make_move_iterator(effects.end()));
}

void Core::log(Log::Level level, std::string_view event, runtime::Fields fields) {
  effects_.emplace_back(Log{level, std::string(event), std::move(fields)});
}

std::string Core::broken_invariant() const {
  std::size_t computing = 0;
  for (const auto& [key, task] : tasks_.all()) {
    if (std::string broken = broken_of_task(task); !broken.empty()) {
      return key.job.text + " " + key.partition.text + ": " + broken;
    }
    computing += task.state == TaskState::computing ? 1 : 0;
  }
  if (tasks_.all().size() > config_.limits.tasks) return "there are more tasks than allowed";
  if (tasks_.kept_bytes() > tasks_.free_bytes())
    return "results are kept in memory that other tasks need";
  const std::size_t loading = partitions_.loading();
  if (loading > 1 || computing > config_.info.max_batch || (loading > 0 && computing > 0)) {
    return "more than one load or batch is running";
  }
  if (loading + computing > outstanding_) return "the compute thread is busy but marked as idle";
  if (partitions_.used_bytes() > config_.info.memory_bytes) {
    return "more is loaded than the memory allows";
  }
  return {};
}

}  // namespace hyps::worker
