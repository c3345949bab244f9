#include "services/hub/state/job_table.hpp"

#include <algorithm>

#include "services/hub/state/invariant.hpp"

namespace hyps::hub {

namespace {

template <typename Matches>
std::int64_t sum_of_lanes(const Lanes& lanes, std::int64_t DiskLane::*field, Matches matches) {
  std::int64_t sum = 0;
  for (const auto& [key, lane] : lanes) sum += matches(key) ? lane.*field : 0;
  return sum;
}

}  // namespace

const Job* JobTable::find(const JobId& id) const {
  const auto at = index_.find(id);
  return at == index_.end() ? nullptr : at->second;
}

const Task* JobTable::find_task(const protocol::TaskKey& key) const {
  const Job* job = find(key.job);
  if (job == nullptr || job->plan() == nullptr || job->plan()->id != key.plan) return nullptr;
  const auto index = index_of(*job->plan(), key.partition);
  return index ? &job->task(*index) : nullptr;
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

std::int64_t JobTable::count_in_memory(const DiskLane::Key& sender) const {
  const Queue* queue = lookup(queues_, sender.first);
  return queue == nullptr ? 0 : queue->order.size_of(sender.second);
}

std::int64_t JobTable::count_parked() const {
  return sum_of_lanes(lanes_, &DiskLane::count, [](const DiskLane::Key&) { return true; });
}

std::int64_t JobTable::count_parked(const ModelName& model) const {
  return sum_of_lanes(lanes_, &DiskLane::count,
                      [&](const auto& key) { return key.first == model; });
}

JobCounts JobTable::count(const ModelName& model) const {
  const Queue* queue = lookup(queues_, model);
  return {(queue == nullptr ? 0 : std::ssize(queue->jobs) - queue->internal) + count_parked(model),
          std::ranges::count_if(active_, [&](const auto& entry) {
            return entry.second.summary().model == model && !is_internal(entry.second.summary());
          })};
}

std::int64_t JobTable::count(const Line& source) const {
  const Queue* queue = lookup(queues_, source.first);
  return (queue == nullptr ? 0 : queue->order.size_of(source.second)) +
         sum_of_lanes(
             lanes_, &DiskLane::count,
             [&](const auto& key) { return Line(key.first, key.second.first) == source; }) +
         std::ranges::count_if(
             active_, [&](const auto& entry) { return line_of(entry.second.summary()) == source; });
}

// Runs a transition, and moves the job if it enters or leaves its queue.
template <typename Transition>
void JobTable::move(Job& job, bool will_be_queued, Transition transition) {
  if (is_queued(job.summary().state) == will_be_queued) return transition();
  auto node = extract(job);
  transition();
  // Running jobs get workers in the order in which they started. In order of acceptance, another
  // source's backlog would keep overtaking them.
  job.place_ = will_be_queued ? job.summary().sequence : next_sequence();
  insert(std::move(node));
}

Job& JobTable::add(JobRecord record, Milliseconds accepted_at) {
  const JobId id = record.summary.id;
  require(!contains(id), id, "a job is added twice");
  std::set<JobId>* unsaved = record.summary.is_durable ? &unsaved_ : nullptr;
  ByPlace single;
  single.try_emplace(0, JobRecord(std::move(record)), tensors_.open(id), accepted_at, unsaved);
  Job& job = insert(single.extract(0));
  index_.emplace(id, &job);
  if (!job.is_durable()) volatile_bytes_ += job.image_bytes();
  return job;
}

Job* JobTable::enqueue(Job& job) {
  move(job, /*will_be_queued=*/true, [&] { job.become_waiting(); });
  if (!job.summary().keeps_newest) return nullptr;
  const auto [newest, is_alone] = newest_.try_emplace(line_of(job.summary()), job.summary().id);
  if (is_alone) return nullptr;
  Job* other = index_.at(newest->second);
  if (job.summary().sequence < other->summary().sequence) return &job;
  newest->second = job.summary().id;
  return other;
}

std::int64_t JobTable::waiting_sources(const ModelName& model) const {
  const auto queue = queues_.find(model);
  return queue == queues_.end() ? 0 : queue->second.order.sources();
}

std::int64_t JobTable::waiting_bytes(const ModelName& model) const {
  const Queue* queue = lookup(queues_, model);
  return (queue == nullptr ? 0 : queue->bytes) +
         sum_of_lanes(lanes_, &DiskLane::bytes,
                      [&](const auto& key) { return key.first == model; });
}

Job* JobTable::next_waiting(const ModelName& model,
                            const std::function<bool(const Job&)>& can_start) {
  Queue& queue = queues_[model];
  const auto place = queue.order.next([&](std::uint64_t at) {
    const Job& job = queue.jobs.at(at);
    return job.summary().state == JobState::waiting && can_start(job);
  });
  return place ? &queue.jobs.at(*place) : nullptr;
}

void JobTable::start(Job& job, const PlanState& plan) {
  move(job, /*will_be_queued=*/false, [&] { job.become_running(plan); });
}

void JobTable::close(Job& job, Failure failure, JobId superseded_by, Now now) {
  move(job, /*will_be_queued=*/false, [&] {
    job.become_closing(std::move(failure), std::move(superseded_by), next_sequence(), now);
  });
}

JobRecord JobTable::finish(Job& job) { return extract_for_good(job).mapped().become_finished(); }

JobTable::ByPlace::node_type JobTable::extract_for_good(const Job& job) {
  index_.erase(job.id());
  if (!job.is_durable()) volatile_bytes_ -= job.image_bytes();
  return extract(job);
}

JobTable::ByPlace::node_type JobTable::extract(const Job& job) {
  if (!is_queued(job.summary().state)) return active_.extract(job.place_);
  const auto newest = newest_.find(line_of(job.summary()));
  if (newest != newest_.end() && newest->second == job.summary().id) newest_.erase(newest);
  Queue& queue = queues_.at(job.summary().model);
  queue.order.remove({job.summary().source, job.client_}, job.place_);
  queue.bytes -= job.is_durable() ? job.image_bytes() : 0;
  queue.internal -= is_internal(job.summary()) ? 1 : 0;
  return queue.jobs.extract(job.place_);
}

Job& JobTable::insert(ByPlace::node_type node) {
  const Job& job = node.mapped();
  node.key() = job.place_;
  if (!is_queued(job.summary().state)) return active_.insert(std::move(node)).position->second;
  Queue& queue = queues_[job.summary().model];
  queue.order.add({job.summary().source, job.client_}, job.place_);
  queue.bytes += job.is_durable() ? job.image_bytes() : 0;
  queue.internal += is_internal(job.summary()) ? 1 : 0;
  return queue.jobs.insert(std::move(node)).position->second;
}

void JobTable::mark_started_unsaved() {
  for (auto& [place, job] : active()) {
    if (std::exchange(job.has_unsaved_start_, false)) unsaved_.insert(job.id());
  }
}

}  // namespace hyps::hub
