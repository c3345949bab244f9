#include "services/cli/output/result_file.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <charconv>
#include <fstream>

#include "common/base/digest.hpp"
#include "common/base/text.hpp"
#include "services/cli/output/output_files.hpp"
#include "services/cli/output/saved_records.hpp"

namespace hyps::cli {
namespace {

constexpr std::size_t kKeyDigits = 16;

// Reads exactly kKeyDigits hexadecimal digits.
std::optional<std::uint64_t> parse_key_part(std::string_view text) {
  std::uint64_t number = 0;
  const char* end = text.data() + text.size();
  if (text.size() != kKeyDigits || std::from_chars(text.data(), end, number, 16).ptr != end)
    return {};
  return number;
}

// It is never 0.
std::uint32_t short_digest(std::uint64_t digest) { return static_cast<std::uint32_t>(digest) | 1U; }

// A digest of the file's size and time, or 0 if there is no such file.
std::uint32_t stamp_of_file(const std::string& path) {
  struct stat facts {};
  if (::stat(path.c_str(), &facts) != 0) return 0;
  return short_digest(
      digest_of(fmt::format("{} {}.{}", facts.st_size, facts.st_mtim.tv_sec, facts.st_mtim.tv_nsec))
          .low);
}

}  // namespace

bool ResultFile::is_csv(const std::string& path) { return lower_case(path).ends_with(".csv"); }

bool ResultFile::is_json_lines(const std::string& path) {
  return lower_case(path).ends_with(".jsonl") || lower_case(path).ends_with(".ndjson");
}

std::string ResultFile::key_ending(const Blob& data) {
  return fmt::format("{:08x}", short_digest(checksum_of(data.bytes())));
}

std::string_view ResultFile::photo_part(std::string_view key) {
  return key.substr(0, key.find('-', key.find('-') + 1));
}

Result<ResultFile> ResultFile::open(const std::string& path, const std::string& settings) {
  ResultFile saved;
  saved.path_ = path;
  saved.working_folder_ = std::filesystem::current_path();
  saved.folder_ = (saved.working_folder_ / path).lexically_normal().parent_path();
  saved.prefix_ = digest_of(settings).hex().substr(0, 8) + "-";
  saved.file_ = Descriptor::for_writing(path, O_CREAT | O_APPEND | O_NONBLOCK, 0666);
  if (saved.file_.number() < 0) return saved.system_error();
  if (!std::filesystem::is_regular_file(path)) return invalid(path + " is not a regular file");
  if (::flock(saved.file_.number(), LOCK_EX | LOCK_NB) != 0) {
    if (errno != EWOULDBLOCK) return saved.system_error();
    return invalid("another command is writing " + path + "; wait for it, or choose another file");
  }
  struct statx facts {};
  (void)::statx(saved.file_.number(), "", AT_EMPTY_PATH, STATX_INO | STATX_BTIME | STATX_NLINK,
                &facts);
  if ((facts.stx_mask & STATX_NLINK) != 0 && facts.stx_nlink == 0)
    return invalid("another command has just rewritten " + path + "; repeat this one");
  try {
    HYPS_CHECK(saved.read_records());
  } catch (const std::ios_base::failure&) {
    return saved.system_error();
  }
  // A new file of the same name starts afresh, even if it gets the same inode.
  saved.identity_ = fmt::format("{}{} {} {}.{}", saved.prefix_, saved.folder_.string(),
                                facts.stx_ino, facts.stx_btime.tv_sec, facts.stx_btime.tv_nsec);
  return saved;
}

std::string ResultFile::job_for(const std::string& image, const Blob& data) const {
  return digest_of(fmt::format("{} {} {}", identity_, key_of(image), checksum_of(data.bytes())))
      .hex()
      .substr(0, kKeyDigits);
}

// The photos and the file can move together, and the command can run in any folder.
std::uint64_t ResultFile::key_of(const std::filesystem::path& image) const {
  return digest_of(
             (working_folder_ / image).lexically_normal().lexically_relative(folder_).native())
      .low;
}

std::string ResultFile::key_text(const std::string& image) const {
  const std::uint64_t key = key_of(image);
  const Version version = images_.at(key).present;
  return fmt::format("{}{:016x}-{:08x}{:08x}", prefix_, key, version.stamp, version.content);
}

bool ResultFile::is_current(const std::string& image) {
  Image& known = images_[key_of(image)];
  known.present.stamp = stamp_of_file(image);
  if (known.present.stamp == 0) return false;
  return known.saved == Version() || (known.saved && known.saved->stamp == known.present.stamp);
}

bool ResultFile::claim(const std::string& image, const Blob& data) {
  Image& known = images_[key_of(image)];
  if (std::exchange(known.is_claimed, true) || known.saved == Version()) return false;
  known.present.content = short_digest(checksum_of(data.bytes()));
  if (known.saved && known.saved->content == known.present.content) return false;
  return !adopt_row(image, known);
}

void ResultFile::remember(Version version, Image& image) {
  if (image.saved && image.saved != version) ++replaced_;
  if (std::exchange(image.has_failed, false)) --earlier_failures_;
  image.saved = version;
}

// The digest of the content is short, so the name or the stamp must match too. The name alone does
// not suffice while the row's own photo may still exist.
bool ResultFile::adopt_row(const std::string& image, Image& known) {
  const Version present = known.present;
  find_orphans(present.content);
  const auto found = orphans_.find(present.content);
  if (found == orphans_.end()) return false;
  std::list<Orphan>& orphans = found->second;
  const std::string name = std::filesystem::path(image).filename();
  auto best = orphans.end();
  for (auto one = orphans.begin(); one != orphans.end(); ++one) {
    const Image& owner = images_[one->row.key];
    if (owner.is_claimed && owner.present.content == present.content) continue;
    const bool has_stamp = one->row.version.stamp == present.stamp;
    if (has_stamp && one->name == name) {
      best = one;
      break;
    }
    if (best == orphans.end() && one->is_gone &&
        (one->name == name || (has_stamp && present.stamp != 0)))
      best = one;
  }
  if (best == orphans.end()) return false;
  const Row row = best->row;
  orphans.erase(best);
  if (!moves_.emplace(row, image).second) return false;  // The user has duplicated the row.

  Image& owner = images_[row.key];
  if (owner.saved == row.version) {
    owner.saved.reset();
    if (std::exchange(owner.has_failed, false)) --earlier_failures_;
  } else if (replaced_ > 0) {
    --replaced_;
  }
  remember(present, known);
  known.has_failed = !row.is_done;
  if (known.has_failed) ++earlier_failures_;
  return true;
}

// Reads the rows with this content, and keeps those whose photos are not in their places.
void ResultFile::find_orphans(std::uint32_t content) {
  auto entry = std::ranges::lower_bound(positions_, std::pair(content, std::int64_t{0}));
  const auto is_match = [&] { return entry != positions_.end() && entry->first == content; };
  if (!is_match() || orphans_.contains(content)) return;
  std::list<Orphan>& orphans = orphans_[content];
  std::ifstream in(path_, std::ios::binary);
  for (; is_match(); ++entry) {
    std::string record;
    RecordReader(in, separator_, entry->second).next(record);
    const auto parsed = parse_row(record);
    if (!parsed || !*parsed) continue;
    const Row row = **parsed;
    const std::string image = format_->image_of(record);
    const auto path = path_of(row.key, image);
    const bool is_frame = row.version.stamp == 0;  // Its name is "clip.mp4#12".
    const std::uint32_t stamp =
        !path ? images_[row.key].present.stamp
              : stamp_of_file(path->native().substr(
                    0, is_frame ? path->native().rfind('#') : std::string::npos));
    if (is_frame ? stamp == 0 : stamp != row.version.stamp)
      orphans.push_back({row, std::filesystem::path(image).filename(), path && stamp == 0});
  }
}

// A row has its photo's path from the folder in which that command ran. The key confirms a guess.
std::optional<std::filesystem::path> ResultFile::path_of(std::uint64_t key,
                                                         const std::string& image) {
  namespace fs = std::filesystem;
  std::vector<fs::path>& folders = earlier_working_folders_;
  if (folders.empty()) {
    for (fs::path folder : {working_folder_, folder_}) {
      for (; folder.has_relative_path(); folder = folder.parent_path()) folders.push_back(folder);
    }
    folders.emplace_back("/");
    for (const fs::path& parent : {folder_, working_folder_.parent_path()}) {
      std::error_code error, unknown;
      for (fs::directory_iterator entry(parent, error), end; !error && entry != end;
           entry.increment(error)) {
        if (entry->is_directory(unknown)) folders.push_back(entry->path());
      }
    }
  }
  if (fs::path(image).is_absolute())
    return key_of(image) == key ? std::optional<fs::path>(image) : std::nullopt;
  const auto found =
      std::ranges::find(folders, key, [&](const fs::path& one) { return key_of(one / image); });
  if (found == folders.end()) return {};
  std::iter_swap(folders.begin(), found);  // The next row is probably from the same command.
  return (folders.front() / image).lexically_normal();
}

Result<std::optional<ResultFile::Row>> ResultFile::parse_row(const std::string& record) const {
  const auto row = format_->parse(record);
  if (row && row->key.empty()) return std::optional<Row>();
  const Texts parts = row ? split(row->key, '-') : Texts();
  const auto key = parts.size() == 2 || parts.size() == 3 ? parse_key_part(parts[1]) : std::nullopt;
  const auto version = parts.size() == 3 ? parse_key_part(parts[2]) : std::uint64_t{0};
  if (!key && earlier_ == 0 && separator_.empty())
    return invalid(path_ + " is from another program; choose another file");
  if (!key || !version)
    return invalid(fmt::format("{} is damaged after {} results; repair or delete the next line",
                               path_, earlier_));
  if (!row->key.starts_with(prefix_))
    return invalid(
        path_ +
        " is from another model, another version of it or other options; choose another file");
  return std::optional(
      Row{*key,
          {static_cast<std::uint32_t>(*version >> 32U), static_cast<std::uint32_t>(*version)},
          row->is_done});
}

// Writes the header if the file has no more than its beginning.
Status ResultFile::read_header(std::istream& in) {
  RecordReader reader(in, std::string(kCsvSeparators));
  const auto is_blank = [](const std::string& record) {
    return record.find_first_not_of(std::string(kCsvSeparators) + " \"") == record.npos;
  };
  std::string header;
  while (reader.next(header) && is_blank(header)) continue;
  const std::string own = fmt::format("{}{}", RecordReader::kByteOrderMark, kCsvHeader);
  const bool is_missing =
      reader.line_break().empty() && (kCsvHeader.starts_with(header) || own.starts_with(header));
  if (is_missing) {
    if (::ftruncate(file_.number(), 0) != 0) return system_error();
    HYPS_CHECK(write(own + line_break_));
    header = kCsvHeader;
  }
  const auto separator = separator_of(header);
  if (!separator)
    return invalid(path_ +
                   " lacks the columns key and state; restore them, or choose another file");
  separator_.assign(1, *separator);
  format_ = csv_rows(header, *separator);
  if (!reader.line_break().empty()) line_break_ = reader.line_break();
  if (!is_missing && reader.line_break().empty()) HYPS_CHECK(write(line_break_));
  rows_begin_ = (is_missing ? std::ssize(own) : reader.record_begin() + std::ssize(header)) +
                std::ssize(line_break_);
  return {};
}

Status ResultFile::read_records() {
  std::ifstream in(path_, std::ios::binary);
  if (!in) return system_error();
  std::string record;
  if (RecordReader(in).next(record) &&
      (record.starts_with("\xff\xfe") || record.starts_with("\xfe\xff")))
    return invalid(path_ + " is encoded in UTF-16; save it in UTF-8");
  format_ = json_rows();
  if (is_csv(path_)) HYPS_CHECK(read_header(in));
  bool needs_line_break = false;
  for (RecordReader reader(in, separator_, rows_begin_); reader.next(record);) {
    if (reader.line_break().empty() && format_->is_torn(record, prefix_)) {
      if (::ftruncate(file_.number(), reader.record_begin()) != 0) return system_error();
      break;
    }
    needs_line_break = reader.line_break().empty();
    HYPS_TRY(const auto row, parse_row(record));
    if (!row) continue;
    if (earlier_ == 0 && !needs_line_break) line_break_ = reader.line_break();
    format_->imitate(record);
    if (revision_.empty()) revision_ = format_->revision_of(record);
    positions_.emplace_back(row->version.content, reader.record_begin());
    Image& image = images_[row->key];
    if (!image.saved) ++earlier_;
    remember(row->version, image);
    image.has_failed = !row->is_done;
    if (image.has_failed) ++earlier_failures_;
  }
  std::ranges::sort(positions_);
  return write(needs_line_break ? line_break_ : "");
}

Status ResultFile::append(Json result, const ImageOutcome& outcome) {
  Image& known = images_[key_of(outcome.image)];
  remember(known.present, known);
  return write(format_->format(key_text(outcome.image), std::move(result), outcome) + line_break_);
}

Status ResultFile::rewrite() {
  namespace fs = std::filesystem;
  if (replaced_ == 0 && moves_.empty()) return {};
  std::error_code error;
  const fs::path target = fs::canonical(path_, error);
  const std::string temporary = temporary_beside(target);
  std::ifstream in(target, std::ios::binary);
  if (!in) return system_error();
  const Descriptor locked =
      std::exchange(file_, Descriptor::for_writing(temporary, O_CREAT | O_TRUNC, 0600));
  if (file_.number() < 0) return system_error();
  Status status = [&]() -> Status {
    try {
      HYPS_CHECK(copy_current_rows(in));
    } catch (const std::ios_base::failure&) {
      return system_error();
    }
    // A card or a network share may have no permissions.
    fs::permissions(temporary, fs::status(target, error).permissions(), error);
    HYPS_CHECK(sync());
    return move_into_place(temporary, target);
  }();
  if (!status) fs::remove(temporary, error);
  return status;
}

Status ResultFile::copy_current_rows(std::istream& in) const {
  const auto is_replaced = [&](const Row& row) {
    const auto known = images_.find(row.key);
    return known != images_.end() && known->second.saved && known->second.saved != row.version &&
           !moves_.contains(row);
  };
  std::string record;
  std::map<std::uint64_t, std::string> replaced;
  for (RecordReader reader(in, separator_, rows_begin_); reader.next(record);) {
    HYPS_TRY(const auto row, parse_row(record));
    if (!row || !is_replaced(*row)) continue;
    const auto [earlier, is_first] = replaced.try_emplace(row->key, record);
    if (!is_first) earlier->second = format_->with_notes(record, earlier->second);
  }
  std::string head(static_cast<std::size_t>(rows_begin_), '\0');
  if (!in.seekg(0).read(head.data(), rows_begin_)) return system_error();
  RecordReader reader(in, separator_, rows_begin_);
  HYPS_CHECK(write(head.empty() && reader.has_byte_order_mark() ? RecordReader::kByteOrderMark
                                                                : std::string_view(head)));
  while (reader.next(record)) {
    HYPS_TRY(const auto row, parse_row(record));
    if (row && is_replaced(*row)) continue;
    std::uint64_t key = row ? row->key : 0;
    if (const auto move = row ? moves_.find(*row) : moves_.end(); move != moves_.end()) {
      record = format_->renamed(record, key_text(move->second), move->second);
      key = key_of(move->second);
    }
    if (row && replaced.contains(key)) record = format_->with_notes(record, replaced[key]);
    HYPS_CHECK(write(record + reader.line_break()));
  }
  return {};
}

Status ResultFile::write(std::string_view text) const {
  while (!text.empty()) {
    const ssize_t written = ::write(file_.number(), text.data(), text.size());
    if (written < 0 && errno != EINTR) return system_error();
    if (written > 0) text.remove_prefix(static_cast<std::size_t>(written));
  }
  return {};
}

Status ResultFile::sync() const {
  return ::fdatasync(file_.number()) == 0 ? Status() : system_error();
}

Error ResultFile::system_error() const {
  return {ErrorKind::io, fmt::format("cannot use {}: {}; correct that, and repeat the command",
                                     path_, std::generic_category().message(errno))};
}

}  // namespace hyps::cli
