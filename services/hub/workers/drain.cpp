#include "services/hub/workers/drain.hpp"

#include <nlohmann/json.hpp>

#include "services/hub/events.hpp"
#include "services/hub/jobs/job.hpp"
#include "services/hub/models/models.hpp"
#include "services/hub/records/keys.hpp"

namespace hyps::hub {

namespace {

void apply_drain(State& s, const protocol::Drain& drain) {
  Worker* worker = s.find_worker(drain.worker);
  if (worker == nullptr || worker->draining != drain.undo) return;
  worker->draining = !drain.undo;
  s.snapshot_due = true;
  s.log(Log::Level::info, drain.undo ? "worker.taken_back" : "worker.draining",
        {{"worker", drain.worker.text}});
}

}  // namespace

void on_drain(State& s, const Peer& peer, const protocol::Drain& drain) {
  Worker* worker = s.find_worker(drain.worker);
  if (worker == nullptr) {
    return refuse(s, peer, drain.request,
                  {ErrorKind::not_found, "no worker is called '" + drain.worker.text + "'"});
  }
  store::Batch batch;
  batch.sync = true;
  if (drain.undo) {
    batch.deletes = {drain_key(drain.worker)};
  } else {
    batch.puts = {{drain_key(drain.worker), Blob::of(std::to_string(worker->info.incarnation))}};
  }
  s.persist(std::move(batch), [&s, peer, drain](const Status& status) {
    if (!status.ok()) return refuse(s, peer, drain.request, status.error());
    apply_drain(s, drain);
    s.confirm(peer, drain.request, dump({{"draining", !drain.undo}}));
  });
}

protocol::Draining draining(const State& s) {
  protocol::Draining told;
  for (const auto& [id, worker] : s.workers) {
    if (worker.draining) told.workers.push_back(id);
  }
  return told;
}

}  // namespace hyps::hub
