// A client of etcd's JSON gateway, for versions 3.4 and 3.5. One thread at a time may use it.
#pragma once

#include <functional>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <vector>

#include "common/cluster/http/client.hpp"

namespace hyps::control {

// Any error of a request that changes something leaves open whether the change happened.
class Etcd {
 public:
  struct Health {
    std::string self;    // Member IDs, in decimal.
    std::string leader;  // Empty if the member knows none.
    bool is_learner = false;
  };
  struct Member {
    std::string id;
    std::string peer_url;
    bool has_started = false;
    bool is_learner = false;
  };
  struct Entry {
    std::string key;
    std::optional<std::string> value;  // It is absent if the key was deleted.
    std::int64_t revision = 0;         // The revision that changed it.
  };
  struct Page {
    std::vector<Entry> entries;
    std::size_t count = 0;      // The number of keys in the whole range.
    std::int64_t revision = 0;  // The member's latest.
  };
  struct Range {
    std::string begin;
    std::string end = {};  // If it is empty, the range is the one key `begin`.
  };
  // An entry without a value is deleted.
  using Writes = std::vector<std::pair<std::string, std::optional<std::string>>>;

  Etcd(http::Address address, http::Identity identity, Milliseconds timeout)
      : client_(std::move(address), std::move(identity)), timeout_(timeout) {}

  Result<Health> health();
  // An absent key reads as empty. A local read needs no quorum, but may be stale.
  Result<std::string> get(const std::string& key, bool is_local = false);
  // Reads the first entries of a range from this member, which may be stale. A limit of 0 counts.
  Result<Page> read(const Range& range, int limit);
  // Visits the range's changes in the revisions `first` to `last`, which must have changed it.
  // Errors: not_found, if etcd has compacted `first`.
  Status replay(const Range& range, std::int64_t first, std::int64_t last,
                const std::function<Status(const Entry&)>& visit);
  // Applies the writes atomically if `key` holds `expected`, or is absent and `expected` is empty.
  // Returns what the key held.
  Result<std::string> write_if(const std::string& key, const std::string& expected,
                               const Writes& writes);

  Result<std::vector<Member>> members();
  Status add_learner(const std::string& peer_url);
  Status promote(const std::string& id);
  Status remove(const std::string& id);
  Status transfer_leadership(const std::string& id);  // Only the leading member accepts this.

  void cancel() { client_.cancel(); }  // It is thread-safe.

 private:
  Result<nlohmann::json> call(const std::string& path, const nlohmann::json& request);
  Status command(const std::string& path, const nlohmann::json& request);

  http::Client client_;
  const Milliseconds timeout_;
};

}  // namespace hyps::control
