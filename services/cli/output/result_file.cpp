#include "services/cli/output/result_file.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <charconv>
#include <fstream>
#include <unordered_set>

#include "common/base/digest.hpp"
#include "common/base/json.hpp"
#include "common/base/printable.hpp"
#include "common/base/text.hpp"
#include "common/vision/types/codec.hpp"
#include "services/cli/output/findings.hpp"
#include "services/cli/output/saved_records.hpp"

namespace hyps::cli {
namespace {

constexpr std::string_view kCsvHeader =
    "key,state,image,label,score,objects,labels,findings,error,probability,possibly_cut";
constexpr std::string_view kFirstCsvHeader = kCsvHeader.substr(0, kCsvHeader.find(",probability"));
constexpr std::size_t kKeyDigits = 16;

// A spreadsheet would run a cell that begins like a formula.
std::string text_cell(const std::string& text) {
  std::string cell = text.find_first_of("=+-@\t\r\n") == 0 ? "\"'" : "\"";
  for (const char c : printable(text, "\t\r\n")) cell.append(c == '"' ? 2 : 1, c);
  return text.empty() ? text : cell + '"';
}

// The cells from `label` to `findings`.
std::string finding_cells(const Json& outcome, const Result<ImageResult>& result) {
  if (!result) return ",,,,";
  const bool has_objects =
      result->is(ImageResult::Kind::boxes) || result->is(ImageResult::Kind::segments);
  const Finding best = findings_of(*result, 1)[0];
  std::string labels;
  for (const Detection& found : result->detections) {
    if (has_objects) labels += (labels.empty() ? "" : "; ") + name_of(found);
  }
  std::string findings;
  for (const char* key : {"outputs", "embedding", "top", "segments", "detections"}) {
    if (outcome.contains(key)) findings = key;
  }
  const std::string label = result->is(ImageResult::Kind::text) ? result->text
                            : best.score.empty()                ? ""
                                                                : best.what;
  return fmt::format("{},{},{},{},{}", text_cell(label), best.score,
                     has_objects ? std::to_string(result->detections.size()) : "",
                     text_cell(labels), text_cell(dump(outcome.value(findings, Json::array()))));
}

// The cells after `error`. The last one is quoted, so that a torn record shows.
std::string later_cells(const Result<ImageResult>& result) {
  if (!result) return ",,";
  return fmt::format(",{},{}", findings_of(*result, 1)[0].probability,
                     text_cell(lacks_objects(*result) ? "true" : ""));
}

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

}  // namespace

bool ResultFile::is_csv(const std::string& path) { return lower_case(path).ends_with(".csv"); }

bool ResultFile::is_json_lines(const std::string& path) {
  return lower_case(path).ends_with(".jsonl") || lower_case(path).ends_with(".ndjson");
}

Result<ResultFile> ResultFile::open(const std::string& path, const std::string& settings) {
  ResultFile saved;
  saved.path_ = path;
  saved.is_csv_ = is_csv(path);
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
std::uint64_t ResultFile::key_of(const std::string& image) const {
  return digest_of(
             (working_folder_ / image).lexically_normal().lexically_relative(folder_).native())
      .low;
}

bool ResultFile::is_current(const std::string& image) {
  Image& known = images_[key_of(image)];
  known.is_listed = true;
  struct stat facts {};
  if (known.saved == Version() || ::stat(image.c_str(), &facts) != 0)
    return known.saved.has_value();
  known.present.stamp = short_digest(
      digest_of(fmt::format("{} {}.{}", facts.st_size, facts.st_mtim.tv_sec, facts.st_mtim.tv_nsec))
          .low);
  return known.saved && known.saved->stamp == known.present.stamp;
}

bool ResultFile::claim(const std::string& image, const Blob& data) {
  Image& known = images_[key_of(image)];
  if (std::exchange(known.is_claimed, true) || known.saved == Version()) return false;
  known.present.content = short_digest(checksum_of(data.bytes()));
  return !known.saved || known.saved->content != known.present.content;
}

std::size_t ResultFile::count_moved(const std::vector<std::string>& images) const {
  std::unordered_set<std::uint32_t> absent;
  bool has_listed_row = false;
  for (const auto& [key, image] : images_) {
    if (image.saved && !image.is_listed && image.saved->stamp != 0)
      absent.insert(image.saved->stamp);
    has_listed_row = has_listed_row || (image.saved && image.is_listed);
  }
  const auto is_old = [](const auto& one) { return one.second.saved == Version(); };
  // Rows without a version leave only this sign.
  if (!has_listed_row && std::ranges::any_of(images_, is_old)) return images.size();
  return static_cast<std::size_t>(std::ranges::count_if(images, [&](const std::string& path) {
    const auto found = images_.find(key_of(path));
    return found != images_.end() && !found->second.saved &&
           absent.contains(found->second.present.stamp);
  }));
}

Status ResultFile::read_header(const std::string& record) {
  const auto has_columns = [&](char separator) {
    const std::vector<std::string> cells = cells_of(record, separator);
    has_first_columns_ = cells == cells_of(kFirstCsvHeader);
    return has_first_columns_ || cells == cells_of(kCsvHeader);
  };
  if (has_columns(',')) return {};
  for (const auto& [separator, name] : {std::pair(';', "semicolons"), {'\t', "tabs"}}) {
    if (has_columns(separator))
      return invalid(
          fmt::format("{} separates its cells with {}; save it with commas", path_, name));
  }
  return invalid(fmt::format(
      "{} does not have the columns {}; restore them, or choose another file", path_, kCsvHeader));
}

Result<ResultFile::Row> ResultFile::parse_row(const std::string& record) const {
  constexpr std::string_view kBegin = R"({"key":")";
  std::vector<std::string> cells;  // The key and the state come first.
  const std::size_t key_end = record.find('"', kBegin.size());
  if (is_csv_) {
    cells = cells_of(record);
  } else if (record.starts_with(kBegin) && record.ends_with('}') && key_end != std::string::npos &&
             std::string_view(record).substr(key_end).starts_with(R"(","state":"done",)")) {
    cells = {record.substr(kBegin.size(), key_end - kBegin.size()), "done"};
  } else if (const auto row = reply::read<ImageOutcome>(parse_json_or_discard(record));
             row && row->state != protocol::JobState::none) {
    cells = {row->key, enum_name(row->state)};
  }
  const bool is_whole = cells.size() >= 2 && record.find('\0') == std::string::npos;
  const Texts parts = is_whole ? split(cells[0], '-') : Texts();
  const auto key = parts.size() == 2 || parts.size() == 3 ? parse_key_part(parts[1]) : std::nullopt;
  const auto version = parts.size() == 3 ? parse_key_part(parts[2]) : std::uint64_t{0};
  if (!key && earlier_ == 0 && !is_csv_)
    return invalid(path_ + " is from another program; choose another file");
  if (!key || !version)
    return invalid(fmt::format("{} is damaged after {} results; repair or delete the next line",
                               path_, earlier_));
  if (!cells[0].starts_with(prefix_))
    return invalid(path_ + " is from another model or other options; choose another file");
  return Row{*key,
             {static_cast<std::uint32_t>(*version >> 32U), static_cast<std::uint32_t>(*version)},
             cells[1] == "done"};
}

void ResultFile::remember(Version version, Image& image) {
  if (image.saved && image.saved != version) ++replaced_;
  if (std::exchange(image.has_failed, false)) --earlier_failures_;
  image.saved = version;
}

// Whether a last record without a line break is the beginning of one that this command writes.
// A power cut can also leave zeros in its place.
bool ResultFile::is_torn(const std::string& record) const {
  const std::string text = record.substr(0, record.find('\0'));
  const std::string begin = is_csv_ ? prefix_ : R"({"key":")" + prefix_;
  if (!text.starts_with(begin)) return begin.starts_with(text);
  if (!is_csv_) return parse_json_or_discard(record).is_discarded();
  // An unclosed quote may have swallowed whole rows.
  const bool has_rows =
      text.find('\n' + prefix_) != text.npos || text.find('\r' + prefix_) != text.npos;
  const std::size_t columns = cells_of(has_first_columns_ ? kFirstCsvHeader : kCsvHeader).size();
  return !has_rows && (text != record || cells_of(record).size() < columns);
}

