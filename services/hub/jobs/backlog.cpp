#include "services/hub/jobs/backlog.hpp"

#include <algorithm>

namespace hyps::hub {
namespace {

// Beyond this many jobs in memory, each sender keeps only its next ones there. Beyond twice as
// many, every job is parked, and further senders share a lane, because clients choose their names.
constexpr std::size_t kJobsInMemory = 1000;
constexpr std::size_t kMaxOwnLanes = 64;
constexpr std::int64_t kJobsPerLoad = 32;
constexpr std::int64_t kJobsPerHurriedLoad = 1000;
constexpr Milliseconds kPauseAfterFailedLoad{1000};

}  // namespace

std::optional<DiskLane::Key> Backlog::lane_for(const Job& job) const {
  if (!job.is_durable() || job.is_frame() || job.summary().purpose != Purpose::user) return {};
  DiskLane::Key own = JobTable::sender_of(job);
  if (s_.jobs.lanes().contains(own)) return own;
  if (s_.jobs.size() <= kJobsInMemory) return {};
  if (s_.jobs.count_in_memory(own) > kJobsPerLoad) return own;
  if (s_.jobs.size() <= 2 * kJobsInMemory) return {};
  if (s_.jobs.lanes().size() >= kMaxOwnLanes) own.second = {DiskLane::kShared, 0};
  return own;
}

void Backlog::add(Job& job) {
  const auto key = lane_for(job);
  if (!key) return fail_without_model(job);
  ParkedJob parked{job.record(), job.image_bytes(), *key};
  store_.evict(job);
  store::Batch batch;
  DiskLane& lane = jobs_.lanes()[*key];
  park(parked, lane, batch);
  batch.puts.push_back(lane_record(*key, lane));
  io_.persist(std::move(batch), [this, parked = std::move(parked)](const Status& status) {
    if (status.ok()) return;
    store::Batch unused;  // The job's records have not moved.
    unpark(parked, jobs_.lanes()[parked.lane], unused);
    enqueue(parked);
  });
}

void Backlog::add_asker(ParkedJob job, const Asker& asker) {
  auto& askers = job.record.askers;
  if (askers.size() >= kMaxAskers || std::ranges::count(askers, asker) > 0) return;
  askers.push_back(asker);
  io_.put(parked_job_key(job.lane, job.number), encode_parked_job(job));
}

void Backlog::load(const ParkedJob& job, std::function<void()> then) {
  write_loaded(job.lane, jobs_.lanes()[job.lane], {job}, std::move(then));
}

// One lane loads at a time, and has finished before the next event that could change it.
void Backlog::refill() {
  if (is_loading_ || s_.now.steady < next_try_) return;
  for (auto at = jobs_.lanes().begin(); at != jobs_.lanes().end();) {
    const auto& [key, lane] = *at;
    const Job* first = s_.jobs.find(lane.first_loaded);
    const bool is_hurried = key.first == hurried_;
    // Jobs that fail at once stay in memory until their outcomes are synced.
    if (first != nullptr && !first->is(JobState::running) && !is_hurried) {
      ++at;
    } else if (lane.head == lane.tail) {
      io_.erase({lane_key(key)});
      at = jobs_.lanes().erase(at);
    } else {
      const auto count =
          static_cast<std::uint64_t>(is_hurried ? kJobsPerHurriedLoad : kJobsPerLoad);
      if (is_hurried) hurried_ = {};
      return read_next(key, std::min(count, lane.tail - lane.head));
    }
  }
  hurried_ = {};
}

void Backlog::read_next(const DiskLane::Key& key, std::uint64_t count) {
  is_loading_ = true;
  const auto jobs = std::make_shared<std::vector<ParkedJob>>();
  const std::uint64_t head = s_.jobs.lanes().at(key).head;
  for (std::uint64_t number = head; number < head + count; ++number) {
    const std::string record_key = parked_job_key(key, number);
    io_.read(record_key, [this, jobs, record_key](const Result<Blob>& record) {
      auto job = decode_parked_job(record);
      if (job) {
        jobs->push_back(std::move(*job));
      } else if (job.error().kind == ErrorKind::corrupt) {
        io_.log(Log::Level::error, "record.damaged", {{"record", record_key}});
      } else if (job.error().kind != ErrorKind::not_found) {
        next_try_ = s_.now.steady + kPauseAfterFailedLoad;
      }
    });
  }
  io_.defer([this, key, jobs, count] {
    is_loading_ = s_.now.steady >= next_try_;
    if (!is_loading_) return;
    DiskLane lane = s_.jobs.lanes().at(key);
    lane.head += count;
    if (!jobs->empty()) lane.first_loaded = jobs->front().record.summary.id;
    write_loaded(key, std::move(lane), std::move(*jobs), [this] { is_loading_ = false; });
  });
}

// The jobs enter the queue only once their records have moved, so a crash finds each in one place.
void Backlog::write_loaded(const DiskLane::Key& key, DiskLane lane, std::vector<ParkedJob> jobs,
                           std::function<void()> then) {
  store::Batch batch;
  for (const ParkedJob& job : jobs) unpark(job, lane, batch);
  if (lane.head == lane.tail) lane.count = lane.bytes = 0;  // Damaged records were still counted.
  batch.puts.push_back(lane_record(key, lane));
  io_.persist(std::move(batch), [this, key, lane = std::move(lane), jobs = std::move(jobs),
                                 then = std::move(then)](const Status& status) {
    if (status.ok()) {
      jobs_.lanes()[key] = lane;
      for (const ParkedJob& job : jobs) enqueue(job);
    } else {
      next_try_ = s_.now.steady + kPauseAfterFailedLoad;
    }
    then();
  });
}

void Backlog::enqueue(const ParkedJob& parked) {
  const JobSummary& summary = parked.record.summary;
  if (s_.find_summary(summary.id) != nullptr) return;
  const Milliseconds age(std::max<std::int64_t>(0, s_.now.unix_ms - summary.accepted_unix_ms));
  Job& job = store_.restore(parked.record, {parked.image()}, s_.now.steady - age);
  lifecycle_.enqueue(job);
  fail_without_model(job);
}

void Backlog::fail_without_model(Job& job) {
  const auto* model = s_.models.find(job.model());
  if (model == nullptr) {
    lifecycle_.fail(
        job, {FailureCode::unknown_model, "the model is gone; deploy it and send the input again"});
  } else if (model->state == ModelState::failed) {
    lifecycle_.fail(job, {FailureCode::model_failed, "the model cannot be run: " + model->problem});
  }
}

}  // namespace hyps::hub
