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

#include "common/base/descriptor.hpp"
#include "common/base/text.hpp"
#include "common/cluster/messaging/topics.hpp"
#include "common/cluster/runtime/memory_limit.hpp"
#include "common/cluster/security/policy.hpp"
#include "services/broker/options.hpp"
#include "services/broker/plugin_file.hpp"
#include "services/broker/session_file.hpp"
#include "services/broker/subscribers.hpp"

namespace hyps::gateway {
namespace {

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
  const std::string qos_and_options{static_cast<char>(qos), 0, 0, 0};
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

bus::plugin::Session session_for_statistics() {
  return {broker::kStatisticsClient,
          {},
          {{broker::kStoredBytesTopic, 0}, {bus::plugin::kDroppedTopic, 0}, {bus::kAllInputs, 0}}};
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

// The line is `topic PATTERN [DIRECTION [QOS [LOCAL_PREFIX REMOTE_PREFIX]]]`.
bool bridges_outwards(const std::string& line) {
  const auto words = split(line, ' ');
  return line.starts_with("topic ") && (words.size() == 2 || words[2] != "in");
}

broker::Options plugin_options(const std::vector<std::string>& lines,
                               const std::filesystem::path& folder) {
  constexpr std::int64_t kUsualQueuedMessages = 1000;
  ::mkdir(folder.c_str(), S_IRWXU);
  const auto open = [&](const char* name) {
    return ::open((folder / name).c_str(), O_RDWR | O_CREAT, S_IRUSR | S_IWUSR);
  };
  const int sessions = open("sessions");
  const int spool = open("images");
  // A power cut must not take the new files' names.
  ::fsync(Descriptor(::open(folder.c_str(), O_RDONLY | O_DIRECTORY)).number());
  struct statfs disk {};
  return {.has_sessions = true,
          .session_file = sessions,
          .spool_file = spool,
          .is_file_lasting = ::fstatfs(sessions, &disk) == 0 && disk.f_type != TMPFS_MAGIC,
          .has_outward_bridge = std::ranges::any_of(lines, bridges_outwards),
          .has_other_plugins = std::ranges::any_of(
              lines,
              [](const std::string& line) {
                return line.substr(0, line.find(' ')).find("plugin") != std::string::npos;
              }),
          .memory_bytes = runtime::memory_limit_bytes(),
          .max_queued_bytes = limit_in(lines, "max_queued_bytes"),
          .max_queued_messages = limit_in(lines, "max_queued_messages", kUsualQueuedMessages),
          .max_packet_bytes = limit_in(lines, "max_packet_size"),
          .received_policy = folder / certs::kReceivedPolicyFile};
}

// Returns why the plugin cannot work with this line, or null.
const char* conflict_in(const std::string& line) {
  if (line == "per_listener_settings true") return "would leave listeners without hyps's plugin";
  if (line == "use_username_as_clientid true") return "would allow the hub only one connection";
  if (line == "persistence true" || line.starts_with("persistence_") ||
      line.starts_with("autosave_"))
    return "is not needed, because hyps keeps the sessions and the waiting images itself";
  return nullptr;
}

}  // namespace

Result<std::string> session_settings(const std::vector<std::string>& lines,
                                     const std::filesystem::path& plugin,
                                     const std::filesystem::path& folder,
                                     const std::string& access_folder) {
  for (const std::string& line : lines) {
    if (const char* why = conflict_in(line))
      return invalid(fmt::format("the broker's setting `{}` {}; remove it", line, why));
  }
  const broker::Options options = plugin_options(lines, folder);
  std::vector<bus::plugin::Session> sessions{session_for_statistics()};
  const broker::SessionFile file(options.session_file);
  std::ranges::copy_if(file.saved().sessions, std::back_inserter(sessions), broker::is_restorable);
  const std::string database = database_with(sessions);
  // Mosquitto saves by creating a file beside this one, which is impossible.
  const int fd = ::memfd_create("hyps-session", 0);
  if (fd < 0 || ::write(fd, database.data(), database.size()) != std::ssize(database))
    return Error{ErrorKind::io, "there is no memory for the broker's sessions"};
  // Mosquitto warns of a file that others can read, but root's must stay readable for its user.
  if (::geteuid() != 0) ::fchmod(fd, S_IRUSR);
  // Mosquitto 2.1 would ignore a database behind a link.
  // NOLINTNEXTLINE(concurrency-mt-unsafe): there is one thread.
  ::setenv("MOSQUITTO_UNSAFE_ALLOW_SYMLINKS", "1", 1);
  std::string settings = fmt::format("sys_interval 1\nplugin {}\nplugin_opt_options {}\n",
                                     plugin.string(), bus::plugin::encode(options));
  if (!access_folder.empty())
    settings += fmt::format("{} {}\n", broker::kAccessSetting, access_folder);
  return fmt::format("{}persistence true\nautosave_interval 0\npersistence_file /proc/self/fd/{}\n",
                     settings, fd);
}

}  // namespace hyps::gateway
