#include "services/control/etcd.hpp"

#include <cstdlib>
#include <nlohmann/json.hpp>

#include "common/base/encoding.hpp"
#include "common/base/json.hpp"

namespace hyps::control {
namespace {

using nlohmann::json;

// The gateway omits fields that have their default value.
std::string first_value(const json& range) {
  return from_base64(range.value("/kvs/0/value"_json_pointer, ""));
}

// The gateway writes 64-bit numbers as strings.
std::int64_t number_in(const json& object, const char* key) {
  return object.contains(key) ? std::strtoll(object.value(key, "").c_str(), nullptr, 10) : 0;
}

json to_json(const Etcd::Range& range) {
  return {{"key", to_base64(range.begin)}, {"range_end", to_base64(range.end)}};
}

Etcd::Entry entry_of(const json& pair) {
  return {from_base64(pair.value("key", "")), from_base64(pair.value("value", "")),
          number_in(pair, "mod_revision")};
}

// Handles one line of a watch, which has whole revisions. Returns whether it has reached `last`.
Result<bool> visit_changes(std::string_view line, std::int64_t last,
                           const std::function<Status(const Etcd::Entry&)>& visit) {
  json reply = parse_json_or_discard(line);
  if (!reply.contains("result"))
    return Error{ErrorKind::disconnected, "etcd: " + std::string(line)};
  json& result = reply["result"];
  if (result.contains("canceled") || result.contains("compact_revision")) {
    return Error{ErrorKind::not_found, "etcd no longer has the changes that this node has missed"};
  }
  std::int64_t revision = 0;
  for (json& event : result["events"]) {
    Etcd::Entry entry = entry_of(event["kv"]);
    if (event.value("type", "") == "DELETE") entry.value.reset();
    revision = entry.revision;
    if (revision <= last) HYPS_CHECK(visit(entry));
  }
  return revision >= last;
}

}  // namespace

Result<json> Etcd::call(const std::string& path, const json& request) {
  const auto reply = client_.post("/v3/" + path, request.dump(), timeout_);
  if (!reply) return reply.error().about("etcd");
  json body = parse_json_or_discard(reply->text);
  if (reply->status == 200 && body.is_object()) return body;
  return Error{ErrorKind::disconnected,
               body.is_object() ? body.value("message", reply->text) : reply->text};
}

Status Etcd::command(const std::string& path, const json& request) {
  const auto reply = call(path, request);
  return reply ? Status() : reply.error();
}

Result<Etcd::Health> Etcd::health() {
  HYPS_TRY(const json reply, call("maintenance/status", json::object()));
  return Health{reply.value("/header/member_id"_json_pointer, ""), reply.value("leader", ""),
                reply.value("isLearner", false)};
}

Result<std::string> Etcd::get(const std::string& key, bool is_local) {
  HYPS_TRY(const json reply,
           call("kv/range", {{"key", to_base64(key)}, {"serializable", is_local}}));
  return first_value(reply);
}

Result<Etcd::Page> Etcd::read(const Range& range, int limit) {
  json request = to_json(range);
  request.update({{"limit", limit}, {"count_only", limit == 0}, {"serializable", true}});
  HYPS_TRY(json reply, call("kv/range", request));
  Page page{{},
            static_cast<std::size_t>(number_in(reply, "count")),
            number_in(reply["header"], "revision")};
  for (const json& pair : reply["kvs"]) page.entries.push_back(entry_of(pair));
  return page;
}

Status Etcd::replay(const Range& range, std::int64_t first, std::int64_t last,
                    const std::function<Status(const Entry&)>& visit) {
  json request{{"create_request", to_json(range)}};
  request["create_request"]["start_revision"] = first;
  Result<bool> is_complete = false;
  const auto on_body = [&](std::string& text) {
    for (std::size_t end = text.find('\n'); end != std::string::npos; end = text.find('\n')) {
      is_complete = visit_changes(std::string_view(text).substr(0, end), last, visit);
      if (!is_complete.ok() || *is_complete) return false;
      text.erase(0, end + 1);
    }
    return true;
  };
  const auto reply = client_.post("/v3/watch", request.dump(), timeout_, on_body);
  if (!reply) return reply.error().about("etcd");
  if (!is_complete.ok()) return is_complete.error();
  return *is_complete ? Status() : Error{ErrorKind::disconnected, "etcd: " + reply->text};
}

Result<std::string> Etcd::write_if(const std::string& key, const std::string& expected,
                                   const Writes& writes) {
  json condition{{"key", to_base64(key)}, {"result", "EQUAL"}};
  condition.update(expected.empty() ? json{{"target", "VERSION"}, {"version", 0}}
                                    : json{{"target", "VALUE"}, {"value", to_base64(expected)}});
  json request;
  request["compare"].push_back(std::move(condition));
  request["failure"][0]["request_range"]["key"] = to_base64(key);
  for (const auto& [name, value] : writes) {
    json& operation =
        request["success"].emplace_back()[value ? "request_put" : "request_delete_range"];
    operation["key"] = to_base64(name);
    if (value) operation["value"] = to_base64(*value);
  }
  HYPS_TRY(const json reply, call("kv/txn", request));
  if (reply.value("succeeded", false)) return expected;
  return first_value(reply.value("/responses/0/response_range"_json_pointer, json::object()));
}

Result<std::vector<Etcd::Member>> Etcd::members() {
  HYPS_TRY(json reply, call("cluster/member/list", json::object()));
  std::vector<Member> members;
  for (const json& member : reply["members"]) {
    members.push_back({member.value("ID", ""), member.value("/peerURLs/0"_json_pointer, ""),
                       !member.value("name", "").empty(), member.value("isLearner", false)});
  }
  return members;
}

Status Etcd::add_learner(const std::string& peer_url) {
  return command("cluster/member/add",
                 {{"peerURLs", json::array({peer_url})}, {"isLearner", true}});
}

Status Etcd::promote(const std::string& id) {
  return command("cluster/member/promote", {{"ID", id}});
}

Status Etcd::remove(const std::string& id) {
  return command("cluster/member/remove", {{"ID", id}});
}

Status Etcd::transfer_leadership(const std::string& id) {
  return command("maintenance/transfer-leadership", {{"targetID", id}});
}

}  // namespace hyps::control
