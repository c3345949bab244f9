#include "services/hub/dispatch/dispatcher.hpp"

#include <algorithm>

#include "services/hub/scheduler/assignment.hpp"
#include "services/hub/scheduler/capacity.hpp"
#include "services/hub/scheduler/frames.hpp"
#include "services/hub/scheduler/ranking.hpp"
#include "services/hub/tuning.hpp"

namespace hyps::hub {

namespace {

// How a job waits for its start. A recheck is a camera's job for another model than its own.
enum class Lane { queue, frames, rechecks };

Lane lane_of(const State& s, const Job& job) {
  if (job.is_frame()) return Lane::frames;
  const auto has_its_camera = [&](const auto& entry) {
    return entry.first != job.model() && entry.second.cameras().contains(job.summary().source);
  };
  return !job.is_durable() && std::ranges::any_of(s.offers, has_its_camera) ? Lane::rechecks
                                                                            : Lane::queue;
}

}  // namespace

// What is running of one model.
struct Dispatcher::Occupancy {
  Occupancy(const State& s, const PlanState& plan) {
    for (const auto& [place, job] : s.jobs.active()) {
      if (job.is(JobState::closing)) closing_bytes += memory_of_closing(job);
      if (job.model() != plan.model || !job.is(JobState::running) || job.hold()) continue;
      add(job, lane_of(s, job), job.plan() == &plan && is_fused_frame(job) && job.is_idle());
    }
  }
  void add(const Job& job, Lane lane, bool is_unsent) {
    jobs += weight_of(job);
    if (lane != Lane::frames) return;
    ++frames[job.summary().source];
    unsent += is_unsent ? 1 : 0;
  }

