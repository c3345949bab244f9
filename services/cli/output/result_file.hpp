// The file of `hyps infer --save`, to which a repeated command adds only what is missing. Its
// format and invariants are in ../README.md.
#pragma once

#include <filesystem>
#include <unordered_set>

#include "common/api/replies/replies.hpp"
#include "common/base/descriptor.hpp"

namespace hyps::cli {

class ResultFile {
 public:
  // Locks the file, and removes a torn last record. `settings` is whatever determines the results.
  // A file with other settings, or from another program, is refused and stays as it is.
  static Result<ResultFile> open(const std::string& path, const std::string& settings);
  static bool is_csv(const std::string& path);
  static bool is_json_lines(const std::string& path);

  [[nodiscard]] bool contains(const std::string& image) const {
    return keys_.contains(key_of(image));
  }
  // Returns true once for each image that the file lacks.
  bool claim(const std::string& image) { return keys_.insert(key_of(image)).second; }
  // REQUIRES: the result has its "image".
  Status append(Json result, const reply::Outcome& outcome);
  [[nodiscard]] Status sync() const;
  // Every command that continues this file gives the same job ID to the same image.
  [[nodiscard]] std::string job_for(const std::string& image, const Blob& data) const;

  [[nodiscard]] std::size_t earlier() const { return earlier_; }
  [[nodiscard]] std::size_t earlier_failures() const { return earlier_failures_; }

 private:
  [[nodiscard]] std::uint64_t key_of(const std::string& image) const;
  [[nodiscard]] Status check_header(const std::string& record) const;
  [[nodiscard]] Status take_record(const std::string& record);
  [[nodiscard]] bool is_torn(const std::string& record) const;
  Status read_records();
  [[nodiscard]] Status write(std::string_view text) const;
  [[nodiscard]] Error system_error() const;

  std::string path_;
  std::filesystem::path folder_, working_folder_;
  std::string prefix_;  // Every key begins with it.
  std::string line_break_ = "\n";
  std::string identity_;
  bool is_csv_ = false;
  Descriptor file_;
  std::unordered_set<std::uint64_t> keys_;
  std::size_t earlier_ = 0, earlier_failures_ = 0;
};

}  // namespace hyps::cli
