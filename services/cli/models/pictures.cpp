#include "services/cli/models/pictures.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <iterator>

#include "common/base/file.hpp"
#include "common/base/random.hpp"
#include "common/base/text.hpp"
#include "common/vision/image/image.hpp"
#include "common/vision/image/payload.hpp"

namespace hyps::cli {

namespace {

namespace fs = std::filesystem;

constexpr std::size_t kMaxBytes = 16U << 20U;
constexpr const char* kStandardInput = "-";
constexpr const char* kFramePrefix = "stdin#";

bool is_meant(const fs::path& file) {
  const std::string ending = lower_case(file.extension().string());
  if (ending == ".npy" || ending == ".npz" || ending == ".pb") return true;
  std::array<char, 256> head{};
  std::ifstream(file).read(head.data(), head.size());
  return image::looks_like_image(Blob::copy_of(std::string_view(head.data(), head.size())));
}

Result<std::vector<std::string>> pictures_in(const fs::path& folder) {
  std::vector<std::string> pictures;
  std::size_t others = 0;
  std::error_code error;
  for (const auto& entry : fs::directory_iterator(folder, error)) {
    std::error_code unknown;
    if (!entry.is_regular_file(unknown)) continue;
    if (is_meant(entry.path())) {
      pictures.push_back(entry.path().string());
    } else {
      ++others;
    }
  }
  if (error) return Error{ErrorKind::io, folder.string() + ": " + error.message()};
  if (pictures.empty()) {
    return Error{ErrorKind::not_found, folder.string() + ": the folder contains no images"};
  }
  if (others > 0) {
    fmt::print(stderr, "{}: {} file{} not in an image format and skipped\n", folder.string(),
               others, others == 1 ? " is" : "s are");
  }
  std::sort(pictures.begin(), pictures.end());
  return pictures;
}

Result<std::vector<Blob>> read_frames() {
  std::string bytes;
  std::array<char, 64U << 10U> part{};
  while (std::cin.read(part.data(), part.size()) || std::cin.gcount() > 0) {
    bytes.append(part.data(), static_cast<std::size_t>(std::cin.gcount()));
    if (bytes.size() > kMaxBytes) {
      return invalid(fmt::format("standard input has more than {} bytes", kMaxBytes));
    }
  }
  return image::split_jpegs(image::without_base64(Blob::of(std::move(bytes))));
}

// Standard input can be read only once.
const Result<std::vector<Blob>>& standard_input() {
  static const auto frames = read_frames();
  return frames;
}

std::string frame_name(std::size_t index, std::size_t count) {
  return count == 1 ? kStandardInput : kFramePrefix + std::to_string(index + 1);
}

}  // namespace

Result<std::vector<std::string>> pictures_of(const std::vector<std::string>& paths) {
  std::vector<std::string> all;
  for (const std::string& path : paths) {
    std::error_code unknown;
    if (fs::is_directory(path, unknown)) {
      HYPS_TRY(const auto pictures, pictures_in(path));
      all.insert(all.end(), pictures.begin(), pictures.end());
    } else if (path == kStandardInput) {
      const std::size_t count = standard_input() ? standard_input()->size() : 1;
      for (std::size_t i = 0; i < count; ++i) all.push_back(frame_name(i, count));
    } else if (fs::exists(path, unknown)) {
      all.push_back(path);
    } else {
      return Error{ErrorKind::not_found, "there is no file '" + path + "'"};
    }
  }
  return all;
}

Result<Blob> read_picture(const std::string& path) {
  if (path == kStandardInput || (path.starts_with(kFramePrefix) && !fs::exists(path))) {
    const auto& frames = standard_input();
    if (!frames) return frames.error();
    for (std::size_t i = 0; i < frames->size(); ++i) {
      if (path == frame_name(i, frames->size())) return (*frames)[i];
    }
    return invalid("standard input holds several images; send one");
  }
  HYPS_TRY(const Blob file, read_file(path, kMaxBytes));
  return image::without_base64(file);
}

std::vector<Blob> noise_pictures(int count) {
  constexpr int kSide = 64;
  Random random(1);
  std::vector<Blob> pictures;
  for (int i = 0; i < count; ++i) {
    std::string ppm = "P6\n64 64\n255\n";
    for (int byte = 0; byte < kSide * kSide * 3; ++byte) {
      ppm.push_back(static_cast<char>(random.below(256)));
    }
    pictures.push_back(Blob::of(std::move(ppm)));
  }
  return pictures;
}

}  // namespace hyps::cli
