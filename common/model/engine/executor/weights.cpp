#include "common/model/engine/executor/weights.hpp"

#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <fstream>
#include <sstream>
#include <string>
#include <utility>

namespace hyps::engine {

namespace {

constexpr std::ptrdiff_t kNeighbours = 2 << 20;  // a huge page
// Maps pages with one call; older kernels know it not, and map them as they are touched.
constexpr int kPopulateRead = 22;  // MADV_POPULATE_READ

// Whether they lie in one read-only mapping of a file, as /proc tells: "begin-end r--p offset
// device inode path".
bool is_of_file(std::span<const std::byte> bytes) {
  const auto first = reinterpret_cast<std::uintptr_t>(bytes.data());
  std::ifstream maps("/proc/self/maps");
  for (std::string line; std::getline(maps, line);) {
    std::istringstream words(line);
    std::uintptr_t begin = 0;
    std::uintptr_t end = 0;
    char dash = 0;
    std::string rights;
    std::string offset;
    std::string device;
    std::uint64_t inode = 0;
    words >> std::hex >> begin >> dash >> end >> rights >> offset >> device >> std::dec >> inode;
    if (first < begin || first >= end) continue;
    return bytes.size() <= end - first && rights.starts_with("r-") && inode != 0;
  }
  return false;
}

void advise(std::span<std::byte> pages, int advice) {
  if (!pages.empty()) (void)::madvise(pages.data(), pages.size(), advice);
}

}  // namespace

std::span<std::byte> whole_pages(std::span<const std::byte> bytes) {
  static const auto kPage = static_cast<std::uintptr_t>(::sysconf(_SC_PAGESIZE));
  const auto begin = (reinterpret_cast<std::uintptr_t>(bytes.data()) + kPage - 1) / kPage * kPage;
  const auto end = (reinterpret_cast<std::uintptr_t>(bytes.data()) + bytes.size()) / kPage * kPage;
  if (end <= begin) return {};
  return {reinterpret_cast<std::byte*>(begin), end - begin};
}

// MADV_PAGEOUT would do for any memory, but leaves pages that the kernel keeps in huge ones.
void give_back(std::span<const std::byte> bytes) {
  if (is_of_file(bytes)) advise(whole_pages(bytes), MADV_DONTNEED);
}

Weights::Weights(std::vector<PackedFile::Constant> constants,
                 std::vector<std::shared_ptr<const PackedFile>> files,
                 const std::vector<std::size_t>& order)
    : constants_(std::move(constants)),
      files_(std::move(files)),
      states_(std::make_unique<Constant[]>(constants_.size())) {
  for (std::size_t number = 0; number < constants_.size(); ++number) {
    const std::size_t filed = constants_[number].bytes.size();
    std::size_t used = filed;
    if (constants_[number].halves) {
      states_[number].floats = std::make_unique<Widened>(constants_[number].bytes);
      used = states_[number].floats->place().size();
    }
    bytes_ += used;
    largest_bytes_ = std::max(largest_bytes_, states_[number].floats ? used + filed : used);
  }
  for (auto& constant : constants_) {
    if (constant.file.empty()) constant.digest = digest_of(constant.bytes.bytes());
  }
  if (files_.empty()) return;
  seen_ = sightings();
  for (const std::size_t number : order) {
    Constant& state = states_[number];
    if (state.uses++ > 0 || constants_[number].file.empty()) continue;
    state.pages = whole_pages(constants_[number].bytes.bytes());
    if (state.pages.empty()) continue;
    streamable_bytes_ += state.floats ? state.floats->place().size() : state.pages.size();
    filed_bytes_ += state.pages.size();
    first_uses_.push_back(number);
    state.is_settled = state.floats == nullptr;
  }
  for (std::size_t number = 0; number < constants_.size(); ++number) {
    if (states_[number].floats && states_[number].pages.empty()) widen_for_good(number);
  }
}

void Weights::widen_for_good(std::size_t number) {
  Constant& state = states_[number];
  state.floats->make(state.floats->place());
  state.floats_digest = digest_of(state.floats->place());
  look_at(number);
  advise(whole_pages(constants_[number].bytes.bytes()), MADV_DONTNEED);
}

// The file is mapped read-only and private, so dropped pages are read from it again. With a page
// that is touched the kernel maps its neighbours; those between streamed constants are dropped too.
void Weights::drop(std::size_t number) const {
  const std::span<const std::byte> pages = states_[number].pages;
  const std::span<const std::byte> file = constants_[number].file;
  const std::byte* begin = std::max<const std::byte*>(streamed_begin_, file.data());
  const std::byte* end = std::min(streamed_end_, file.data() + file.size());
  const auto before = std::min(kNeighbours, pages.data() - begin);
  const auto after = std::min(kNeighbours, end - (pages.data() + pages.size()));
  advise({const_cast<std::byte*>(pages.data()) - before,
          pages.size() + static_cast<std::size_t>(before + after)},
         MADV_DONTNEED);
}

void Weights::keep(std::size_t bytes) {
  std::vector<Stays> stay;
  for (const std::size_t number : first_uses_) {
    const Constant& state = states_[number];
    const bool fits = state.pages.size() <= bytes;
    stay.push_back(!fits ? Stays::nothing : state.floats ? Stays::halves : Stays::all);
    bytes = fits ? bytes - state.pages.size() : 0;  // what follows streams too: far ahead
  }
  streamed_.clear();
  for (std::size_t i = 0; i < stay.size(); ++i) {
    Constant& state = states_[first_uses_[i]];
    // Floats take twice the room of their halves, which go.
    if (stay[i] == Stays::halves && state.pages.size() <= bytes) {
      bytes -= state.pages.size();
      stay[i] = Stays::all;
    }
    change(state, stay[i]);
    if (stay[i] != Stays::nothing) continue;
    streamed_.push_back(first_uses_[i]);
    const auto* end = state.pages.data() + state.pages.size();
    streamed_begin_ =
        streamed_.size() == 1 ? state.pages.data() : std::min(streamed_begin_, state.pages.data());
    streamed_end_ = streamed_.size() == 1 ? end : std::max(streamed_end_, end);
  }
  for (const std::size_t number : streamed_) drop(number);
}

void Weights::change(Constant& state, Stays stays) {
  if (stays != Stays::all || state.stays != Stays::all) {
    if (state.floats) state.floats->forget(state.floats->place());
    state.stays = stays;
    state.is_settled = stays == Stays::all && !state.floats;
    state.is_replaced = false;
  }
  if (stays != Stays::nothing && state.uses_pages()) advise(state.pages, MADV_WILLNEED);
}

void Weights::replaced(std::size_t number) {
  Constant& state = states_[number];
  if (state.stays != Stays::all) return;
  look_at(number);
  state.is_replaced = true;
  if (state.floats) state.floats->forget(state.floats->place());
  if (state.pages.empty()) {
    constants_[number] = {};
  } else {
    advise(state.pages, MADV_DONTNEED);
  }
}

bool Weights::stream() const {
  return std::ranges::any_of(first_uses_,
                             [&](std::size_t number) { return !states_[number].is_settled; });
}

void Weights::begin(const std::vector<std::size_t>& order) {
  coming_.clear();
  asked_ = asked_bytes_ = used_bytes_ = 0;
  for (const std::size_t number : order) states_[number].uses = 0;
  for (const std::size_t number : order) {
    Constant& state = states_[number];
    if (state.uses++ == 0 && state.stays == Stays::nothing) coming_.push_back(number);
  }
  for (const std::size_t number : order) states_[number].left = states_[number].uses;
}

void Weights::prefetch() {
  const std::lock_guard lock(*mutex_);
  coming_ = streamed_;
  asked_ = asked_bytes_ = used_bytes_ = 0;  // the last run's
  read_ahead(kWindowBytes);
}

void Weights::read_ahead(std::size_t bytes) {
  while (asked_ < coming_.size() && asked_bytes_ < used_bytes_ + bytes) {
    const auto pages = states_[coming_[asked_++]].pages;
    asked_bytes_ += pages.size();
    advise(pages, MADV_WILLNEED);
  }
}

void Weights::before(const std::vector<std::size_t>& numbers) {
  if (!streamed_.empty()) {
    const std::lock_guard lock(*mutex_);
    for (const std::size_t number : numbers) {
      const Constant& state = states_[number];
      const bool is_first = state.left == state.uses;
      if (state.stays == Stays::nothing && is_first) used_bytes_ += state.pages.size();
    }
    read_ahead(kWindowBytes);
  }
  for (const std::size_t number : numbers) {
    const Constant& state = states_[number];
    if (state.is_settled) continue;
    if (state.stays == Stays::nothing) advise(state.pages, kPopulateRead);
    if (state.floats) state.floats->make(state.floats->place());
  }
}

void Weights::after(const std::vector<std::size_t>& numbers) {
  for (const std::size_t number : numbers) {
    Constant& state = states_[number];
    if (!state.is_settled && --state.left == 0) finish_use(number);
  }
}

void Weights::finish_use(std::size_t number) {
  Constant& state = states_[number];
  if (state.stays != Stays::halves) look_at(number);
  if (state.stays == Stays::all) {  // made floats for the first time
    state.floats_digest = digest_of(state.floats->place());
    advise(state.pages, MADV_DONTNEED);
    state.is_settled = true;
    return;
  }
  if (state.floats) state.floats->forget(state.floats->place());
  if (state.stays == Stays::nothing) drop(number);
}

// ---- what the disk gives ------------------------------------------------------------------------

Weights::Sightings Weights::sightings() const {
  rusage use{};
  (void)::getrusage(RUSAGE_SELF, &use);
  Sightings seen{use.ru_majflt, {}};
  for (const auto& file : files_) seen.written.push_back(file->written());
  return seen;
}

void Weights::look_at(std::size_t number) {
  const auto& [kind, bytes, digest, halves, file] = constants_[number];
  if (files_.empty() || bytes.empty()) return;
  if (digest_of(bytes.bytes()) != digest) changed_->store(true);
}

void Weights::list_resident(WeightList& list) const {
  for (std::size_t number = 0; number < constants_.size(); ++number) {
    const Constant& state = states_[number];
    const PackedFile::Constant& constant = constants_[number];
    if (state.stays == Stays::nothing || state.is_replaced || constant.bytes.empty()) continue;
    list.push_back(state.uses_pages() ? LoadedWeights{constant.bytes.bytes(), constant.digest}
                                      : LoadedWeights{state.floats->place(), state.floats_digest});
  }
}

Status Weights::check() {
  if (files_.empty()) return {};
  if (const Sightings now = sightings(); now != seen_) {
    for (std::size_t number = 0; number < constants_.size(); ++number) {
      const Constant& state = states_[number];
      if (state.stays != Stays::nothing && state.uses_pages()) look_at(number);
    }
    seen_ = sightings();
  }
  if (!changed_->load()) return {};
  return Error{ErrorKind::corrupt, "its packed weights have changed on the disk"};
}

}  // namespace hyps::engine
