#include "services/gateway/websockets/sessions.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <linux/magic.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>

#include "common/base/text.hpp"
#include "common/cluster/messaging/access.hpp"
#include "common/cluster/messaging/topics.hpp"
#include "common/cluster/runtime/memory_limit.hpp"
#include "services/broker/options.hpp"
#include "services/broker/plugin_file.hpp"
#include "services/broker/session_file.hpp"

namespace hyps::gateway {
namespace {

constexpr std::string_view kNoPersistence = "persistence false";

std::string big_endian(std::uint64_t value, unsigned bytes) {
  std::string text;
  while (bytes-- > 0) text += static_cast<char>(value >> (8 * bytes));
  return text;
}

std::string database_chunk(unsigned kind, const std::string& body) {
  return big_endian(kind, 4) + big_endian(body.size(), 4) + body;
}

std::string client_chunk(const std::string& client, const std::string& user) {
  const std::string never_expires = std::string(8, '\x3f') + big_endian(UINT32_MAX, 4);
  const std::string unused(2, '\0');  // The last message ID, the listener's port, and padding.
  return database_chunk(6, never_expires + unused + big_endian(client.size(), 2) + unused +
                               big_endian(user.size(), 2) + unused + unused + client + user);
}

std::string subscription_chunk(const std::string& client, const std::string& filter, int qos) {
  const char retain_as_published = filter == bus::kAllInputs ? 8 : 0;
  const std::string qos_and_options{static_cast<char>(qos), retain_as_published, 0, 0};
  return database_chunk(5, big_endian(0, 4) + big_endian(client.size(), 2) +
                               big_endian(filter.size(), 2) + qos_and_options + client + filter);
}

// Version 6 of Mosquitto's database.
std::string database_with(const std::vector<bus::plugin::Session>& sessions) {
  std::string bytes = big_endian(0xB500, 3) + "mosquitto db" + big_endian(6, 8);
  for (const auto& session : sessions) {
    bytes += client_chunk(session.id, session.user);
    for (const auto& [filter, qos] : session.filters)
      bytes += subscription_chunk(session.id, filter, qos);
  }
  return bytes;
}

bus::plugin::Session session_of_hub(const std::vector<std::string>& lines) {
  bus::plugin::Session hub{bus::kInputSession,
                           "hub",
                           {{bus::kAllInputs, 1}, {bus::kHubClaim, 1}, {bus::kHubStatuses, 1}}};
  if (std::ranges::count(lines, "use_username_as_clientid true") > 0)
    hub.id = hub.user = bus::user_of_connection("hub", bus::kInputConnection);
  return hub;
}

bus::plugin::Session session_for_statistics() {
  bus::plugin::Session session{broker::kStatisticsClient};
  for (const char* topic : {broker::kUptimeTopic, broker::kStoredTopic, broker::kStoredBytesTopic,
                            broker::kRetainedTopic, bus::plugin::kDroppedTopic})
    session.filters[topic] = 0;
  return session;
}

// The last line counts, and 0 means no limit.
std::int64_t limit_in(const std::vector<std::string>& lines, const std::string& key,
                      std::int64_t usual = 0) {
  for (const std::string& line : lines) {
    if (line.starts_with(key + " "))
      std::from_chars(line.data() + key.size() + 1, line.data() + line.size(), usual);
  }
  return usual > 0 ? usual : INT64_MAX;
}

broker::Options plugin_options(const std::vector<std::string>& lines,
                               const std::filesystem::path& folder) {
  constexpr std::int64_t kUsualQueuedMessages = 1000;
  ::mkdir(folder.c_str(), S_IRWXU);
  const int file = ::open((folder / "sessions").c_str(), O_RDWR | O_CREAT, S_IRUSR | S_IWUSR);
  struct statfs disk {};
  return {.input_session = session_of_hub(lines).id,
          .session_file = file,
          .is_file_lasting = ::fstatfs(file, &disk) == 0 && disk.f_type != TMPFS_MAGIC,
          .has_other_plugins = std::ranges::any_of(
              lines,
              [](const std::string& line) {
                return line.substr(0, line.find(' ')).find("plugin") != std::string::npos;
              }),
          .memory_bytes = runtime::memory_limit_bytes(),
          .max_queued_bytes = limit_in(lines, "max_queued_bytes"),
          .max_queued_messages = limit_in(lines, "max_queued_messages", kUsualQueuedMessages),
          .max_inflight_bytes = limit_in(lines, "max_inflight_bytes")};
}

// The operator may have a database, or the broker may only pass images on to other clusters.
bool rules_out_session(const std::string& line) {
  const auto words = split(line, ' ');
  return (line.starts_with("persistence") && line != kNoPersistence) ||
         line.starts_with("autosave_") || line == "per_listener_settings true" ||
         (line.starts_with("topic ") && line.find("/input") != std::string::npos &&
          (words.size() == 2 || words[2] == "out"));
}

}  // namespace

std::string session_settings(const std::vector<std::string>& lines,
                             const std::filesystem::path& plugin,
                             const std::filesystem::path& folder,
                             const std::string& access_folder) {
  const bool has_sessions = std::ranges::count(lines, kNoPersistence) > 0 &&
                            std::ranges::none_of(lines, rules_out_session);
  std::vector<bus::plugin::Session> sessions;
  std::string settings;
  if (!plugin.empty() && (has_sessions || !access_folder.empty())) {
    broker::Options options = has_sessions ? plugin_options(lines, folder) : broker::Options();
    options.received_policy = folder / certs::kReceivedPolicyFile;
    sessions = broker::SessionFile(options.session_file).sessions();
    sessions.push_back(session_for_statistics());
    settings = fmt::format("sys_interval 1\nplugin {}\nplugin_opt_options {}\n", plugin.string(),
                           bus::plugin::encode(options));
    if (!access_folder.empty())
      settings += fmt::format("{} {}\n", broker::kAccessSetting, access_folder);
  }
  if (!has_sessions) return settings;
  // It comes first, so that no saved session can replace its user.
  sessions.insert(sessions.begin(), session_of_hub(lines));
  const std::string database = database_with(sessions);
  // Mosquitto saves by creating a file beside this one, which is impossible.
  const int fd = ::memfd_create("hyps-session", 0);
  if (fd < 0 || ::write(fd, database.data(), database.size()) != std::ssize(database))
    return settings;
  // Mosquitto warns of a file that others can read, but root's must stay readable for its user.
  if (::geteuid() != 0) ::fchmod(fd, S_IRUSR);
  // Mosquitto 2.1 would ignore a database behind a link.
  // NOLINTNEXTLINE(concurrency-mt-unsafe): there is one thread.
  ::setenv("MOSQUITTO_UNSAFE_ALLOW_SYMLINKS", "1", 1);
  return fmt::format("{}persistence true\nautosave_interval 0\npersistence_file /proc/self/fd/{}\n",
                     settings, fd);
}

}  // namespace hyps::gateway
