#include "services/control/mirror.hpp"

#include <utility>

#include "common/cluster/runtime/log.hpp"
#include "services/control/record_format.hpp"

namespace hyps::control {

Status Mirror::apply(const Etcd::Entry& entry, const seal::SecretBox& cipher) {
  if (!entry.key.starts_with(kRecordPrefix)) return {};
  ++entries_read_;
  if (!entry.value) {
    if (const auto key = keys_.extract(entry.key)) records_.erase(key.mapped());
    return {};
  }
  HYPS_TRY(const std::string text, cipher.decrypt(*entry.value));
  HYPS_TRY(auto decoded, decode_record(text));
  records_[decoded.first] = std::move(decoded.second);
  keys_[entry.key] = std::move(decoded.first);
  return {};
}

Status Mirror::read_page(Etcd& etcd, const seal::SecretBox& cipher) {
  constexpr int kPageEntries = 500;
  const std::string begin = last_copied_.empty() ? kRecordPrefix : last_copied_ + '\0';
  HYPS_TRY(const Etcd::Page page, etcd.read({begin, kRecordsEnd}, kPageEntries));
  if (last_copied_.empty()) revision_ = page.revision;
  for (const Etcd::Entry& entry : page.entries) {
    HYPS_CHECK(apply(entry, cipher));
    last_copied_ = entry.key;
  }
  is_copied_ = std::ssize(page.entries) < kPageEntries;
  return {};
}

// Every commit changes the head, so its revision is that of the ledger's last change.
Status Mirror::read_changes(Etcd& etcd, const seal::SecretBox& cipher) {
  HYPS_TRY(const Etcd::Page head, etcd.read({kHeadKey}, 1));
  const std::int64_t last = head.entries.empty() ? 0 : head.entries.front().revision;
  // This repeats one revision, because etcd 3.4 omits the deletions of the one that it has
  // compacted.
  if (last > revision_) {
    HYPS_CHECK(etcd.replay({kHeadKey, kRecordsEnd}, revision_, last,
                           [&](const Etcd::Entry& entry) { return apply(entry, cipher); }));
  }
  revision_ = head.revision;
  return {};
}

Result<bool> Mirror::step(Etcd& etcd, const seal::SecretBox& cipher) {
  const bool was_copied = is_copied_;
  const Status status = was_copied ? read_changes(etcd, cipher) : read_page(etcd, cipher);
  if (status) return was_copied;
  if (status.error().kind != ErrorKind::not_found) return status.error();
  *this = {};
  return false;
}

Status Mirror::catch_up(Etcd& etcd, const seal::SecretBox& cipher) {
  while (!is_copied_) HYPS_CHECK(read_page(etcd, cipher));
  HYPS_CHECK(read_changes(etcd, cipher));
  HYPS_TRY(const Etcd::Page all, etcd.read({kRecordPrefix, kRecordsEnd}, 0));
  if (all.count == records_.size()) return {};
  return Error{ErrorKind::corrupt, "this node's copy of the ledger differs from etcd's"};
}

std::map<std::string, std::string> Mirror::texts_below(const std::string& prefix) const {
  std::map<std::string, std::string> texts;
  for (auto at = records_.lower_bound(prefix);
       at != records_.end() && at->first.starts_with(prefix); ++at) {
    texts.emplace(at->first.substr(prefix.size()), at->second.value.text());
  }
  return texts;
}

Result<Records> Mirror::take(Etcd& etcd, const seal::SecretBox& cipher) {
  entries_read_ = 0;
  if (const Status status = catch_up(etcd, cipher); !status) {
    runtime::log_warn("ledger.not_mirrored", {{"why", status.error().message}});
    *this = {};
    HYPS_CHECK(catch_up(etcd, cipher));
  }
  runtime::log_info("ledger.loaded", {{"records", std::to_string(records_.size())},
                                      {"read", std::to_string(entries_read_)}});
  return std::exchange(*this, {}).records_;
}

}  // namespace hyps::control
