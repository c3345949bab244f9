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
double best_r2(const Kind& kind, const std::vector<Sample>& first,
               const std::vector<Sample>& second) {
  const auto times = [&](const std::vector<Sample>& samples) {
    std::vector<double> seconds;
    for (const Sample& sample : samples) {
      if (is_unseen(sample) && kind.covers(sample)) {
        seconds.push_back(sample.processor_s * sample.waiting);
      }
    }
    return seconds;
  };
  const auto measured = times(first);
  return measured.empty() ? 0 : (1 + profile::score_of(measured, times(second)).r2) / 2;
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

struct NetworkTime {
  double predicted_ms = 0;
  double measured_ms = 0;
  nlohmann::json by_kind;
};

NetworkTime time_network(const std::string& name, const Profile& profile, const Setting& setting) {
  const auto graph = zoo::make(name, 7);
  if (!graph.ok()) bench::fail(graph.error().message);
  const auto layers = profile::layers_of(*graph);
  if (!layers.ok()) bench::fail(layers.error().message);
  const auto samples = profile::measure(*graph, {.threads = setting.threads});
  if (!samples.ok()) bench::fail(samples.error().message);
  std::map<std::string, std::pair<double, double>> by_kind;
  for (std::size_t i = 0; i < samples->size(); ++i) {
    const Sample& sample = (*samples)[i];
    const double expected = profile.processor_s((*layers)[i], profile.quiet);
    by_kind[sample.kind].first += expected * 1e3;
    by_kind[sample.kind].second += sample.processor_s * 1e3;
    if (setting.layers) {
      fmt::print("{:>9.1f} {:>9.1f} us {:+5.0f} %  {} {} {:g}\n", expected * 1e6,
                 sample.processor_s * 1e6, (expected / sample.processor_s - 1) * 100, sample.kind,
                 sample.kernel,
                 fmt::join(sample.features.begin(), sample.features.begin() + 9, " "));
    }
  }
  NetworkTime time;
  for (const auto& [kind, ms] : by_kind) {
    time.predicted_ms += ms.first;
    time.measured_ms += ms.second;
    time.by_kind[kind] = fmt::format("{:.2f} of {:.2f} ms", ms.first, ms.second);
  }
  return time;
}

// The networks run directly after the probes that predict them, because a shared host's speed
// changes within minutes.
struct Round {
  std::vector<Sample> probes;
  std::map<std::string, NetworkTime> networks;
};

void compare_layers(const std::vector<Round>& rounds, bench::Report& report) {
  std::map<std::string_view, bench::Samples> with;
  std::map<std::string_view, bench::Samples> without;
  for (const Round& round : rounds) {
    for (const auto& [kind, r2] : r2_of_unseen(round.probes)) with[kind].push_back(r2);
    for (const auto& [kind, r2] : r2_of_unseen(without_load(round.probes))) {
      without[kind].push_back(r2);
    }
  }
  for (const Kind& kind : kKinds) {
    report.add(
        {.name = fmt::format("R² of {}, unseen shapes and loads", kind.name),
         .unit = "",
         .a = {"with load", with.at(kind.name)},
         .b = bench::Side{"without", without.at(kind.name)},
         .aim = kind.r2 > 0 ? std::optional(bench::median_at_least(kind.r2)) : std::nullopt});
    bench::Samples best;
    for (std::size_t i = 0; i < rounds.size(); ++i) {
      for (std::size_t j = 0; j < i; ++j) {
        best.push_back(best_r2(kind, rounds[j].probes, rounds[i].probes));
      }
    }
    if (best.empty()) continue;
    report.add({.name = fmt::format("R² of {}, by measuring again", kind.name),
                .unit = "",
                .a = {"estimate", best}});
  }
}

void compare_networks(const std::vector<Round>& rounds, const std::vector<std::string>& names,
                      bench::Report& report) {
  bench::Samples mean_error(rounds.size());
  for (const std::string& name : names) {
    bench::Samples predicted;
    bench::Samples measured;
    for (std::size_t i = 0; i < rounds.size(); ++i) {
      const NetworkTime& time = rounds[i].networks.at(name);
      predicted.push_back(time.predicted_ms);
      measured.push_back(time.measured_ms);
      mean_error[i] += std::abs(time.predicted_ms / time.measured_ms - 1) * 100 /
                       static_cast<double>(names.size());
    }
    report.add({.name = name,
                .unit = "ms",
                .a = {"predicted", predicted},
                .b = bench::Side{"measured", measured},
                .more = rounds.at(0).networks.at(name).by_kind});
  }
  report.add({.name = fmt::format("whole networks, mean error over {}", names.size()),
              .unit = "%",
              .a = {"predicted", mean_error},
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
    std::vector<Round> rounds;
    for (int i = 0; i < options.rounds; ++i) {
      Round& round = rounds.emplace_back();
      round.probes = i == 0 ? file->samples() : measure_again(file->samples(), device);
      const Profile profile = fitted(profile::name_of(device), round.probes);
      if (i == 0) fmt::print("{}", profile::to_table(profile));
      for (const std::string& name : setting.networks) {
        round.networks[name] = time_network(name, profile, setting);
      }
    }
    compare_layers(rounds, report);
    compare_networks(rounds, setting.networks, report);
    return report.finish();
  });
}
