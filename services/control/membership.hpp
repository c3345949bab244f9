// What a control node knows about itself and its cluster. It is one record of the node's store.
#pragma once

#include <filesystem>
#include <optional>
#include <string>

#include "common/cluster/store/store.hpp"
#include "services/control/roster.hpp"

namespace hyps::control {

struct Membership {
  std::string cluster;
  std::string ledger_secret;
  std::string authority_certificate;  // The control nodes' own authority, in PEM.
  std::string authority_key;
  Peer self;
  std::string initial_cluster = {};  // etcd's members when this node joined; empty for the first.
  bool has_etcd_data = false;
};

std::string encode(const Membership& membership);
Result<Membership> decode_membership(std::string_view text);
// The store of a single hub has none.
Result<std::optional<Membership>> read_membership(const store::Store& store);
// Applies the batch atomically with it, and marks the store so that a single hub refuses it.
Status write_membership(store::Store& store, const Membership& membership, store::Batch batch = {});

// These two use `folder` for the authority's files.
Result<Membership> create_cluster(const std::filesystem::path& folder, Peer self);
Result<http::Identity> issue_identity(const std::filesystem::path& folder,
                                      const Membership& membership);

}  // namespace hyps::control
