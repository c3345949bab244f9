// hyps export and hyps apply: the models and cameras as one file.
#include <fmt/format.h>

#include <iostream>

#include "common/base/child_process.hpp"
#include "common/base/printable.hpp"
#include "common/base/text.hpp"
#include "services/cli/setup/changes.hpp"

namespace hyps::cli {
namespace {

struct ApplyOptions {
  std::string file;
  bool prune = false;
  bool dry_run = false;
};

Result<int> export_setup(const Cli& cli) {
  HYPS_TRY(const auto client, connect_client(cli, Milliseconds(5000)));
  HYPS_TRY(const auto records, fetch_records(*client));
  HYPS_TRY(const auto models, deployed_models(*client));
  fmt::print("{}", setup_text(models, records));
  return kOk;
}

// Afterwards, relative paths begin in the file's folder.
Result<std::string> read_setup_file(const std::string& file) {
  constexpr std::size_t kMaxSetupBytes = 1U << 20U;
  if (file == "-") {
    std::string bytes(kMaxSetupBytes, '\0');
    bytes.resize(static_cast<std::size_t>(std::cin.read(bytes.data(), std::ssize(bytes)).gcount()));
    return std::cin.eof() ? plain_text(bytes) : invalid("the input exceeds 1 MB");
  }
  HYPS_TRY(std::string text, read_text_file(file, kMaxSetupBytes));
  for (const char* name : {"HYPS_BROKER_CERTIFICATE", "HYPS_BROKER_PASSWORD_FILE"}) {
    const std::string path = environment(name);
    // NOLINTNEXTLINE(concurrency-mt-unsafe): there is no other thread yet.
    if (!path.empty()) ::setenv(name, std::filesystem::absolute(path).c_str(), 1);
  }
  std::error_code error;
  std::filesystem::current_path(std::filesystem::absolute(file).parent_path(), error);
  if (error) return Error{ErrorKind::io, "cannot enter the folder of " + file};
  return text;
}

Result<int> apply_setup(const Cli& cli, const ApplyOptions& options) {
  HYPS_TRY(const std::string text, read_setup_file(options.file));
  HYPS_TRY(const auto client, connect_client(cli, Milliseconds(5000)));
  HYPS_TRY(const auto records, fetch_records(*client));
  HYPS_TRY(const Setup setup,
           parse_setup(text, options.file == "-" ? "the input" : options.file, records));
  HYPS_TRY(auto changes, plan_changes(cli, *client, setup, records, options.prune));
  const auto is_skipped = [&](const Change& change) { return change.is_removal && !options.prune; };
  for (const Change& change : changes) {
    fmt::print("{} {}\n",
               is_skipped(change) ? "--prune would"
               : options.dry_run  ? "Would"
                                  : "Will",
               printable(change.summary));
  }
  std::erase_if(changes, is_skipped);
  if (changes.empty()) fmt::print("Nothing is changed\n");
  if (changes.empty() || options.dry_run) return kOk;
  (void)std::fflush(stdout);
  for (const Change& change : changes) {
    if (const Status status = change.make(); !status) {
      return status.error().about("stopped, because it cannot " + change.summary);
    }
  }
  fmt::print("Done; `hyps camera list` shows whether the cameras work\n");
  return kOk;
}

}  // namespace

void add_setup(Cli& cli) {
  cli.when_given(
      cli.add_verb("export",
                   "Print the models, cameras and accelerators as YAML, without passwords", false),
      [&cli] { return export_setup(cli); });
  auto options = std::make_shared<ApplyOptions>();
  const Arguments verb = cli.add_verb(
      "apply", "Change the models, cameras and accelerators to match a YAML file", false);
  verb.option("file", &options->file, "As `hyps export` prints it, or - for standard input")
      .required();
  verb.flag("--prune", &options->prune, "Remove whatever the file lacks");
  verb.flag("--dry-run", &options->dry_run, "Only check the file, and print the changes");
  cli.when_given(verb, [&cli, options] { return apply_setup(cli, *options); });
}

}  // namespace hyps::cli
