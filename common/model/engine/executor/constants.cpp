#include "common/model/engine/executor/constants.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstring>

#include "common/model/engine/executor/weights.hpp"

namespace hyps::engine {
namespace {

// The `kind` of an answer; other constants have checksums.
constexpr std::uint64_t kDecision = 3;
// In the `kind` of what is in the file that several graphs share.
constexpr std::uint64_t kElsewhere = std::uint64_t{1} << 63U;
// Smaller ones may differ from graph to graph, and take no page of their own.
constexpr std::size_t kSharedBytes = 4096;

}  // namespace

Constants::Constants(const Packing& packing, bool are_copied)
    : ready_(packing.ready),
      shared_(packing.shared),
      known_(packing.known),
      are_copied_(are_copied) {
  if (ready_ != nullptr || packing.file.empty()) return;
  writer_ = std::make_unique<PackedWriter>(packing.file, packing.key);
  if (shared_ != nullptr && shared_->ready == nullptr) {
    shared_writer_ = std::make_unique<PackedWriter>(shared_->file, shared_->key);
  }
}

bool Constants::take_shared(const PackedFile::Constant& own, std::uint64_t kind,
                            std::size_t bytes) {
  Reference there;
  const bool is_reference = own.kind == (kind ^ kElsewhere) && own.bytes.size() == sizeof(there);
  if (!is_reference || shared_ == nullptr || shared_->ready == nullptr) return false;
  std::memcpy(&there, own.bytes.data(), sizeof(there));
  const auto& constants = shared_->ready->constants();
  const bool same = there.number < constants.size() && constants[there.number].kind == kind &&
                    constants[there.number].digest == there.digest &&
                    constants[there.number].packed_bytes() == bytes;
  if (same) shared_ones_[count_] = there.number;
  return same;
}

std::size_t Constants::take(std::uint64_t kind, std::size_t bytes) {
  const auto& constants = ready_->constants();
  const bool same =
      count_ < constants.size() &&
      ((constants[count_].kind == kind && constants[count_].packed_bytes() == bytes) ||
       take_shared(constants[count_], kind, bytes));
  if (!same)
    throw PackingFailed({ErrorKind::corrupt, "the packed weights have a different layout"});
  return count_++;
}

// The first graph adds what the others look for.
std::optional<Constants::Reference> Constants::share(std::uint64_t kind,
                                                     std::span<const std::byte> bytes,
                                                     const PackedWriter::Written& written) {
  if (shared_ == nullptr || bytes.size() < kSharedBytes) return std::nullopt;
  if (shared_writer_ != nullptr) {
    const auto digest = shared_writer_->append(kind, bytes, written);
    if (!digest) throw PackingFailed(digest.error());
    return Reference{next_shared_++, *digest};
  }
  const auto& constants = shared_->ready->constants();
  for (std::size_t i = 0; i < constants.size(); ++i) {  // mostly it is the next one
    const std::size_t number = (next_shared_ + i) % constants.size();
    if (constants[number].kind != kind || !constants[number].is(bytes)) continue;
    written(bytes);
    next_shared_ = number + 1;
    return Reference{number, constants[number].digest};
  }
  return std::nullopt;
}

// A source may be mapped: what is written of it need not stay.
void Constants::append(std::uint64_t kind, std::span<const std::byte> bytes, bool is_source) {
  const auto written = [is_source](std::span<const std::byte> part) {
    if (is_source) give_back(part);
  };
  const auto reference = share(kind, bytes, written);
  if (reference) shared_ones_[count_] = reference->number;
  const auto status =
      reference ? writer_->append(kind ^ kElsewhere, std::as_bytes(std::span(&*reference, 1)))
                : writer_->append(kind, bytes, written);
  if (!status) throw PackingFailed(status.error());
}

bool Constants::take_known(std::uint64_t kind, std::size_t bytes) {
  if (known_ == nullptr) return false;
  qualify(fmt::format(" {} {}", kind, bytes));
  origins_.push_back(origin_);
  if (!is_adapted()) return false;
  const auto found = known_->by_origin.find(origin_);
  const bool is_known = found != known_->by_origin.end();
  if (is_known) in_memory_.push_back(found->second);
  has_reread_ |= !is_known;
  return is_known;
}

std::size_t Constants::add(std::uint64_t kind, std::size_t bytes, const Fill& fill) {
  if (take_known(kind, bytes)) return count_++;
  if (ready_ != nullptr) return take(kind, bytes);
  if (writer_ != nullptr) {
    if (scratch_.size() < bytes) {
      scratch_ = {};  // first, or both would be there
      scratch_ = AlignedBytes(bytes);
    }
    fill(scratch_.data());
    append(kind, {scratch_.data(), bytes}, false);
    return count_++;
  }
  auto memory = std::make_shared<AlignedBytes>(std::max<std::size_t>(bytes, 1));
  fill(memory->data());
  const std::span filled(memory->data(), bytes);
  in_memory_.push_back({kind, Blob(std::move(memory), filled), {}, false, {}});
  return count_++;
}

std::size_t Constants::keep(std::uint64_t kind, const Blob& source) {
  if (take_known(kind, source.size())) return count_++;
  if (ready_ != nullptr) return take(kind, source.size());
  if (writer_ != nullptr) {
    append(kind, source.bytes(), true);
  } else {
    in_memory_.push_back({kind, source, {}, false, {}});
  }
  return count_++;
}

bool Constants::decide(const std::function<bool()>& decision) {
  std::optional<bool> decided;
  const auto number = add(kDecision, 1, [&](std::byte* to) {
    decided = decision();
    *to = std::byte{*decided};
  });
  if (decided) return *decided;
  return *(ready_ != nullptr ? ready_->constants() : in_memory_)[number].bytes.data() !=
         std::byte{0};
}

std::vector<PackedFile::Constant> Constants::finish() {
  const bool has_file = ready_ != nullptr || writer_ != nullptr;
  auto all = has_file ? finish_files() : std::move(in_memory_);
  if (known_ == nullptr || is_adapted() || (!has_file && are_copied_)) return all;
  for (std::size_t number = 0; number < all.size(); ++number)
    known_->by_origin[origins_[number]] = all[number];
  known_->files = files();
  return all;
}

std::vector<PackedFile::Constant> Constants::finish_files() {
  const auto finished = [](PackedWriter& writer) {
    auto packed = writer.finish();
    if (!packed) throw PackingFailed(packed.error());
    return std::make_shared<const PackedFile>(std::move(*packed));
  };
  scratch_ = {};
  if (shared_writer_ != nullptr) shared_->ready = finished(*shared_writer_);
  if (writer_ != nullptr) ready_ = finished(*writer_);
  if (count_ != ready_->constants().size()) {
    throw PackingFailed({ErrorKind::corrupt, "the packed file has more weights than this graph"});
  }
  auto all = ready_->constants();
  for (const auto& [here, there] : shared_ones_) all[here] = shared_->ready->constants()[there];
  return all;
}

std::vector<std::shared_ptr<const PackedFile>> Constants::files() const {
  if (is_adapted()) return known_->files;
  if (ready_ == nullptr) return {};
  if (shared_ones_.empty()) return {ready_};
  return {ready_, shared_->ready};
}

}  // namespace hyps::engine
