#include "services/cli/local/broker_address.hpp"

#include <charconv>
#include <cstdlib>
#include <string_view>

#include "common/base/file.hpp"
#include "services/cli/local/cluster_note.hpp"

namespace hyps::cli {

namespace {

constexpr std::string_view kTlsScheme = "mqtts://";

}  // namespace

std::string environment(const char* name) {
  const char* value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): nobody calls setenv
  return value == nullptr ? "" : value;
}

Result<BrokerAddress> find_broker(const std::string& given) {
  std::string text = given.empty() ? environment("HYPS_BROKER") : given;
  if (text.empty()) {
    if (const auto file = read_file(broker_file(), 256)) text = file->text();
  }
  if (text.empty()) {
    if (const auto file = read_file(kMachineBrokerFile, 256)) text = file->text();
  }
  if (text.empty()) text = "127.0.0.1:1883";
  while (!text.empty() && text.back() == '\n') text.pop_back();
  BrokerAddress address;
  address.has_tls = text.starts_with(kTlsScheme);
  if (address.has_tls) text.erase(0, kTlsScheme.size());
  const std::size_t colon = text.rfind(':');
  address.host = text.substr(0, colon);
  if (colon != std::string::npos) {
    const char* end = text.data() + text.size();
    const auto [rest, error] = std::from_chars(text.data() + colon + 1, end, address.port);
    if (error != std::errc() || rest != end || address.port < 1 || address.port > 65535) {
      address.host.clear();
    }
  }
  if (address.host.empty()) {
    return Error{ErrorKind::invalid, "'" + text + "' is not a broker address; write HOST:PORT"};
  }
  return address;
}

}  // namespace hyps::cli
