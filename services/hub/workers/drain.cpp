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

void on_forget(State& s, const Peer& peer, const protocol::Query& query) {
  const WorkerId id(query.name);
  const Worker* worker = s.workers.find(id);
  if (worker != nullptr && (worker->online || !worker->credits.empty())) {
    return s.io.refuse(peer, query.request,
                       {ErrorKind::overloaded, id.text + " is online; drain and stop it first"});
  }
  // A worker that is unknown is no error, because the request is repeated if its reply is lost.
  s.workers.remove(id);
  s.workers.forget_reputation(id);
  s.due.snapshot = s.due.status = true;
  s.io.log(Log::Level::info, "worker.forgotten", {{"worker", id.text}});
  s.io.persist({{}, {worker_key(id), condition_key(id), drain_key(id), reputation_key(id)}, {}},
               [&s, peer, request = query.request](const Status& status) {
                 status ? s.io.confirm(peer, request, "{}")
                        : s.io.refuse(peer, request, status.error());
               });
}

}  // namespace hyps::hub