Status ResultFile::read_records() {
  std::ifstream in(path_, std::ios::binary);
  if (!in) return system_error();
  RecordReader reader(in, is_csv_);
  bool needs_header = is_csv_;
  bool needs_line_break = false;
  for (std::string record; reader.next(record);) {
    if (record.starts_with("\xff\xfe") || record.starts_with("\xfe\xff"))
      return invalid(path_ + " is encoded in UTF-16; save it in UTF-8");
    if (!reader.is_terminated() &&
        (needs_header ? kCsvHeader.starts_with(record) : is_torn(record))) {
      if (::ftruncate(file_.number(), reader.record_begin()) != 0) return system_error();
      break;
    }
    needs_line_break = !reader.is_terminated();
    if (std::exchange(needs_header, false)) {
      HYPS_CHECK(read_header(record));
      continue;
    }
    HYPS_TRY(const Row row, parse_row(record));
    Image& image = images_[row.key];
    if (!image.saved) ++earlier_;
    remember(row.version, image);
    image.has_failed = !row.is_done;
    if (image.has_failed) ++earlier_failures_;
  }
  line_break_ = reader.line_break();
  return write(std::string(needs_header ? kCsvHeader : "") +
               (needs_header || needs_line_break ? line_break_ : ""));
}

Status ResultFile::append(Json result, const ImageOutcome& outcome) {
  const std::string& image = outcome.image;
  Image& known = images_[key_of(image)];
  const bool is_done = outcome.is_done();
  remember(known.present, known);
  const std::string key = fmt::format("{}{:016x}-{:08x}{:08x}", prefix_, key_of(image),
                                      known.present.stamp, known.present.content);
  const char* state = is_done ? "done" : "failed";
  if (is_csv_) {
    const auto found = is_done ? read_result(result) : invalid(outcome.error);
    return write(fmt::format("{},{},{},{},{}{}{}", key, state, text_cell(image),
                             finding_cells(result, found), text_cell(outcome.error),
                             has_first_columns_ ? "" : later_cells(found), line_break_));
  }
  result.erase("state");
  result["image"] = printable(image, "\t\r\n");
  return write(fmt::format(R"({{"key":"{}","state":"{}",{})", key, state, dump(result).substr(1)) +
               line_break_);
}

