#include "services/control/replicated_store.hpp"

#include <array>
#include <atomic>
#include <future>

#include "common/base/file.hpp"
#include "services/control/conversion.hpp"
#include "tests/support/memory_store.hpp"
#include "tests/unit/control/support.hpp"

namespace hyps::control::test {
namespace {

using Contents = std::map<std::string, std::string>;

Contents contents_of(const store::Store& store) {
  Contents all;
  EXPECT_TRUE(store.scan("", [&](std::string_view key, const Blob& value) {
    return all.emplace(key, value.text()).second;
  }));
  return all;
}

class UnpluggableReplica final : public Replica {
 public:
  Result<std::vector<std::string>> list(Stamp stamp) override {
    return is_up ? replica_.list(stamp) : down_;
  }
  Result<ReplicaState> apply(Stamp stamp, store::Batch batch) override {
    if (!is_up) return down_;
    HYPS_CHECK(replica_.apply(stamp, std::move(batch)));
    return ReplicaState{free_bytes};
  }
  Result<Blob> get(const std::string& location) override {
    return is_up ? replica_.get(location) : down_;
  }

  const std::shared_ptr<store::Store> disk = store::make_memory_store();
  std::atomic<bool> is_up = true;
  std::atomic<std::int64_t> free_bytes = 0;

 private:
  LocalReplica replica_{disk};
  const Error down_{ErrorKind::disconnected, "unplugged"};
};

class Replicated : public testing::Test {
 protected:
  Replicated() {
    for (auto& node : nodes_) node = std::make_shared<UnpluggableReplica>();
  }

  std::shared_ptr<ReplicatedStore> lead(std::size_t leader, std::size_t copies = 2) {
    auto journal = std::make_unique<MemoryJournal>(consensus_);
    const auto open = [](const auto& folder) { return store::open_rocksdb(folder); };
    auto store = ReplicatedStore::open({nodes_[leader]->disk, by_prefix, open, std::move(journal),
                                        consensus_.term, scrub_period_})
                     .value();
    for (std::size_t i = 0; i < nodes_.size(); ++i) {
      const std::size_t node = (leader + i) % nodes_.size();
      store->add_node(std::to_string(node), nodes_[node]);
    }
    store->set_required_copies(copies);
    return store;
  }

  void fill(store::Store& store) const {
    for (const auto& [key, value] : replicated_) ASSERT_TRUE(store.write(put(key, value)));
    ASSERT_TRUE(store.write(put("local/map", "checkpoint")));
    ASSERT_TRUE(store.sync());
  }

  // Checks that a sync stays blocked although `copied` has stored the image, until `needed` is up.
  static void expect_sync_to_wait(ReplicatedStore& store, const UnpluggableReplica& copied,
                                  UnpluggableReplica& needed) {
    ASSERT_TRUE(store.write(put("image/1", "pixels")));
    std::atomic<bool> has_begun = false;
    auto synced = std::async(std::launch::async, [&] {
      has_begun = true;
      return store.sync();
    });
    const auto is_under_way = [&] {
      return has_begun && std::ranges::any_of(contents_of(*copied.disk), [](const auto& record) {
               return record.second == "pixels";
             });
    };
    for (int i = 0; i < 3000 && !is_under_way(); ++i) std::this_thread::sleep_for(Milliseconds(10));
    EXPECT_TRUE(is_under_way());
    EXPECT_EQ(synced.wait_for(Milliseconds(100)), std::future_status::timeout);
    needed.is_up = true;
    EXPECT_TRUE(synced.get());
  }

