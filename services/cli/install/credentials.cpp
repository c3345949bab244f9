#include "services/cli/install/credentials.hpp"

#include <fmt/format.h>
#include <pwd.h>

#include <cstdlib>
#include <ctime>
#include <vector>

#include "common/base/child_process.hpp"
#include "common/base/file.hpp"
#include "common/cluster/security/certs.hpp"
#include "common/cluster/security/policy.hpp"
#include "services/cli/install/installed.hpp"
#include "services/cli/joining/admission.hpp"
#include "services/cli/local/command.hpp"
#include "services/cli/local/listeners.hpp"
#include "services/cli/output/output_files.hpp"

namespace hyps::cli {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t kMaxCertificateFileBytes = 4U << 20U;
constexpr Milliseconds kInstallTimeout{30'000};

Status copy_private_file(const fs::path& from, const fs::path& to) {
  HYPS_TRY(const Blob file, read_file(from, kMaxCertificateFileBytes));
  HYPS_CHECK(make_folder(to.parent_path()));
  return write_private_file(to, file.text());
}

// The user who has called sudo needs it no longer for other commands.
Status give_operator_to_user(const fs::path& from) {
  const std::string name = environment("SUDO_USER");
  const passwd* user =
      name.empty() ? nullptr : ::getpwnam(name.c_str());  // NOLINT(concurrency-mt-unsafe)
  if (user == nullptr) return {};
  const fs::path notes = fs::path(user->pw_dir) / ".hyps";
  const std::vector<std::string> as_user = {"install", "--owner=" + std::to_string(user->pw_uid),
                                            "--group=" + std::to_string(user->pw_gid)};
  auto folders = as_user;
  folders.insert(folders.end(), {"--directory", notes, notes / "certs"});
  HYPS_CHECK(run_command(folders, kInstallTimeout));
  auto files = as_user;
  files.insert(files.end(), {"--mode=600", from / "ca.crt", from / "operator.crt",
                             from / "operator.key", notes / "certs"});
  HYPS_CHECK(run_command(files, kInstallTimeout));
  return {};
}

// An open cluster allowed any name, even hub, so one that is taken gets a suffix.
Result<std::string> certify_worker(std::string name) {
  HYPS_TRY(const certs::Policy policy, policy_of_authority(kCertificates));
  const auto role = [&] {
    return policy.users.contains(name) ? policy.users.at(name).role : std::string();
  };
  if (role() != "worker" && (!role().empty() || !check_machine_name(name))) name += "-worker";
  // A control node's policy may be older than its certificate.
  const bool is_valid = role() == "worker" || !has_own_file("ca.key");
  if (!is_valid || !has_own_file(name))
    HYPS_CHECK(issue_certificate(kCertificates, {name, "worker"}));
  return name;
}

}  // namespace

bool has_own_file(const std::string& name) { return fs::exists(fs::path(kCertificates) / name); }

fs::path own_certificate_of(const std::string& holder) {
  return fs::path(kCertificates) / holder / (holder + ".crt");
}

void act_as(const fs::path& certificate) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread runs meanwhile.
  ::setenv("HYPS_BROKER_CERTIFICATE", certificate.c_str(), 1);
}

Settings connection_settings(const std::string& host, int port, const fs::path& certificate,
                             Settings more) {
  more.insert(more.begin(), {{"broker_host", host},
                             {"broker_port", port},
                             {"broker_certificate", certificate.string()},
                             {"broker_username", nullptr},
                             {"broker_password", nullptr},
                             {"broker_password_file", nullptr}});
  return more;
}

