// hyps certs: who may connect to the broker, and do what there.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <memory>

#include "common/cluster/messaging/access.hpp"
#include "common/cluster/security/policy.hpp"
#include "services/cli/cli.hpp"
#include "services/cli/cluster/authority.hpp"
#include "services/cli/cluster/stored_access_list.hpp"
#include "services/cli/install/control_node.hpp"
#include "services/cli/output/indented.hpp"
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
  std::vector<std::string> models;
  std::vector<std::string> hosts;
  std::string passwords;
  bool anonymous = false;
  bool no_anonymous = false;
  int days = kCertificateDays;
};

void note_control_nodes(const CertsOptions& options) {
  const std::array services{"broker", "hub", "manager", "voter", "operator"};
  if (options.folder != kCertificates || !is_control_node() ||
      std::ranges::count(services, options.name) == 0)
    return;
  fmt::print("The other control nodes need this certificate too, so let them join again.\n");
}

bool lacks_hosts(const fs::path& folder, const std::vector<std::string>& hosts) {
  const auto authority = certs::Authority::open(folder);
  if (!authority || !authority->identities().contains(certs::kBroker)) return false;
  const auto& known = authority->identities().at(certs::kBroker).hosts;
  return std::ranges::any_of(
      hosts, [&](const auto& host) { return std::ranges::count(known, host) == 0; });
}

Status update_settings(const fs::path& folder, const fs::path& base) {
  HYPS_TRY(const bool has_changed, write_broker_settings(folder, base));
  if (has_changed)
    fmt::print("{} is new; the broker reads it when it starts\n",
               (folder / "mosquitto.conf").string());
  return {};
}

// The default folder belongs to hyps, but another may hold the user's own keys and settings.
Status check_named_folder(const CertsOptions& options, bool writes_settings) {
  const fs::path folder = options.folder;
  if (folder == kCertificates) return {};
  HYPS_CHECK(check_certificate_outputs(
      folder, {certs::kBroker, "hub", "manager", "voter", "gateway", "operator"},
      {"ca.key", "identities.json", "passwords.json", kAccessListFile}));
  if (!writes_settings) return {};
  // The settings of earlier releases have no mark, but they name the authority's revocation list.
  return check_derived_output(folder / "mosquitto.conf", [](std::string_view text) {
    return text.starts_with("# hyps has generated") || text.find("/revoked.crl\n") != text.npos;
  });
}

Result<int> init(const CertsOptions& options) {
  const fs::path folder = options.folder;
  if (options.settings.empty() && !options.min_tls.empty())
    return invalid("--min-tls needs --broker-settings");
  if (options.anonymous && options.no_anonymous)
    return invalid("choose --anonymous or --no-anonymous");
  HYPS_CHECK(check_outputs({folder / "mosquitto.conf"}, {options.settings}));
  HYPS_CHECK(check_named_folder(options, !options.settings.empty()));
  AccessChoices choices{.hosts = options.hosts, .days = options.days};
  if (!options.passwords.empty())
    choices.passwords = enum_named<certs::Passwords>(options.passwords);
  if (!options.min_tls.empty()) choices.admits_tls_1_2 = options.min_tls == "1.2";
  if (options.anonymous || options.no_anonymous) choices.admits_anonymous = options.anonymous;
  const bool is_new = !fs::exists(folder / "ca.crt");
  HYPS_CHECK(prepare_authority(folder, choices));
  if (is_new) {
    fmt::print(
        "{}: an authority, and certificates of broker, hub, manager, voter, gateway and operator\n",
        options.folder);
  }
  // A container has another name and address at each run, which alone is no reason to renew.
  HYPS_TRY(const bool is_renewed, lacks_hosts(folder, options.hosts)
                                      ? renew_broker_certificate(folder, options.hosts)
                                      : false);
  if (is_renewed) fmt::print("The broker has a new certificate, which it reads when it starts\n");
  if (!options.settings.empty()) HYPS_CHECK(update_settings(folder, options.settings));
  return kOk;
}

Result<int> issue(const CertsOptions& options) {
  HYPS_TRY(const std::string kind,
           issue_certificate(options.folder,
                             {options.name, options.kind, {}, options.models, options.hosts},
                             options.days));
  fmt::print("{}, {}: {}\n", options.name, kind,
             (fs::path(options.folder) / options.name).string());
  if (kind == certs::kBroker) fmt::print("The broker reads its certificate when it starts.\n");
  note_control_nodes(options);
  return kOk;
}

Result<int> revoke(const CertsOptions& options) {
  HYPS_CHECK(revoke_certificates(options.folder, options.name));
  fmt::print("{} no longer has a valid certificate\n", options.name);
  note_control_nodes(options);
  return kOk;
}

Result<int> upgrade(const CertsOptions& options) {
  const fs::path folder = options.folder;
  if (!fs::exists(folder / "ca.crt"))
    return Error{ErrorKind::not_found, options.folder + " has no certificates; check --folder"};
  HYPS_CHECK(check_named_folder(options, /*writes_settings=*/true));
  const bool is_current = certs::read_policy(folder).ok();
  HYPS_CHECK(prepare_authority(folder));
  fmt::print("{} {}\n", options.folder, is_current ? "is up to date" : "is upgraded");
  if (fs::exists(folder / "mosquitto.conf"))
    HYPS_CHECK(update_settings(folder, folder / "mosquitto.conf"));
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
  fmt::print("{}", cli.json() ? indented(all) + "\n" : table.text());
  return kOk;
}

}  // namespace

void add_certs(Cli& cli) {
  auto options = std::make_shared<CertsOptions>();
  const Arguments verb =
      cli.add_verb("certs", "Manage the certificates of machines and people", true);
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
  const Arguments making = add("init",
                               "Create or update a certificate authority and the certificates of "
                               "the services and the operator",
                               init);
  making.option("--broker-settings", &options->settings,
                "Write a copy of this mosquitto.conf that requires credentials into the folder");
  making
      .option(
          "--passwords", &options->passwords,
          "Admit clients with a password, without or with TLS [unchanged; at first, not at all]")
      .one_of({"plain", "tls"});
  making.flag("--anonymous", &options->anonymous, "Admit clients without a password, as users");
  making.flag("--no-anonymous", &options->no_anonymous, "Undo --anonymous");
  making
      .option("--min-tls", &options->min_tls,
              "Oldest TLS version on port 8883 [unchanged; at first 1.3]")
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
  add("upgrade", "Convert the folder of an earlier release", upgrade);
  add("topics", "List the roles that may write and read each topic",
      [&cli](const CertsOptions&) { return topics(cli); });
}

}  // namespace hyps::cli
