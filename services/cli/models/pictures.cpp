#include "services/cli/models/pictures.hpp"

#include <fmt/format.h>
#include <fnmatch.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <iterator>
#include <set>

#include "common/base/file.hpp"
#include "common/base/random.hpp"
#include "common/base/text.hpp"
#include "common/vision/image/image.hpp"
#include "common/vision/image/payload.hpp"
#include "services/cli/models/large_images.hpp"
#include "services/cli/output/photo_extension.hpp"
#include "services/cli/output/some_names.hpp"

namespace hyps::cli {

namespace {

namespace fs = std::filesystem;

constexpr const char* kStandardInput = "-";
constexpr const char* kFramePrefix = "stdin#";

constexpr std::string_view kDrawnComment{
    "\xff\xfe\0\x13"
    "annotated by hyps",
    21};

constexpr std::size_t kHeadBytes = 256;

enum class Content : std::uint8_t { input, drawn_copy, other };

// A file with a photo's name is an input whatever it holds, so that a lost photo gets an error.
Content content_of(const fs::path& file) {
  if (file.filename().string().starts_with("._")) return Content::other;  // Metadata from macOS.
  const std::string ending = lower_case(file.extension().string());
  if (ending == ".npy" || ending == ".npz" || ending == ".pb") return Content::input;
  std::array<char, kHeadBytes> head{};
  std::ifstream stream(file);
  if (!stream || stream.read(head.data(), head.size()).bad())
    return Content::input;  // It gets an error.
  const std::string_view begin(head.data(), head.size());
  if (is_marked_as_drawn(begin)) return Content::drawn_copy;
  return has_photo_extension(ending) || image::looks_like_image(Blob::copy_of(begin))
             ? Content::input
             : Content::other;
}

// Systems keep thumbnails and deleted photos in these.
bool is_system_folder(const std::string& name) {
  static const std::set<std::string> kNames{"@eadir",
                                            "#recycle",
                                            "#snapshot",
                                            "@recycle",
                                            "@recently-snapshot",
                                            "$recycle.bin",
                                            "recycler",
                                            "system volume information",
                                            "__macosx",
                                            "lost+found"};
  return name.starts_with('.') || kNames.contains(lower_case(name));
}

class FolderWalk {
 public:
  FolderWalk(const FolderSearch& search, std::vector<std::string>& found)
      : search_(search), found_(found) {}

  Status run(const std::string& folder) {
    const std::ptrdiff_t before = std::ssize(found_);
    HYPS_CHECK(read(folder));
    while (search_.is_recursive && !subfolders_.empty()) {
      const std::string next = subfolders_.extract(subfolders_.begin()).value().second;
      if (!read(next)) found_.push_back(next);  // It gets a row with its error.
    }
    // A folder of nothing but annotated copies was named on purpose.
    if (std::ssize(found_) == before && !has_done_files_) {
      found_.insert(found_.end(), drawn_.begin(), drawn_.end());
    } else if (!drawn_.empty()) {
      fmt::print(stderr, "{}: the annotated copies of --draw are left out ({})\n",
                 printable(folder), drawn_.size());
    }
    std::sort(found_.begin() + before, found_.end());
    const std::string left_out =
        fmt::format("{} subfolder{} left out; `hyps infer --recursive` reads subfolders",
                    subfolders_.size(), subfolders_.size() == 1 ? " was" : "s were");
    if (hidden_.count() > 0)
      fmt::print(stderr, "{}: these hidden and system folders are left out; see --include\n{}",
                 printable(folder), hidden_.lines());
    if (std::ssize(found_) == before && !has_done_files_) {
      return Error{ErrorKind::not_found, folder + ": the folder contains no images" +
                                             (subfolders_.empty() ? "" : ", and " + left_out)};
    }
    if (!subfolders_.empty()) fmt::print(stderr, "{}: {}\n", printable(folder), left_out);
    if (skipped_.count() == 0) return {};
    fmt::print(stderr, "{}: {} file{} not in an image format and skipped\n{}", printable(folder),
               skipped_.count(), skipped_.count() == 1 ? " is" : "s are", skipped_.lines());
    return {};
  }

