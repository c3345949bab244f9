#include "services/hub/state/job_table.hpp"

#include <algorithm>

namespace hyps::hub {

namespace {

std::int64_t volatile_bytes_of(const Job& job) {
  if (job.summary.is_durable) return 0;
  return static_cast<std::int64_t>(job.stored.at(partition::kImageTensor).bytes);
}

template <typename JobType>
std::optional<BasicTaskPlace<JobType>> task_in(JobType* job, const protocol::TaskKey& key) {
  if (job == nullptr || job->plan == nullptr || job->plan->id != key.plan) return std::nullopt;
  const auto index = index_of(*job->plan, key.partition);
  if (!index) return std::nullopt;
  return BasicTaskPlace<JobType>{job, *index};
}

}  // namespace

const Job* JobTable::find(const JobId& id) const {
  const auto at = index_.find(id);
  return at == index_.end() ? nullptr : at->second;
}

std::optional<ConstTaskPlace> JobTable::find_task(const protocol::TaskKey& key) const {
  return task_in(find(key.job), key);
}

std::optional<TaskPlace> JobTable::find_task(const protocol::TaskKey& key) {
  return task_in(find(key.job), key);
}

const JobTable::ByPlace& JobTable::waiting(const ModelName& model) const {
  static const ByPlace none;
  const Queue* queue = lookup(queues_, model);
  return queue == nullptr ? none : queue->jobs;
}

std::vector<Job*> JobTable::all() {
  std::vector<Job*> jobs;
  jobs.reserve(index_.size());
  for (const auto& [id, job] : index_) jobs.push_back(job);
  return jobs;
}

std::vector<const Job*> JobTable::all() const {
  const std::vector<Job*> jobs = const_cast<JobTable*>(this)->all();
  return {jobs.begin(), jobs.end()};
}

JobCounts JobTable::count(const ModelName& model) const {
  const Queue* queue = lookup(queues_, model);
  return {queue == nullptr ? 0 : std::ssize(queue->jobs) - queue->internal,
          std::ranges::count_if(active_, [&](const auto& entry) {
            return entry.second.summary.model == model && !is_internal(entry.second.summary);
          })};
}

std::int64_t JobTable::count(const Line& source) const {
  const Queue* queue = lookup(queues_, source.first);
  return (queue == nullptr ? 0 : queue->order.size_of(source.second)) +
         std::ranges::count_if(
             active_, [&](const auto& entry) { return line_of(entry.second.summary) == source; });
}

Job& JobTable::add(Job job) {
  volatile_bytes_ += volatile_bytes_of(job);
  job.place = job.summary.sequence;
  ByPlace single;
  Job& added = insert(single.extract(single.emplace(0, std::move(job)).first));
  index_.emplace(added.summary.id, &added);
  return added;
}

Job* JobTable::enqueue(Job& job) {
  set_state(job, JobState::waiting);
  job.plan = nullptr;
  job.summary.plan = {};
  job.tasks.clear();
  job.is_fused = false;
  if (!job.summary.keeps_newest) return nullptr;
  const auto [newest, is_alone] = newest_.try_emplace(line_of(job.summary), job.summary.id);
  if (is_alone) return nullptr;
  Job* other = index_.at(newest->second);
  if (job.summary.sequence < other->summary.sequence) return &job;
  newest->second = job.summary.id;
  return other;
}

std::int64_t JobTable::waiting_sources(const ModelName& model) const {
  const auto queue = queues_.find(model);
  return queue == queues_.end() ? 0 : queue->second.order.sources();
}

Job* JobTable::next_waiting(const ModelName& model,
                            const std::function<bool(const Job&)>& can_start) {
  Queue& queue = queues_[model];
  const auto place = queue.order.next([&](std::uint64_t at) {
    const Job& job = queue.jobs.at(at);
    return job.summary.state == JobState::waiting && can_start(job);
  });
  return place ? &queue.jobs.at(*place) : nullptr;
}

void JobTable::start(Job& job, const PlanState& plan) {
  set_state(job, JobState::running);
  bind_plan(job, plan);
}

void JobTable::close(Job& job) {
  set_state(job, JobState::closing);
  job.held_result.reset();
  job.summary.ended = next_sequence();
}

Job JobTable::remove(const JobId& id) {
  Job job = std::move(extract(*index_.at(id)).mapped());
  index_.erase(job.summary.id);
  volatile_bytes_ -= volatile_bytes_of(job);
  return job;
}

JobTable::ByPlace::node_type JobTable::extract(const Job& job) {
  if (!is_queued(job.summary.state)) return active_.extract(job.place);
  const auto newest = newest_.find(line_of(job.summary));
  if (newest != newest_.end() && newest->second == job.summary.id) newest_.erase(newest);
  Queue& queue = queues_.at(job.summary.model);
  queue.order.remove(job.summary.source, job.place);
  queue.internal -= is_internal(job.summary) ? 1 : 0;
  return queue.jobs.extract(job.place);
}

Job& JobTable::insert(ByPlace::node_type node) {
  const Job& job = node.mapped();
  node.key() = job.place;
  if (!is_queued(job.summary.state)) return active_.insert(std::move(node)).position->second;
  Queue& queue = queues_[job.summary.model];
  queue.order.add(job.summary.source, job.place);
  queue.internal += is_internal(job.summary) ? 1 : 0;
  return queue.jobs.insert(std::move(node)).position->second;
}

void JobTable::set_state(Job& job, JobState state) {
  if (is_queued(job.summary.state) == is_queued(state)) {
    job.summary.state = state;
    return;
  }
  auto node = extract(job);
  job.summary.state = state;
  // Running jobs get workers in the order in which they started. In order of acceptance, another
  // source's backlog would keep overtaking them.
  job.place = is_queued(state) ? job.summary.sequence : next_sequence();
  insert(std::move(node));
}

}  // namespace hyps::hub
