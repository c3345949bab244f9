#include "services/cli/models/networks.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/algorithm/string/trim.hpp>
#include <charconv>
#include <cstdio>
#include <sstream>

#include "common/base/cache_folder.hpp"
#include "common/base/child_process.hpp"
#include "common/base/file.hpp"
#include "common/base/units.hpp"

namespace hyps::cli {

namespace {

namespace fs = std::filesystem;

constexpr std::size_t kMaxListBytes = 1U << 20U;

// HYPS_MODELS; else beside an installed program, or in the source folder of one that was built.
Result<fs::path> folder() {
  std::error_code unknown;
  const fs::path programs = fs::read_symlink("/proc/self/exe", unknown).parent_path();
  const std::array<fs::path, 3> places{environment("HYPS_MODELS", ""),
                                       programs / "../share/hyps/models",
                                       programs / "../../../models"};
  for (const fs::path& place : places) {
    if (!place.empty() && fs::exists(place / "networks.txt", unknown)) {
      return fs::weakly_canonical(place, unknown);
    }
  }
  return Error{ErrorKind::not_found,
               "the list of pretrained models is missing; set HYPS_MODELS to its folder"};
}

Result<std::vector<std::string>> lines_of(const fs::path& file) {
  HYPS_TRY(const Blob text, read_file(file, kMaxListBytes));
  std::vector<std::string> lines;
  std::istringstream stream{std::string(text.text())};
  for (std::string line; std::getline(stream, line);) {
    if (!line.empty() && line[0] != '#') lines.push_back(line);
  }
  return lines;
}

// "sha256:<hex>:<bytes>", of the .onnx.
void add_source(const std::string& line, std::vector<Network>& networks) {
  std::istringstream words(line);
  std::string name;
  std::string file;
  std::string check;
  words >> name >> file >> check;
  const auto network = std::find_if(networks.begin(), networks.end(),
                                    [&](const Network& each) { return each.name == name; });
  const std::size_t last = check.rfind(':');
  if (network == networks.end() || !file.ends_with(".onnx") || last == std::string::npos) return;
  network->sha256 = check.substr(check.find(':') + 1, last - check.find(':') - 1);
  std::from_chars(check.data() + last + 1, check.data() + check.size(), network->bytes);
}

}  // namespace

Result<std::vector<Network>> networks() {
  HYPS_TRY(const fs::path models, folder());
  HYPS_TRY(const auto descriptions, lines_of(models / "networks.txt"));
  HYPS_TRY(const auto sources, lines_of(models / "sources.txt"));
  std::vector<Network> all;
  for (const std::string& line : descriptions) {
    const std::size_t first = line.find('|');
    const std::size_t second = line.find('|', first + 1);
    if (second == std::string::npos) continue;
    all.push_back({.name = boost::trim_copy(line.substr(0, first)),
                   .licence = boost::trim_copy(line.substr(first + 1, second - first - 1)),
                   .what = boost::trim_copy(line.substr(second + 1))});
  }
  for (const std::string& line : sources) add_source(line, all);
  return all;
}

Result<fs::path> coco_labels_file() {
  HYPS_TRY(const fs::path models, folder());
  return models / "yolox-nano.labels.txt";
}

Result<fs::path> fetched(const Network& network) {
  HYPS_TRY(const fs::path models, folder());
  const fs::path target = cache_folder("models");
  const fs::path file = target / (network.name + ".onnx");
  if (!fs::exists(file)) {
    fmt::print(stderr, "fetching {}, {}, {}\n", network.name, format_bytes(network.bytes),
               network.licence);
  }
  // What is there and right is not fetched again.
  const Descriptor ignored = Descriptor::in_memory();
  HYPS_TRY(auto script, ChildProcess::start({{models / "fetch.sh", network.name, target},
                                             {0, ignored.number(), 2}}));
  if (const auto exit = script.wait(); exit && exit->code == 0) return file;
  return Error{ErrorKind::io, network.name + " could not be fetched; the lines above say why"};
}

}  // namespace hyps::cli