 private:
  Status read(const std::string& folder) {
    std::error_code error;
    if (!visited_.insert(fs::canonical(folder, error)).second && !error) return {};
    for (fs::directory_iterator entry(folder, error), end; !error && entry != end;
         entry.increment(error)) {
      std::error_code unknown;
      const std::string& path = entry->path().native();
      const std::string name = entry->path().filename();
      const auto matches = [&](const std::string& pattern) {
        return ::fnmatch(pattern.c_str(), name.c_str(), 0) == 0;
      };
      if (std::ranges::any_of(search_.excluded, matches)) continue;
      if (entry->is_directory(unknown) && is_system_folder(name) &&
          std::ranges::none_of(search_.included, matches)) {
        if (search_.is_recursive) hidden_.add(path);
      } else if (entry->is_directory(unknown)) {
        if (!fs::equivalent(path, search_.output_folder, unknown))
          subfolders_.emplace(entry->is_symlink(unknown), path);
      } else if (search_.is_done && search_.is_done(path)) {
        has_done_files_ = true;
      } else if (!entry->exists(unknown)) {
        // A dead link without an extension may stand for a folder on a disk that is not mounted.
        const bool may_be_folder =
            search_.is_recursive && !entry->path().has_extension() && !is_system_folder(name);
        add_file(path,
                 has_photo_extension(name) || may_be_folder ? Content::input : Content::other);
      } else {
        add_file(path, entry->is_regular_file(unknown) ? content_of(path) : Content::other);
      }
    }
    return error ? Error{ErrorKind::io, folder + ": " + error.message()} : Status();
  }

  void add_file(const std::string& path, Content content) {
    if (content == Content::other) return skipped_.add(path);
    (content == Content::input ? found_ : drawn_).push_back(path);
  }

  const FolderSearch& search_;
  std::vector<std::string>& found_;
  // Links come last, so that a folder with several names has the same one in every run.
  std::set<std::pair<bool, std::string>> subfolders_;
  std::set<std::string> visited_;
  std::vector<std::string> drawn_;
  SomeNames skipped_, hidden_;
  bool has_done_files_ = false;
};

Result<std::vector<Blob>> read_frames() {
  std::string bytes;
  std::array<char, 64U << 10U> part{};
  while (std::cin.read(part.data(), part.size()) || std::cin.gcount() > 0) {
    bytes.append(part.data(), static_cast<std::size_t>(std::cin.gcount()));
    if (bytes.size() > kMaxImageFileBytes) {
      return invalid(fmt::format("standard input has more than {} bytes", kMaxImageFileBytes));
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

Result<std::vector<std::string>> pictures_of(const std::vector<std::string>& paths,
                                             const FolderSearch& search) {
  std::vector<std::string> all;
  for (const std::string& path : paths) {
    std::error_code unknown;
    if (fs::is_directory(path, unknown)) {
      HYPS_CHECK(FolderWalk(search, all).run(path));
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

std::string marked_as_drawn(std::string jpeg) {
  constexpr std::size_t kJfifHeaderBytes = 20;  // It must stay first.
  const bool is_jfif = jpeg.size() > kJfifHeaderBytes && jpeg.compare(6, 4, "JFIF") == 0;
  return jpeg.insert(is_jfif ? kJfifHeaderBytes : 2, kDrawnComment);
}

bool is_marked_as_drawn(std::string_view jpeg) {
  return jpeg.substr(0, kHeadBytes).find(kDrawnComment) != std::string_view::npos;
}

Result<Blob> read_picture(const std::string& path, int stated_bits) {
  if (path == kStandardInput || (path.starts_with(kFramePrefix) && !fs::exists(path))) {
    const auto& frames = standard_input();
    if (!frames) return frames.error();
    for (std::size_t i = 0; i < frames->size(); ++i) {
      if (path == frame_name(i, frames->size())) return fit_for_sending((*frames)[i], stated_bits);
    }
    return invalid("standard input holds several images; send one");
  }
  std::error_code unknown;
  if (fs::is_symlink(path, unknown) && fs::status(path, unknown).type() == fs::file_type::not_found)
    return Error{ErrorKind::not_found, fmt::format("it is a link to {}, which does not exist",
                                                   fs::read_symlink(path, unknown).string())};
  HYPS_TRY(const Blob file, read_file(path, kMaxImageFileBytes));
  if (file.empty()) return invalid("the file is empty");
  return fit_for_sending(image::without_base64(file), stated_bits);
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
