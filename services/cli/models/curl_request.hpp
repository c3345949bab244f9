// HTTP requests for downloads, through the program curl.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>

#include "common/base/result.hpp"

namespace hyps::cli {

struct Request {
  std::string url;
  std::string token;  // It is sent only to the URL's own host, and never appears in a command line.
};

// The errors are not_found (the server refuses the request), disconnected and io.

// Returns the body, or the headers of every redirect and of the reply.
Result<std::string> get_text(const Request& request);
Result<std::string> get_headers(const Request& request);
// Continues `file` where it ends, and shows the progress towards `bytes`.
Status get_file(const Request& request, const std::filesystem::path& file, std::uint64_t bytes);

}  // namespace hyps::cli
