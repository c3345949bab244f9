// The file of `hyps infer --save`, to which a repeated command adds only what is missing. Its
// format and invariants are in ../README.md.
#pragma once

#include <filesystem>
#include <unordered_map>

#include "common/base/blob.hpp"
#include "common/base/descriptor.hpp"
#include "services/cli/output/image_outcome.hpp"

namespace hyps::cli {

class ResultFile {
 public:
  // Locks the file, and removes a torn last record. `settings` is whatever determines the results.
  // A file with other settings, or from another program, is refused and stays as it is.
  static Result<ResultFile> open(const std::string& path, const std::string& settings);
  static bool is_csv(const std::string& path);
  static bool is_json_lines(const std::string& path);

  // Whether the image has a row, and still its size and time. Call it before reading the image.
  bool is_current(const std::string& image);
  [[nodiscard]] bool has_row(const std::string& image) const {
    const auto found = images_.find(key_of(image));
    return found != images_.end() && found->second.saved;
  }
  // Returns true once for each image that has no row for these bytes.
  bool claim(const std::string& image, const Blob& data = {});
  // REQUIRES: the image has been claimed.
  Status append(Json result, const ImageOutcome& outcome);
  // Rewrites the file without the rows that newer ones replace. Nothing may be appended afterwards.
  Status drop_replaced_rows();
  // How many of the new images that is_current() has seen seem to have a row under another path.
  [[nodiscard]] std::size_t count_moved(const std::vector<std::string>& images) const;
  [[nodiscard]] Status sync() const;
  // Every command that continues this file gives the same job ID to the same image.
  [[nodiscard]] std::string job_for(const std::string& image, const Blob& data) const;

  [[nodiscard]] std::size_t earlier() const { return earlier_; }
  [[nodiscard]] std::size_t earlier_failures() const { return earlier_failures_; }
  [[nodiscard]] std::size_t replaced() const { return replaced_; }

 private:
  // Both numbers are 0 in a row of 0.6.0, which therefore stays for good.
  struct Version {
    std::uint32_t stamp = 0;  // A digest of the file's size and time.
    std::uint32_t content = 0;
    bool operator==(const Version&) const = default;
  };
  struct Row {
    std::uint64_t key = 0;
    Version version;
    bool is_done = false;
  };
  struct Image {
    std::optional<Version> saved;
    Version present;
    bool has_failed = false;  // In an earlier command.
    bool is_listed = false;
    bool is_claimed = false;
  };

  [[nodiscard]] Result<Row> parse_row(const std::string& record) const;
  void remember(Version version, Image& image);
  [[nodiscard]] std::uint64_t key_of(const std::string& image) const;
  Status read_header(const std::string& record);
  [[nodiscard]] bool is_torn(const std::string& record) const;
  Status read_records();
  [[nodiscard]] Status write(std::string_view text) const;
  Status copy_current_rows(std::istream& in) const;
  [[nodiscard]] Error system_error() const;

  std::string path_;
  std::filesystem::path folder_, working_folder_;
  std::string prefix_;  // Every key begins with it.
  std::string line_break_ = "\n";
  std::string identity_;
  bool is_csv_ = false;
  bool has_first_columns_ = false;  // A CSV file of 0.7.0 or earlier keeps its columns.
  Descriptor file_;
  std::unordered_map<std::uint64_t, Image> images_;
  std::size_t earlier_ = 0, earlier_failures_ = 0, replaced_ = 0;
};

}  // namespace hyps::cli
