// Constants: where the constants of a graph go while it is compiled. Into memory; into a file and
// out of memory again; or nowhere, because a former compile() of the same graph left them, or one
// of a graph that shares them.
#pragma once

#include <exception>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/model/engine/engine.hpp"
#include "common/model/engine/executor/memory.hpp"

namespace hyps::engine {

// What went wrong with the file; compile() gives it to its caller.
class PackingFailed : public std::exception {
 public:
  explicit PackingFailed(Error error) : error_(std::move(error)) {}
  [[nodiscard]] const Error& error() const { return error_; }
  [[nodiscard]] const char* what() const noexcept override { return error_.message.c_str(); }

 private:
  Error error_;
};

// The packed constants of a graph that adapts (README.md, "Graphs that adapt").
struct KnownConstants {
  std::map<Digest, PackedFile::Constant> by_origin;
  std::vector<std::shared_ptr<const PackedFile>> files;
  std::map<std::string, Digest> sources;  // The digests of the graph's own weights.
};

class Constants {
 public:
  using Fill = std::function<void(std::byte*)>;

  // Throws PackingFailed, as all methods do. If the kernels keep their own copies, constants in
  // memory do not become known, because they would stay beside those.
  explicit Constants(const Packing& packing, bool are_copied = false);

  // One more constant, numbered from 0 in the order of the calls. `fill` writes all of its bytes,
  // or is not called where a former compile() did. `kind` says what it is; where the former one
  // differs, the file is of other code or another graph (ErrorKind::corrupt).
  std::size_t add(std::uint64_t kind, std::size_t bytes, const Fill& fill);
  // One that is there as it is wanted.
  std::size_t keep(std::uint64_t kind, const Blob& source);

  // Says what the next constants are made from. With their kinds and sizes, that identifies them.
  void begin(std::string_view origin) { origin_ = digest_of(origin); }
  void qualify(std::string_view more) { begin(origin_.hex().append(more)); }
  // Whether a known graph's weights have been read again since the last call.
  bool has_reread() { return std::exchange(has_reread_, false); }

  // What depends on the graph's constants and is asked while it is compiled: kept like one.
  bool decide(const std::function<bool()>& decision);

  // All, by number.
  std::vector<PackedFile::Constant> finish();
  // Whether constants are being written to a file.
  [[nodiscard]] bool goes_to_file() const { return writer_ != nullptr; }
  // In which the finished ones are; none: they are in memory.
  [[nodiscard]] std::vector<std::shared_ptr<const PackedFile>> files() const;
  // Whether it is in the file that several graphs share.
  [[nodiscard]] bool is_shared(std::size_t number) const { return shared_ones_.contains(number); }

 private:
  // What stands in a graph's own file for a constant that it shares.
  struct Reference {
    std::uint64_t number = 0;  // there
    Digest digest;
  };
  [[nodiscard]] bool is_adapted() const { return known_ != nullptr && !known_->sources.empty(); }
  std::vector<PackedFile::Constant> finish_files();
  bool take_known(std::uint64_t kind, std::size_t bytes);
  std::size_t take(std::uint64_t kind, std::size_t bytes);
  [[nodiscard]] bool take_shared(const PackedFile::Constant& own, std::uint64_t kind,
                                 std::size_t bytes);
  std::optional<Reference> share(std::uint64_t kind, std::span<const std::byte> bytes,
                                 const PackedWriter::Written& written);
  void append(std::uint64_t kind, std::span<const std::byte> bytes, bool is_source);

  std::shared_ptr<const PackedFile> ready_;
  std::unique_ptr<PackedWriter> writer_;
  AlignedBytes scratch_;  // what is being written to the file
  std::vector<PackedFile::Constant> in_memory_;
  std::size_t count_ = 0;

  std::shared_ptr<Packing> shared_;
  std::unique_ptr<PackedWriter> shared_writer_;     // of the first graph
  std::map<std::size_t, std::size_t> shared_ones_;  // number here → there
  std::size_t next_shared_ = 0;                     // there

  std::shared_ptr<KnownConstants> known_;
  bool are_copied_;
  Digest origin_;
  std::vector<Digest> origins_;  // By number.
  bool has_reread_ = false;
};

}  // namespace hyps::engine
