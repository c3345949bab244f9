#include "services/gateway/websockets/input_session.hpp"

#include <fmt/format.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>

#include "common/cluster/messaging/access.hpp"
#include "common/cluster/messaging/topics.hpp"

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

std::string subscription_chunk(const std::string& client, const std::string& filter) {
  const char retain_as_published = filter == bus::kAllInputs ? 8 : 0;
  const std::string qos_and_options{1, retain_as_published, 0, 0};
  return database_chunk(5, big_endian(0, 4) + big_endian(client.size(), 2) +
                               big_endian(filter.size(), 2) + qos_and_options + client + filter);
}

// Version 6 of Mosquitto's database, with one client.
std::string database_with(const std::string& client, const std::string& user) {
  std::string bytes = big_endian(0xB500, 3) + "mosquitto db" + big_endian(6, 8);
  bytes += client_chunk(client, user);
  for (const char* filter : {bus::kAllInputs, bus::kHubClaim, bus::kHubStatuses})
    bytes += subscription_chunk(client, filter);
  return bytes;
}

// The operator may have a database, or the broker may only pass images on to other clusters.
bool rules_out_session(const std::string& line) {
  const auto has = [&](const char* text) { return line.find(text) != std::string::npos; };
  return (line.starts_with("persistence") && line != kNoPersistence) ||
         line.starts_with("autosave_") || line == "per_listener_settings true" ||
         (line.starts_with("topic ") && has("/input") && has(" out"));
}

}  // namespace

std::string input_session_settings(const std::vector<std::string>& lines) {
  if (std::ranges::count(lines, kNoPersistence) == 0 ||
      std::ranges::any_of(lines, rules_out_session))
    return {};
  const std::string certified = bus::user_of_connection("hub", bus::kInputConnection);
  const std::string database = std::ranges::count(lines, "use_username_as_clientid true") > 0
                                   ? database_with(certified, certified)
                                   : database_with(bus::kInputSession, "hub");
  // Mosquitto saves by creating a file beside this one, which is impossible.
  const int fd = ::memfd_create("hyps-session", 0);
  if (fd < 0 || ::write(fd, database.data(), database.size()) != std::ssize(database)) return {};
  // Mosquitto warns of a file that others can read, but root's must stay readable for its user.
  if (::geteuid() != 0) ::fchmod(fd, S_IRUSR);
  return fmt::format("persistence true\nautosave_interval 0\npersistence_file /proc/self/fd/{}\n",
                     fd);
}

}  // namespace hyps::gateway
