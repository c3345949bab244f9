// How well a device's profile predicts what it has not seen: layers of other shapes under other
// loads, and whole networks.
#include <algorithm>
#include <array>
#include <filesystem>
#include <map>

#include "common/model/zoo/zoo.hpp"
#include "common/plan/profile/measuring/fit_profile.hpp"
#include "common/plan/profile/measuring/sampler.hpp"
#include "common/plan/profile/measuring/scores.hpp"
#include "tests/bench/support/report.hpp"

namespace {

using namespace hyps;
using profile::Profile;
using profile::Sample;

constexpr std::string_view kTransposed = "convolution transposed";

// Wang (2020), with load, by the best regression.
struct Kind {
  std::string_view name;  // of ours, all that begin so
  double r2;              // 0 if the paper gives none.

  [[nodiscard]] bool covers(const Sample& sample) const {
    return sample.kind.starts_with(name) && (name == kTransposed || sample.kind != kTransposed);
  }
};
constexpr std::array<Kind, 9> kKinds{{{"convolution", 0.976},
                                      {kTransposed, 0},
                                      {"recurrent", 0},
                                      {"pooling", 0.996},
                                      {"fully connected", 0.966},
                                      {"batch norm", 0.998},
                                      {"activation", 0.899},
                                      {"softmax", 0.984},
                                      {"argmax", 0.978}}};

struct Setting {
  std::string samples = "build/bench/profile.csv";
  int probes = 800;
  int threads = 1;
  std::vector<std::string> networks{"alexnet",  "googlenet", "inception_v3",  "mobilenet_v2",
                                    "resnet18", "resnet50",  "squeezenet1_1", "vgg16",
                                    "crnn",     "unet"};
  bool layers = false;
};

// Of one number, however often it was looked at.
bench::Samples once(double value) { return {value}; }

Profile fitted(const std::string& device, const std::vector<Sample>& samples) {
  auto profile = profile::fit_profile(device, samples);
  if (!profile.ok()) bench::fail(profile.error().message);
  return std::move(*profile);
}

std::vector<Sample> without_load(std::vector<Sample> samples) {
  for (Sample& sample : samples) {
    std::fill(sample.features.begin() + profile::kLayerFeatures.size(), sample.features.end(), 0);
  }
  return samples;
}

bool is_unseen(const Sample& sample) { return sample.probe / 2 % 5 == 4; }

// Of each fifth probe and the one behind it, by a profile of the others.
std::map<std::string_view, double> r2_of_unseen(const std::vector<Sample>& samples) {
  std::vector<Sample> seen;
  std::vector<Sample> unseen;
  for (const Sample& sample : samples) (is_unseen(sample) ? unseen : seen).push_back(sample);
  const Profile profile = fitted("", seen);
  std::map<std::string_view, double> r2;
  for (const Kind& kind : kKinds) {
    std::vector<double> measured;
    std::vector<double> predicted;
    const auto& waiting = profile.kinds.at(profile::kWaiting).regression;
    for (const Sample& sample : unseen) {
      const auto fit = profile.kinds.find(sample.kind);
      if (!kind.covers(sample) || fit == profile.kinds.end()) continue;
      measured.push_back(sample.processor_s * sample.waiting);
      predicted.push_back(fit->second.regression(sample.features) *
                          std::max(1.0, waiting(sample.features)));
    }
    r2[kind.name] = measured.empty() ? 0 : profile::score_of(measured, predicted).r2;
  }
  return r2;
}

// What any prediction could reach, about: the same layers measured once more under the same load.
// Two measurements differ by twice the variance that one has about what is right.
std::map<std::string_view, double> best_r2(const std::vector<Sample>& samples,
                                           const profile::Device& device) {
  std::map<std::string_view, std::pair<std::vector<double>, std::vector<double>>> times;
  std::vector<Sample> again;
  std::size_t layer = 0;
  for (std::size_t i = 0; i < samples.size(); ++i, ++layer) {
    const Sample& sample = samples[i];
    if (!is_unseen(sample)) continue;
    if (i == 0 || samples[i - 1].probe != sample.probe) {
      auto measured = profile::measure_probe(sample.probe, device);
      if (!measured.ok()) bench::fail(measured.error().message);
      again = std::move(*measured);
      layer = 0;
    }
    for (const Kind& kind : kKinds) {
      if (!kind.covers(sample)) continue;
      times[kind.name].first.push_back(sample.processor_s * sample.waiting);
      times[kind.name].second.push_back(again.at(layer).processor_s * again.at(layer).waiting);
    }
  }
  std::map<std::string_view, double> r2;
  for (const auto& [kind, both] : times) {
    r2[kind] = (1 + profile::score_of(both.first, both.second).r2) / 2;
  }
  return r2;
}

std::vector<Sample> measure_again(const std::vector<Sample>& samples,
                                  const profile::Device& device) {
  std::vector<Sample> again;
  for (const Sample& sample : samples) {
    if (!again.empty() && again.back().probe == sample.probe) continue;
    const auto measured = profile::measure_probe(sample.probe, device);
    if (!measured.ok()) bench::fail(measured.error().message);
    again.insert(again.end(), measured->begin(), measured->end());
  }
  return again;
}

// Each round measures the probes and fits its own profile.
void compare_layers(const std::vector<Sample>& samples, const profile::Device& device, int rounds,
                    bench::Report& report) {
  std::map<std::string_view, bench::Samples> with;
  std::map<std::string_view, bench::Samples> without;
  for (int round = 0; round < rounds; ++round) {
    const auto measured = round == 0 ? samples : measure_again(samples, device);
    for (const auto& [kind, r2] : r2_of_unseen(measured)) with[kind].push_back(r2);
    for (const auto& [kind, r2] : r2_of_unseen(without_load(measured))) without[kind].push_back(r2);
  }
  const auto best = best_r2(samples, device);
  for (const Kind& kind : kKinds) {
    report.add(
        {.name = fmt::format("R² of {}, unseen shapes and loads", kind.name),
         .unit = "",
         .a = {"with load", with.at(kind.name)},
         .b = bench::Side{"without", without.at(kind.name)},
         .aim = kind.r2 > 0 ? std::optional(bench::median_at_least(kind.r2)) : std::nullopt});
    report.add({.name = fmt::format("R² of {}, by measuring again", kind.name),
                .unit = "",
                .a = {"estimate", once(best.at(kind.name))}});
  }
}

void compare_networks(const Profile& profile, const Setting& setting, const bench::Options& options,
                      bench::Report& report) {
  bench::Samples off;
  for (const std::string& name : setting.networks) {
    const auto graph = zoo::make(name, 7);
    if (!graph.ok()) bench::fail(graph.error().message);
    const auto layers = profile::layers_of(*graph);
    if (!layers.ok()) bench::fail(layers.error().message);
    double predicted = 0;
    for (const auto& layer : *layers) predicted += profile.processor_s(layer, profile.quiet);
    bench::Samples measured;
    std::map<std::string, std::pair<double, double>> by_kind;
    for (int round = 0; round < options.rounds; ++round) {
      const auto samples = profile::measure(*graph, {.threads = setting.threads});
      if (!samples.ok()) bench::fail(samples.error().message);
      double all = 0;
      for (std::size_t i = 0; i < samples->size(); ++i) {
        const Sample& sample = (*samples)[i];
        all += sample.processor_s;
        if (round > 0) continue;
        const double expected = profile.processor_s((*layers)[i], profile.quiet);
        by_kind[sample.kind].first += expected;
        by_kind[sample.kind].second += sample.processor_s;
        if (setting.layers) {
          fmt::print("{:>9.1f} {:>9.1f} us {:+5.0f} %  {} {} {:g}\n", expected * 1e6,
                     sample.processor_s * 1e6, (expected / sample.processor_s - 1) * 100,
                     sample.kind, sample.kernel,
                     fmt::join(sample.features.begin(), sample.features.begin() + 9, " "));
        }
      }
      measured.push_back(all * 1e3);
    }
    const double middle = bench::summary_of(measured).median;
    off.push_back(std::abs(predicted * 1e3 / middle - 1) * 100);
    nlohmann::json kinds;
    for (const auto& [kind, times] : by_kind) {
      kinds[kind] = fmt::format("{:.2f} of {:.2f} ms", times.first * 1e3, times.second * 1e3);
    }
    report.add({.name = name,
                .unit = "ms",
                .a = {"predicted", once(predicted * 1e3)},
                .b = bench::Side{"measured", measured},
                .more = std::move(kinds)});
  }
  double mean = 0;
  for (const double percent : off) mean += percent / static_cast<double>(off.size());
  report.add({.name = fmt::format("whole networks, mean error over {}", off.size()),
              .unit = "%",
              .a = {"predicted", once(mean)},
              .aim = bench::median_at_most(10)});
}

}  // namespace

