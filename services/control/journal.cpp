#include "services/control/journal.hpp"

#include <fmt/format.h>

#include <utility>

#include "common/compression/text.hpp"

namespace hyps::control {
namespace {

constexpr const char* kHeadKey = "head";
constexpr const char* kRecordPrefix = "r/";
constexpr char kInline = '=';
constexpr char kCompressed = '~';
constexpr char kCopied = '#';

std::string head_of(std::int64_t term, std::uint64_t commits) {
  return fmt::format("{} {}", term, commits);
}

// etcd sees only a pseudonym of the key, so the value repeats it.
std::string encode_record(const std::string& key, const Record& record) {
  if (record.digest) return key + '\0' + kCopied + record.digest->hex();
  const auto frame = compression::compress_text(record.value.text());
  return key + '\0' + (frame ? kCompressed + *frame : kInline + std::string(record.value.text()));
}

Status decode_record(std::string_view text, Records& into) {
  const std::size_t end = text.find('\0');
  if (end != std::string_view::npos && end + 2 <= text.size()) {
    const std::string_view body = text.substr(end + 2);
    Record& record = into[std::string(text.substr(0, end))];
    if (text[end + 1] == kCopied) record.digest = Digest::from_hex(body);
    std::optional<std::string> value;
    if (text[end + 1] == kInline) value = body;
    if (text[end + 1] == kCompressed)
      value = compression::decompress_text(body, kMaxLedgerValueBytes);
    if (value) record.value = Blob::copy_of(*value);
    if (value || record.digest) return {};
  }
  return Error{ErrorKind::corrupt, "the ledger has a record of an unknown form; upgrade this node"};
}

class EtcdJournal final : public Journal {
 public:
  EtcdJournal(std::unique_ptr<Etcd> etcd, Cipher cipher, std::int64_t term)
      : etcd_(std::move(etcd)), cipher_(std::move(cipher)), term_(term) {}

  Result<Records> load() override {
    Records records;
    HYPS_CHECK(etcd_->scan(kRecordPrefix, [&](const std::string& value) -> Status {
      HYPS_TRY(const std::string text, cipher_.decrypt(value));
      return decode_record(text, records);
    }));
    HYPS_CHECK(commit({}));  // This proves that no other leader wrote between the pages.
    return records;
  }

  // The head also counts commits. A repeated commit is thus recognised, and an attempt that was
  // delayed cannot overwrite later ones.
  Status commit(const Changes& changes) override {
    const std::string head = head_of(term_, commits_);
    const std::string next = head_of(term_, commits_ + 1);
    Etcd::Writes writes{{kHeadKey, next}};
    for (const auto& [key, record] : changes) {
      writes.emplace_back(kRecordPrefix + cipher_.pseudonym(key), std::nullopt);
      if (record) writes.back().second = cipher_.encrypt(encode_record(key, *record));
    }
    HYPS_TRY(const std::string found, etcd_->write_if(kHeadKey, head, writes));
    if (found != head && found != next) {
      return Error{ErrorKind::unsupported, "another control node has become the leader"};
    }
    ++commits_;
    return {};
  }

  void cancel() override { etcd_->cancel(); }

 private:
  const std::unique_ptr<Etcd> etcd_;
  const Cipher cipher_;
  const std::int64_t term_;
  std::uint64_t commits_ = 0;
};

}  // namespace

Result<std::unique_ptr<Journal>> begin_term(std::unique_ptr<Etcd> etcd, Cipher cipher,
                                            const std::string& previous, const Roster& roster) {
  HYPS_TRY(const std::string found,
           etcd->write_if(kRosterKey, previous,
                          {{kRosterKey, encode(roster)}, {kHeadKey, head_of(roster.term, 0)}}));
  if (found != previous) return Error{ErrorKind::disconnected, "the roster changed meanwhile"};
  return std::unique_ptr<Journal>(
      std::make_unique<EtcdJournal>(std::move(etcd), std::move(cipher), roster.term));
}

}  // namespace hyps::control
