// hyps backup: a copy of the hub's store, made while it runs.
#include <fmt/format.h>

#include <memory>

#include "common/api/replies/replies.hpp"
#include "services/cli/cli.hpp"
#include "services/cli/cluster/client_connection.hpp"

namespace hyps::cli {

namespace {

struct BackupOptions {
  std::string folder;
  int timeout_s = 600;
};

Result<int> run(const Cli& cli, const BackupOptions& options) {
  HYPS_TRY(const auto client, connect_client(cli, Milliseconds(5000)));
  HYPS_TRY(const auto reply, client->request(protocol::Backup{0, options.folder},
                                             Milliseconds(1000LL * options.timeout_s)));
  if (cli.json()) {
    fmt::print("{}\n", reply.dump(2));
    return kOk;
  }
  HYPS_TRY(const auto done, reply::read<reply::Confirmation>(reply));
  fmt::print(
      "written on the hub's machine: {}\n"
      "to start a hub from it:       hyps-hub --set data_folder={}\n",
      done.folder, done.folder);
  return kOk;
}

}  // namespace

void add_backup(Cli& cli) {
  auto options = std::make_shared<BackupOptions>();
  const Arguments verb =
      cli.add_verb("backup", "Back up the running hub's store on the hub's machine", true);
  verb.option("dir", &options->folder,
              "Name of the backup, as a path relative to the hub's backup_folder")
      .required();
  verb.option("--timeout", &options->timeout_s, "Seconds to wait until it is written")
      .between(1, 86'400)
      .show_default();
  cli.when_given(verb, [&cli, options] { return run(cli, *options); });
}

}  // namespace hyps::cli
