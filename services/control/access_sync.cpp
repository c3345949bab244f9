#include "services/control/access_sync.hpp"

#include "common/base/file.hpp"
#include "common/cluster/runtime/log.hpp"
#include "common/cluster/security/policy.hpp"

namespace hyps::control {
namespace {

constexpr const char* kPolicyKey = "policy";
constexpr const char* kPolicyVersionKey = "policy-version";
constexpr Milliseconds kCheckPeriod{2000};
constexpr Milliseconds kInstallTimeout{60'000};

}  // namespace

void AccessSync::step(Etcd& etcd, Milliseconds now) {
  if (files_.installed.empty() || now < next_check_) return;
  next_check_ = now + kCheckPeriod;
  if (const Status status = reconcile(etcd, now); !status) {
    runtime::log_warn("policy.not_shared", {{"why", status.error().message}});
  }
}

Status AccessSync::reconcile(Etcd& etcd, Milliseconds now) {
  const auto file = read_file(files_.installed, certs::kMaxPolicyBytes);
  const std::string_view own = file ? file->text() : "";
  const std::string own_version = certs::policy_version(own);
  HYPS_TRY(const std::string version, etcd.get(kPolicyVersionKey, /*is_local=*/true));
  if (own_version > version) {
    HYPS_CHECK(etcd.write_if(kPolicyVersionKey, version,
                             {{kPolicyVersionKey, own_version}, {kPolicyKey, std::string(own)}}));
  }
  if (own_version >= version) return {};
  if (version == pending_version_) {
    if (now - pending_since_ < kInstallTimeout) return {};
    runtime::log_error(
        "policy.not_installed",
        {{"then",
          "see `journalctl --unit hyps-policy`; without systemd, run `sudo hyps certs apply " +
              files_.pending.string() + "`"}});
  }
  HYPS_TRY(const std::string policy, etcd.get(kPolicyKey, /*is_local=*/true));
  HYPS_CHECK(write_file(files_.pending, policy));
  pending_version_ = version;
  pending_since_ = now;
  return {};
}

}  // namespace hyps::control
