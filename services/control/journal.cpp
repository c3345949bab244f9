#include "services/control/journal.hpp"

#include <fmt/format.h>

#include <utility>

#include "services/control/record_format.hpp"

namespace hyps::control {
namespace {

std::string head_of(std::int64_t term, std::uint64_t commits) {
  return fmt::format("{} {}", term, commits);
}

class EtcdJournal final : public Journal {
 public:
  EtcdJournal(std::unique_ptr<Etcd> etcd, seal::SecretBox cipher, std::int64_t term,
              std::shared_ptr<Mirror> mirror)
      : etcd_(std::move(etcd)),
        cipher_(std::move(cipher)),
        term_(term),
        mirror_(std::move(mirror)) {}

  Result<Records> load() override {
    HYPS_TRY(Records records, mirror_->take(*etcd_, cipher_));
    HYPS_CHECK(commit({}));  // This proves that no other leader wrote meanwhile.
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
  const seal::SecretBox cipher_;
  const std::int64_t term_;
  const std::shared_ptr<Mirror> mirror_;
  std::uint64_t commits_ = 0;
};

}  // namespace

Result<std::unique_ptr<Journal>> begin_term(std::unique_ptr<Etcd> etcd, seal::SecretBox cipher,
                                            const std::string& previous, const Roster& roster,
                                            std::shared_ptr<Mirror> mirror) {
  HYPS_TRY(const std::string found,
           etcd->write_if(kRosterKey, previous,
                          {{kRosterKey, encode(roster)}, {kHeadKey, head_of(roster.term, 0)}}));
  if (found != previous) return Error{ErrorKind::disconnected, "the roster changed meanwhile"};
  return std::unique_ptr<Journal>(std::make_unique<EtcdJournal>(std::move(etcd), std::move(cipher),
                                                                roster.term, std::move(mirror)));
}

}  // namespace hyps::control