Status ResultFile::drop_replaced_rows() try {
  if (replaced_ == 0) return {};
  const std::string target = std::filesystem::canonical(path_);
  const std::string temporary = target + ".new";
  std::ifstream in(target, std::ios::binary);
  const Descriptor locked =
      std::exchange(file_, Descriptor::for_writing(temporary, O_CREAT | O_TRUNC, 0600));
  if (!in || file_.number() < 0) return system_error();
  std::filesystem::permissions(temporary, std::filesystem::status(target).permissions());
  HYPS_CHECK(copy_current_rows(in));
  HYPS_CHECK(sync());
  std::filesystem::rename(temporary, target);
  return {};
} catch (const std::system_error&) {
  return system_error();
}

Status ResultFile::copy_current_rows(std::istream& in) const {
  RecordReader reader(in, is_csv_);
  std::string record;
  if (reader.has_byte_order_mark()) HYPS_CHECK(write(RecordReader::kByteOrderMark));
  if (is_csv_ && reader.next(record)) HYPS_CHECK(write(record + line_break_));
  while (reader.next(record)) {
    HYPS_TRY(const Row row, parse_row(record));
    const auto known = images_.find(row.key);
    if (known == images_.end() || known->second.saved == row.version)
      HYPS_CHECK(write(record + line_break_));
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
