#include "services/cli/output/result_file.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <charconv>
#include <fstream>

#include "common/base/digest.hpp"
#include "common/base/json.hpp"
#include "common/base/printable.hpp"
#include "common/base/text.hpp"
#include "common/vision/types/codec.hpp"
#include "services/cli/output/findings.hpp"
#include "services/cli/output/saved_records.hpp"

namespace hyps::cli {
namespace {

constexpr std::string_view kCsvHeader = "key,state,image,label,score,objects,labels,findings,error";
constexpr std::size_t kKeyDigits = 16;

// A spreadsheet would run a cell that begins like a formula.
std::string text_cell(const std::string& text) {
  std::string cell = text.find_first_of("=+-@\t\r\n") == 0 ? "\"'" : "\"";
  for (const char c : printable(text, "\t\r\n")) cell.append(c == '"' ? 2 : 1, c);
  return text.empty() ? text : cell + '"';
}

// The cells from `label` to `findings`.
std::string finding_cells(const Json& outcome) {
  const auto result = read_result(outcome);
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
  try {
    HYPS_CHECK(saved.read_records());
  } catch (const std::ios_base::failure&) {
    return saved.system_error();
  }
  // A new file of the same name starts afresh, even if it gets the same inode.
  struct statx facts {};
  (void)::statx(saved.file_.number(), "", AT_EMPTY_PATH, STATX_INO | STATX_BTIME, &facts);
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

Status ResultFile::check_header(const std::string& record) const {
  const std::vector<std::string> columns = cells_of(kCsvHeader);
  if (cells_of(record) == columns) return {};
  for (const auto& [separator, name] : {std::pair(';', "semicolons"), {'\t', "tabs"}}) {
    if (cells_of(record, separator) == columns)
      return invalid(
          fmt::format("{} separates its cells with {}; save it with commas", path_, name));
  }
  return invalid(fmt::format(
      "{} does not have the columns {}; restore them, or choose another file", path_, kCsvHeader));
}

Status ResultFile::take_record(const std::string& record) {
  std::vector<std::string> cells;  // The key and the state come first.
  const std::string begin = R"({"key":")" + prefix_;
  if (is_csv_) {
    cells = cells_of(record);
  } else if (record.starts_with(begin) && record.ends_with('}') &&
             record.find(R"(","state":"done",)") == begin.size() + kKeyDigits) {
    cells = {record.substr(begin.size() - prefix_.size(), prefix_.size() + kKeyDigits), "done"};
  } else if (const Json json = parse_json_or_discard(record);
             json.contains("key") && json["key"].is_string() && json.contains("state")) {
    cells = {json["key"].get<std::string>(), json["state"] == "done" ? "done" : "failed"};
  }
  std::uint64_t key = 0;
  const bool has_key =
      cells.size() >= 2 && cells[0].size() == prefix_.size() + kKeyDigits &&
      record.find('\0') == std::string::npos &&
      std::from_chars(&cells[0][prefix_.size()], &cells[0][cells[0].size()], key, 16).ptr ==
          &cells[0][cells[0].size()];
  if (!has_key && earlier_ == 0 && !is_csv_)
    return invalid(path_ + " is from another program; choose another file");
  if (!has_key)
    return invalid(fmt::format("{} is damaged after {} results; repair or delete the next line",
                               path_, earlier_));
  if (!cells[0].starts_with(prefix_))
    return invalid(path_ + " is from another model or other options; choose another file");
  keys_.insert(key);
  ++earlier_;
  if (cells[1] != "done") ++earlier_failures_;
  return {};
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
  return !has_rows && (text != record || cells_of(record).size() < cells_of(kCsvHeader).size());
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
    HYPS_CHECK(std::exchange(needs_header, false) ? check_header(record) : take_record(record));
    needs_line_break = !reader.is_terminated();
  }
  line_break_ = reader.line_break();
  return write(std::string(needs_header ? kCsvHeader : "") +
               (needs_header || needs_line_break ? line_break_ : ""));
}

Status ResultFile::append(Json result, const reply::Outcome& outcome) {
  const std::string image = result.at("image");
  const std::string key = fmt::format("{}{:0{}x}", prefix_, key_of(image), kKeyDigits);
  const bool is_done = outcome.is_done();
  const char* state = is_done ? "done" : "failed";
  if (is_csv_) {
    return write(fmt::format("{},{},{},{},{}{}", key, state, text_cell(image),
                             is_done ? finding_cells(result) : ",,,,", text_cell(outcome.error),
                             line_break_));
  }
  result.erase("state");
  result["image"] = printable(image, "\t\r\n");
  return write(fmt::format(R"({{"key":"{}","state":"{}",{})", key, state, dump(result).substr(1)) +
               line_break_);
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
