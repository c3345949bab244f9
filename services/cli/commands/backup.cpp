// hyps backup: a copy of the hub's store, made while it runs.
#include <fmt/format.h>

#include <memory>

#include "common/api/replies/replies.hpp"
#include "common/base/printable.hpp"
#include "common/base/shell_word.hpp"
#include "services/cli/cli.hpp"
#include "services/cli/cluster/backup_download.hpp"
#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/output/indented.hpp"

namespace hyps::cli {

namespace {

struct BackupOptions {
  std::string folder;
  int timeout_s = 600;
};

Result<int> run(const Cli& cli, const BackupOptions& options) {
  if (options.folder.empty()) return invalid("name a folder for the backup");
  const bool is_path = options.folder.starts_with('/') || options.folder.starts_with('.');
  HYPS_TRY(const auto client, connect_client(cli, Milliseconds(5000)));
  HYPS_TRY(const auto reply, client->request(protocol::Backup{0, is_path ? "" : options.folder},
                                             Milliseconds(1000LL * options.timeout_s)));
  const bool is_here = reply.contains("files");
  std::string folder;
  if (is_here) {
    HYPS_TRY(folder, download_backup(*client, reply, options.folder));
  } else {
    HYPS_TRY(const auto written, reply::read<reply::Confirmation>(reply));
    folder = written.folder;
  }
  if (cli.json()) {
    const nlohmann::json done{{"backup", options.folder}, {"folder", folder}, {"on_hub", !is_here}};
    fmt::print("{}\n", indented(done));
    return kOk;
  }
  fmt::print("{:<30}{}\nto start a hub from it:       hyps-hub --set data_folder={}\n",
             is_here ? "saved on this machine:" : "written on the hub's machine:",
             printable(folder), shell_word(folder));
  return kOk;
}

}  // namespace

void add_backup(Cli& cli) {
  auto options = std::make_shared<BackupOptions>();
  const Arguments verb = cli.add_verb("backup", "Back up the running hub's store", true);
  verb.option("dir", &options->folder,
              "New folder on this machine. If the hub has a backup_folder, a name that does not "
              "begin with / or . is a folder in there")
      .required();
  verb.option("--timeout", &options->timeout_s, "Seconds to wait until the hub has prepared it")
      .between(1, 86'400)
      .show_default();
  cli.when_given(verb, [&cli, options] { return run(cli, *options); });
}

}  // namespace hyps::cli