Result<OwnBroker> close_broker(Cli& cli, const std::string& worker, const AccessChoices& choices) {
  const fs::path folder = kCertificates;
  HYPS_CHECK(prepare_authority(folder, choices));
  OwnBroker broker;
  HYPS_TRY(broker.worker, certify_worker(worker));
  HYPS_TRY(const certs::Policy policy, policy_of_authority(folder));
  if (has_own_file("ca.key") && !policy.users.contains("gateway") && !has_own_file("gateway"))
    HYPS_CHECK(issue_certificate(folder, {"gateway", "gateway"}));
  HYPS_TRY(const bool is_renewed, renew_broker_certificate(folder));
  HYPS_TRY(const bool has_changed, write_broker_settings(folder, kBrokerSettings));
  broker.is_new = is_renewed || has_changed;
  broker.is_secure = policy.passwords != certs::Passwords::plain;
  // The control nodes of an earlier release know each other by the first port.
  const bool keeps_port = broker.is_secure && !setting_of("hub", "broker_certificate").empty() &&
                          number_of("hub", "broker_port", 0) != kCertificatePort;
  HYPS_TRY(broker.port, keeps_port ? own_broker_port() : kCertificatePort);
  cli.broker = fmt::format("mqtts://127.0.0.1:{}", kCertificatePort);
  act_as(own_certificate_of("operator"));
  forget_operator();
  HYPS_CHECK(give_operator_to_user(folder / "operator"));
  return broker;
}

Result<fs::path> find_identity(const fs::path& folder) {
  std::error_code error;
  fs::path found = fs::canonical(folder, error);
  if (!error && fs::exists(found / (found.filename().string() + ".crt"))) return found;
  return Error{ErrorKind::not_found, folder.string() + " is not a folder from `hyps certs issue`"};
}

Result<fs::path> install_identity(const fs::path& folder, const fs::path& parent) {
  HYPS_TRY(const fs::path from, find_identity(folder));
  const std::string name = from.filename();
  std::error_code error;
  if (!fs::equivalent(from, parent / name, error)) {
    for (const auto& entry : fs::directory_iterator(from, error))
      HYPS_CHECK(copy_private_file(entry, parent / name / entry.path().filename()));
  }
  return parent / name / (name + ".crt");
}

Result<bool> install_cluster_certificates(const fs::path& from) {
  const auto old = read_file(own_certificate_of("broker"), kMaxCertificateFileBytes);
  HYPS_TRY(const Blob given, read_file(from / "broker/broker.crt", kMaxCertificateFileBytes));
  for (const char* name : kSharedHolders) HYPS_CHECK(install_identity(from / name, kCertificates));
  for (const char* name : {"ca.crt", certs::kPolicyFile})
    HYPS_CHECK(copy_private_file(from / name, fs::path(kCertificates) / name));
  return !old || *old != given;
}

Status set_other_authority_aside(const fs::path& identity) {
  const auto own = certs::key_digest_in(fs::path(kCertificates) / "ca.crt");
  HYPS_TRY(const std::string given, certs::key_digest_in(identity / "ca.crt"));
  if (!own || *own == given || identity.parent_path() == kCertificates) return {};
  const std::string aside = fmt::format("{}.old-{}", kCertificates, std::time(nullptr));
  std::error_code error;
  fs::rename(kCertificates, aside, error);
  if (error) return Error{ErrorKind::io, "cannot create " + aside + ": " + error.message()};
  fmt::print(stderr, "The certificates of this machine's earlier cluster are now in {}.\n", aside);
  return {};
}

Status share_gateways_operator(const fs::path& gateway_certificate) {
  const fs::path from = gateway_certificate.parent_path();
  const std::string stem = from / (from.filename().string() + "-operator");
  forget_operator();
  if (!fs::exists(stem + ".key")) return {};  // Release 0.4.0 issued none.
  const fs::path to = kJoinedOperator;
  HYPS_CHECK(run_command({"install", "--directory", "--mode=700", to}, kInstallTimeout));
  HYPS_CHECK(copy_private_file(from / "ca.crt", to / "ca.crt"));
  HYPS_CHECK(copy_private_file(stem + ".key", to / "operator.key"));
  HYPS_CHECK(copy_private_file(stem + ".crt", to / "operator.crt"));
  return give_operator_to_user(to);
}

void forget_operator() {
  std::error_code ignored;
  fs::remove_all(kJoinedOperator, ignored);
}

}  // namespace hyps::cli
