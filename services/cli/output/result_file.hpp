// The file of `hyps infer --save`, to which a repeated command adds only what is missing. Its
// format and invariants are in ../README.md.
#pragma once

#include <filesystem>
#include <list>
#include <map>
#include <unordered_map>

#include "common/base/blob.hpp"
#include "common/base/descriptor.hpp"
#include "services/cli/output/row_format.hpp"

namespace hyps::cli {

class ResultFile {
 public:
  // Locks the file, and removes a torn last record. `settings` is whatever determines the results.
  // A file with other settings, or from another program, is refused and stays as it is.
  static Result<ResultFile> open(const std::string& path, const std::string& settings);
  static bool is_csv(const std::string& path);
  static bool is_json_lines(const std::string& path);
  // How the key of a row for these bytes ends.
  static std::string key_ending(const Blob& data);
  // The part of a key that all rows of one photo share.
  static std::string_view photo_part(std::string_view key);

  // Whether the image has a row, and still its size and time. Call it for all images before the
  // first claim().
  bool is_current(const std::string& image);
  [[nodiscard]] bool has_row(const std::string& image) const {
    const auto found = images_.find(key_of(image));
    return found != images_.end() && found->second.saved;
  }
  // Returns true once for each image that has no row for these bytes. An image that has moved takes
  // its row with it.
  bool claim(const std::string& image, const Blob& data = {});
  // REQUIRES: the image has been claimed.
  Status append(Json result, const ImageOutcome& outcome);
  // Gives moved images' rows their new paths, and drops the rows that newer ones replace. Nothing
  // may be appended afterwards.
  Status rewrite();
  [[nodiscard]] Status sync() const;
  // Every command that continues this file gives the same job ID to the same image.
  [[nodiscard]] std::string job_for(const std::string& image, const Blob& data) const;

  // The model's revision in the first row that names one, or an empty text.
  [[nodiscard]] const std::string& revision() const { return revision_; }
  [[nodiscard]] std::size_t earlier() const { return earlier_; }
  [[nodiscard]] std::size_t earlier_failures() const { return earlier_failures_; }
  [[nodiscard]] std::size_t replaced() const { return replaced_; }
  [[nodiscard]] std::size_t moved() const { return moves_.size(); }

 private:
  // Both numbers are 0 in a row of 0.6.0, which therefore stays for good.
  struct Version {
    std::uint32_t stamp = 0;  // A digest of the file's size and time. It is 0 for a video's frame.
    std::uint32_t content = 0;
    auto operator<=>(const Version&) const = default;
  };
  struct Row {
    std::uint64_t key = 0;
    Version version;
    bool is_done = false;
    auto operator<=>(const Row&) const = default;
  };
  struct Image {
    std::optional<Version> saved;
    Version present;
    bool has_failed = false;  // In an earlier command.
    bool is_claimed = false;
  };
  // A row whose image may have moved.
  struct Orphan {
    Row row;
    std::string name;      // Without its folder.
    bool is_gone = false;  // Otherwise its path has another file now, or is unknown.
  };

  [[nodiscard]] std::uint64_t key_of(const std::filesystem::path& image) const;
  [[nodiscard]] std::string key_text(const std::string& image) const;
  void remember(Version version, Image& image);

  Status read_records();
  Status read_header(std::istream& in);
  // Returns nothing for a record that is blank or the user's own.
  [[nodiscard]] Result<std::optional<Row>> parse_row(const std::string& record) const;

  bool adopt_row(const std::string& image, Image& known);
  void find_orphans(std::uint32_t content);
  std::optional<std::filesystem::path> path_of(std::uint64_t key, const std::string& image);

  Status copy_current_rows(std::istream& in) const;
  [[nodiscard]] Status write(std::string_view text) const;
  [[nodiscard]] Error system_error() const;

  std::string path_;
  std::filesystem::path folder_, working_folder_;
  std::string prefix_;  // Every key begins with it.
  std::string identity_;
  std::string revision_;
  Descriptor file_;
  std::unique_ptr<RowFormat> format_;
  std::string separator_;  // Only CSV has one.
  std::string line_break_ = "\n";
  std::int64_t rows_begin_ = 0;

  std::unordered_map<std::uint64_t, Image> images_;
  std::size_t earlier_ = 0, earlier_failures_ = 0, replaced_ = 0;

  // Each earlier row's content and first byte, in ascending order.
  std::vector<std::pair<std::uint32_t, std::int64_t>> positions_;
  std::map<std::uint32_t, std::list<Orphan>> orphans_;  // By content, once that has been sought.
  std::vector<std::filesystem::path> earlier_working_folders_;
  std::map<Row, std::string> moves_;  // To the new paths.
};

}  // namespace hyps::cli
