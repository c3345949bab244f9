#include "services/gateway/http/actions.hpp"

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdlib>
#include <fstream>

#include "common/base/cache_folder.hpp"
#include "common/base/ids.hpp"
#include "common/base/units.hpp"
#include "common/cluster/http/origin.hpp"
#include "common/cluster/runtime/log.hpp"
#include "common/cluster/runtime/process.hpp"
#include "common/cluster/transport/announcement.hpp"
#include "services/gateway/http/login.hpp"

namespace hyps::gateway {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t kMaxFieldsBytes = 16U << 10U;
constexpr std::size_t kMaxFiles = 8;
constexpr std::uintmax_t kReservedDiskBytes = 256U << 20U;
constexpr Milliseconds kUploadTimeout{600'000};
constexpr Milliseconds kDeployTimeout{600'000};

Result<Json> json_object(std::string_view text, const std::string& what) {
  Json json = parse_json_or_discard(text);
  // A NUL would cut an argument short.
  if (json.is_object() && text.find("\\u0000") == std::string_view::npos) return json;
  return invalid(what + " must be a JSON object");
}

struct Operator {
  std::string name;
  runtime::BrokerConfig broker;
  std::vector<std::string> environment;  // It makes `hyps` connect with this person's rights.
};

// The gateway's own credentials are never used.
Result<Operator> operator_with_password(const Json& login, runtime::BrokerConfig broker) {
  // The password would travel in clear.
  if (!broker.authority.empty() || !broker.certificate.empty()) return not_an_operator();
  broker.username = text_in(login, "name");
  broker.password = text_in(login, "password");
  HYPS_TRY(const auto others,
           bus::parse_addresses(broker.fallbacks, static_cast<int>(broker.port)));
  std::string brokers = fmt::format("{}:{}", broker.host, broker.port);
  for (const auto& other : others) brokers += fmt::format(",{}:{}", other.host, other.port);
  HYPS_CHECK(check_operator(broker));
  return Operator{broker.username,
                  broker,
                  {"HYPS_BROKER=" + brokers, "HYPS_BROKER_USERNAME=" + broker.username,
                   "HYPS_BROKER_PASSWORD=" + broker.password}};
}

Result<Operator> operator_with_session(const Json& login, Sessions& sessions,
                                       const std::string& sealing) {
  HYPS_TRY(const Sessions::Person person, sessions.person_with(text_in(login, "session")));
  if (person.role != "operator") return not_an_operator();
  HYPS_TRY(const http::Tunnel way, sessions.way_to_broker(person.role));
  return Operator{
      person.name,
      {way.server.host, way.server.port, "", "", way.identity.certificate, "", "", sealing, ""},
      {fmt::format("HYPS_BROKER=mqtts://{}:{}", way.server.host, way.server.port),
       "HYPS_BROKER_CERTIFICATE=" + way.identity.certificate, "HYPS_BROKER_SEALING=" + sealing}};
}

// The fields have the names of the options. Empty and other fields are ignored.
SettingTexts settings_in(const Json& fields) {
  Camera camera;
  SettingTexts texts;
  for (const Setting& row : settings_of(camera)) {
    if (!row.is(Setting::kDashboard)) continue;
    for (const Json& value : fields.value(row.option.substr(2), Json())) {  // One value, or a list.
      if (auto text = value.get<std::string>(); !text.empty()) texts[row.key].push_back(text);
    }
  }
  return texts;
}

std::optional<CameraAdmin::Draft> draft_in(const Json& fields) {
  if (!fields.contains("revision")) return std::nullopt;
  const auto renamed = [&](const char* key) { return fields.value(key, NewNames()); };
  return CameraAdmin::Draft{
      fields.at("revision").get<std::string>(),
      {renamed("renamed-zones"), renamed("renamed-lines"), renamed("renamed-masks")}};
}

Result<std::string> run_action(const std::string& action, const http::Request& request,
                               const Operator& user) {
  const auto body = request.read_body([](std::size_t bytes) { return bytes <= kMaxFieldsBytes; });
  if (!body) return invalid("the request exceeds " + format_bytes(kMaxFieldsBytes));
  HYPS_TRY(const Json fields, json_object(body->text(), "the body"));
  const auto name = [&] { return fields.at("name").get<std::string>(); };
  // The name follows `--`, so it cannot become an option.
  if (action == "drain") return run_hyps({{"drain", "--", name()}, user.environment});
  if (action == "undrain") return run_hyps({{"drain", "--undo", "--", name()}, user.environment});
  if (action == "rollback") {
    return run_hyps({.arguments = {"rollback", "--", name()},
                     .environment = user.environment,
                     .timeout = kDeployTimeout});
  }
  if (action == "channels") return request_as(user.broker, protocol::Query{0, action, name()});
  const SettingTexts texts = settings_in(fields);
  const std::map<std::string, CameraChange> changes{
      {"add-camera", [&](const CameraAdmin& admin) { return admin.add(name(), texts); }},
      {"set-camera", [&](const CameraAdmin& admin) { return admin.set(name(), texts); }},
      {"edit-camera",
       [&](const CameraAdmin& admin) { return admin.edit(name(), texts, draft_in(fields)); }},
      {"forget-visits",
       [&](const CameraAdmin& admin) { return admin.forget(name(), fields.at("visit")); }},
      {"remove-camera", [&](const CameraAdmin& admin) {
         return admin.remove(name(), fields.value("forget", false));
       }}};
  if (changes.contains(action)) return change_camera(user.broker, changes.at(action));
  return Error{ErrorKind::not_found, "there is no action '" + action + "'"};
}

using FileSizes = std::map<std::string, std::size_t>;

// Returns the total size.
Result<std::size_t> check_upload(const FileSizes& files, std::int64_t max_bytes) {
  std::size_t total = 0;
  for (const auto& [name, bytes] : files) {
    if (name.empty() || name.starts_with('.') || name.find('/') != std::string::npos) {
      return invalid("'" + name + "' is not a plain file name; rename the file");
    }
    if (bytes > static_cast<std::size_t>(max_bytes) - total) {
      return invalid(fmt::format(
          "the files exceed {}; use `hyps deploy`, or raise the gateway's max_model_bytes",
          format_bytes(max_bytes)));
    }
    total += bytes;
  }
  return total;
}

// The name is fixed, so that the next upload removes what a crash has left.
fs::path upload_folder(const Options& options) {
  const auto name = fmt::format("hyps-upload-{}-{}-{}", ::getuid(), options.id, options.http_port);
  return scratch_root() / name;
}

Status receive_files(const http::Request& request, const FileSizes& files, std::size_t total,
                     const fs::path& folder) {
  std::error_code ignored;
  if (::mkdir(folder.parent_path().c_str(), S_IRWXU) != 0 ||
      ::mkdir(folder.c_str(), S_IRWXU) != 0 ||
      fs::space(folder, ignored).available < total + kReservedDiskBytes) {
    return Error{ErrorKind::io,
                 fmt::format("the gateway cannot store the files in {}; free some space, set its "
                             "TMPDIR to a writable folder, or use `hyps deploy`",
                             scratch_root().string())};
  }
  const Milliseconds deadline = runtime::now().steady + kUploadTimeout;
  for (const auto& [name, bytes] : files) {
    std::ofstream file(folder / name, std::ios::binary);
    const bool has_arrived = request.stream_body(bytes, [&](std::string_view part) {
      return file.write(part.data(), std::ssize(part)) && runtime::now().steady < deadline;
    });
    if (!file.flush()) return Error{ErrorKind::io, "the gateway cannot write " + name};
    if (!has_arrived) return invalid("the upload is too slow; use `hyps deploy`");
  }
  return {};
}

}  // namespace

Result<Json> Actions::perform(const http::Request& request) try {
  const std::string action = request.path.substr(kActionPath.size());
  if (request.path == kLogInPath || !sessions_.are_required()) {
    HYPS_CHECK(http::check_origin(request.header("origin"), request.header("host"),
                                  options_.dashboard_origins));
  }
  HYPS_TRY(const Json login, json_object(request.header("hyps-login"), "the header Hyps-Login"));
  if (action == "log-in") {
    if (login.contains("link")) return sessions_.claim_link(text_in(login, "link"), request.peer);
    return sessions_.log_in(text_in(login, "name"), text_in(login, "password"), request.peer);
  }
  if (action == "log-out") return sessions_.log_out(text_in(login, "session"));
  RequestBudget::Share share(budget_);
  if (!share.hold_request(0)) {
    return Error{ErrorKind::overloaded, "too many actions are in progress; try again later"};
  }
  HYPS_TRY(const Operator user,
           sessions_.are_required()
               ? operator_with_session(login, sessions_, options_.broker.sealing)
               : operator_with_password(login, options_.broker));
  if (action == "check") return Json{{"max_model_bytes", options_.max_model_bytes}};
  HYPS_TRY(const std::string output, action == "deploy" ? deploy(request, user.environment)
                                                        : run_action(action, request, user));
  runtime::log_info("dashboard.action", {{"action", action}, {"user", user.name}});
  return Json{{"output", output}};
} catch (const Json::exception&) {
  return invalid("a field is missing or has the wrong type; reload the dashboard");
}

// The body is the files, one after the other, in the byte order of their names.
Result<std::string> Actions::deploy(const http::Request& request,
                                    std::vector<std::string> environment) {
  HYPS_TRY(const Json upload, json_object(request.header("hyps-upload"), "the header Hyps-Upload"));
  for (const Json& size : upload.at("files")) {
    if (!size.is_number_unsigned()) return invalid("a file's size must be a number of bytes");
  }
  const auto files = upload.at("files").get<FileSizes>();
  const std::string model = text_in(upload, "model");
  if (!files.contains(model) || files.size() > kMaxFiles) {
    return invalid(fmt::format("send the model, with at most {} files in all", kMaxFiles));
  }
  std::vector<std::string> arguments{"deploy"};
  // The form states both choices, so neither stays from an earlier deployment.
  arguments.emplace_back(upload.value("fast", false) ? "--fast" : "--unset=fast");
  if (const std::string kind = upload.value("preprocess", ""); !kind.empty()) {
    // A path would let the user read the gateway's files.
    if (!is_valid_name(kind)) return invalid("preprocess must name a kind, such as imagenet");
    arguments.push_back("--preprocess=" + kind);
  } else {
    arguments.emplace_back("--unset=preprocess");
  }
  // Otherwise, `hyps deploy` derives the name from the file's.
  if (const std::string name = upload.value("name", ""); !name.empty())
    arguments.push_back("--name=" + name);
  arguments.insert(arguments.end(), {"--", model});
  HYPS_TRY(const std::size_t total, check_upload(files, options_.max_model_bytes));
  if (request.header("content-length") != std::to_string(total)) {
    return invalid("Content-Length must be the total size of the files");
  }
  const std::unique_lock lock(deployment_mutex_, std::try_to_lock);
  if (!lock) {
    return Error{ErrorKind::overloaded, "another model is being deployed; try again afterwards"};
  }

  const fs::path folder = upload_folder(options_) / "files";
  environment.insert(environment.end(), {"TMPDIR=" + folder.string(), "HYPS_UPLOADED=1"});
  std::error_code ignored;
  fs::remove_all(folder.parent_path(), ignored);
  const Status received = receive_files(request, files, total, folder);
  auto output = received ? run_hyps({.arguments = std::move(arguments),
                                     .environment = std::move(environment),
                                     .folder = folder,
                                     .timeout = kDeployTimeout})
                         : received.error();
  fs::remove_all(folder.parent_path(), ignored);
  return output;
}

}  // namespace hyps::gateway
