// The dashboard's actions. The input's lines are the action and the headers Origin, Host,
// Hyps-Login and Hyps-Upload. The rest is the body.
#include <algorithm>
#include <cstdlib>
#include <sstream>

#include "common/base/file.hpp"
#include "common/cluster/runtime/log.hpp"
#include "services/gateway/http/actions.hpp"
#include "services/gateway/http/login.hpp"
#include "tests/fuzz/check.hpp"

namespace hyps::gateway {
namespace {

constexpr std::int64_t kMaxUploadBytes = 1000;

const std::filesystem::path& scratch_folder() {
  static const TemporaryFolder folder("hyps-fuzz");
  return folder.path();
}

bool is_expected_word(const std::string& word) {
  return word == "drain" || word == "deploy" || word == "--fast" || word == "--undo" ||
         word == "--unset=fast" || word == "--unset=preprocess" || word.starts_with("--name=") ||
         word.starts_with("--preprocess=");
}

void check_uploaded_files(const HypsCommand& command) {
  fuzz::require(command.folder.parent_path().parent_path() == scratch_folder(),
                "an upload in another folder");
  fuzz::require(std::filesystem::is_regular_file(command.folder / command.arguments.back()),
                "a deployment without its model");
  std::uintmax_t bytes = 0;
  for (const auto& file : std::filesystem::directory_iterator(command.folder)) {
    bytes += file.file_size();
  }
  fuzz::require(bytes <= kMaxUploadBytes, "an upload above the limit");
}

}  // namespace

// These replace login.cpp and command.cpp, so that nothing is run.
Error not_an_operator() { return invalid("not an operator"); }
Status check_operator(const runtime::BrokerConfig& /*broker*/) { return {}; }
Result<std::string> request_as(const runtime::BrokerConfig& /*broker*/,
                               const protocol::Message& /*message*/) {
  return std::string("{}");
}
Result<std::string> change_camera(const runtime::BrokerConfig& /*broker*/,
                                  const CameraChange& /*change*/) {
  return std::string("done");
}

// NOLINTNEXTLINE(performance-unnecessary-value-param)
Result<std::string> run_hyps(HypsCommand command) {
  const auto& words = command.arguments;
  fuzz::require(std::all_of(words.begin(), std::ranges::find(words, "--"), is_expected_word),
                "a value has become an option");
  for (const auto* texts : {&words, &std::as_const(command.environment)}) {
    for (const std::string& text : *texts) {
      fuzz::require(text.find('\0') == std::string::npos, "a NUL cuts a value short");
    }
  }
  if (words.front() == "deploy") check_uploaded_files(command);
  return std::string("done");
}

}  // namespace hyps::gateway

extern "C" int LLVMFuzzerInitialize(int* /*argc*/, char*** /*argv*/) {
  hyps::runtime::set_log({.level = "error"});
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no thread exists yet.
  return ::setenv("TMPDIR", hyps::gateway::scratch_folder().c_str(), 1);
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace hyps;
  std::istringstream input(fuzz::text_of(data, size));
  http::Request request;
  std::getline(input, request.path);
  request.path.insert(0, gateway::kActionPath);
  for (const char* name : {"origin", "host", "hyps-login", "hyps-upload"}) {
    std::getline(input, request.headers[name]);
  }
  std::string body(std::istreambuf_iterator<char>(input), {});
  request.headers["content-length"] = std::to_string(body.size());
  request.read_body = [&](const http::Request::MayHold& may_hold) {
    return may_hold(body.size()) ? std::optional(Blob::copy_of(body)) : std::nullopt;
  };
  request.stream_body = [&](std::size_t bytes, const http::Request::Sink& sink) {
    fuzz::require(bytes <= body.size(), "a read beyond the body");
    const std::string part = body.substr(0, bytes);
    body.erase(0, bytes);
    return sink(part);
  };
  gateway::Options options;
  options.max_model_bytes = gateway::kMaxUploadBytes;
  gateway::Sessions sessions({}, options, {});  // The cluster is open, so it has none.
  if (fuzz::succeeded(gateway::Actions(options, sessions).perform(request))) {
    const std::string origin = request.header("origin");
    fuzz::require(origin.empty() || origin.ends_with("//" + request.header("host")),
                  "an action of another site");
  }
  fuzz::require(std::filesystem::is_empty(gateway::scratch_folder()), "a file is left behind");
  return 0;
}
