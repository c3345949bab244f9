// BallotBox: the open ballots, the voters that decide them, and the latest verdicts.
#pragma once

#include <algorithm>
#include <deque>
#include <string>
#include <vector>

#include "common/cluster/messaging/topics.hpp"
#include "services/hub/state/ballot.hpp"
#include "services/hub/state/table.hpp"

namespace hyps::hub {

// A ballot may outlive its job, because late votes are still judged.
class BallotBox : public Table<protocol::TaskKey, Ballot> {
 public:
  // Numbers start at random, so that no verdict from before a restart matches.
  explicit BallotBox(std::uint64_t first_number) : last_number_(first_number) {}

  using Table::find;
  Ballot* find(const protocol::TaskKey& key) { return lookup(rows_, key); }
  [[nodiscard]] const Attempt* find_replica(const protocol::TaskKey& key,
                                            const WorkerId& id) const {
    return contains(key) ? lookup(at(key).copies, id) : nullptr;
  }
  Attempt* find_replica(const protocol::TaskKey& key, const WorkerId& id) {
    return contains(key) ? lookup(rows_.at(key).copies, id) : nullptr;
  }
  [[nodiscard]] bool is_undecided(const protocol::TaskKey& key) const {
    return contains(key) && !at(key).decided;
  }
  // Whether outputs of the job may have been used before their replicas agreed.
  [[nodiscard]] bool has_unconfirmed(const JobId& job) const {
    return !empty() &&
           std::ranges::any_of(keys(job), [&](const auto& key) { return is_undecided(key); });
  }
  // The ballots of one job or, by default, of all. A loop over them may end ballots.
  [[nodiscard]] std::vector<protocol::TaskKey> keys(const JobId& job = {}) const {
    std::vector<protocol::TaskKey> found;
    for (auto row = rows_.lower_bound({job, {}, {}}); row != end(); ++row) {
      if (!job.empty() && row->first.job != job) break;
      found.push_back(row->first);
    }
    return found;
  }

  Ballot& open(const protocol::TaskKey& key) {
    rows_[key].opened = last_number_;
    return rows_[key];
  }
  void note_change(Ballot& ballot) { ballot.number = ++last_number_; }
  void remove(const protocol::TaskKey& key) { rows_.erase(key); }
  void restart_timeouts(Milliseconds now) {
    for (auto& [key, ballot] : rows_) {
      for (auto& [worker, replica] : ballot.copies) replica.given = now;
    }
  }

  // The voter that registered last decides, and the others stand by.
  [[nodiscard]] const std::vector<std::string>& voters() const { return voters_; }
  [[nodiscard]] bus::Peer voter() const { return {bus::Role::voter, voters_.back()}; }
  void add_voter(const std::string& id) { voters_.push_back(id); }
  void remove_voter(const std::string& id) { std::erase(voters_, id); }

  [[nodiscard]] const std::deque<VerdictNote>& verdicts() const { return verdicts_; }
  void add_verdict(VerdictNote note) {
    verdicts_.push_back(std::move(note));
    if (verdicts_.size() > kMaxVerdictNotes) verdicts_.pop_front();
  }

 private:
  std::uint64_t last_number_;
  std::vector<std::string> voters_;
  std::deque<VerdictNote> verdicts_;
};

}  // namespace hyps::hub
