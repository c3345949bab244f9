// VGG16 (553 MB of weights) on one worker process in less and less memory: latency of an image, and
// the peak of what was resident, with its weights as they are and rounded to halves, by turns. Each
// worker lives in a control group (v1) of exactly that much, swap included, from its first
// instruction on.
#include "common/model/cnn/npy.hpp"
#include "tests/bench/support/cluster.hpp"
#include "tests/bench/support/inputs.hpp"
#include "tests/chaos/scenarios/control_group.hpp"
#include "tests/support/cluster.hpp"

namespace hyps {
namespace {

constexpr int kDeploy_ms = 900'000;

std::string mebibytes(int count) { return std::to_string(std::int64_t{count} << 20U); }

double peak_mb(pid_t pid) {
  std::ifstream status("/proc/" + std::to_string(pid) + "/status");
  for (std::string line; std::getline(status, line);) {
    if (line.starts_with("VmHWM:")) return std::stod(line.substr(6)) / 1024;
  }
  bench::fail("the worker is gone");
}

// The cluster's other processes have all the memory they want.
class SmallWorker {
 public:
  SmallWorker(int limit_mb, int threads, const std::filesystem::path& model, std::string weights)
      : weights_(std::move(weights)), group_("memory", "-" + weights_) {
    if (!group_.is_usable()) throw bench::CannotRunHere("no control groups (v1, memory) here");
    if (!group_.set("memory.limit_in_bytes", mebibytes(limit_mb))) bench::fail("no memory limit");
    (void)group_.set("memory.memsw.limit_in_bytes", mebibytes(limit_mb));  // absent without swap
    cluster_.add_worker({"w1", "0", "safe", threads});
    cluster_.run_under(
        "w1",
        {"sh", "-c", "echo $$ > " + group_.members_file().string() + " && exec \"$@\"", "sh"});
    cluster_.start_all();
    const auto deployed = cluster_.hyps(
        {"deploy", model.string(), "--name", "vgg16", "--weights", weights_, "--timeout", "800"},
        kDeploy_ms);
    if (deployed.code != 0) bench::fail("deploy: " + deployed.errors);
    client_ = std::make_unique<bench::Client>(cluster_.port());
  }
  void ask(const Blob& input) { (void)client_->ask("vgg16", input); }
  [[nodiscard]] const std::string& weights() const { return weights_; }
  double resident_mb() { return peak_mb(cluster_.pid("w1")); }

 private:
  const std::string weights_;
  test::ControlGroup group_;
  test::Cluster cluster_;
  std::unique_ptr<bench::Client> client_;
};

void measure_in(int limit_mb, int threads, const std::filesystem::path& model, const Blob& input,
                int rounds, bench::Report& report) {
  SmallWorker half(limit_mb, threads, model, "half");
  SmallWorker full(limit_mb, threads, model, "full");
  const auto ms = bench::alternate(rounds, {[&] { half.ask(input); }, [&] { full.ask(input); }});
  const double budget_mb = limit_mb * 0.75;
  report.add({.name = fmt::format("vgg16 in {} MB", limit_mb),
              .unit = "ms",
              .a = {"half weights", ms[0]},
              .b = bench::Side{"full weights", ms[1]},
              .more = {{"limit_mb", limit_mb}, {"budget_mb", budget_mb}}});
  for (SmallWorker* worker : {&half, &full}) {
    report.add(
        {.name = fmt::format("peak resident set in {} MB, {} weights", limit_mb, worker->weights()),
         .unit = "MB",
         .a = {"one worker", {worker->resident_mb()}},
         .aim = bench::max_at_most(budget_mb + 16)});
  }
}

int measure(const bench::Options& options, const std::vector<int>& limits_mb, int threads) {
  const TemporaryFolder folder("hyps-bench-model");
  const auto model = bench::save_model(bench::zoo_model("vgg16"), folder.path());
  const Blob input = Blob::of(cnn::to_npy(bench::random_input({1, 3, 224, 224})));
  bench::Report report("memory", options);
  for (const int limit_mb : limits_mb) {
    measure_in(limit_mb, threads, model, input, options.rounds, report);
  }
  return report.finish();
}

}  // namespace
}  // namespace hyps

int main(int argc, char** argv) {
  const hyps::Arguments arguments("VGG16 on one worker, memory against latency");
  hyps::bench::Options options;
  options.rounds = 5;
  options.add_to(arguments);
  std::vector<int> limits{48, 64, 128, 256, 512, 1024};
  int threads = 0;
  arguments.option("--limits", &limits, "Of the worker's control group, in MB")
      .separated_by(',')
      .show_default();
  arguments.option("--threads", &threads, "Of the worker; 0: all").show_default();
  if (const auto exit_code = arguments.parse(argc, argv)) return *exit_code;
  return hyps::bench::run([&] { return hyps::measure(options, limits, threads); });
}
