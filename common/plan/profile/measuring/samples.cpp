#include "common/plan/profile/measuring/samples.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <fstream>
#include <optional>
#include <sstream>

#include "common/base/file.hpp"

namespace hyps::profile {

namespace {

constexpr std::size_t kMostBytes = 64U << 20U;

std::string head_of(const std::string& device) {
  return fmt::format("# {}\nprobe,kind,kernel,{},{},processor_seconds,waiting\n", device,
                     fmt::join(kLayerFeatures, ","), fmt::join(kLoadFeatures, ","));
}

std::string line_of(const Sample& sample) {
  return fmt::format("{},{},{},{},{:.9f},{:.6f}\n", sample.probe, sample.kind, sample.kernel,
                     fmt::join(sample.features, ","), sample.processor_s, sample.waiting);
}

// nullopt: cut short.
std::optional<Sample> sample_in(const std::string& line) {
  std::istringstream cells(line);
  Sample sample;
  std::string cell;
  const auto number = [&](double& value) {
    if (!std::getline(cells, cell, ',')) return false;
    std::istringstream text(cell);
    return static_cast<bool>(text >> value);
  };
  double probe = 0;
  if (!number(probe) || !std::getline(cells, sample.kind, ',') ||
      !std::getline(cells, sample.kernel, ',')) {
    return std::nullopt;
  }
  sample.probe = static_cast<std::uint64_t>(probe);
  for (double& feature : sample.features) {
    if (!number(feature)) return std::nullopt;
  }
  if (!number(sample.processor_s) || !number(sample.waiting)) return std::nullopt;
  return sample;
}

}  // namespace

Result<SampleFile> SampleFile::open(std::filesystem::path path, std::string device) {
  SampleFile file;
  file.path_ = std::move(path);
  const std::string head = head_of(device);
  std::string kept = head;
  std::error_code unknown;
  if (std::filesystem::exists(file.path_, unknown)) {
    HYPS_TRY(const Blob bytes, read_file(file.path_, kMostBytes));
    const std::string text(bytes.text());
    if (!text.starts_with(head)) {
      return invalid(
          fmt::format("{} was not measured on this device in its current configuration ({}): move "
                      "it away to start over",
                      file.path_.string(), device));
    }
    std::istringstream lines(text.substr(head.size()));
    for (std::string line; std::getline(lines, line);) {
      auto sample = sample_in(line);
      if (sample) file.samples_.push_back(std::move(*sample));
    }
  }
  // The last probe may have been cut short: it is measured again.
  if (!file.samples_.empty()) file.next_probe_ = file.samples_.back().probe;
  std::erase_if(file.samples_, [&](const Sample& s) { return s.probe >= file.next_probe_; });
  for (const Sample& sample : file.samples_) kept += line_of(sample);
  HYPS_CHECK(write_file(file.path_, kept));
  return file;
}

Status SampleFile::add(const std::vector<Sample>& samples) {
  std::string lines;
  for (const Sample& sample : samples) lines += line_of(sample);
  std::ofstream file(path_, std::ios::app);
  file << lines << std::flush;
  if (!file) {
    return Error{ErrorKind::io, "cannot write " + path_.string() + ": is its disk full?"};
  }
  samples_.insert(samples_.end(), samples.begin(), samples.end());
  ++next_probe_;
  return {};
}

}  // namespace hyps::profile
