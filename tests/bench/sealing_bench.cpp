// VGG16 through clusters of this machine whose services seal what they say
// (common/cluster/security), whose services have certificates only, and whose broker takes
// everybody, by turns.
#include "common/model/cnn/npy.hpp"
#include "tests/bench/support/cluster.hpp"
#include "tests/bench/support/inputs.hpp"
#include "tests/support/secured.hpp"

namespace {

using namespace hyps;

// Four V-partitions on two workers: three feature maps of up to 1.6 MB go through hub and broker.
class Subject {
 public:
  Subject(test::Certified& certified, const std::string& sealing, const std::filesystem::path& file)
      : cluster_(test::workers(2, "700M")) {
    if (!sealing.empty()) test::secure(cluster_, certified, sealing);
    cluster_.start_all();
    const auto deployed = cluster_.hyps({"deploy", file.string(), "--name", "vgg16", "--cut-after",
                                         "pool2,pool4", "--slices", "fc6=4"},
                                        180'000);
    if (deployed.code != 0) bench::fail(deployed.errors + cluster_.log("hub"));
    client_ = std::make_unique<bench::Client>(cluster_.port());
  }
  void ask(const Blob& input) { (void)client_->ask("vgg16", input); }

 private:
  test::Cluster cluster_;
  std::unique_ptr<bench::Client> client_;
};

int measure(const bench::Options& options) {
  const TemporaryFolder folder("hyps-bench-model");
  const auto file = bench::save_model(bench::zoo_model("vgg16"), folder.path());
  test::Certified certified;
  Subject sealed(certified, "required", file);
  Subject certificates(certified, "off", file);
  Subject open(certified, "", file);
  const Blob input = Blob::of(cnn::to_npy(bench::random_input({1, 3, 224, 224})));
  const auto ms = bench::alternate(
      options.rounds,
      {[&] { sealed.ask(input); }, [&] { certificates.ask(input); }, [&] { open.ask(input); }});
  bench::Report report("sealing", options);
  report.add({.name = "vgg16, what sealing adds to certificates",
              .unit = "ms",
              .a = {"sealed", ms[0]},
              .b = bench::Side{"certificates only", ms[1]},
              .aim = bench::ratio_at_most(1.10)});
  report.add({.name = "vgg16, what certificates and sealing add",
              .unit = "ms",
              .a = {"sealed", ms[0]},
              .b = bench::Side{"a broker that takes everybody", ms[2]},
              .aim = bench::ratio_at_most(1.10)});
  return report.finish();
}

}  // namespace

int main(int argc, char** argv) {
  const Arguments arguments("VGG16 through a cluster that seals, and through others");
  bench::Options options;
  options.add_to(arguments);
  if (const auto exit_code = arguments.parse(argc, argv)) return *exit_code;
  return bench::run([&] { return measure(options); });
}
