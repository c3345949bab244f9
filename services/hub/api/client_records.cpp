#include "services/hub/api/client_records.hpp"

#include "common/api/settings/patch.hpp"
#include "common/api/settings/renaming.hpp"
#include "services/hub/storage/keys.hpp"

namespace hyps::hub {
namespace {

store::Batch batch_for_record(const std::string& key, const std::string& value) {
  store::Batch batch;
  if (value.empty()) {
    batch.deletes.push_back(kClientRecords + key);
  } else {
    batch.puts.emplace_back(kClientRecords + key, Blob::of(value));
  }
  return batch;
}

NewNames renamed_lines_in(const Patch& patch) {
  NewNames names;
  const Json renamed = patch.changes.value(kRenamedLines, Json());
  for (const auto& item : renamed.items()) {
    if (item.value().is_string()) names[item.key()] = item.value().get<std::string>();
  }
  return names;
}

}  // namespace

bool ClientRecords::is_credential(const std::string& key) {
  return key.starts_with("login/") || key.starts_with("key/");
}

void ClientRecords::restore(Records records) {
  records_ = std::move(records);
  update_digest();
}

void ClientRecords::update_digest() {
  std::string digests;
  for (const auto& [key, value] : records_)
    digests += digest_of(key).hex() + digest_of(value).hex();
  digest_ = digest_of(digests);
}

void ClientRecords::watch(const Peer& peer, Milliseconds now) {
  constexpr std::size_t kMaxWatchers = 256;
  std::erase_if(watchers_,
                [now](const auto& one) { return now - one.second > std::chrono::minutes(1); });
  if (watchers_.size() < kMaxWatchers || watchers_.contains(peer)) watchers_[peer] = now;
}

void ClientRecords::notify_watchers() {
  for (const auto& [watcher, since] : std::exchange(watchers_, {})) {
    io_.send(watcher, protocol::RecordsChanged{});
  }
}

std::optional<std::string> ClientRecords::camera_in(const std::string& key) {
  constexpr std::string_view kPrefix = kCameraRecords;
  if (!key.starts_with(kPrefix) || !is_valid_name(key.substr(kPrefix.size()))) return std::nullopt;
  return key.substr(kPrefix.size());
}

std::set<std::string> ClientRecords::cameras() const {
  std::set<std::string> names;
  for (const auto& [key, value] : records_) {
    if (auto name = camera_in(key)) names.insert(std::move(*name));
  }
  return names;
}

void ClientRecords::put(const Peer& peer, const protocol::PutRecord& put) {
  if (!put.key.empty()) return replace(peer, put, /*is_urgent=*/false);
  const auto patch = Patch::parse(put.value);
  const auto text = patch ? patch->applied_to(latest(patch->key)) : patch.error();
  if (!text) return io_.refuse(peer, put.request, text.error());
  replace(peer, {put.request, patch->key, *text}, patch->turns_off(), renamed_lines_in(*patch));
}

void ClientRecords::replace(const Peer& peer, const protocol::PutRecord& put, bool is_urgent,
                            NewNames renamed_lines) {
  if (put.key.empty() || put.key.size() > 128 || put.value.size() > 8192) {
    return io_.refuse(
        peer, put.request,
        invalid("a record needs a key of 1 to 128 bytes, and holds at most 8192 bytes"));
  }
  if (!put.value.empty() && !records_.contains(put.key) && records_.size() >= kMaxRecords) {
    return io_.refuse(
        peer, put.request,
        {ErrorKind::overloaded, "the hub already holds 256 records; remove one first"});
  }
  // A full disk must neither lock the operator out, nor keep anybody else in.
  is_urgent |= put.key.starts_with("session/") || (put.value.empty() && is_credential(put.key));
  const auto answer = [this, peer, request = put.request](const Status& status) {
    if (!status) return io_.refuse(peer, request, status.error());
    io_.confirm(peer, request, "{}");
  };
  write(put.key, put.value, is_urgent, answer, std::move(renamed_lines));
}

std::string ClientRecords::latest(const std::string& key) const {
  if (pending_.contains(key)) return std::prev(pending_.upper_bound(key))->second;
  return records_.contains(key) ? records_.at(key) : "";
}

void ClientRecords::store_later(const std::string& key) {
  const auto is_latest = [this, key, number = unstored_[key] = ++failures_] {
    return unstored_.contains(key) && unstored_.at(key) == number;
  };
  io_.persist_until_done(
      [this, key, is_latest]() -> std::optional<store::Batch> {
        if (!is_latest()) return std::nullopt;
        store::Batch batch = batch_for_record(key, latest(key));
        batch.sync = true;
        return batch;
      },
      [this, key, is_latest] {
        if (is_latest()) unstored_.erase(key);
      });
}

void ClientRecords::write(const std::string& key, const std::string& value, bool is_urgent,
                          Io::OnStatus then, NewNames renamed_lines) {
  pending_.emplace(key, value);
  io_.persist(
      batch_for_record(key, value), [this, key, value, is_urgent, then = std::move(then),
                                     renamed = std::move(renamed_lines)](const Status& status) {
        pending_.erase(pending_.lower_bound(key));
        if (status || is_urgent) {
          if (const auto camera = camera_in(key))
            camera_changes_.push_back({*camera, records_[key], value, renamed});
          records_[key] = value;
          if (value.empty()) records_.erase(key);
          update_digest();
          notify_watchers();
        }
        if (status || !is_urgent) return then(status);
        store_later(key);
        then(status.error().about(
            "this is in effect, but is lost if the hub restarts before it can write again"));
      });
}

}  // namespace hyps::hub
