#include "services/broker/session_file.hpp"

#include <unistd.h>

#include <algorithm>

#include "common/cluster/transport/bus.hpp"

namespace hyps::broker {
namespace {

constexpr std::int64_t kSlotBytes = 2 << 20;

struct Slot {
  std::int64_t version = 0;
  std::vector<bus::plugin::Session> sessions;
  bus::plugin::SpoolRules rules;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Slot, version, sessions, rules)

// Mosquitto would not start with anything else in its database.
bool is_sound(const bus::plugin::Session& session) {
  const auto fits = [](const std::string& text) { return text.size() <= UINT16_MAX; };
  return !session.id.empty() && fits(session.id) && fits(session.user) &&
         std::ranges::all_of(session.filters, [&](const auto& one) {
           return fits(one.first) && bus::is_valid_filter(one.first) && one.second >= 0 &&
                  one.second <= 2;
         });
}

}  // namespace

SessionFile::SessionFile(int fd) : fd_(fd) {
  for (const std::int64_t offset : {std::int64_t{0}, kSlotBytes}) {
    std::string text(kSlotBytes, '\0');
    if (::pread(fd, text.data(), text.size(), offset) <= 0) continue;
    auto slot = bus::plugin::decode<Slot>(std::string_view(text).substr(0, text.find('\n')));
    if (!slot || slot->version <= version_ || slot->version > INT64_MAX / 2 ||
        !std::ranges::all_of(slot->sessions, is_sound))
      continue;
    version_ = slot->version;
    saved_ = {std::move(slot->sessions), std::move(slot->rules)};
  }
}

bool SessionFile::write(Saved saved) {
  const std::string text =
      bus::plugin::encode(Slot{version_ + 1, saved.sessions, saved.rules}) + '\n';
  const std::int64_t offset = version_ % 2 * kSlotBytes;
  if (std::ssize(text) > kSlotBytes ||
      ::pwrite(fd_, text.data(), text.size(), offset) != std::ssize(text) || ::fdatasync(fd_) != 0)
    return false;
  ++version_;
  saved_ = std::move(saved);
  return true;
}

}  // namespace hyps::broker
