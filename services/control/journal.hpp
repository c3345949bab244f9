// The ledger's durable form, as one leader sees it.
#pragma once

#include <memory>

#include "common/cluster/security/secret_box.hpp"
#include "services/control/etcd.hpp"
#include "services/control/mirror.hpp"
#include "services/control/roster.hpp"

namespace hyps::control {

class Journal {
 public:
  virtual ~Journal() = default;
  virtual Result<Records> load() = 0;
  // Errors: unsupported, if a later term has begun; the changes may have been committed before it.
  // After any other error, the caller must repeat the same changes.
  virtual Status commit(const Changes& changes) = 0;
  virtual void cancel() = 0;  // Makes running and later calls fail. It is thread-safe.
};

// Starts the term of `roster`, if the stored roster is still `previous`. This fences out all
// earlier journals. Loading starts from what the mirror has, and empties it.
Result<std::unique_ptr<Journal>> begin_term(
    std::unique_ptr<Etcd> etcd, seal::SecretBox cipher, const std::string& previous,
    const Roster& roster, std::shared_ptr<Mirror> mirror = std::make_shared<Mirror>());

}  // namespace hyps::control