int main(int argc, char** argv) {
  const Arguments arguments("How well a profile predicts what it has not seen");
  bench::Options options;
  options.rounds = 3;
  options.add_to(arguments);
  Setting setting;
  arguments.option("--samples", &setting.samples, "Measured into this file, or on from what it has")
      .show_default();
  arguments.option("--probes", &setting.probes, "Networks of a few layers to measure")
      .show_default();
  arguments.option("--threads", &setting.threads, "Of the engine").show_default();
  arguments.option("--networks", &setting.networks, "As hyps make-model names them [ten]")
      .separated_by(',');
  arguments.flag("--layers", &setting.layers, "Print each layer of them");
  if (const auto exit_code = arguments.parse(argc, argv)) return *exit_code;
  return bench::run([&] {
    const profile::Device device{.threads = setting.threads};
    const auto folder = std::filesystem::path(setting.samples).parent_path();
    if (!folder.empty()) std::filesystem::create_directories(folder);
    auto file = profile::SampleFile::open(setting.samples, profile::name_of(device));
    if (!file.ok()) bench::fail(file.error().message);
    while (file->next_probe() < static_cast<std::uint64_t>(setting.probes)) {
      const auto samples = profile::measure_probe(file->next_probe(), device);
      if (!samples.ok()) bench::fail(samples.error().message);
      if (const auto added = file->add(*samples); !added.ok()) bench::fail(added.error().message);
    }
    bench::Report report("profile", options);
    compare_layers(file->samples(), device, options.rounds, report);
    const Profile profile = fitted(profile::name_of(device), file->samples());
    fmt::print("{}", profile::to_table(profile));
    compare_networks(profile, setting, options, report);
    return report.finish();
  });
}
