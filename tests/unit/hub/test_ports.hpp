// The outside world of the hub's real driver: a disk that can fail, and a bus that tests drain.
#pragma once

#include <functional>
#include <utility>

#include "common/cluster/protocol/codec.hpp"
#include "services/hub/driver/rounds.hpp"
#include "tests/support/disk.hpp"

namespace hyps::hub {

class TestStore final : public store::Store {
 public:
  TestStore(test::Disk& disk, const bool& has_backlog) : disk_(disk), has_backlog_(has_backlog) {}

  using Visit = std::function<bool(std::string_view, const Blob&)>;
  using VisitKey = std::function<bool(std::string_view)>;
  Status write(std::span<const store::Batch> batches) override { return disk_.write(batches); }
  Status sync() override { return disk_.sync(); }
  Result<Blob> get(std::string_view key) const override { return disk_.now().get(key); }
  Status scan(std::string_view prefix, const Visit& found) const override {
    return disk_.now().scan(prefix, found);
  }
  Status scan_keys(std::string_view prefix, const VisitKey& found) const override {
    return disk_.now().scan_keys(prefix, found);
  }
  Status backup(const std::filesystem::path& /*folder*/) const override { return {}; }
  Status reclaim() override { return {}; }
  [[nodiscard]] std::int64_t free_bytes() const override { return 0; }
  [[nodiscard]] std::int64_t total_bytes() const override { return 0; }
  [[nodiscard]] std::vector<std::string> lost_keys() const override { return disk_.lost_keys(); }
  [[nodiscard]] bool has_backlog() const override { return has_backlog_; }

 private:
  test::Disk& disk_;
  const bool& has_backlog_;
};

// Returns the chunk's feature map once the source has produced all of it.
inline std::optional<bus::Arrival> drain(const bus::Source& source) {
  constexpr std::size_t kAll = 1U << 30U;
  const auto frame = source(kAll);
  if (!frame || frame->empty()) return std::nullopt;
  const auto chunk = std::get<protocol::Chunk>(*protocol::decode(*frame));
  (void)source(kAll);  // The source reports its end.
  return bus::Arrival{chunk.task, chunk.epoch, chunk.tensor, chunk.data};
}

inline bus::Source source_of(const bus::Arrival& map) {
  return [map](std::size_t bytes) {
    return protocol::encode(
        *bus::StreamWriter(0, map.task, map.epoch, map.tensor, map.data).next(bytes));
  };
}

}  // namespace hyps::hub
