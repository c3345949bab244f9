// An installed hyps: settings in /etc/hyps, services that systemd runs, or, where there is none,
// this process. docs/install.md tells what is where.
#pragma once

#include <filesystem>
#include <functional>
#include <string>
#include <vector>

#include "common/api/replies/replies.hpp"
#include "common/base/result.hpp"
#include "services/cli/cli.hpp"
#include "services/cli/install/settings.hpp"

namespace hyps::cli {

// Errors: io without root; not_found where hyps is not installed as a package.
Status check_installed();

// What the worker of this machine is called: `given`, if that is a name, else one of its own.
Result<std::string> own_worker_name(const std::string& given);
// Where the broker of this machine listens, or would.
Result<int> own_broker_port();
std::string own_broker_address();
std::optional<int> own_page_port();  // nullopt: it serves none
// Does systemd run, or start with the machine, this service ("hub")?
bool runs_here(const std::string& service);
// Are these settings in the service's file?
bool has_settings(const std::string& service, const Settings& settings);

// Has the broker of this machine ask for certificates, and makes those of its services and of
// `worker`, unless they are there. From here on this process is the operator.
// An empty `min_tls` keeps the present version.
Status secure_broker(const std::string& worker, const std::string& min_tls = {});
bool is_broker_secured();
Status reload_broker(bool restarts = false);
// Whether the broker's own settings refuse clients without a password.
bool broker_needs_password();
// The setting for a service called `name`, if its certificate is on this machine.
void add_certificate(const std::string& name, Settings& settings);
// Takes over a folder of `hyps certs issue` into `parent`; returns whose it is.
Result<std::string> install_identity(const std::filesystem::path& folder,
                                     const std::filesystem::path& parent);

// HYPS_BROKER_USERNAME and HYPS_BROKER_PASSWORD, if they are said.
void add_password(Settings& settings);
// Of the reply to the query "workers".
bool is_online(const std::vector<reply::Worker>& workers, const std::string& name);

struct Service {
  std::string name;  // "worker": hyps-worker.service, /etc/hyps/worker.yaml
  Settings settings;
  Settings defaults;  // where the file says nothing yet
};
// The service reads them at its next start.
Status write_settings(const Service& service);
// Writes their settings, starts them, for the next start of the machine too, and waits until the
// cluster of the broker cli.broker has `worker`; prints `welcome`. Without systemd it returns only
// when this process is told to stop. Twice is as good as once. The text that `wait_first` returns
// is printed after `welcome`.
Result<int> run_services(Cli& cli, const std::vector<Service>& services, const std::string& worker,
                         const std::string& welcome,
                         const std::function<Result<std::string>()>& wait_first = {});
// All of them, now and after a restart of the machine. Settings and data stay.
Status stop_services();
Status stop_service(const std::string& service);

}  // namespace hyps::cli
