#include "services/hub/verification/checker.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "common/api/replies/story.hpp"
#include "services/hub/storage/job_store.hpp"
#include "services/hub/tuning.hpp"

namespace hyps::hub {
namespace {

constexpr Milliseconds kWitnessLoadTimeout{300'000};
constexpr Milliseconds kCheckStageTimeout{30'000};
constexpr Milliseconds kDisputeMemory{3'600'000};

std::uint64_t bytes_in(const std::vector<protocol::TensorRef>& tensors) {
  std::uint64_t bytes = 0;
  for (const protocol::TensorRef& tensor : tensors) bytes += tensor.bytes;
  return bytes;
}

Check::Vote vote_of(const Worker& worker, const Attempt& attempt, const protocol::TaskDone& done) {
  Check::Vote vote{worker.info.id, worker.info.arithmetic, worker.info.safe_zone, done.outputs};
  for (const auto& [name, output] : attempt.received) vote.data[name] = output.data;
  return vote;
}

double cost_of_check(const Worker& witness, std::uint64_t bytes, const protocol::TaskDone& done) {
  return static_cast<double>(done.compute_us) / 1000 +
         1000 * planning::transfer_s(witness.device, static_cast<double>(bytes));
}

bool cannot_load(const Worker& worker, const PlanId& plan, const PartitionName& partition) {
  return std::ranges::any_of(worker.problems, [&](const protocol::WorkerProblem& problem) {
    return problem.plan == plan &&
           std::ranges::count(protocol::stages_of(partition), problem.partition) > 0;
  });
}

}  // namespace

Checker::Checker(State& state, Reputations& reputations)
    : Rules(state),
      workers_(state.workers),
      ballots_(state.ballots),
      checks_(state.checks),
      random_(state.random),
      reputations_(reputations) {}

// ---- Sampling -----------------------------------------------------------------------------------

bool Checker::is_current(const Subject& subject) const {
  const PlanState* plan = s_.plans.find(subject.plan);
  const protocol::ModelRecord* model = plan == nullptr ? nullptr : s_.models.find(plan->model);
  return model != nullptr && model->plan == plan->id && workers_.contains(subject.worker) &&
         !workers_.is_quarantined(subject.worker) &&
         route_to(*plan, plan->plan.partitions[subject.index].name, subject.worker) != nullptr;
}

Witnesses::Request Checker::request_for(const Subject& subject, const std::string& numerics) const {
  return {s_.plans.at(subject.plan), subject.index, workers_.at(subject.worker), !numerics.empty()};
}

void Checker::on_computed(const Task& task, const Attempt& attempt) {
  const Milliseconds period(s_.config.background_check_ms);
  if (period.count() == 0 || !attempt.done || task.is_replicated() ||
      is_internal(task.job().summary()))
    return;
  const Subject subject{attempt.worker, task.key().plan, task.plan().declared_index(task.index())};
  const auto [entry, is_new] = watches_.try_emplace(subject);
  Watch& watch = entry->second;
  if (is_new) {
    watch.due = s_.now.steady + period / 3;  // A few images are not worth a download.
    if (const auto* passed = lookup(checks_.passed, subject.worker))
      watch.verified_unix_ms = passed->unix_ms;
  }
  if (s_.now.steady < watch.due || s_.ballots.voters().empty() || !s_.suspects.empty() ||
      !is_current(subject) || !is_reproducible(workers_.at(subject.worker)))
    return;
  std::uint64_t bytes = bytes_in(task.inputs()) + 3 * bytes_in(attempt.done->outputs);
  for (const auto& [key, run] : runs_) {
    if (run.subject == subject) return;
    bytes += run.bytes;
  }
  if (bytes > tuning::kMaxCheckBytes || !prepare_witness(subject, watch, task, attempt)) return;
  if (!attempt.kept.empty() || task.job().has_resident(task.partition().inputs)) {
    checks_.needing_outputs.insert(subject.plan);
    return;
  }
  watch.booked_at.reset();
  watch.due = s_.now.steady + period;
  begin(subject, watch, task, attempt);
}

// Returns whether a witness has the time for a check, and has loaded the partition.
bool Checker::prepare_witness(const Subject& subject, Watch& watch, const Task& task,
                              const Attempt& attempt) {
  if (!attempt.done) return false;
  const Milliseconds now = s_.now.steady;
  const Witnesses::Request request = request_for(subject, attempt.done->numerics);
  if (!watch.booked_at || !witnesses_.is_eligible(request, watch.witness)) {
    watch.booked_at.reset();
    watch.witness = witnesses_.choose(request);
    update_holdings();
    if (watch.witness.empty()) {
      watch.due = now + Milliseconds(s_.config.background_check_ms) / 3;
      return false;
    }
    const double cost_ms =
        cost_of_check(workers_.at(watch.witness),
                      bytes_in(task.inputs()) + bytes_in(attempt.done->outputs), *attempt.done);
    watch.booked_at = watch.due = witnesses_.book(watch.witness, std::max(cost_ms, watch.cost_ms));
    if (now < watch.due) return false;
  }
  const Worker& witness = workers_.at(watch.witness);
  const PartitionName& name = request.plan.plan.partitions[subject.index].name;
  if (has_loaded(witness, subject.plan, name)) return true;
  if (cannot_load(witness, subject.plan, name) || now - *watch.booked_at > kWitnessLoadTimeout) {
    witnesses_.note_failure(std::exchange(watch.witness, {}), subject.plan, subject.index);
    watch.due = now + Milliseconds(s_.config.background_check_ms);
    update_holdings();
  }
  return false;
}

void Checker::begin(const Subject& subject, const Watch& watch, const Task& task,
                    const Attempt& attempt) {
  if (!attempt.done) return;
  protocol::TaskKey key = task.key();
  key.job = JobId(fmt::format("{:016x}", random_.next()));
  const std::vector<protocol::TensorRef> inputs = task.inputs();
  runs_.emplace(key, Run{subject, task.key(), s_.now.unix_ms, attempt.done->numerics, inputs,
                         bytes_in(inputs) + 3 * bytes_in(attempt.done->outputs),
                         Check(key, task.partition(),
                               vote_of(workers_.at(subject.worker), attempt, *attempt.done)),
                         watch.witness, s_.now.steady});
  // The job may delete its checkpoints as soon as it ends.
  for (const protocol::TensorRef& input : inputs) {
    read_tensor(s_, io_, task.key().job, input.tensor,
                [this, key, input](const Result<Blob>& data) {
                  Run* run = lookup(runs_, key);
                  if (run == nullptr) return;
                  if (!data || digest_of(data->bytes()) != input.digest) return end(*run);
                  run->input_data[input.tensor] = *data;
                });
  }
}

void Checker::hurry(const PlanId& plan) {
  for (auto& [subject, watch] : watches_) {
    if (subject.plan == plan && !watch.booked_at) watch.due = s_.now.steady;
  }
}

// ---- Computing again ----------------------------------------------------------------------------

void Checker::tick() {
  constexpr Milliseconds kReviewPeriod{1000};
  for (auto at = runs_.begin(); at != runs_.end();) advance((at++)->second);
  if (s_.now.steady < next_review_) return;
  next_review_ = s_.now.steady + kReviewPeriod;
  std::erase_if(watches_, [&](const auto& one) { return !is_current(one.first); });
  std::erase_if(checks_.needing_outputs, [&](const PlanId& id) { return !s_.plans.contains(id); });
  std::erase_if(checks_.passed, [&](const auto& one) { return !workers_.contains(one.first); });
  witnesses_.forget_what_is_gone();
  update_holdings();
  update_disputes();
}

void Checker::advance(Run& run) {
  if (!io_.is_connected() || s_.ballots.voters().empty() || !is_current(run.subject))
    return end(run);
  const Milliseconds waited = s_.silence_since(run.since);
  if (run.stage == Run::Stage::judging) return waited > kCheckStageTimeout ? give_up(run) : void();
  const Witnesses::Request request = request_for(run.subject, run.numerics);
  if (!witnesses_.is_eligible(request, run.witness)) return give_up(run);
  if (run.stage == Run::Stage::computing) {
    const Milliseconds expected(std::llround(run.attempt.turnaround_ms.value_or(0)));
    return waited > kCheckStageTimeout + 10 * expected ? fail_witness(run) : void();
  }
  const Worker& witness = workers_.at(run.witness);
  const PartitionName& name = request.plan.plan.partitions[run.subject.index].name;
  if (waited > kWitnessLoadTimeout || cannot_load(witness, run.subject.plan, name))
    return fail_witness(run);
  // The job that was sampled may need this worker next.
  const bool is_free = witness.credits.empty() && !s_.jobs.contains(run.original.job);
  if (run.input_data.size() == run.inputs.size() && has_loaded(witness, run.subject.plan, name) &&
      s_.suspects.empty() && (is_free || waited > tuning::kIdleWitnessWait))
    assign(run);
}

void Checker::assign(Run& run) {
  const protocol::TaskKey& key = run.check.ballot().task;
  const Worker& witness = workers_.at(run.witness);
  const Milliseconds now = run.since = s_.now.steady;
  const double compute_ms =
      s_.plans.at(key.plan).costs.compute_ms(run.subject.index, witness.device, now);
  run.stage = Run::Stage::computing;
  run.attempt = {.worker = run.witness,
                 .epoch = run.check.next_epoch(),
                 .turnaround_ms = witness.credits.backlog_ms(now) + compute_ms};
  // The scheduler then expects the delay, but the worker can take as many other tasks as before.
  workers_.credits(run.witness).take({key, compute_ms, now, false, now}, /*is_quick=*/true);
  checks_.awaited[key] = run.witness;
  io_.send_worker(run.witness, protocol::TaskAssignment{{{key, run.attempt.epoch, run.inputs}}});
  for (const protocol::TensorRef& input : run.inputs)
    io_.emit(
        SendCheckpoint{run.witness, key, run.attempt.epoch, input, run.input_data[input.tensor]});
}

Checker::Run* Checker::find_computing(const WorkerId& worker, const protocol::TaskKey& task) {
  return checks_.awaits(worker, task) ? lookup(runs_, task) : nullptr;
}

bool Checker::on_done(const WorkerId& worker, const protocol::TaskDone& done) {
  Run* run = find_computing(worker, done.task);
  if (run == nullptr) return false;
  workers_.note_computed(worker, done.task, static_cast<double>(done.compute_us) / 1000,
                         s_.now.steady);
  run->attempt.report(done, s_.now.steady);
  vote_if_complete(*run);
  return true;
}

bool Checker::on_tensor(const WorkerId& worker, const bus::Arrival& arrival) {
  Run* run = find_computing(worker, arrival.task);
  if (run == nullptr) return false;
  if (!run->check.votes().front().data.contains(arrival.tensor)) return true;
  run->attempt.receive(arrival);
  vote_if_complete(*run);
  return true;
}

bool Checker::on_failed(const WorkerId& worker, const protocol::TaskFailure& failure) {
  Run* run = find_computing(worker, failure.task);
  if (run != nullptr) fail_witness(*run);
  return run != nullptr;
}

void Checker::vote_if_complete(Run& run) {
  const Attempt& attempt = run.attempt;
  if (!attempt.done || !attempt.is_complete()) return;
  const protocol::TaskDone& done = *attempt.done;
  const auto has_arrived = [&](const protocol::TensorRef& output) {
    return attempt.received.at(output.tensor).digest == output.digest;
  };
  const Check::Vote& original = run.check.votes().front();
  const Worker& witness = workers_.at(run.witness);
  // Another arithmetic or input shape gives other outputs without any fault.
  if (done.numerics != run.numerics || done.made_of != protocol::digest_of_inputs(run.inputs) ||
      (!run.numerics.empty() && witness.info.arithmetic != original.fingerprint) ||
      done.outputs.size() != original.outputs.size() ||
      !std::ranges::all_of(done.outputs, has_arrived))
    return fail_witness(run);
  if (Watch* watch = lookup(watches_, run.subject))
    watch->cost_ms = cost_of_check(witness, bytes_in(run.inputs) + bytes_in(done.outputs), done);
  release_witness(run);
  if (!run.check.add(vote_of(witness, attempt, done)) || s_.ballots.voters().empty())
    return give_up(run);
  run.stage = Run::Stage::judging;
  run.since = s_.now.steady;
  io_.send(s_.ballots.voter(), run.check.ballot());
}

// ---- Verdicts -----------------------------------------------------------------------------------

bool Checker::on_verdict(const protocol::Verdict& verdict) {
  using Outcome = protocol::Verdict::Outcome;
  Run* run = lookup(runs_, verdict.task);
  if (run == nullptr) return false;
  if (run->stage != Run::Stage::judging || verdict.number != run->check.ballot().number ||
      !is_current(run->subject))
    return true;
  const bool has_all_votes = run->check.ballot().outstanding == 0;
  switch (static_cast<Outcome>(verdict.outcome)) {
    case Outcome::values:
      send_values(*run, verdict.members);
      break;
    case Outcome::open:
      if (!has_all_votes) ask_third(*run);
      break;
    case Outcome::split:
      give_up(*run);
      break;
    case Outcome::agreed:
      // A quorum is reported at once, and its loser may follow when the values have been compared.
      if (!has_all_votes || !verdict.liars.empty()) judge(*run, verdict);
  }
  return true;
}

void Checker::send_values(const Run& run, const std::vector<WorkerId>& workers) {
  if (s_.ballots.voters().empty()) return;
  const protocol::Ballot& ballot = run.check.ballot();
  for (std::size_t i = 0; i < ballot.votes.size(); ++i) {
    if (std::ranges::count(workers, ballot.votes[i].worker) == 0) continue;
    for (const auto& [name, data] : run.check.votes()[i].data)
      io_.emit(SendValue{s_.ballots.voter(), {ballot.task, ballot.votes[i].epoch, name, data}});
  }
}

void Checker::ask_third(Run& run) {
  Witnesses::Request request = request_for(run.subject, run.numerics);
  request.except = run.witness;
  run.has_mismatch = true;
  run.witness = witnesses_.choose(request);
  if (run.witness.empty()) return give_up(run);
  run.stage = Run::Stage::waiting;
  run.since = s_.now.steady;
  update_holdings();
}

void Checker::judge(Run& run, const protocol::Verdict& verdict) {
  const auto is_quarantined = [&](const WorkerId& id) { return workers_.is_quarantined(id); };
  Watch* watch = lookup(watches_, run.subject);
  if (watch == nullptr || std::ranges::any_of(verdict.members, is_quarantined)) return end(run);
  if (verdict.liars.empty()) {
    pass(run);
    return end(run);
  }
  const WorkerId& loser = verdict.liars.front();
  const Check::Proof proof = run.check.proof_against(loser, verdict);
  const Digest inputs = protocol::digest_of_inputs(run.inputs);
  const bool is_subject = loser == run.subject.worker;
  const bool is_repeated = is_subject && watch->lost_inputs.value_or(inputs) != inputs;
  ballots_.add_verdict(
      {s_.now.unix_ms, run.original, verdict.members, verdict.liars, verdict.reason});
  if (is_subject) watch->lost_inputs = inputs;
  if (!is_subject) pass(run);
  if (proof == Check::Proof::certain || (proof == Check::Proof::if_repeated && is_repeated)) {
    const Watch* own = lookup(watches_, Subject{loser, run.subject.plan, run.subject.index});
    ++tally_.checks_failed;
    reputations_.count_fault(loser, run.original, "background check: " + verdict.reason,
                             own == nullptr ? std::nullopt : std::optional(own->verified_unix_ms));
  } else if (is_subject) {
    count_mismatch(run);
  }
  end(run);
}

void Checker::pass(const Run& run) {
  Watch* watch = lookup(watches_, run.subject);
  if (watch == nullptr) return;
  watch->verified_unix_ms = run.unix_ms;
  watch->mismatches = 0;
  watch->lost_inputs.reset();
  Checks::Passed& passed = checks_.passed[run.subject.worker];
  passed = {passed.count + 1, std::max(passed.unix_ms, run.unix_ms)};
  ++tally_.checks_passed;
}

// The outputs differ, but nobody is proven faulty. The first time, another task is checked at once.
void Checker::count_mismatch(const Run& run) {
  Watch* watch = lookup(watches_, run.subject);
  const PlanState* plan = s_.plans.find(run.subject.plan);
  if (watch == nullptr || plan == nullptr) return;
  Texts others;
  for (const Check::Vote& vote : std::span(run.check.votes()).subspan(1))
    others.push_back(vote.worker.text);
  watch->disputed_at = s_.now.steady;
  watch->dispute = fmt::format(
      "{} keeps computing {} differently than {}, and {}", run.subject.worker.text,
      plan->model.text, reply::in_words(others),
      others.size() == 1 ? "it takes a third worker that can run it to tell which is faulty"
                         : "it takes another worker of its kind and zone to tell which is faulty");
  io_.log(Log::Level::warn, "check.undecided",
          {{"job", run.original.job.text},
           {"partition", run.original.partition.text},
           {"worker", run.subject.worker.text}});
  if (++watch->mismatches == 1 && !watch->booked_at) watch->due = s_.now.steady;
}

// ---- Ending -------------------------------------------------------------------------------------

void Checker::release_witness(Run& run) {
  const protocol::TaskKey& key = run.check.ballot().task;
  if (checks_.awaited.erase(key) == 0) return;
  workers_.release_credit(run.witness, key);
  io_.send_worker(run.witness, protocol::Forget{key});
  due_.schedule = true;
}

void Checker::give_up(Run& run) {
  if (run.has_mismatch) count_mismatch(run);
  end(run);
}

void Checker::fail_witness(Run& run) {
  witnesses_.note_failure(run.witness, run.subject.plan, run.subject.index);
  give_up(run);
}

void Checker::end(Run& run) {
  const protocol::TaskKey key = run.check.ballot().task;
  release_witness(run);
  io_.emit(StopValues{key});
  runs_.erase(key);
}

void Checker::update_holdings() {
  std::map<WorkerId, std::set<PartitionKey>> held;
  const auto hold = [&](const Subject& subject, const WorkerId& id) {
    const PlanState* plan = s_.plans.find(subject.plan);
    const Worker* worker = workers_.find(id);
    if (plan == nullptr || worker == nullptr || worker->draining || workers_.is_quarantined(id))
      return;
    for (const PartitionName& stage :
         protocol::stages_of(plan->plan.partitions[subject.index].name)) {
      if (route_to(*plan, stage, id) == nullptr) held[id].emplace(plan->id, stage);
    }
  };
  for (const auto& [subject, watch] : watches_) hold(subject, watch.witness);
  for (const auto& [key, run] : runs_) hold(run.subject, run.witness);
  if (held != checks_.held) due_.plans = true;
  checks_.held = std::move(held);
}

void Checker::update_disputes() {
  std::map<WorkerId, std::string> disputes;
  for (const auto& [subject, watch] : watches_) {
    if (watch.mismatches > 1 && s_.now.steady - watch.disputed_at < kDisputeMemory)
      disputes[subject.worker] = watch.dispute;
  }
  if (disputes != checks_.disputes) due_.status = true;
  checks_.disputes = std::move(disputes);
}

}  // namespace hyps::hub
