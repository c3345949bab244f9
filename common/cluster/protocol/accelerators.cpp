#include "common/cluster/protocol/accelerators.hpp"

#include <algorithm>
#include <charconv>
#include <nlohmann/json.hpp>

#include "common/base/json.hpp"
#include "common/base/json_text.hpp"

namespace hyps::protocol {
namespace {

nlohmann::json accelerator_json(const Accelerator& one) {
  return {{"name", one.name},   {"address", one.address}, {"model", one.model},
          {"known", one.known}, {"fault", one.fault},     {"percent", one.percent}};
}

Accelerator read_accelerator(const nlohmann::json& json) {
  return {json.at("name"),         json.at("address"),      json.at("model"),
          json.value("known", ""), json.value("fault", ""), json.value("percent", 100)};
}

// Reads the first line of a record that has this key.
template <typename Read>
auto read_record(const PutRecord& record, const char* key, const Read& read)
    -> std::optional<decltype(read(nlohmann::json()))> {
  if (record.key != key) return std::nullopt;
  try {
    return read(parse_json(std::string_view(record.value).substr(0, record.value.find('\n'))));
  } catch (const nlohmann::json::exception&) {
    return std::nullopt;
  }
}

}  // namespace

std::string to_text(const Accelerator& accelerator) { return dump(accelerator_json(accelerator)); }

Result<Accelerator> parse_accelerator(std::string_view text) {
  try {
    Accelerator accelerator = read_accelerator(parse_json(text));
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

PutRecord to_record(const AcceleratorOrders& orders) {
  auto list = nlohmann::json::array();
  for (const AcceleratorOrder& order : orders) {
    list.push_back({{"accelerator", accelerator_json(order.accelerator)},
                    {"deployment", order.deployment},
                    {"host", order.is_host}});
  }
  return {0, "orders", dump(list)};
}

std::optional<AcceleratorOrders> orders_in(const PutRecord& record) {
  return read_record(record, "orders", [](const nlohmann::json& list) {
    AcceleratorOrders orders;
    for (const nlohmann::json& one : list) {
      orders.push_back(
          {read_accelerator(one.at("accelerator")), one.at("deployment"), one.at("host")});
      if (!check(orders.back().accelerator)) orders.pop_back();
    }
    return orders;
  });
}

PutRecord to_record(const AcceleratorReport& report) {
  return {0, "report",
          dump({{"name", report.name},
                {"state", report.state},
                {"problem", report.problem},
                {"format", report.format},
                {"advice", report.advice},
                {"test_ms", report.test_ms}})};
}

std::optional<AcceleratorReport> report_in(const PutRecord& record) {
  return read_record(record, "report", [](const nlohmann::json& json) {
    constexpr std::size_t kMaxText = 300;
    // A state of a later release gets no tasks.
    const std::string name = json.value("state", "");
    const auto state = enum_named<AcceleratorState>(name);
    return AcceleratorReport{json.at("name"),
                             name == enum_name(state) ? state : AcceleratorState::set_aside,
                             json.value("problem", "").substr(0, kMaxText),
                             json.value("format", "").substr(0, kMaxText),
                             json.value("advice", "").substr(0, kMaxText),
                             std::clamp(json.value("test_ms", 0.0), 0.0, 1e6)};
  });
}

PutRecord to_record(const AcceleratorSample& sample) {
  nlohmann::json json{{"name", sample.name}, {"result", sample.result}, {"known", sample.is_known}};
  if (sample.region) json["region"] = *sample.region;
  return {0, "sample", dump(json) + "\n" + std::string(sample.image.text())};
}

std::optional<AcceleratorSample> sample_in(const PutRecord& record) {
  return read_record(record, "sample", [&record](const nlohmann::json& json) {
    const std::string_view image =
        std::string_view(record.value).substr(record.value.find('\n') + 1);
    AcceleratorSample sample{
        json.at("name"), Blob::copy_of(image), {}, json.at("result"), json.at("known")};
    if (json.contains("region")) sample.region = json.at("region").get<std::array<int, 4>>();
    return sample;
  });
}

}  // namespace hyps::protocol
