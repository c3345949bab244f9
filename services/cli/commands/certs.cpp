// hyps certs: who may connect to the broker, and do what there.
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <memory>

#include "common/base/file.hpp"
#include "common/base/text.hpp"
#include "common/cluster/messaging/access.hpp"
#include "common/cluster/security/policy.hpp"
#include "services/cli/cli.hpp"
#include "services/cli/cluster/authority.hpp"
#include "services/cli/install/control_node.hpp"
#include "services/cli/install/installed.hpp"
#include "services/cli/install/settings.hpp"
#include "services/cli/local/command.hpp"
#include "services/cli/output/output_files.hpp"
#include "services/cli/output/table.hpp"

namespace hyps::cli {

namespace {

namespace fs = std::filesystem;

struct CertsOptions {
  std::string folder = kCertificates;
  std::string settings;
  std::string min_tls;
  std::string name;
  std::string kind;
  std::string policy;
  std::vector<std::string> models;
  std::vector<std::string> hosts;
  std::vector<std::string> holders;
  int days = kCertificateDays;
};

// What the broker has to read anew: an access list at once, revoked certificates at its start.
void update_own_broker(const CertsOptions& options, const char* how) {
  if (options.folder == kCertificates && runs_here("broker")) {
    (void)run_command({"systemctl", how, "hyps-broker"}, Milliseconds(100'000));
  } else {
    fmt::print(
        "To apply the change, run `systemctl {0} hyps-broker`. For containers, run "
        "`deploy/cluster.sh up` or `deploy/secure.sh {0}`.\n",
        how);
  }
}

void tell_broker(const CertsOptions& options, const char* how) {
  update_own_broker(options, how);
  if (options.folder != kCertificates || !is_control_node()) return;
  const std::array services{"broker", "hub", "manager", "voter", "operator"};
  if (std::ranges::count(services, options.name) > 0) {
    fmt::print(
        "The other control nodes need this certificate too. Copy {} to each of them, and repeat "
        "its `hyps join --control` command.\n",
        kCertificates);
  } else {
    fmt::print(
        "The other control nodes apply this within seconds, once they and this hub are online.\n");
  }
}

Result<int> init(const CertsOptions& options) {
  const fs::path folder = options.folder;
  if (options.settings.empty() && !options.min_tls.empty())
    return invalid("--min-tls needs --broker-settings");
  HYPS_CHECK(check_outputs({folder / "mosquitto.conf"}, {options.settings}));
  HYPS_CHECK(make_authority(folder, options.hosts, options.days));
  if (!options.settings.empty()) {
    HYPS_TRY(const std::string text, read_text_file(options.settings, 1U << 20U));
    HYPS_TRY(const std::string made, secured(text, folder.string(), "0.0.0.0"));
    HYPS_CHECK(write_file(folder / "mosquitto.conf",
                          options.min_tls == "1.2" ? with_tls_1_2(made) : made));
  }
  fmt::print(
      "{}: an authority, and certificates of broker, hub, manager, voter, gateway and operator\n",
      options.folder);
  return kOk;
}

Result<int> issue(const CertsOptions& options) {
  HYPS_TRY(const std::string kind,
           issue_certificate(options.folder,
                             {options.name, options.kind, {}, options.models, options.hosts},
                             options.days));
  fmt::print("{}, {}: {}\n", options.name, kind,
             (fs::path(options.folder) / options.name).string());
  tell_broker(options, "reload");
  return kOk;
}

Result<int> revoke(const CertsOptions& options) {
  HYPS_CHECK(revoke_certificates(options.folder, options.name));
  fmt::print("{} no longer has a valid certificate\n", options.name);
  tell_broker(options, "restart");
  return kOk;
}

Result<int> apply_policy(const CertsOptions& options) {
  HYPS_TRY(const Blob policy, read_file(options.policy, certs::kMaxPolicyBytes));
  const auto change = certs::install_policy(options.folder, policy.text());
  if (!change) return change.error().about(options.policy);
  if (*change == certs::PolicyChange::none) {
    fmt::print("{} already has this policy or a later one\n", options.folder);
    return kOk;
  }
  fmt::print("{} has the new access list and revocation list\n", options.folder);
  update_own_broker(options, *change == certs::PolicyChange::revocations ? "restart" : "reload");
  return kOk;
}

Result<int> upgrade(const CertsOptions& options) {
  const fs::path folder = options.folder;
  std::vector<fs::path> lists{folder / "acl"};
  if (folder == kCertificates) lists.push_back(folder.parent_path() / "acl");  // docs/security.md
  std::error_code error;
  std::erase_if(lists, [&](const fs::path& list) { return !fs::exists(list, error) && !error; });
  if (lists.empty())
    return Error{ErrorKind::not_found, options.folder + " has no access list; check --folder"};
  bool has_changed = false;
  for (const fs::path& list : lists) {
    HYPS_TRY(const Blob old, read_file(list, certs::kMaxPolicyBytes));
    HYPS_TRY(const std::string added, upgrade_certificates(list.parent_path()));
    const std::string text = bus::upgraded_access_list(std::string(old.text())) + added;
    fmt::print("{} {}\n", list.string(), text == old.text() ? "is up to date" : "is upgraded");
    if (text == old.text()) continue;
    struct stat before {};
    const bool has_owner = ::stat(list.c_str(), &before) == 0;
    HYPS_CHECK(write_file(list, text));
    if (!has_owner || ::chown(list.c_str(), before.st_uid, before.st_gid) != 0 ||
        ::chmod(list.c_str(), before.st_mode) != 0) {
      return Error{ErrorKind::io, "cannot restore the owner of " + list.string() +
                                      "; check that the broker can read it"};
    }
    if (fs::exists(list.parent_path() / "ca.key", error)) HYPS_CHECK(certs::write_policy(folder));
    has_changed = true;
  }
  if (has_changed) update_own_broker(options, "reload");
  return kOk;
}

// "alice=user", "bob=user:shapes,vgg16".
Result<bus::Holder> holder_of(const std::string& text) {
  const std::size_t equals = text.find('=');
  bus::Holder holder{text.substr(0, equals),
                     equals == std::string::npos ? "" : text.substr(equals + 1)};
  if (const std::size_t colon = holder.kind.find(':'); colon != std::string::npos) {
    std::string models = holder.kind.substr(colon + 1) + ",";
    holder.kind.resize(colon);
    for (std::size_t end = 0; (end = models.find(',')) != std::string::npos;) {
      holder.models.push_back(models.substr(0, end));
      models.erase(0, end + 1);
    }
  }
  HYPS_CHECK(check_holder(holder.name));
  HYPS_CHECK(check_models(holder));
  const auto& kinds = bus::kinds_of_clients();
  if (!holder.name.empty() && std::find(kinds.begin(), kinds.end(), holder.kind) != kinds.end()) {
    return holder;
  }
  return Error{ErrorKind::invalid,
               fmt::format("'{}': write NAME=KIND; kinds are {}", text, fmt::join(kinds, ", "))};
}

Result<int> acl(const CertsOptions& options) {
  if (options.holders.empty()) {
    HYPS_TRY(const Blob list, read_file(fs::path(options.folder) / "acl", 16U << 20U));
    fmt::print("{}", list.text());
    return kOk;
  }
  std::vector<bus::Holder> holders;
  for (const std::string& text : options.holders) {
    HYPS_TRY(holders.emplace_back(), holder_of(text));
  }
  fmt::print("{}", bus::access_list(holders));
  return kOk;
}

Result<int> topics(const Cli& cli) {
  Table table({"TOPIC", "WRITTEN BY", "READ BY", "WHAT"});
  nlohmann::json all = nlohmann::json::array();
  for (const bus::Right& right : bus::rights()) {
    const auto with_hub = [](const std::vector<std::string>& kinds) {
      return kinds.empty() ? std::string("hub") : fmt::format("{}", fmt::join(kinds, ", "));
    };
    const std::string writers = with_hub(right.writers);
    const std::string readers = with_hub(right.readers);
    table.add({right.topic, writers, readers, right.what});
    all.push_back({{"topic", right.topic},
                   {"written_by", writers},
                   {"read_by", readers},
                   {"what", right.what}});
  }
  fmt::print("{}", cli.json() ? all.dump(2) + "\n" : table.text());
  return kOk;
}

}  // namespace

void add_certs(Cli& cli) {
  auto options = std::make_shared<CertsOptions>();
  const Arguments verb =
      cli.add_verb("certs", "Manage certificates and the broker's access list", true);
  verb.require_verb();
  verb.global_options();
  const auto add = [&](const char* name, const char* summary, auto does) {
    Arguments part = verb.verb(name, summary);
    if (std::string_view(name) != "topics") {
      part.option("--folder", &options->folder, "Folder of the certificate authority")
          .show_default();
    }
    cli.when_given(part, [options, does] { return does(*options); });
    return part;
  };
  const auto add_days = [&](const Arguments& part) {
    part.option("--host", &options->hosts,
                "An additional name or address for the broker's certificate (repeatable)")
        .one_at_a_time();
    part.option("--days", &options->days, "Validity in days").between(1, 36'500).show_default();
  };
  const Arguments making = add(
      "init",
      "Create a certificate authority and the certificates of the services and the operator", init);
  making.option("--broker-settings", &options->settings,
                "Write a copy of this mosquitto.conf that requires certificates into the folder");
  making
      .option("--min-tls", &options->min_tls,
              "Oldest TLS version on the users' port in that copy [1.3]")
      .one_of({"1.2", "1.3"});
  add_days(making);
  const Arguments issuing = add("issue", "Issue a certificate for a service or a person", issue);
  issuing.option("name", &options->name, "Name of the holder; for a worker, its ID").required();
  std::vector<std::string> kinds = bus::kinds_of_clients();
  kinds.emplace_back(certs::kBroker);
  issuing.option("--as", &options->kind, "Role [the role that the name starts with, or user]")
      .one_of(kinds);
  issuing.option("--model", &options->models, "Restrict a user to this model (repeatable)")
      .one_at_a_time();
  add_days(issuing);
  add("revoke", "Revoke all certificates of a holder", revoke)
      .option("name", &options->name, "Name of the holder")
      .required();
  add("apply", "Install the access list and revocation list of another control node", apply_policy)
      .option("file", &options->policy, "The file `policy` from that node's folder")
      .required();
  add("upgrade",
      "Add this release's topics to the access list, and the certificates that its services lack",
      upgrade);
  add("acl", "Print the broker's access list", acl)
      .option("holders", &options->holders,
              "Generate the list for these password users: NAME=ROLE or NAME=user:MODEL,MODEL");
  add("topics", "List the roles that may write and read each topic",
      [&cli](const CertsOptions&) { return topics(cli); });
}

}  // namespace hyps::cli
