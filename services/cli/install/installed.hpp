// An installed hyps: settings in /etc/hyps, services that systemd runs, or, where there is none,
// this process. docs/install.md tells what is where.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "common/api/replies/replies.hpp"
#include "common/base/result.hpp"
#include "services/cli/cli.hpp"
#include "services/cli/local/settings.hpp"

namespace hyps::cli {

inline constexpr const char* kSettings = "/etc/hyps";
inline constexpr const char* kBrokerSettings = "/etc/hyps/mosquitto.conf";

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
bool is_active(const std::string& service);
// A value in the service's file. It is empty if the key is missing.
std::string setting_of(const std::string& service, const std::string& key);
int number_of(const std::string& service, const std::string& key, int otherwise);

// Of the reply to the query "workers".
bool is_online(const std::vector<reply::Worker>& workers, const std::string& name);

struct Service {
  std::string name;  // "worker": hyps-worker.service, /etc/hyps/worker.yaml
  Settings settings;
  Settings defaults;  // where the file says nothing yet
};
// The service reads them at its next start.
Status write_settings(const Service& service);

struct Startup {
  std::vector<Service> services;
  std::string worker;
  bool restarts = false;  // They also restart if their settings change.
  std::function<Status()> wait_first = [] { return Status(); };
  std::function<std::string()> welcome = {};
};
// Writes the services' settings, and starts them now and with the machine. Once the cluster of
// cli.broker has the worker, it prints the welcome. It is idempotent. Without systemd, it returns
// only when this process is told to stop.
Result<int> run_services(Cli& cli, const Startup& startup);
// The service exits when no token is valid, so each new token starts it, if this is a hub's
// machine.
Status start_join_service();
// All of them, now and after a restart of the machine. Settings and data stay.
Status stop_services();
Status stop_service(const std::string& service);

}  // namespace hyps::cli
