// hyps profile: how long this device takes for each kind of layer, for the planner.
#include <fmt/format.h>

#include <memory>

#include "common/base/cache_folder.hpp"
#include "common/base/file.hpp"
#include "common/base/ids.hpp"
#include "common/cluster/runtime/process.hpp"
#include "common/cluster/service/options.hpp"
#include "common/plan/profile/measuring/fit_profile.hpp"
#include "common/plan/profile/measuring/sampler.hpp"
#include "services/cli/cli.hpp"
#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/output/output_files.hpp"
#include "services/cli/output/progress.hpp"

namespace hyps::cli {

namespace {

namespace fs = std::filesystem;

constexpr const char* kNobody = "local";

struct ProfileOptions {
  std::string worker = kNobody;
  std::string folder;
  int probes = 600;
  int threads = 0;
  std::string engine = "auto";
};

// Errors: overloaded, where it was stopped.
Status measure_all(profile::SampleFile& file, const profile::Device& device, int probes) {
  const auto all = static_cast<std::uint64_t>(probes);
  Progress progress("measuring");
  while (file.next_probe() < all) {
    progress.show(file.next_probe(), all);
    if (runtime::stop_requested().load()) {
      return Error{ErrorKind::overloaded,
                   fmt::format("stopped after {} of {} networks; run the same command to resume",
                               file.next_probe(), all)};
    }
    HYPS_TRY(const auto samples, profile::measure_probe(file.next_probe(), device));
    HYPS_CHECK(file.add(samples));
  }
  return {};
}

// Whose profile it is, the cluster knows; of no worker nobody else has to.
std::unique_ptr<Client> cluster_for(const Cli& cli, const ProfileOptions& options) {
  if (options.worker == kNobody) return nullptr;
  auto client = connect_client(cli, Milliseconds(2000));
  return client.ok() ? std::move(*client) : nullptr;
}

// What was measured before may be on another disk.
Status fetch_samples(Client& client, const std::string& worker, const fs::path& file) {
  std::error_code ignored;
  if (fs::exists(file, ignored)) return {};
  const auto samples = client.query("samples", worker);
  if (!samples || !samples->is_string()) return {};  // there are none
  return write_file(file, samples->get_ref<const std::string&>());
}

Result<std::string> keep_in_cluster(const Cli& cli, const ProfileOptions& options,
                                    const std::string& profile, const fs::path& samples) {
  const auto client = cluster_for(cli, options);
  if (client == nullptr)
    return std::string("; it was not uploaded because no cluster is reachable");
  HYPS_TRY(const Blob text, read_file(samples, profile::kMostProfileBytes));
  const auto kept = client->request(
      protocol::KeepProfile{0, WorkerId(options.worker), profile, std::string(text.text())});
  if (!kept) return "; the upload to the cluster failed: " + kept.error().message;
  return fmt::format(" and in the cluster, which uses it to plan for {}", options.worker);
}

Result<int> run(const Cli& cli, const ProfileOptions& options) {
  runtime::install_signal_handlers();
  const profile::Device device{options.threads, engine::kernels_named(options.engine)};
  const std::string name = profile::name_of(device);
  const fs::path folder =
      options.folder.empty() ? cache_folder("profiles") : fs::path(options.folder);
  std::error_code exists;
  fs::create_directories(folder, exists);
  const fs::path samples = folder / (options.worker + ".csv");
  const fs::path kept = folder / (options.worker + ".json");
  if (!options.folder.empty()) {
    HYPS_CHECK(check_derived_output(kept, [](std::string_view text) {
      return text.size() <= profile::kMostProfileBytes &&
             profile::profile_from_json(std::string(text)).ok();
    }));
  }
  if (const auto client = cluster_for(cli, options)) {
    HYPS_CHECK(fetch_samples(*client, options.worker, samples));
  }
  HYPS_TRY(auto file, profile::SampleFile::open(samples, name));
  HYPS_CHECK(measure_all(file, device, options.probes));
  HYPS_TRY(const auto fitted, [&] {
    Progress progress("fitting");
    progress.note("comparing regressions");
    return profile::fit_profile(name, file.samples());
  }());
  const std::string text = profile::to_json(fitted);
  HYPS_CHECK(write_file(kept, text));
  fmt::print("{}", cli.json() ? text + "\n" : profile::to_table(fitted));
  std::string also;
  if (options.worker != kNobody) {
    HYPS_TRY(also, keep_in_cluster(cli, options, text, samples));
  }
  if (!cli.json()) fmt::print("\nkept in {}{}\n", kept.string(), also);
  return kOk;
}

}  // namespace

void add_profile(Cli& cli) {
  auto options = std::make_shared<ProfileOptions>();
  const Arguments verb =
      cli.add_verb("profile", "Profile this device's layer times for the planner", true);
  verb.option("--worker", &options->worker,
              "The worker on this device; the profile is uploaded to its cluster")
      .check([](const std::string& name) {
        return is_valid_name(name) ? std::string() : "'" + name + "' is not a valid worker name";
      })
      .show_default();
  verb.option("--probes", &options->probes,
              "Number of microbenchmarks, including those of earlier runs")
      .between(1, 100'000)
      .show_default();
  verb.option("--dir", &options->folder,
              "Folder for WORKER.csv (samples) and WORKER.json [hyps/profiles in the user's cache "
              "folder, where a manager of the same user looks]");
  verb.option("--threads", &options->threads,
              "The worker's number of threads; 0 uses the whole CPU quota")
      .between(0, 256);
  verb.option("--engine", &options->engine, "The worker's convolution library")
      .one_of(engine::kernel_names())
      .show_default();
  cli.when_given(verb, [&cli, options] { return run(cli, *options); });
}

}  // namespace hyps::cli
