#include "services/hub/state/job.hpp"

#include <algorithm>

#include "common/plan/partition/regions.hpp"
#include "services/hub/state/invariant.hpp"

namespace hyps::hub {

protocol::JobState public_state(JobState state) {
  switch (state) {
    case JobState::accepting:
    case JobState::waiting:
      return protocol::JobState::waiting;
    case JobState::running:
    case JobState::closing:
      return protocol::JobState::running;
    case JobState::done:
      return protocol::JobState::done;
    case JobState::failed:
      return protocol::JobState::failed;
    case JobState::superseded:
      return protocol::JobState::superseded;
  }
  return protocol::JobState::failed;
}

bool is_finished(JobState state) {
  return state == JobState::done || state == JobState::failed || state == JobState::superseded;
}

JobState outcome_of(const JobSummary& job) {
  if (!job.superseded_by.empty()) return JobState::superseded;
  return job.error.empty() ? JobState::done : JobState::failed;
}

// ---- Job ----------------------------------------------------------------------------------------

Job::Job(JobRecord record, const Tensors& tensors, Milliseconds accepted_at,
         std::set<JobId>* unsaved)
    : record_(std::move(record)),
      tensors_(tensors),
      accepted_at_(accepted_at),
      unsaved_(unsaved),
      place_(summary().sequence) {
  record_.summary.state = summary().is_promised ? JobState::waiting : JobState::accepting;
  record_.summary.plan = {};
  record_.summary.revision.clear();
  if (summary().source.empty() && !summary().keeps_newest && !record_.askers.empty()) {
    const std::string& topic = record_.askers.front().response_topic;
    if (topic.starts_with("hyps/c/")) client_ = std::hash<std::string>()(topic);
  }
  if (const Tensor* image = lookup(tensors_, partition::kImageTensor)) {
    image_bytes_ = static_cast<std::int64_t>(image->ref.bytes);
  }
}

bool Job::has_all(const std::vector<cnn::Value>& tensors) const {
  return std::ranges::all_of(tensors, [&](const auto& one) { return tensors_.contains(one.name); });
}

bool Job::has_resident(const std::vector<cnn::Value>& tensors) const {
  return !is_durable() && std::ranges::any_of(tensors, [&](const cnn::Value& value) {
    const Tensor* tensor = lookup(tensors_, value.name);
    return tensor != nullptr && tensor->location == Tensor::Location::worker;
  });
}

std::optional<std::size_t> Job::count_regions(const PlanState::Fanout& fanout) const {
  const Tensor* list = lookup(tensors_, plan_->plan.partitions[fanout.region].inputs.back().name);
  if (list == nullptr) return std::nullopt;
  const std::size_t rows = list->ref.bytes / partition::kRegionRowBytes;
  return std::clamp<std::size_t>(rows, 1, fanout.joins.size()) - 1;
}

void Job::count_partitions() {
  std::size_t count = plan_->declared().size();
  for (const auto& fanout : plan_->fanouts) count += count_regions(fanout).value_or(1) - 1;
  record_.summary.partitions = static_cast<std::int64_t>(count);
}

std::span<Task> Job::tasks() {
  if (plan_ == nullptr) return {};
  if (!plan_->fused) return tasks_;
  return is_fused_ ? std::span(tasks_).last(1) : std::span(tasks_).first(plan_->declared().size());
}

bool Job::is_idle() const { return std::ranges::all_of(tasks_, &Task::is_waiting); }

void Job::set_state(JobState state, std::initializer_list<JobState> from) {
  require(std::ranges::count(from, summary().state) > 0, id(), "a job changes state out of order");
  record_.summary.state = state;
}

void Job::become_waiting() {
  require(is_idle(), id(), "a job returns to its queue while a task has begun");
  set_state(JobState::waiting, {JobState::accepting, JobState::waiting, JobState::running});
  plan_ = nullptr;
  record_.summary.plan = {};
  record_.summary.revision.clear();
  tasks_.clear();
  is_fused_ = false;
}

void Job::become_running(const PlanState& plan) {
  require(std::ranges::all_of(tasks_, [](const Task& task) { return task.attempts().empty(); }),
          id(), "a job changes its plan while a worker has one of its tasks");
  set_state(JobState::running, {JobState::waiting, JobState::running});
  plan_ = &plan;
  record_.summary.plan = plan.id;
  record_.summary.revision = plan.revision;
  count_partitions();
  record_.summary.stored = 0;
  is_fused_ = false;
  hold_.reset();
  pinned_.clear();
  tasks_.clear();
  tasks_.reserve(plan.plan.partitions.size());
  for (std::size_t i = 0; i < plan.plan.partitions.size(); ++i) tasks_.emplace_back(*this, i);
}

void Job::become_closing(Failure failure, JobId superseded_by, std::uint64_t sequence, Now now) {
  require(!failure.message.empty() || is(JobState::running), id(),
          "a job succeeds without having run");
  set_state(JobState::closing, {JobState::waiting, JobState::running});
  record_.summary.error = std::move(failure.message);
  record_.summary.error_code = failure.code;
  record_.summary.superseded_by = std::move(superseded_by);
  record_.summary.ended = sequence;
  record_.summary.finished_unix_ms = now.unix_ms;
  record_.summary.latency_ms = age_ms(now.steady);
  hold_.reset();
}

JobRecord Job::become_finished() {
  require(!record_.answer.empty(), id(), "a job finishes without a result");
  set_state(outcome_of(summary()), {JobState::closing});
  return std::move(record_);
}

void Job::promise() {
  require(!is(JobState::accepting), id(), "a job is promised before it is written");
  record_.summary.is_promised = true;
}

void Job::add_asker(const Asker& asker) {
  auto& askers = record_.askers;
  if (askers.size() < kMaxAskers && std::ranges::count(askers, asker) == 0) askers.push_back(asker);
}

TimelineEvent Job::add_event(TimelineEvent event, Now now, std::size_t max_events) {
  event.n = record_.next_event++;
  event.unix_ms = now.unix_ms;
  event.ms = age_ms(now.steady);
  if (record_.timeline.size() >= max_events) record_.timeline.erase(record_.timeline.begin() + 1);
  // The start of a task is written with the next event, or at the next tick.
  has_unsaved_start_ = unsaved_ != nullptr && event.event == EventKind::started;
  if (unsaved_ != nullptr && !has_unsaved_start_) unsaved_->insert(id());
  return record_.timeline.emplace_back(std::move(event));
}

void Job::set_pending(const TimelineEvent& event, bool is_pending) {
  if (is_pending) pending_events_.insert(event.n);
  if (!is_pending) pending_events_.erase(event.n);
}

void Job::set_fused(bool is_fused) {
  require(is(JobState::running) && plan_->fused && is_idle(), id(),
          "a job changes its form while a task has begun");
  for (Task& task : tasks_) {
    if (is_fused != is_fused_ && task.is(Task::State::chained)) task.unchain();
  }
  is_fused_ = is_fused;
}

void Job::set_answer(std::string answer, std::string best,
                     std::shared_ptr<const ImageResult> result, std::string deployment) {
  require(is(JobState::closing) && record_.answer.empty(), id(), "a job gets a second result");
  record_.answer = std::move(answer);
  record_.summary.best = std::move(best);
  record_.fused_deployment = std::move(deployment);
  result_ = std::move(result);
}

void Job::check_invariants() const {
  if (!is(JobState::closing)) {
    require(tensors_.contains(partition::kImageTensor), id(), "a job has lost its image");
    require(!tensors_.contains(partition::kAnswerTensor), id(),
            "a job has a stored result, but no outcome");
  }
  for (const Task& task : tasks_) task.check_invariants();
}

// ---- Task ---------------------------------------------------------------------------------------

Task::Task(Job& job, std::size_t index)
    : job_(&job),
      plan_(job.plan()),
      index_(index),
      key_{job.id(), plan_->id, plan_->plan.partitions[index].name} {
  if (index != plan_->fused && has_outputs()) set_state(State::stored);
}

const partition::Partition& Task::partition() const {
  for (const PlanState::Fanout& fanout : plan_->fanouts) {
    if (index_ != fanout.region + 1) continue;
    return fanout.joins[job_->count_regions(fanout).value_or(fanout.joins.size() - 1)];
  }
  return reuses_ ? plan_->reusing.at(index_) : plan_->plan.partitions[index_];
}

const std::vector<protocol::Route>& Task::routes() const {
  const auto* pinned = job_->pinned(key_.partition);
  return pinned != nullptr ? *pinned : plan_->routes_of(key_.partition);
}

const protocol::Route* Task::route_to(const WorkerId& worker) const {
  const std::vector<protocol::Route>& all = routes();
  const auto found = std::ranges::find(all, worker, &protocol::Route::worker);
  return found == all.end() ? nullptr : &*found;
}

std::vector<PartitionName> Task::stages() const {
  return index_ == plan_->fused ? protocol::stages_of(key_.partition) : std::vector{key_.partition};
}

bool Task::is_needed() const {
  if (const PlanState::Fanout* fanout = plan_->fanout_of(index_)) {
    return index_ >= fanout->first &&
           index_ - fanout->first < job_->count_regions(*fanout).value_or(0);
  }
  return has_form_of_job();
}

bool Task::has_form_of_job() const { return job_->is_fused() == (index_ == plan_->fused); }

bool Task::is_ready() const {
  return is_waiting() && job_->is(JobState::running) && is_needed() && has_inputs();
}

bool Task::has_inputs() const { return job_->has_all(partition().inputs); }
bool Task::has_outputs() const { return job_->has_all(partition().outputs); }

std::vector<protocol::TensorRef> Task::inputs() const {
  require(has_inputs(), "a task is sent without its inputs");
  std::vector<protocol::TensorRef> refs;
  for (const auto& input : partition().inputs) refs.push_back(job_->tensors().at(input.name).ref);
  return refs;
}

std::vector<WorkerId> Task::workers() const {
  std::vector<WorkerId> ids;
  for (const Attempt& attempt : attempts()) ids.push_back(attempt.worker);
  return ids;
}

const Attempt* Task::with(const WorkerId& worker) const {
  const auto all = attempts();
  const auto found = std::ranges::find(all, worker, &Attempt::worker);
  return found == all.end() ? nullptr : &*found;
}

void Task::require(bool holds, const char* violation) const {
  if (!holds) throw InvariantViolation(key_.job, key_.partition.text + ": " + violation);
}

void Task::set_state(State state) {
  const std::int64_t partitions = index_ == plan_->fused ? job_->summary().partitions : 1;
  if (is(State::stored)) job_->record_.summary.stored -= partitions;
  state_ = state;
  if (!is(State::chained)) chained_.reset();
  if (is(State::stored)) job_->record_.summary.stored += partitions;
  job_->count_partitions();
  check_invariants();
}

void Task::become_chained(Attempt attempt) {
  require(is_waiting() && !is_replicated(),
          "a task is chained after it has begun, or needs a vote");
  chained_ = std::move(attempt);
  set_state(State::chained);
}

Attempt Task::unchain() {
  require(is(State::chained), "a task has no chained attempt");
  Attempt attempt = std::move(*chained_);
  set_state(State::idle);
  return attempt;
}

void Task::become_voting() {
  require(is_ready() && is_replicated(), "a vote begins on a task that is not ready for one");
  set_state(State::voting);
}

Attempt& Task::become_dispatched(Attempt attempt) {
  require(!is(State::storing) && !is(State::stored), "a task is dispatched after it was computed");
  require(with(attempt.worker) == nullptr, "a worker gets a task that it has already");
  attempts_.push_back(std::move(attempt));
  set_state(State::dispatched);
  return attempts_.back();
}

void Task::become_storing(Maker maker) {
  Attempt* attempt = running_on(maker.worker);
  require(attempt != nullptr && attempt->is_complete(), "outputs are stored that did not arrive");
  attempt->received.clear();
  maker_ = std::move(maker);
  set_state(State::storing);
}

void Task::become_stored() {
  require(is(State::storing), "a task is stored without having been written");
  attempts_.clear();
  set_state(State::stored);
}

void Task::requeue() {
  require(!is(State::stored), "a stored task is requeued");
  if (!attempts_.empty()) return;
  reuses_ = false;
  set_state(State::idle);
}

void Task::reset() {
  attempts_.clear();
  reuses_ = false;
  not_before_ = {};
  is_checked_.reset();
  set_state(State::idle);
}

void Task::set_reuse(bool reuses) {
  require(is_waiting(), "a task changes its inputs after it has begun");
  reuses_ = reuses;
}

void Task::check_invariants() const {
  require(is(State::chained) == chained_.has_value(), "a chained attempt does not fit its state");
  const std::size_t count = attempts().size();
  if (is(State::dispatched)) {
    require(count == 1 || count == 2, "a task is not assigned to one or two workers");
  } else {
    require(count == (is(State::storing) ? 1 : 0), "a task has attempts that do not fit its state");
    require(count == 0 || attempts_[0].received.empty(), "outputs are kept while they are stored");
  }
  if (!has_form_of_job()) {
    return require(is(State::idle), "a job runs both fused and unfused");
  }
  if (is(State::dispatched) || is(State::voting)) {
    require(has_inputs(), "a task runs although its inputs are not stored");
  }
  require(is(State::storing) || is(State::stored) == has_outputs() || partition().outputs.empty(),
          "a task's state does not match its stored outputs");
}

}  // namespace hyps::hub
