#include "services/control/access_sync.hpp"

#include "common/base/file.hpp"
#include "common/cluster/runtime/log.hpp"
#include "common/cluster/security/policy.hpp"

namespace hyps::control {
namespace {

constexpr const char* kPolicyKey = "policy";
constexpr const char* kPolicyVersionKey = "policy-version";
constexpr Milliseconds kCheckPeriod{2000};

}  // namespace

void AccessSync::step(Etcd& etcd, Milliseconds now) {
  if (files_.installed.empty() || now < next_check_) return;
  next_check_ = now + kCheckPeriod;
  if (const Status status = reconcile(etcd); !status) {
    runtime::log_warn("policy.not_shared", {{"why", status.error().message}});
  }
}

Status AccessSync::reconcile(Etcd& etcd) {
  HYPS_TRY(const std::string own, certs::read_policy_text(files_.installed));
  const std::string own_version = certs::policy_version(own);
  HYPS_TRY(const std::string version, etcd.get(kPolicyVersionKey, /*is_local=*/true));
  if (own_version > version) {
    HYPS_CHECK(etcd.write_if(kPolicyVersionKey, version,
                             {{kPolicyVersionKey, own_version}, {kPolicyKey, own}}));
  }
  const auto received = certs::read_policy_text(files_.received);
  if (own_version >= version || (received && certs::policy_version(*received) == version))
    return {};
  HYPS_TRY(const std::string policy, etcd.get(kPolicyKey, /*is_local=*/true));
  return write_file(files_.received, policy);
}

}  // namespace hyps::control
