#include "services/hub/driver/core.hpp"

#include <cassert>

#include "services/hub/api/cameras.hpp"
#include "services/hub/api/model_answers.hpp"
#include "services/hub/api/operators.hpp"
#include "services/hub/api/profiles.hpp"
#include "services/hub/api/queries.hpp"
#include "services/hub/api/status.hpp"
#include "services/hub/api/user_queries.hpp"
#include "services/hub/dispatch/crowds.hpp"
#include "services/hub/driver/begin.hpp"
#include "services/hub/driver/invariants.hpp"
#include "services/hub/files/files.hpp"
#include "services/hub/files/rot.hpp"
#include "services/hub/jobs/retention.hpp"
#include "services/hub/models/models.hpp"
#include "services/hub/models/plans.hpp"
#include "services/hub/models/snapshots.hpp"
#include "services/hub/models/successors.hpp"
#include "services/hub/models/throughput.hpp"
#include "services/hub/verification/steps.hpp"
#include "services/hub/workers/drain.hpp"
#include "services/hub/workers/failing.hpp"
#include "services/hub/workers/refused_peers.hpp"
#include "services/hub/workers/telemetry.hpp"

namespace hyps::hub {

namespace {

using bus::Role;

void count_dropped(State& s, const char* event, runtime::Fields fields) {
  ++s.tally.dropped_frames;
  s.due.status = true;
  s.io.log(Log::Level::warn, event, std::move(fields));
}

// A message nobody of this role has to send.
void drop(State& s, const Peer& peer) {
  count_dropped(
      s, "message.dropped",
      {{"peer", bus::to_string(peer)}, {"why", "the sender's role may not send this message"}});
}

struct FromWorker {
  JobPath& path;
  const Peer& peer;
  State& s = path.state;
  WorkerId id{peer.id};
  void operator()(const protocol::Hello& m) const {
    path.membership.on_hello(id, m);
    path.accelerators.on_hello(id);
  }
  void operator()(const protocol::AcceleratorReport& m) const {
    path.accelerators.on_report(id, m);
  }
  void operator()(const protocol::Pace& m) const { path.membership.on_pace(id, m); }
  void operator()(const protocol::Condition& m) const { on_condition(s, id, m); }
  void operator()(const protocol::Heartbeat& m) const {
    path.membership.on_report(id, m);
    on_weight_fault(s, path.attempts, path.reputations, id, m);
  }
  void operator()(const protocol::TaskDone& m) const { path.collector.on_task_done(id, m); }
  void operator()(const protocol::TaskFailure& m) const { path.collector.on_task_failed(id, m); }
  void operator()(const protocol::Lacking& m) const { path.delivery.on_lacking(id, m); }
  void operator()(const protocol::PartGet& m) const { on_part_get(s, peer, m); }
  void operator()(const protocol::PartPut& m) const {
    may_repair(s, id, m) ? on_part_put(s, peer, m) : drop(s, peer);
  }
  template <typename Other>
  void operator()(const Other&) const {
    drop(s, peer);
  }
};

// Clients, and managers, who may do all that clients may.
struct FromClient {
  JobPath& path;
  Api& api;
  const FromPeer& from;
  const Peer& peer = from.peer;
  State& s = path.state;
  void operator()(const protocol::Deploy& m) const {
    on_deploy(s, m, reply_with_model(m.request, m.model));
  }
  void operator()(const protocol::Remove& m) const {
    path.accelerators.drop_samples(m.model);
    path.probation.drop(m.model);
    on_remove(s, path.spot_checker, path.outputs, peer, m);
    api.home_assistant.forget_last_answers();
  }
  void operator()(const protocol::Query& m) const {
    if (const Status allowed = check_permission(s, from, m); !allowed)
      return s.io.refuse(peer, m.request, allowed.error());
    if (m.what == protocol::kReleaseWorker) return path.reputations.on_release(peer, m);
    if (m.what == protocol::kForgetWorker) return on_forget(s, peer, m);
    if (m.what == protocol::kRollBack) {
      const ModelName model(m.name.substr(0, m.name.find('/')));
      return on_roll_back(s, model, m.name.substr(m.name.find('/') + 1),
                          reply_with_model(m.request, model));
    }
    if (m.what == "records" && !m.name.empty()) api.records.watch(peer, s.now.steady);
    on_query(api, peer, m);
  }
  void operator()(const protocol::Replay& m) const { path.intake.on_replay(peer, m); }
  void operator()(const protocol::Cancel& m) const { path.intake.on_cancel(peer, m); }
  void operator()(const protocol::Drain& m) const { on_drain(s, peer, m); }
  void operator()(const protocol::KeepProfile& m) const { on_keep_profile(s.io, peer, m); }
  void operator()(const protocol::OutputGet& m) const { path.outputs.on_output_get(peer, m); }
  void operator()(const protocol::PutRecord& m) const {
    if (m.key.starts_with(protocol::kKnownImageRecords))
      return path.accelerators.put_known_image(peer, m);
    api.records.put(peer, m);
    const auto camera = ClientRecords::camera_in(m.key);
    if (camera && m.value.empty()) api.events.forget_scene(*camera);
  }
  void operator()(const protocol::PutEvents& m) const {
    api.events.put(peer, m, api.records.cameras());
  }
  void operator()(const protocol::FrameOffer& m) const { path.dispatcher.on_offer(peer, m); }
  void operator()(const protocol::CameraUrgent& m) const { path.dispatcher.on_urgent(m); }
  void operator()(const protocol::CameraReport& m) const {
    s.frame_load.report(peer.id, m, s.now.steady);
  }
  void operator()(const protocol::Backup& m) const { api.backups.begin(from, m); }
  void operator()(const protocol::PartPut& m) const { on_part_put(s, peer, m); }
  void operator()(const protocol::PartGet& m) const {
    if (!api.backups.send_part(from, m)) on_part_get(s, peer, m);
  }
  void operator()(const protocol::ServiceHello& m) const {
    if (!is_manager()) return drop(s, peer);
    on_manager_hello(s, peer, m);
  }
  void operator()(const protocol::SetPlan& m) const {
    if (!is_manager()) return drop(s, peer);
    on_set_plan(s, path.migration, peer, m);
  }
  void operator()(const protocol::SetRoutes& m) const {
    if (!is_manager()) return drop(s, peer);
    on_set_routes(s, path.attempts, peer, m);
  }
  void operator()(const protocol::ModelFailed& m) const {
    if (!is_manager()) return drop(s, peer);
    on_model_failed(s, path.migration, peer, m);
  }
  template <typename Other>
  void operator()(const Other&) const {
    drop(s, peer);
  }
  [[nodiscard]] Io::OnStatus reply_with_model(std::uint64_t request, const ModelName& model) const {
    return [&state = s, to = peer, request, model](const Status& status) {
      if (!status.ok()) return state.io.refuse(to, request, status.error());
      state.io.confirm(to, request, model_text(state, model, /*is_for_operator=*/true));
    };
  }
  [[nodiscard]] bool is_manager() const { return peer.role == Role::manager; }
};

struct FromVoter {
  JobPath& path;
  const Peer& peer;
  State& s = path.state;
  void operator()(const protocol::ServiceHello& m) const {
    path.voting.on_voter_hello(peer, m.again);
  }
  void operator()(const protocol::Verdict& m) const { path.collector.on_verdict(m); }
  template <typename Other>
  void operator()(const Other&) const {
    drop(s, peer);
  }
};

}  // namespace

// Routes each event to the rules that handle it.
struct Handle {
  Core& core;
  State& s = core.state_;
  JobPath& path = core.path_;
  Api& api = core.api_;

