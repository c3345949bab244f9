#include "services/gateway/http/dashboard.hpp"

#include <filesystem>

#include "common/base/file.hpp"
#include "common/base/text.hpp"

namespace hyps::gateway {

std::optional<http::Reply> serve_dashboard(const http::Request& request,
                                           const http::Address& broker_websockets) {
  static const std::map<std::string, std::string> types{{"/index.html", "text/html"},
                                                        {"/licenses.txt", "text/plain"},
                                                        {"/mqtt.js", "text/javascript"},
                                                        {"/page.js", "text/javascript"}};
  const auto file = types.find(request.path == "/" ? "/index.html" : request.path);
  if (request.method != "GET" || file == types.end()) return std::nullopt;
  if (lower_case(request.header("upgrade")) == "websocket") {
    return http::Reply{.text = {}, .tunnel = broker_websockets};
  }
  std::error_code ignored;
  const auto programs = std::filesystem::read_symlink("/proc/self/exe", ignored).parent_path();
  const auto content = read_file(programs / ("../share/hyps/page" + file->first), 4U << 20U);
  if (!content) return http::Reply{404, "the dashboard's files are not installed\n"};
  return http::Reply{200,
                     std::string(content->text()),
                     file->second + "; charset=utf-8",
                     {{"Cache-Control", "no-cache"}}};
}

}  // namespace hyps::gateway
