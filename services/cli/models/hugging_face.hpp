// One commit of a repository on Hugging Face, and its files in the cache (../README.md, "Models").
#pragma once

#include <filesystem>
#include <set>
#include <string>

#include "common/base/result.hpp"

namespace hyps::cli {

class Repository {
 public:
  // `name` is OWNER/NAME. It asks the server which commit the revision is, and falls back to its
  // own cache or that of Hugging Face's libraries.
  static Result<Repository> open(const std::string& name, const std::string& revision);

  [[nodiscard]] const std::string& commit() const { return commit_; }
  [[nodiscard]] const std::string& licence() const { return licence_; }
  [[nodiscard]] const std::set<std::string>& files() const { return files_; }
  [[nodiscard]] std::filesystem::path folder() const;
  // Downloads and verifies the file, unless folder() has it.
  [[nodiscard]] Status fetch(const std::string& file) const;
  // Makes the revision name this commit in the cache. Call it once all files have been fetched.
  [[nodiscard]] Status keep_for_offline_use() const;

 private:
  Status read_listing(const std::string& json);
  bool read_library_cache(const std::string& revision);
  [[nodiscard]] Status download(const std::string& file) const;

  std::string name_, commit_, licence_;
  std::set<std::string> files_;
  std::string listing_;  // It is empty if it came from the cache.
  std::filesystem::path listing_file_;
};

}  // namespace hyps::cli
