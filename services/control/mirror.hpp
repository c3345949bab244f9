// A follower's decoded copy of the ledger, so that it has little to read when it becomes the leader
// (README.md, "Mirror"). One thread at a time may use it.
#pragma once

#include "common/cluster/security/secret_box.hpp"
#include "services/control/etcd.hpp"
#include "services/control/records.hpp"

namespace hyps::control {

class Mirror {
 public:
  // Reads the next page of the first copy, or else the changes since the last step. Returns whether
  // the mirror has caught up with this etcd member.
  Result<bool> step(Etcd& etcd, const seal::SecretBox& cipher);
  // Catches up, and moves the records out. REQUIRES: nothing is committed meanwhile.
  Result<Records> take(Etcd& etcd, const seal::SecretBox& cipher);
  // The small records below a prefix, without that prefix in their keys.
  [[nodiscard]] std::map<std::string, std::string> texts_below(const std::string& prefix) const;

 private:
  Status read_page(Etcd& etcd, const seal::SecretBox& cipher);
  Status read_changes(Etcd& etcd, const seal::SecretBox& cipher);
  Status catch_up(Etcd& etcd, const seal::SecretBox& cipher);
  Status apply(const Etcd::Entry& entry, const seal::SecretBox& cipher);

  Records records_;
  std::map<std::string, std::string> keys_;  // By etcd's key, which is all that a deletion names.
  std::string last_copied_;                  // The etcd key at which the first copy has paused.
  bool is_copied_ = false;
  std::int64_t revision_ = 0;  // The copied keys have all changes up to this one.
  std::size_t entries_read_ = 0;
};

}  // namespace hyps::control
