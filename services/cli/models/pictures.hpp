// What a user wants answered: files, folders and standard input.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "common/base/blob.hpp"
#include "common/base/result.hpp"

namespace hyps::cli {

struct FolderSearch {
  bool is_recursive = false;
  // A file for which this is true is left out without being opened.
  std::function<bool(const std::string&)> is_done = {};
  // Shell patterns for names: of files and folders to leave out, and of system folders to read.
  std::vector<std::string> excluded = {};
  std::vector<std::string> included = {};
  std::string output_folder = {};  // It is left out if it is a subfolder.
};

// Adds a comment, by which a search through a folder tells the JPEG from a photo.
std::string marked_as_drawn(std::string jpeg);
bool is_marked_as_drawn(std::string_view jpeg);

// Each picture and tensor that is meant, by path. Of a folder those in it, by name; what else is
// there is left out, and told. "-" stands for standard input; several JPEGs there become
// "stdin#1", "stdin#2" and so on. Errors: not_found.
Result<std::vector<std::string>> pictures_of(const std::vector<std::string>& paths,
                                             const FolderSearch& search = {});

// A large image is compressed, for which `stated_bits` is the model's Preprocess::bits.
Result<Blob> read_picture(const std::string& path, int stated_bits = 0);

// Small pictures of noise: any model that takes images takes them.
std::vector<Blob> noise_pictures(int count);

}  // namespace hyps::cli