  const Contents replicated_{{"job", "small"},
                             {"marker", ""},
                             {"plan", std::string(kMaxLedgerValueBytes + 1, 'p')},
                             {"image/1", "pixels"},
                             {"f/model/0", "weights"}};
  Milliseconds scrub_period_{0};
  Consensus consensus_;
  std::array<std::shared_ptr<UnpluggableReplica>, 3> nodes_;
};

TEST_F(Replicated, ALeaderWithoutCopiesFetchesThemAndHasNoCheckpoints) {
  nodes_[2]->is_up = false;
  fill(*lead(0));
  nodes_[0]->is_up = false;
  nodes_[1]->is_up = false;
  nodes_[2]->is_up = true;
  const auto store = lead(2);
  EXPECT_EQ(store->get("image/1").error().kind, ErrorKind::overloaded);
  nodes_[1]->is_up = true;
  EXPECT_EQ(contents_of(*store), replicated_);
  EXPECT_EQ(consensus_.records.at("plan").value.size(), 0U);
}

TEST_F(Replicated, ACorruptCopyIsReadFromAnotherNodeAndRewritten) {
  const auto store = lead(0);
  nodes_[2]->is_up = false;
  fill(*store);
  ASSERT_TRUE(nodes_[0]->disk->write(put("f/model/0", "rotten")));
  const auto is_repaired = [&] {
    EXPECT_EQ(store->get("f/model/0")->text(), "weights");
    return nodes_[0]->disk->get("f/model/0")->text() == "weights";
  };
  for (int i = 0; i < 1000 && !is_repaired(); ++i) std::this_thread::sleep_for(Milliseconds(10));
  EXPECT_TRUE(is_repaired());
}

TEST_F(Replicated, AFollowersCorruptOrMissingCopyIsRewrittenWithoutARead) {
  scrub_period_ = Milliseconds(1);
  const auto store = lead(0);
  nodes_[2]->is_up = false;
  fill(*store);
  const Contents intact = contents_of(*nodes_[1]->disk);
  store::Batch damage = put("f/model/0", "rotten");
  damage.delete_prefixes = {"b/plan/"};
  // The scrubber may repair the damage at once, so its effect is checked on a copy.
  const auto copy = store::make_memory_store();
  for (const auto& [key, value] : intact) ASSERT_TRUE(copy->write(put(key, value)));
  ASSERT_TRUE(copy->write(damage));
  ASSERT_EQ(contents_of(*copy).size(), intact.size() - 1);
  ASSERT_TRUE(nodes_[1]->disk->write(damage));
  const auto is_repaired = [&] { return contents_of(*nodes_[1]->disk) == intact; };
  for (int i = 0; i < 2000 && !is_repaired(); ++i) std::this_thread::sleep_for(Milliseconds(10));
  EXPECT_TRUE(is_repaired());
}

TEST_F(Replicated, AnIdleLeaderEndsItsTermOnceALaterOneWritesToItsNode) {
  const auto old = lead(0);
  fill(*old);
  const auto next = lead(1);
  for (int i = 0; i < 1000 && !old->has_ended(); ++i) std::this_thread::sleep_for(Milliseconds(10));
  EXPECT_TRUE(old->has_ended());
  EXPECT_FALSE(next->has_ended());
}

TEST_F(Replicated, ASyncWaitsForASecondCopy) {
  nodes_[1]->is_up = nodes_[2]->is_up = false;
  expect_sync_to_wait(*lead(0), *nodes_[0], *nodes_[2]);
}

TEST_F(Replicated, ASingleCopyIsTheLeadersOwn) {
  nodes_[0]->is_up = false;
  expect_sync_to_wait(*lead(0, 1), *nodes_[1], *nodes_[0]);
}

TEST_F(Replicated, NodesCatchUpDespiteALostValueAndReportTheirSpace) {
  consensus_.records["image/lost"].digest = digest_of("pixels");
  nodes_[1]->free_bytes = 10;
  nodes_[2]->free_bytes = 20;
  const auto store = lead(0);
  const auto is_ready = [&] {
    return store->nodes().at("1").has_caught_up && store->free_bytes() == 20;
  };
  for (int tries = 0; tries < 3000 && !is_ready(); ++tries)
    std::this_thread::sleep_for(Milliseconds(10));
  EXPECT_TRUE(is_ready());
  EXPECT_EQ(store->get("image/lost").error().kind, ErrorKind::corrupt);
}

TEST_F(Replicated, LocalValuesCauseNoCommit) {
  const auto store = lead(0);
  ASSERT_TRUE(store->write(put("local/map", "checkpoint")));
  ASSERT_TRUE(store->write({{}, {"absent"}, {"image/"}}));
  ASSERT_TRUE(store->sync());
  EXPECT_EQ(consensus_.commits, 0);
}

TEST_F(Replicated, AStaleLeaderEndsItsTerm) {
  const auto stale = lead(0);
  const auto current = lead(1);
  ASSERT_TRUE(stale->write(put("job", "stale")));
  EXPECT_FALSE(stale->sync());
  EXPECT_TRUE(stale->has_ended());
  EXPECT_TRUE(consensus_.records.empty());
}

TEST_F(Replicated, UncommittedWritesAreBounded) {
  nodes_[1]->is_up = nodes_[2]->is_up = false;
  const auto store = lead(0);
  ASSERT_TRUE(store->write(put("image/1", std::string(33U << 20U, 'x'))));
  EXPECT_TRUE(store->has_backlog());
  EXPECT_EQ(store->write(put("image/2", std::string(1U << 20U, 'x'))).error().kind,
            ErrorKind::overloaded);
  EXPECT_TRUE(store->write(put("job", "done")));
}

TEST_F(Replicated, AConvertedStoreComesBackWholeInABackup) {
  store::Store& first = *nodes_[0]->disk;
  fill(first);
  MemoryJournal journal(consensus_);
  auto imported = import_records(first, by_prefix, journal);
  ASSERT_TRUE(imported);
  EXPECT_THAT(contents_of(first), testing::IsSupersetOf(replicated_));
  ASSERT_TRUE(write_membership(first, {}, *imported));
  EXPECT_FALSE(first.get("job"));
  EXPECT_TRUE(first.get(kFormatKey));

  const TemporaryFolder folder;
  ASSERT_TRUE(lead(1)->backup(folder.path() / "backup"));
  EXPECT_EQ(contents_of(**store::open_rocksdb(folder.path() / "backup")), replicated_);
}

}  // namespace
}  // namespace hyps::control::test