  void operator()(const BusConnected&) const {
    s.io.set_connected(true);
    s.due.status = true;
    api.next_status = s.now.steady;
    if (!std::exchange(core.has_connected_, true)) tell_resumed(path);
    path.membership.on_bus_connected_again();
    api.home_assistant.tell_last_answers();
    s.gateways.begin_listening(s.now.steady);
    s.services.on_connected(s.now.steady);
    api.incidents.on_connected();
    api.alerts.on_connected();
  }
  void operator()(const BusDisconnected&) const {
    s.io.set_connected(false);
    api.incidents.on_disconnected();
    path.outbox.on_report({});
    path.delivery.forget_relays();  // it may be there again before the round ends
  }
  void operator()(const FromPeer& e) const {
    s.services.on_message(e.peer.role);
    forget_refusal(s, e.peer);
    if (e.peer.role == Role::worker) {
      std::visit(FromWorker{path, e.peer}, e.message);
    } else if (e.peer.role == Role::voter) {
      std::visit(FromVoter{path, e.peer}, e.message);
    } else {
      std::visit(FromClient{path, api, e}, e.message);
    }
  }
  void operator()(const OtherProtocol& e) const { refuse_peer(s, e); }
  void operator()(const Beat& e) const { path.membership.on_beat(e); }
  void operator()(const TensorArrived& e) const {
    if (e.peer.role != Role::worker) return drop(s, e.peer);
    note_stream(s, WorkerId(e.peer.id), e.arrival);
    path.collector.on_tensor(WorkerId(e.peer.id), e.arrival);
  }
  void operator()(const InputSent& e) const { path.delivery.on_input_sent(e); }
  void operator()(const TensorComing& e) const { path.delivery.on_stream_began(e); }
  void operator()(const RelayEnded& e) const { path.delivery.on_relay_ended(e); }
  void operator()(const TensorLost& e) const {
    path.delivery.abort_relays_from(e.tensor.task);
    path.attempts.on_tensor_lost(e);
  }
  void operator()(const UserInput& e) const { path.intake.on_user_input(e); }
  void operator()(const QueuedInput& e) const { path.input_streams.on_input(e); }
  void operator()(const UserQuery& e) const {
    const Status answered = on_user_query(api, e);
    if (answered.ok()) return;
    count_dropped(s, "query.dropped",
                  {{"response_topic", e.response_topic}, {"why", answered.error().message}});
  }
  void operator()(const ForeignMessage& e) const {
    if (e.topic == bus::plugin::kDroppedTopic) return path.outbox.on_drop_count(e.payload.text());
    s.gateways.take(e.topic, e.payload.text(), s.now.steady);
    on_camera_switch(api, e.topic, e.payload);
    if (api.home_assistant.on_message(e.topic, e.payload, api.records))
      api.records.notify_watchers();
  }
  void operator()(const PeerStatus& e) const {
    if (e.peer.role == Role::worker) return path.membership.on_worker_status(e);
    if (e.peer.role == Role::manager && !e.online) on_manager_offline(s, e.peer);
    if (e.peer.role == Role::voter && !e.online) path.voting.on_voter_offline(e.peer);
    if (!e.online) s.services.on_offline(e.peer.role, e.is_orderly_stop);
    s.due.status = api.incidents.watch_services() || s.due.status;
  }
  void operator()(const Persisted& e) const { s.io.complete(e); }
  void operator()(const Synced& e) const { s.io.complete(e); }
  void operator()(const RecordRead& e) const { s.io.complete(e); }
  void operator()(const RecordsScanned& e) const { s.io.complete(e); }
  void operator()(const InputNotSent& e) const { path.attempts.on_input_not_sent(e); }
  void operator()(const PartsRead& e) const {
    for (const auto& [peer, file, offset, backup_file, data] : e.parts) {
      if (data.ok()) {
        s.io.send(peer, protocol::Part{file, offset, *data});
      } else {
        on_part_not_sent(s, {peer, file, offset, data.error()});
      }
    }
  }
  void operator()(const PartNotSent& e) const { on_part_not_sent(s, e); }
  void operator()(const AnswerNotSent& e) const { s.finished.end_message(e.job, false); }
  void operator()(const AnswerSent& e) const { s.finished.end_message(e.job, true); }
  void operator()(const BackupWritten& e) const { api.backups.complete(e); }
  void operator()(const PictureShrunk& e) const { s.io.complete(e); }
  void operator()(const WebhookPosted& e) const { api.alerts.on_posted(e.status); }
  void operator()(const FrameDropped& e) const {
    count_dropped(s, "frame.dropped", {{"from", e.from}, {"why", e.reason}});
  }
  void operator()(const DiskFree& e) const {
    constexpr Milliseconds kUploadSettles{3'000};
    s.io.sample_disk(e.written, s.now.steady - s.files.last_upload() < kUploadSettles);
    if (s.disk.measure(e.bytes, e.total, s.finished.bytes() > 0)) s.due.status = s.due.prune = true;
    if (!s.disk.has_room(0)) s.due.prune = true;
  }
  void operator()(const SpaceReclaimed& e) const {
    if (s.disk.end_reclaim(e.disk.bytes, e.disk.total, s.now.steady))
      s.due.status = s.due.prune = true;
  }
  void operator()(const ControlChanged& e) const {
    s.control = *e.nodes;
    s.due.status = true;
  }
  void operator()(const SessionChanged& e) const {
    if (e.overflow_shown_until > s.session.overflow_shown_until)
      s.io.log(Log::Level::error, "inputs.overflowed", {});
    s.session = e;
    s.due.status = true;
  }
  void operator()(const BrokerReported& e) const { path.outbox.on_report(e); }
  void operator()(const Tick& e) const {
    s.lag = e.lag;
    path.dispatcher.update_frame_load(e.has_backlog);
    measure_throughput(s, e.has_backlog);
    core.tick();
  }
};

Core::Core(Config config, Restored restored, std::uint64_t seed, Now now)
    : state_(std::move(config), seed) {
  state_.now = now;
  api_.home_assistant.restore(std::move(restored.last_answers), restored.devices);
  api_.records.restore(std::move(restored.client_records));
  if (state_.config.starts_from_backup) api_.backups.note_restore(api_.records, now.steady);
  api_.events.restore(std::move(restored.camera_events), std::move(restored.event_pictures),
                      restored.counts);
  api_.alerts.restore(restored.alerts);
  const std::string incidents = std::move(restored.incidents);
  begin(path_, std::move(restored));
  api_.incidents.restore(incidents);
}

std::vector<Effect> Core::step(const Event& event, Now now) {
  state_.now = now;
  api_.incidents.watch_clock();
  std::visit(Handle{*this}, event);
  deliver_notices();
  assert(broken_invariant(state_).empty());
  return state_.io.take_effects();
}

// What follows from a round of events, once for all its causes.
std::vector<Effect> Core::settle(Now now) {
  State& s = state_;
  s.now = now;
  if (std::exchange(defined_records_, api_.records.digest()) != api_.records.digest())
    path_.accelerators.define(api_.records.all());
  path_.attempts.redo_work_of_quarantined();
  path_.lifecycle.release_held_results();
  deliver_notices();
  follow_camera_changes(api_, s.finished, path_.store);
  if (std::exchange(s.due.prune, false))
    prune(s, api_.incidents.named_jobs(), s.finished, path_.store);
  path_.store.flush();  // A job's record must name its new plan before the old one is deleted.
  if (s.due.plans || s.due.snapshot) replicate_steps(s);
  if (std::exchange(s.due.plans, false)) {
    collect_plans(s);
    path_.accelerators.update_routes();
    path_.membership.assign_all();  // before the tasks that need it
  }
  path_.delivery.abort_stale_relays();  // they take credits
  if (std::exchange(s.due.schedule, false)) path_.dispatcher.schedule();
  path_.backlog.refill();
  api_.incidents.time_recoveries();
  s.io.end_round();
  if (s.disk.begin_reclaim(now.steady)) s.io.emit(ReclaimSpace{});
  send_snapshots(s);
  if (s.due.status && publish_status(api_)) s.due.status = false;
  assert(broken_invariant(s).empty());
  return s.io.take_effects();
}

void Core::tick() {
  constexpr Milliseconds kPrunePeriod{60'000};
  constexpr Milliseconds kHealthPeriod{500};
  constexpr Milliseconds kCheckPeriod{1000};
  State& s = state_;
  if (s.now.steady >= next_check_) {
    next_check_ = s.now.steady + kCheckPeriod;
    check_invariants(s);
  }
  path_.membership.lose_silent_workers();
  expire_refusals(s);
  update_failing_workers(s);
  s.jobs.mark_started_unsaved();
  path_.accelerators.tick();
  path_.attempts.tick();
  path_.second_tries.tick();
  path_.probation.tick();
  path_.checker.tick();
  path_.dispatcher.speculate();
  path_.voting.mark_late_replicas();
  note_crowds(s);
  update_demands(s);
  path_.outputs.tick();
  promote_successors(s, path_.migration);
  follow_second_models(s);
  path_.migration.tick();
  s.io.tick();
  path_.publisher.tick();
  path_.outbox.tick();
  api_.home_assistant.tick(api_.records);
  api_.events.tick();
  api_.backups.tick();
  expire_files(s);
  scrubber_.tick(s);
  file_repair_.tick(s);
  if (s.now.steady >= next_prune_) {
    next_prune_ = s.now.steady + kPrunePeriod;
    path_.reputations.spare_doubted_jobs();
    s.due.prune = true;
    drop_late_frames(api_.records, s.finished, path_.store);
  }
  if (s.now.steady >= next_health_) {
    next_health_ = s.now.steady + kHealthPeriod;
    if (s.io.is_connected()) {
      if (s.gateways.update(api_.records.cameras(), s.now.steady, s.lag)) s.due.status = true;
      api_.home_assistant.follow_definitions(api_.records);
    }
    if (api_.incidents.watch_services()) s.due.status = true;
    deliver_notices();  // They know why a worker is offline.
    api_.incidents.update();
    if (api_.alerts.update(api_.incidents.take_troubles(), api_.records)) s.due.status = true;
    api_.home_assistant.show_health([this] { return health_of(api_); });
  }
  s.due.status = s.due.status || has_stale_frame_rates(api_);
  s.due.schedule = true;  // a pause before another try may be over
}

void Core::deliver_notices() {
  State& s = state_;
  for (; !s.notices.empty(); s.notices.pop_front()) {
    const auto& [kind, id, result, worker, what, code, loss] = s.notices.front();
    api_.incidents.take(s.notices.front());
    const JobSummary* job = s.find_summary(id);
    if (job == nullptr) continue;  // It has been refused or dropped since.
    if (kind == Notice::Kind::accepted) path_.spot_checker.maybe_start(job->model);
    if (kind == Notice::Kind::answered) api_.home_assistant.on_answered(*job, *result);
    if (kind == Notice::Kind::finished && result) api_.home_assistant.on_finished(*job, *result);
    if (kind == Notice::Kind::finished && s.finished.contains(id) &&
        is_of_mqtt_camera(api_.records, *job))
      api_.stills.add(s.finished.at(id));
    if (kind != Notice::Kind::internal_job_ended) continue;
    Job& ended = *s.jobs.find(id);
    if (job->purpose == Purpose::spot_check) {
      path_.spot_checker.on_ended(ended);
    } else if (job->purpose == Purpose::probation) {
      path_.probation.on_ended(ended);
    } else if (job->purpose == Purpose::sample) {
      path_.lifecycle.forget(ended);
    } else {
      path_.outputs.end_recomputation(ended);
    }
  }
}

bool Core::overlaps(const Event& event) {
  if (const auto* message = std::get_if<FromPeer>(&event)) {
    return message->peer.role == Role::worker &&
           std::holds_alternative<protocol::TaskDone>(message->message);
  }
  return std::holds_alternative<UserInput>(event) || std::holds_alternative<QueuedInput>(event) ||
         std::holds_alternative<TensorArrived>(event) ||
         std::holds_alternative<AnswerSent>(event) || std::holds_alternative<InputSent>(event);
}

}  // namespace hyps::hub
