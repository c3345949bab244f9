#include "services/control/record_format.hpp"

#include "common/base/compression/text.hpp"

namespace hyps::control {
namespace {

constexpr char kInline = '=';
constexpr char kCompressed = '~';
constexpr char kCopied = '#';

}  // namespace

std::string encode_record(const std::string& key, const Record& record) {
  if (record.digest) return key + '\0' + kCopied + record.digest->hex();
  const auto frame = compression::compress_text(record.value.text());
  return key + '\0' + (frame ? kCompressed + *frame : kInline + std::string(record.value.text()));
}

Result<std::pair<std::string, Record>> decode_record(std::string_view text) {
  const std::size_t end = text.find('\0');
  if (end != std::string_view::npos && end + 2 <= text.size()) {
    const std::string_view body = text.substr(end + 2);
    Record record;
    if (text[end + 1] == kCopied) record.digest = Digest::from_hex(body);
    std::optional<std::string> value;
    if (text[end + 1] == kInline) value = body;
    if (text[end + 1] == kCompressed)
      value = compression::decompress_text(body, kMaxLedgerValueBytes);
    if (value) record.value = Blob::copy_of(*value);
    if (value || record.digest) return std::pair(std::string(text.substr(0, end)), record);
  }
  return Error{ErrorKind::corrupt, "the ledger has a record of an unknown form; upgrade this node"};
}

}  // namespace hyps::control
