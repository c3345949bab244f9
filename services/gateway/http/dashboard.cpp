#include "services/gateway/http/dashboard.hpp"

#include <filesystem>
#include <set>

#include "common/base/file.hpp"

namespace hyps::gateway {

http::Reply serve_file(const std::string& folder, const std::string& path) {
  static const std::map<std::string, std::string> types{{".css", "text/css; charset=utf-8"},
                                                        {".html", "text/html; charset=utf-8"},
                                                        {".js", "text/javascript; charset=utf-8"},
                                                        {".svg", "image/svg+xml"},
                                                        {".txt", "text/plain; charset=utf-8"}};
  const std::filesystem::path file = folder + path + (path.ends_with('/') ? "index.html" : "");
  if (folder.empty() || !path.starts_with('/') || path.find("/.") != std::string::npos) {
    return {404, "there is no such file\n"};
  }
  const auto content = read_file(file, 4U << 20U);
  if (!content) return {404, "the file is not installed\n"};
  const auto type = types.find(file.extension());
  return {200,
          std::string(content->text()),
          type == types.end() ? "application/octet-stream" : type->second,
          {{"Cache-Control", "no-cache"}}};
}

std::optional<http::Reply> serve_dashboard(const http::Request& request) {
  static const std::set<std::string> paths{"/", "/index.html", "/licenses.txt", "/mqtt.js",
                                           "/page.js"};
  if (request.method != "GET" || !paths.contains(request.path)) return std::nullopt;
  std::error_code ignored;
  const auto programs = std::filesystem::read_symlink("/proc/self/exe", ignored).parent_path();
  return serve_file(programs / "../share/hyps/page", request.path);
}

}  // namespace hyps::gateway
