#include "services/hub/api/client_records.hpp"

#include "services/hub/storage/keys.hpp"

namespace hyps::hub {

void ClientRecords::put(const Peer& peer, const protocol::PutRecord& put) {
  if (put.key.empty() || put.key.size() > 128 || put.value.size() > 8192) {
    return io_.refuse(
        peer, put.request,
        invalid("a record needs a key of 1 to 128 bytes, and holds at most 8192 bytes"));
  }
  if (!put.value.empty() && !records_.contains(put.key) && records_.size() >= 256) {
    return io_.refuse(
        peer, put.request,
        {ErrorKind::overloaded, "the hub already holds 256 records; remove one first"});
  }
  store::Batch batch;
  if (put.value.empty()) {
    batch.deletes.push_back(kClientRecords + put.key);
  } else {
    batch.puts.emplace_back(kClientRecords + put.key, Blob::of(put.value));
  }
  io_.persist(std::move(batch), [this, peer, put](const Status& status) {
    if (!status) return io_.refuse(peer, put.request, status.error());
    records_[put.key] = put.value;
    if (put.value.empty()) records_.erase(put.key);
    io_.confirm(peer, put.request, "{}");
  });
}

}  // namespace hyps::hub
