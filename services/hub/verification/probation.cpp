#include "services/hub/verification/probation.hpp"

#include <algorithm>

#include "common/vision/types/codec.hpp"
#include "services/hub/verification/spot_checker.hpp"

namespace hyps::hub {

namespace {

constexpr Milliseconds kTimeWithoutVotes{5000};
constexpr Milliseconds kFirstPause{10'000};
constexpr Milliseconds kLongestPause{600'000};
constexpr Milliseconds kPausePerRelapse{10'000};  // Between passed tests.
constexpr Milliseconds kTimeout{1'800'000};

// The latest jobs whose images are kept. Those of the model in which the worker was wrong are
// preferred.
std::vector<const JobSummary*> recent_jobs(const State& s, const PartitionKey* wrong_at) {
  constexpr std::size_t kMaxJobs = 16;
  const PlanState* wrong = wrong_at == nullptr ? nullptr : s.plans.find(wrong_at->first);
  std::vector<const JobSummary*> jobs;
  const auto& kept = s.finished.kept(JobState::done).with_feature_maps;
  for (auto at = kept.rbegin(); at != kept.rend() && jobs.size() < kMaxJobs; ++at) {
    const JobSummary& job = s.finished.at(at->second).summary;
    const protocol::ModelRecord* model = s.models.find(job.model);
    if (model != nullptr && s.plans.contains(model->plan)) jobs.push_back(&job);
  }
  const auto is_other = [&](const JobSummary* job) { return job->model != wrong->model; };
  if (wrong != nullptr && !std::ranges::all_of(jobs, is_other)) std::erase_if(jobs, is_other);
  return jobs;
}

// The worker gets the partition in which it was wrong, the steps without weights, and as many
// others as fit its memory.
TestedPartitions partitions_for(const Worker& worker, const PlanState& plan,
                                const PartitionKey* wrong_at) {
  TestedPartitions tested{plan.id, {}};
  auto free_bytes = static_cast<std::int64_t>(worker.info.memory_bytes);
  for (const partition::Partition& part : plan.declared()) {
    const bool is_wanted = !partition::has_layers(part.kind) ||
                           (wrong_at != nullptr && *wrong_at == PartitionKey(plan.id, part.name));
    if (!may_run(worker, part) || (!is_wanted && part.memory_bytes() > free_bytes)) continue;
    if (partition::has_layers(part.kind)) free_bytes -= part.memory_bytes();
    tested.routes[part.name] = {{part.name, worker.info.id, 1}};
  }
  const auto is_network = [&](const auto& entry) {
    return partition::has_layers(plan.plan.find(entry.first)->kind);
  };
  if (std::ranges::none_of(tested.routes, is_network)) tested.routes.clear();
  return tested;
}

// Other kinds of result show too little of their tensors to tell a fault from rounding.
bool is_comparable(const Blob& text) {
  using Kind = ImageResult::Kind;
  const auto result = parse_result(text.text());
  return result &&
         (result->is(Kind::classes) || result->is(Kind::boxes) || result->is(Kind::embedding));
}

Milliseconds doubled(Milliseconds pause) {
  return std::clamp(2 * pause, kFirstPause, kLongestPause);
}

}  // namespace

void Probation::tick() {
  if (!io_.is_connected()) return;
  for (const auto& [id, reputation] : s_.workers.reputations()) {
    if (reputation.quarantined) tests_.try_emplace(id);
  }
  for (auto at = tests_.begin(); at != tests_.end();) {
    const Worker* worker = s_.workers.find(at->first);
    const bool is_quarantined = worker != nullptr && s_.workers.is_quarantined(at->first);
    if (is_quarantined) notice_crash(*worker, at->second);
    if (is_quarantined && worker->online && !worker->draining) {
      update(*worker, at->second);
    } else {
      end(at->second);
      hold(at->first, std::nullopt);
    }
    at = is_quarantined ? std::next(at) : tests_.erase(at);
  }
}

// A worker that its test crashes must not be tested again as soon as it returns.
void Probation::notice_crash(const Worker& worker, Test& test) {
  if (test.reference.empty() || (worker.online && worker.info.incarnation == test.incarnation))
    return;
  end(test);
  test.has_crashed = true;
  test.pause = doubled(test.pause);
  test.due = s_.now.steady + test.pause;
}

void Probation::update(const Worker& worker, Test& test) {
  const WorkerId& id = worker.info.id;
  const Milliseconds now = s_.now.steady;
  const bool may_be_repaired =
      test.incarnation != worker.info.incarnation || worker.problems.size() < test.problems;
  if (!std::exchange(test.has_crashed, false) && may_be_repaired)
    test.due = test.pause = Milliseconds(0);
  test.incarnation = worker.info.incarnation;
  test.problems = worker.problems.size();

  const TestedPartitions* tested = lookup(tested_, id);
  const PlanState* plan = tested == nullptr ? nullptr : s_.plans.find(tested->plan);
  const auto* model = plan == nullptr ? nullptr : s_.models.find(plan->model);
  if (model == nullptr || model->plan != plan->id) {
    end(test);
    hold(id, std::nullopt);
  }
  if (test.deadline.count() > 0) return now > test.deadline ? end(test) : void();
  const Milliseconds* voted_at = reputations_.voted_at(id);
  if (now >= test.due && (voted_at == nullptr || now - *voted_at >= kTimeWithoutVotes))
    begin(worker, test);
}

void Probation::begin(const Worker& worker, Test& test) {
  const WorkerId& id = worker.info.id;
  const PartitionKey* wrong_at = reputations_.wrong_at(id);
  std::vector<const JobSummary*> jobs = recent_jobs(s_, wrong_at);
  // Changing the model would make the worker load other partitions.
  const auto plan_of = [this](const JobSummary* job) { return s_.models.find(job->model)->plan; };
  const TestedPartitions* held = lookup(tested_, id);
  const auto is_other = [&](const JobSummary* job) { return plan_of(job) != held->plan; };
  if (held != nullptr && !std::ranges::all_of(jobs, is_other)) std::erase_if(jobs, is_other);
  test.due = s_.now.steady + Milliseconds(1000);
  if (jobs.empty()) return;
  const JobSummary* job = jobs[test.count++ % jobs.size()];
  TestedPartitions partitions = partitions_for(worker, s_.plans.at(plan_of(job)), wrong_at);
  if (partitions.routes.empty() || refusal_reason(s_, job->model, {}, /*is_durable=*/false)) return;
  hold(id, std::move(partitions));
  test.deadline = s_.now.steady + kTimeout;
  read_tensor(s_, io_, job->id, partition::kImageTensor, [this, id](const Result<Blob>& image) {
    Test* waiting = lookup(tests_, id);
    if (waiting == nullptr || waiting->deadline.count() == 0 || !waiting->job.empty()) return;
    if (!image) return end(*waiting);
    waiting->image = *image;
    start_job(id, *waiting);
  });
}

// Trusted workers compute the image first. Then the tested worker computes its partitions.
void Probation::start_job(const WorkerId& worker, Test& test) {
  const TestedPartitions& tested = tested_.at(worker);
  const PlanState* plan = s_.plans.find(tested.plan);
  const auto* model = plan == nullptr ? nullptr : s_.models.find(plan->model);
  if (model == nullptr || model->plan != plan->id) return end(test);
  JobSummary summary;
  summary.model = plan->model;
  summary.purpose = Purpose::probation;
  summary.is_durable = false;
  test.job = intake_.add_internal_job(std::move(summary), test.image, [](const JobId&) {});
  if (!test.reference.empty()) jobs_.find(test.job)->pin(tested.routes);
}

void Probation::on_ended(Job& job) {
  const auto found =
      std::ranges::find(tests_, job.id(), [](const auto& one) { return one.second.job; });
  if (found == tests_.end()) return lifecycle_.forget(job);
  auto& [worker, test] = *found;
  const Tensor* result = lookup(job.tensors(), partition::kAnswerTensor);
  if (!test.reference.empty()) {
    judge(worker, test, job);
  } else if (result != nullptr) {
    test.reference = result->data;
    for (const Task& task : job.tasks()) {
      if (const Worker* maker = task.maker() ? s_.workers.find(task.maker()->worker) : nullptr)
        test.fingerprints.insert(maker->info.arithmetic);
    }
    lifecycle_.forget(job);
    return start_job(worker, test);
  } else {
    test.due = s_.now.steady + kFirstPause;
  }
  end(test);
}

void Probation::judge(const WorkerId& worker, Test& test, const Job& job) {
  // A job that has started again has run on other workers.
  if (job.pinned(tested_.at(worker).routes.begin()->first) == nullptr ||
      !s_.workers.contains(worker))
    return;
  const Tensor* result = lookup(job.tensors(), partition::kAnswerTensor);
  const voting::Likeness likeness = result == nullptr
                                        ? voting::Likeness::beyond
                                        : likeness_of_results(result->data, test.reference);
  test.fingerprints.insert(s_.workers.at(worker).info.arithmetic);
  const bool has_passed = likeness == voting::Likeness::same ||
                          (likeness == voting::Likeness::near && test.fingerprints.size() > 1 &&
                           is_comparable(test.reference));
  io_.log(has_passed ? Log::Level::info : Log::Level::warn, "worker.tested",
          {{"worker", worker.text},
           {"model", job.model().text},
           {"result", has_passed ? "right" : "wrong"}});
  const auto relapses = static_cast<std::int64_t>(s_.workers.reputation(worker).quarantines) - 1;
  test.pause = has_passed ? Milliseconds(0) : doubled(test.pause);
  test.due = s_.now.steady +
             (has_passed ? std::min(kPausePerRelapse * relapses, kLongestPause) : test.pause);
  if (s_.workers.is_quarantined(worker)) reputations_.count_test(worker, has_passed);
}

void Probation::end(Test& test) {
  if (Job* job = jobs_.find(test.job)) lifecycle_.forget(*job);
  test.deadline = Milliseconds(0);
  test.job = {};
  test.image = test.reference = {};
  test.fingerprints.clear();
}

void Probation::hold(const WorkerId& worker, std::optional<TestedPartitions> partitions) {
  const bool was_held = tested_.erase(worker) > 0;
  if (partitions) tested_[worker] = std::move(*partitions);
  due_.plans = due_.plans || was_held || partitions.has_value();
}

void Probation::drop(const ModelName& model) {
  for (auto& [worker, test] : tests_) {
    const Job* job = jobs_.find(test.job);
    if (job != nullptr && job->model() == model) end(test);
  }
}

}  // namespace hyps::hub
