#include "services/hub/clients/client_records.hpp"

#include <nlohmann/json.hpp>

#include "services/hub/clients/home_assistant.hpp"
#include "services/hub/models/models.hpp"
#include "services/hub/records/keys.hpp"

namespace hyps::hub {

void on_put_record(State& s, const Peer& peer, const protocol::PutRecord& put) {
  if (put.key.empty() || put.key.size() > 128 || put.value.size() > 8192) {
    return refuse(s, peer, put.request,
                  invalid("a record needs a key of 1 to 128 bytes, and holds at most 8192 bytes"));
  }
  if (!put.value.empty() && !s.client_records.contains(put.key) && s.client_records.size() >= 256) {
    return refuse(s, peer, put.request,
                  {ErrorKind::overloaded, "the hub already holds 256 records; remove one first"});
  }
  store::Batch batch;
  if (put.value.empty()) {
    batch.deletes.push_back(kClientRecords + put.key);
  } else {
    batch.puts.emplace_back(kClientRecords + put.key, Blob::of(put.value));
  }
  s.persist(std::move(batch), [&s, peer, put](const Status& status) {
    if (!status) return refuse(s, peer, put.request, status.error());
    s.client_records[put.key] = put.value;
    if (put.value.empty()) s.client_records.erase(put.key);
    s.confirm(peer, put.request, "{}");
  });
}

std::string client_records_text(const State& s) {
  return dump({{"records", s.client_records}, {"home_assistant", sensor_settings(s.config)}});
}

}  // namespace hyps::hub
