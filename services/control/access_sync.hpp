// Passes the newest signed access policy between the control nodes (README.md, "Access policy").
#pragma once

#include <filesystem>

#include "services/control/etcd.hpp"

namespace hyps::control {

struct AccessFiles {
  std::filesystem::path installed;  // It is empty unless the cluster has certificates.
  std::filesystem::path received;   // The broker finds a later policy here.
};

class AccessSync {
 public:
  explicit AccessSync(AccessFiles files) : files_(std::move(files)) {}

  // Call this often. It compares the installed policy with etcd's every few seconds.
  void step(Etcd& etcd, Milliseconds now);

 private:
  Status reconcile(Etcd& etcd);

  const AccessFiles files_;
  Milliseconds next_check_{0};
};

}  // namespace hyps::control