  std::int64_t jobs = 0;
  std::size_t closing_bytes = 0;               // Of all models.
  std::int64_t unsent = 0;                     // Fused camera frames that have no worker yet.
  std::map<std::string, std::int64_t> frames;  // Camera frames, by source.
};

namespace {

// The waiting frames that arrived with a permit.
std::set<JobId> permitted_frames(const State& s, const OfferQueue& offers) {
  std::set<JobId> frames;
  for (const auto& [source, camera] : offers.cameras()) {
    const Job* job = s.jobs.find(camera.frame);
    if (job != nullptr && job->is(JobState::waiting)) frames.insert(camera.frame);
  }
  return frames;
}

// A job's result is not computed while one of its outputs awaits a verdict.
bool awaits_verdicts(const State& s, const Task& task) {
  return has_tensor(task.partition().outputs, partition::kAnswerTensor) &&
         s.ballots.has_unconfirmed(task.job().id());
}

}  // namespace

const Attempt* movable_attempt(const State& s, const Task& task) {
  if (!task.is(Task::State::dispatched) || task.attempts().size() != 1) return nullptr;
  const Attempt& attempt = task.attempts().front();
  // A vote has its own redundancy, and a poison task must be alone on its worker.
  const bool is_bound =
      attempt.done || s.ballots.contains(task.key()) || s.suspects.contains(task.key());
  return is_bound ? nullptr : &attempt;
}

Dispatcher::Dispatcher(State& state, Lifecycle& lifecycle, Delivery& delivery, Attempts& attempts,
                       Voting& voting)
    : Rules(state),
      jobs_(state.jobs),
      workers_(state.workers),
      models_(state.models),
      offers_(state.offers),
      frame_load_(state.frame_load),
      lifecycle_(lifecycle),
      delivery_(delivery),
      attempts_(attempts),
      voting_(voting) {}

void Dispatcher::schedule() {
  for (const auto& [name, model] : models_) {
    const PlanState* plan = s_.plans.find(model.plan);
    OfferQueue& offers = offers_[name];
    if (plan == nullptr || (jobs_.waiting(name).empty() && offers.offers() == 0)) continue;
    Occupancy running(s_, *plan);
    start_jobs(*plan, offers, running);
    send_permits(*plan, offers, running);
  }
  for (auto& [place, job] : jobs_.active()) {
    if (job.is(JobState::running)) dispatch_ready_tasks(job);
  }
  const auto could_steal = [](const auto& entry) {
    return !entry.second.loaded.empty() && entry.second.credits.queue().empty();
  };
  if (std::ranges::any_of(workers_, could_steal)) for_each_movable(&Dispatcher::steal_if_faster);
}

// ---- Starting jobs ------------------------------------------------------------------------------

void Dispatcher::start_jobs(const PlanState& plan, OfferQueue& offers, Occupancy& running) {
  const std::int64_t limit = max_running_jobs(s_, plan);
  std::set<JobId> permitted = permitted_frames(s_, offers);
  const auto can_start = [&](const Job& job) {
    if (job.is_durable() && running.closing_bytes > kMaxClosingBytes) return false;
    // These have already waited for their turn, as offers.
    if (!permitted.empty() && !permitted.contains(job.id())) return false;
    const Lane lane = lane_of(s_, job);
    if (lane != Lane::frames) return lane == Lane::queue || may_start_recheck();
    return should_fuse(s_, plan, job)
               ? count_hungry_workers(s_, plan, job) > running.unsent
               : running.frames[job.summary().source] < max_running_frames(plan);
  };
  while (may_start(s_, plan, running.jobs, limit)) {
    Job* job = jobs_.next_waiting(plan.model, can_start);
    if (job == nullptr) return;
    if (permitted.erase(job->id()) == 0) offers.note_other_start(jobs_.waiting_sources(plan.model));
    // The managers give a source's own worker all unsliced partitions.
    for (const auto& [id, worker] : workers_) {
      if (!worker.online || !worker.sources.contains(job->summary().source)) continue;
      if (models_.note_source_worker(plan.model, id, s_.now.steady)) due_.snapshot = true;
    }
    const Lane lane = lane_of(s_, *job);
    if (lane == Lane::rechecks) recheck_started_at_ = recheck_yields_until_ = s_.now.steady;
    lifecycle_.start(*job, plan);
    running.add(*job, lane, lane == Lane::frames && should_fuse(s_, plan, *job));
  }
}

// Frames wait for idle workers and other jobs do not, so rechecks could starve the cameras.
bool Dispatcher::may_start_recheck() {
  constexpr Milliseconds kPatience{2000};  // A camera waits this long, and then the recheck.
  const auto running = std::ranges::count_if(s_.jobs.active(), [this](const auto& entry) {
    return entry.second.is(JobState::running) && lane_of(s_, entry.second) == Lane::rechecks;
  });
  const auto online =
      std::ranges::count_if(s_.workers, [](const auto& entry) { return entry.second.online; });
  if (running >= std::max<std::ptrdiff_t>(online / 2, 1)) return false;
  const Milliseconds now = s_.now.steady;
  const Milliseconds overdue = std::min(recheck_started_at_, now - kPatience);
  const auto starves = [&](const auto& entry) {
    return entry.second.has_offer_from_before(overdue);
  };
  if (std::ranges::none_of(s_.offers, starves)) return true;
  if (recheck_yields_until_ <= recheck_started_at_) recheck_yields_until_ = now + kPatience;
  return now >= recheck_yields_until_;
}

void Dispatcher::send_permits(const PlanState& plan, OfferQueue& offers, Occupancy& running) {
  if (!io_.is_connected() || offers.offers() == 0) return;
  const Milliseconds now = s_.now.steady;
  const bool is_fused = can_fuse(s_, plan);
  const std::set<JobId> waiting = permitted_frames(s_, offers);
  const bool is_contended = jobs_.waiting_sources(plan.model) > std::ssize(waiting);
  const std::int64_t capacity =
      is_fused ? count_workers_free_in(s_, plan, offers.round_trip_ms() + tuning::kPermitMarginMs) -
                     running.unsent
               : (max_running_jobs(s_, plan) - running.jobs + initial_weight(plan) - 1) /
                     initial_weight(plan);
  const auto is_eligible = [&](const std::string& source) {
    return !waiting.contains(offers.cameras().at(source).frame) &&
           (is_fused || running.frames[source] < max_running_frames(plan));
  };
  // Other sources would take every place as soon as it is free.
  const std::int64_t wanted = is_contended ? std::max(capacity, 1 + offers.overtaken()) : capacity;
  for (auto coming = std::ssize(waiting) + offers.permits(now); coming < wanted; ++coming) {
    const auto* camera = offers.permit(is_eligible, is_contended, now);
    if (camera == nullptr) return;
    io_.send(camera->second.gateway,
             protocol::FramePermit{camera->first, frame_load_.idle_share(), offers.mean_fps(now)});
  }
}

void Dispatcher::on_offer(const Peer& gateway, const protocol::FrameOffer& offer) {
  if (!models_.contains(offer.model) || !is_valid_name(offer.source)) return;
  offers_[offer.model].add(gateway, offer, s_.now.steady);
  due_.schedule = true;
}

void Dispatcher::on_urgent(const protocol::CameraUrgent& camera) {
  const auto offers = offers_.find(camera.model);
  if (offers != offers_.end()) offers->second.favour(camera.source, s_.now.steady);
}

void Dispatcher::update_frame_load(bool has_backlog) {
  std::erase_if(offers_, [&](const auto& one) { return !models_.contains(one.first); });
  for (auto& [model, offers] : offers_) offers.expire(s_.now.steady);
  double workers = 0;
  double idle = 0;
  for (const auto& [id, worker] : workers_) {
    if (!worker.online || worker.loaded.empty()) continue;
    ++workers;
    if (worker.credits.queue().empty()) ++idle;
  }
  frame_load_.tick(idle / std::max(workers, 1.0), has_backlog, s_.lag, s_.now.steady);
}

// ---- Assigning tasks ----------------------------------------------------------------------------

void Dispatcher::dispatch_ready_tasks(Job& job) {
  const PlanState& plan = *job.plan();
  if (plan.fused && job.is_idle()) job.set_fused(should_fuse(s_, plan, job));
  // A tile that has a choice must not take the only worker of another tile.
  std::vector<std::size_t> with_choice;
  for (const std::size_t index : plan.order) {
    Task& task = job.task(index);
    if (task.is(Task::State::voting)) voting_.add_replicas(task);
    if (!task.is_ready()) continue;
    if (task.routes().size() > 1 && !task.is_replicated()) {
      with_choice.push_back(index);
    } else {
      dispatch_if_due(task);
    }
  }
  for (const std::size_t index : with_choice) dispatch_if_due(job.task(index));
}

void Dispatcher::dispatch_if_due(Task& task) {
  if (!task.is_ready() || !task.is_due(s_.now.steady) || awaits_verdicts(s_, task)) return;
  if (!task.is_replicated()) lifecycle_.close_ballot(task.key());  // A step can lose its replicas.
  const protocol::Route* route =
      is_fused_frame(task.job()) ? choose_route_for_frame(s_, task) : choose_route(s_, task);
  if (task.is_replicated() && !voting_.skips_vote(task, route)) {
    voting_.open_or_continue(task);
  } else if (route != nullptr) {
    const Reuse reuse = choose_reuse(s_, task, workers_.at(route->worker));
    if (reuse == Reuse::wait) return;
    task.set_reuse(reuse == Reuse::yes);
    dispatch_ingest_before(task, workers_.at(route->worker));
    dispatch(task, *route);
  }
}

// As a small task, ingest does not take the credit that the stage needs.
void Dispatcher::dispatch_ingest_before(Task& stage, const Worker& worker) {
  Task& ingest = stage.job().task(0);
  if (stage_to_follow(ingest) != &stage || !ingest.is_ready() || !ingest.is_due(s_.now.steady) ||
      max_small_tasks(s_, ingest, worker) == 0)
    return;
  for (const Candidate& c : rank(s_, ingest)) {
    if (c.route->worker == worker.info.id && c.has_credit && c.health == Candidate::Health::good)
      return dispatch(ingest, *c.route);
  }
}

void Dispatcher::dispatch(Task& task, const protocol::Route& route, const WorkerId& taken_from) {
  // An extra worker was the best choice, so it stays for another minute.
  const Crowd* crowd = s_.crowds.find({task.key().plan, task.key().partition});
  if (crowd != nullptr && crowd->wanted > 0 && route != task.routes().front())
    attempts_.request_backup(task.key());
  Attempt attempt = attempts_.begin(task, {route.worker, route.epoch}, taken_from);
  delivery_.assign(task, task.become_dispatched(std::move(attempt)), route);
}

// ---- Rebalancing --------------------------------------------------------------------------------

void Dispatcher::for_each_movable(void (Dispatcher::*visit)(Task&, const Attempt&)) {
  for (auto& [place, job] : jobs_.active()) {
    if (!job.is(JobState::running)) continue;
    for (Task& task : job.tasks()) {
      const Attempt* attempt = movable_attempt(s_, task);
      if (attempt != nullptr && !awaits_verdicts(s_, task)) (this->*visit)(task, *attempt);
    }
  }
}

// Work stealing: moves a queued task to an idle worker that would finish it sooner.
void Dispatcher::steal_if_faster(Task& task, const Attempt& attempt) {
  // A fused frame waits only to cover its round trip. A worker that is idle meanwhile has been left
  // out on purpose.
  if (is_fused_frame(task.job())) return;
  if (task.job().has_resident(task.partition().inputs) || stage_to_follow(task) != nullptr) return;
  const Worker& holder = workers_.at(attempt.worker);
  if (!attempt.received.empty()) return;
  const Accelerator* accelerator = lookup(s_.accelerators, attempt.worker);
  const double wait_ms = holder.credits.backlog_ms(s_.now.steady, task.key());
  if (wait_ms == 0) return;
  const double finish_ms = wait_ms + compute_ms(s_, task, holder);
  for (const Candidate& c : rank(s_, task)) {
    if (!c.is_idle || !c.has_credit || c.health != Candidate::Health::good) continue;
    if (accelerator != nullptr && accelerator->keeps_up() &&
        !accelerator->is_slower_than(c.compute_ms))
      continue;  // The CPUs rest.
    if (transfer_ms(task, workers_.at(c.route->worker)) + c.compute_ms >= finish_ms) continue;
    lifecycle_.release_attempts(task);
    return dispatch(task, *c.route, holder.info.id);
  }
}

void Dispatcher::speculate() {
  if (io_.is_connected()) for_each_movable(&Dispatcher::speculate_if_late);
}

void Dispatcher::speculate_if_late(Task& task, const Attempt& attempt) {
  if (!is_overdue(s_, task, attempt, static_cast<double>(s_.config.straggler_factor),
                  Milliseconds(s_.config.straggler_after_ms))) {
    return;
  }
  attempts_.request_backup(task.key());
  for (const Candidate& c : rank(s_, task)) {
    if (!c.has_credit || c.health == Candidate::Health::failed) continue;
    io_.log(Log::Level::warn, "task.late",
            {{"job", task.key().job.text},
             {"partition", task.key().partition.text},
             {"worker", attempt.worker.text},
             {"also", c.route->worker.text}});
    workers_.mark_straggler(attempt.worker, task.key());
    return dispatch(task, *c.route);
  }
}

}  // namespace hyps::hub
