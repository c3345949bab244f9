// Weights: the constants of an executable while it runs. Those mapped from a file need not be
// resident: some stay, the others are read ahead of their use and given back after it. Halves are
// widened where they are used, or once, if there is room for the floats. What is read again may
// have changed on a worn disk: it is checked again.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <span>
#include <vector>

#include "common/base/blob.hpp"
#include "common/base/result.hpp"
#include "common/base/widened.hpp"
#include "common/model/engine/loaded_weights.hpp"
#include "common/model/engine/packed_file.hpp"

namespace hyps::engine {

// The pages that hold nothing but these bytes.
std::span<std::byte> whole_pages(std::span<const std::byte> bytes);

// Of weights that are needed no more, whoever owns them: pages of a file mapped read-only go back
// to it; others stay.
void give_back(std::span<const std::byte> bytes);

class Weights {
 public:
  // What is read ahead, at most, while other weights are used.
  static constexpr std::size_t kWindowBytes = std::size_t{4} << 20U;

  Weights() = default;
  // By number; those of `files` (none: in memory) may be dropped. `order`: the numbers as pieces
  // use them in a run, one after another, between before() and after(); what is not in it always
  // stays.
  Weights(std::vector<PackedFile::Constant> constants,
          std::vector<std::shared_ptr<const PackedFile>> files,
          const std::vector<std::size_t>& order);

  // Where a constant is, always the same.
  [[nodiscard]] const std::byte* data(std::size_t number) const {
    const auto& floats = states_[number].floats;
    return floats ? floats->place().data() : constants_[number].bytes.data();
  }
  // Of halves: what is at data() is in no file.
  [[nodiscard]] bool is_widened(std::size_t number) const {
    return states_[number].floats != nullptr;
  }
  // What may be given back of one.
  [[nodiscard]] std::size_t page_bytes(std::size_t number) const {
    return states_[number].pages.size();
  }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  // Of them, those that may be given back.
  [[nodiscard]] std::size_t streamable_bytes() const { return streamable_bytes_; }
  // What these take as they are in the file.
  [[nodiscard]] std::size_t filed_bytes() const { return filed_bytes_; }
  // The most that one takes while it is used.
  [[nodiscard]] std::size_t largest_bytes() const { return largest_bytes_; }

  // From now on, up to `bytes` of the streamable ones stay, the first that are used. Halves are
  // widened once only where all are resident already: widening them again takes far less time than
  // reading others.
  void keep(std::size_t bytes);
  // Begins reading what a run needs first.
  void prefetch();

  // Whether there is anything to do before and after uses.
  [[nodiscard]] bool stream() const;
  // Before steps run that use these, one after another: a run, or a part of it that is done once
  // for each image of a batch. What streams is given back after its last use among them.
  void begin(const std::vector<std::size_t>& order);
  // Whether it stays from one run to the next, as it is used.
  [[nodiscard]] bool stays(std::size_t number) const { return states_[number].stays == Stays::all; }
  // Of one that a step has in a form of its own: its bytes here go, if it stays.
  void replaced(std::size_t number);
  // Around each piece's use, thread-safe.
  void before(const std::vector<std::size_t>& numbers);
  void after(const std::vector<std::size_t>& numbers);

  // After a run: whether what it has read is what was packed. What streams is looked at each time,
  // and what stays if its pages may have come from the disk again: when this process had to wait
  // for one since the last look, or somebody wrote to the file. Errors: corrupt.
  Status check();
  // Appends the constants that stay, in the form in which runs read them.
  void list_resident(WeightList& list) const;

 private:
  enum class Stays : std::uint8_t { nothing, halves, all };
  struct Constant {
    std::span<std::byte> pages;       // whole pages of it alone; empty: always stays
    std::unique_ptr<Widened> floats;  // of halves
    Digest floats_digest;             // It is set once the floats stay.
    int uses = 0;                     // since begin()
    std::atomic<int> left{0};         // of them
    Stays stays = Stays::all;
    bool is_settled = true;  // nothing is to do before and after its uses
    bool is_replaced = false;

    // Of one that stays: whether its pages are what is used, or made floats of.
    [[nodiscard]] bool uses_pages() const { return !is_replaced && !(floats && is_settled); }
  };
  void widen_for_good(std::size_t number);
  void change(Constant& state, Stays stays);
  void finish_use(std::size_t number);
  void read_ahead(std::size_t bytes);
  void look_at(std::size_t number);
  void drop(std::size_t number) const;

  // How often the process has waited for a disk, and when the files were written.
  struct Sightings {
    long waits = 0;
    std::vector<std::optional<std::filesystem::file_time_type>> written;
    bool operator==(const Sightings&) const = default;
  };
  [[nodiscard]] Sightings sightings() const;

  std::vector<PackedFile::Constant> constants_;
  std::vector<std::shared_ptr<const PackedFile>> files_;
  Sightings seen_;
  std::unique_ptr<std::atomic<bool>> changed_ = std::make_unique<std::atomic<bool>>(false);
  std::size_t bytes_ = 0;
  std::size_t streamable_bytes_ = 0;
  std::size_t filed_bytes_ = 0;
  std::size_t largest_bytes_ = 0;
  std::byte* streamed_begin_ = nullptr;  // where the streamed ones lie
  const std::byte* streamed_end_ = nullptr;
  std::unique_ptr<Constant[]> states_;
  std::vector<std::size_t> first_uses_;  // numbers of streamable ones, by first use
  std::vector<std::size_t> streamed_;    // of them, those that do not stay
  std::unique_ptr<std::mutex> mutex_ = std::make_unique<std::mutex>();
  std::vector<std::size_t> coming_;  // streamed ones in the order of their first use
  std::size_t asked_ = 0;            // of coming_, how many were read ahead
  std::size_t asked_bytes_ = 0;
  std::size_t used_bytes_ = 0;  // of what was read ahead
};

}  // namespace hyps::engine
