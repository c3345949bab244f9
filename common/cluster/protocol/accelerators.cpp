#include "common/cluster/protocol/accelerators.hpp"

#include <charconv>
#include <nlohmann/json.hpp>

#include "common/base/ids.hpp"
#include "common/base/json.hpp"
#include "common/base/json_text.hpp"

namespace hyps::protocol {

std::string to_text(const Accelerator& one) {
  return dump({{"name", one.name},
               {"address", one.address},
               {"model", one.model},
               {"known", one.known},
               {"fault", one.fault},
               {"percent", one.percent}});
}

Result<Accelerator> parse_accelerator(std::string_view text) {
  try {
    const nlohmann::json json = parse_json(text);
    Accelerator accelerator{json.at("name"),         json.at("address"),
                            json.at("model"),        json.value("known", ""),
                            json.value("fault", ""), json.value("percent", 100)};
    HYPS_CHECK(check(accelerator));
    return accelerator;
  } catch (const nlohmann::json::exception&) {
    return invalid("the accelerator's record is malformed");
  }
}

Status check(const Accelerator& accelerator) {
  if (!is_valid_name(accelerator.name) || !is_valid_name(accelerator.model)) {
    return invalid("the names of an accelerator and its model are 1 to 64 of A-Z a-z 0-9 . _ -");
  }
  if (accelerator.percent < 1) return invalid("an accelerator's speed must be at least 1 %");
  HYPS_CHECK(server_of(accelerator));
  return {};
}

Result<ServerAddress> server_of(const Accelerator& accelerator) {
  // The address is not quoted, because a mistaken one may hold a password.
  const Error usage = invalid(
      "write the address as zmq://HOST:PORT[/FILE] for Frigate's detector protocol, or as "
      "http://HOST:PORT[/v2/models/NAME] for KServe");
  std::string_view rest = accelerator.address;
  const auto skip = [&rest](std::string_view prefix) {
    const bool has_it = rest.starts_with(prefix);
    if (has_it) rest.remove_prefix(prefix.size());
    return has_it;
  };
  ServerAddress server;
  server.is_zmq = skip("zmq://");
  if (!server.is_zmq && !skip("http://")) return usage;
  server.host = rest.substr(0, rest.find(':'));
  if (!is_valid_name(server.host) || !skip(server.host + ":")) return usage;
  const char* end = std::from_chars(rest.data(), rest.data() + rest.size(), server.port).ptr;
  rest.remove_prefix(static_cast<std::size_t>(end - rest.data()));
  if (server.port < 1 || server.port > 65'535) return usage;
  if (rest.empty() || rest == "/") {
    server.model = accelerator.model + (server.is_zmq ? ".onnx" : "");
    return server;
  }
  if (!skip(server.is_zmq ? "/" : "/v2/models/")) return usage;
  server.model = rest;
  const std::string name(rest.substr(0, rest.find('/')));
  const bool has_version = !server.is_zmq && skip(name + "/versions/");
  if (!is_valid_name(std::string(rest)) || (has_version && !is_valid_name(name))) return usage;
  return server;
}

}  // namespace hyps::protocol
