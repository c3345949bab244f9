#include "services/hub/storage/outbox_records.hpp"

#include <fmt/format.h>

#include <charconv>
#include <nlohmann/json.hpp>

#include "common/base/encoding.hpp"
#include "common/base/json.hpp"
#include "common/cluster/messaging/broker_plugin.hpp"
#include "services/hub/storage/keys.hpp"

namespace hyps::hub {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(OutboxExtent, trimmed, latest, overflowed, count,
                                                bytes, packed, loose)

namespace {

constexpr std::size_t kOutboxPageBytes = 256 << 10;

// Removes the text up to the separator, and returns it.
std::string_view take_field(std::string_view& text, char separator) {
  const std::string_view field = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(field.size() + 1, text.size()));
  return field;
}

template <typename Number>
Number decimal_in(std::string_view text) {
  Number number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

std::int64_t number_of_outbox_key(std::string_view key) {
  return decimal_in<std::int64_t>(key.substr(std::string_view(kOutbox).size()));
}

// A packed record begins with a zero byte, and each of its entries with "NUMBER SIZE ".
std::vector<OutboxEntry> unpack_entries(const Blob& record) {
  std::vector<OutboxEntry> entries;
  for (std::string_view rest = record.text().substr(1); !rest.empty();) {
    const auto number = decimal_in<std::int64_t>(take_field(rest, ' '));
    const auto size = std::min(decimal_in<std::size_t>(take_field(rest, ' ')), rest.size());
    auto entry = decode_outbox_entry(number, record.slice(record.size() - rest.size(), size));
    if (entry) entries.push_back(std::move(*entry));
    rest.remove_prefix(size);
  }
  return entries;
}

}  // namespace

Blob encode_outbox_entry(const Publish& message, std::uint64_t sequence) {
  return Blob::of(message.topic + '\0' + to_hex(message.correlation) + ' ' +
                  std::to_string(sequence) + '\0' + message.payload);
}

Result<OutboxEntry> decode_outbox_entry(std::int64_t number, const Result<Blob>& record) {
  if (!record) return record.error();
  std::string_view rest = record->text();
  const std::string_view topic = take_field(rest, '\0');
  std::string_view details = take_field(rest, '\0');
  if (topic.empty() || rest.empty())
    return Error{ErrorKind::corrupt, "the stored result is damaged"};
  std::string correlation = from_hex(take_field(details, ' '));
  return OutboxEntry{number,
                     decimal_in<std::uint64_t>(details),
                     {.topic = std::string(topic),
                      .payload = std::string(rest),
                      .correlation = std::move(correlation)},
                     *record};
}

Blob pack_outbox_entries(const std::vector<OutboxEntry>& entries) {
  std::string text(1, '\0');
  for (const OutboxEntry& entry : entries)
    text.append(fmt::format("{} {} ", entry.number, entry.record.size()))
        .append(entry.record.text());
  return Blob::of(std::move(text));
}

Blob encode_outbox_extent(const OutboxExtent& extent) { return Blob::of(dump(extent)); }

Result<OutboxExtent> read_outbox_extent(const store::Store& store) {
  const auto stored = store.get(kOutboxExtent);
  if (const auto known = bus::plugin::decode<OutboxExtent>(stored ? stored->text() : ""))
    return *known;
  OutboxExtent extent;
  HYPS_CHECK(store.scan_keys(kOutbox, [&](std::string_view key) {
    const auto record = store.get(key);
    extent.latest = number_of_outbox_key(key);
    extent.loose = ++extent.count;
    extent.bytes += record ? std::ssize(record->bytes()) : 0;
    return true;
  }));
  return extent;
}

void read_outbox(Io& io, std::int64_t after, std::size_t max_records,
                 std::function<void(const OutboxPage&)> then) {
  io.scan({kOutbox, outbox_key(after), max_records, kOutboxPageBytes},
          [&io, after, then = std::move(then)](const Result<ScannedRecords>& scanned) {
            if (!scanned) return then({});
            OutboxPage page{.is_complete = scanned->is_complete};
            for (const auto& [key, value] : scanned->records) {
              OutboxPage::Record& record = page.records.emplace_back();
              record.number = number_of_outbox_key(key);
              record.is_packed = value && value->text().starts_with('\0');
              if (record.is_packed) {
                record.entries = unpack_entries(*value);
                std::erase_if(record.entries, [&](const auto& one) { return one.number <= after; });
              } else if (auto entry = decode_outbox_entry(record.number, value)) {
                record.entries.push_back(std::move(*entry));
              } else {
                io.log(Log::Level::error, "record.damaged", {{"record", key}});
              }
            }
            then(page);
          });
}

}  // namespace hyps::hub
