#include "services/cli/local/broker_address.hpp"

#include <cstdlib>
#include <filesystem>
#include <string_view>

#include "common/base/file.hpp"
#include "services/cli/local/cluster_note.hpp"

namespace hyps::cli {

namespace {

constexpr std::string_view kTlsScheme = "mqtts://";

// The other control nodes of the running `hyps up`, if `node` is one of its brokers.
std::vector<bus::Address> local_peers_of(const bus::Address& node) {
  const auto file = read_file(broker_file(), 256);
  if (!file) return {};
  const std::string text(file->text());
  auto nodes = bus::parse_addresses(text.substr(0, text.find('\n')), node.port);
  return nodes && std::erase(*nodes, node) > 0 ? *nodes : std::vector<bus::Address>();
}

// Empty if no option, variable or file names a broker.
std::string configured_broker(const std::string& given) {
  std::string text = given.empty() ? environment("HYPS_BROKER") : given;
  if (text.empty()) {
    if (const auto file = read_file(broker_file(), 256)) text = file->text();
  }
  if (text.empty()) {
    if (const auto file = read_file(kMachineBrokerFile, 256)) text = file->text();
  }
  return text;
}

}  // namespace

bool needs_init(const std::string& given) {
  std::error_code ignored;
  const auto folder = std::filesystem::read_symlink("/proc/self/exe", ignored).parent_path();
  return configured_broker(given).empty() &&
         std::filesystem::exists(folder / "../lib/hyps/broker", ignored);
}

Result<BrokerAddress> find_broker(const std::string& given) {
  std::string text = configured_broker(given);
  if (text.empty()) text = "127.0.0.1:1883";
  while (!text.empty() && text.back() == '\n') text.pop_back();
  BrokerAddress address;
  address.has_tls = text.starts_with(kTlsScheme);
  if (address.has_tls) text.erase(0, kTlsScheme.size());
  HYPS_TRY(address.fallbacks, bus::parse_addresses(text, address.port));
  if (address.fallbacks.empty()) {
    return Error{ErrorKind::invalid, "'" + text + "' is not a broker address; write HOST:PORT"};
  }
  address.host = address.fallbacks.front().host;
  address.port = address.fallbacks.front().port;
  address.fallbacks.erase(address.fallbacks.begin());
  if (address.fallbacks.empty()) address.fallbacks = local_peers_of({address.host, address.port});
  return address;
}

}  // namespace hyps::cli
