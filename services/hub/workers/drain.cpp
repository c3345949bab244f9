#include "services/hub/workers/drain.hpp"

#include <nlohmann/json.hpp>

#include "common/base/json_text.hpp"
#include "services/hub/storage/keys.hpp"

namespace hyps::hub {

namespace {

void apply_drain(State& s, const protocol::Drain& drain) {
  const Worker* worker = s.workers.find(drain.worker);
  if (worker == nullptr || worker->draining != drain.undo) return;
  s.workers.set_draining(drain.worker, !drain.undo);
  s.due.snapshot = true;
  s.io.log(Log::Level::info, drain.undo ? "worker.taken_back" : "worker.draining",
           {{"worker", drain.worker.text}});
}

}  // namespace

void on_drain(State& s, const Peer& peer, const protocol::Drain& drain) {
  const Worker* worker = s.workers.find(drain.worker);
  if (worker == nullptr) {
    return s.io.refuse(peer, drain.request,
                       {ErrorKind::not_found, "no worker is called '" + drain.worker.text + "'"});
  }
  store::Batch batch;
  batch.sync = true;
  if (drain.undo) {
    batch.deletes = {drain_key(drain.worker)};
  } else {
    batch.puts = {{drain_key(drain.worker), Blob::of(std::to_string(worker->info.incarnation))}};
  }
  s.io.persist(std::move(batch), [&s, peer, drain](const Status& status) {
    if (!status.ok()) return s.io.refuse(peer, drain.request, status.error());
    apply_drain(s, drain);
    s.io.confirm(peer, drain.request, dump({{"draining", !drain.undo}}));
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
