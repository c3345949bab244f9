#include "services/cli/output/result_file.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <unistd.h>

#include <charconv>
#include <fstream>

#include "common/base/digest.hpp"
#include "common/base/printable.hpp"
#include "common/base/text.hpp"
#include "common/vision/types/codec.hpp"
#include "services/cli/output/findings.hpp"

namespace hyps::cli {
namespace {

constexpr std::string_view kCsvHeader =
    "key,state,image,label,score,objects,labels,findings,error\n";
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
  saved.prefix_ =
      (saved.is_csv_ ? "" : R"({"key":")") + digest_of(settings).hex().substr(0, 8) + "-";
  saved.file_ = Descriptor::for_writing(path, O_CREAT | O_APPEND | O_NONBLOCK, 0666);
  if (saved.file_.number() < 0) return saved.system_error();
  if (!std::filesystem::is_regular_file(path)) return invalid(path + " is not a regular file");
  if (::flock(saved.file_.number(), LOCK_EX | LOCK_NB) != 0) {
    if (errno != EWOULDBLOCK) return saved.system_error();
    return invalid("another command is writing " + path + "; wait for it, or choose another file");
  }
  HYPS_TRY(const std::int64_t bytes, saved.read_records());
  if (::ftruncate(saved.file_.number(), bytes) != 0) return saved.system_error();
  if (saved.is_csv_ && bytes == 0) HYPS_CHECK(saved.write(kCsvHeader));
  return saved;
}

// The photos and the file can move together, and the command can run in any folder.
std::uint64_t ResultFile::key_of(const std::string& image) const {
  return digest_of(
             (working_folder_ / image).lexically_normal().lexically_relative(folder_).native())
      .low;
}

bool ResultFile::take_record(std::string_view record) {
  if (!record.starts_with(prefix_) || record.size() < prefix_.size() + kKeyDigits ||
      record.find('\0') != std::string::npos || !(is_csv_ || record.ends_with("}\n")))
    return false;
  record.remove_prefix(prefix_.size());
  std::uint64_t key = 0;
  const char* end = record.data() + kKeyDigits;
  if (std::from_chars(record.data(), end, key, 16).ptr != end) return false;
  keys_.insert(key);
  ++earlier_;
  if (!record.substr(kKeyDigits).starts_with(is_csv_ ? ",done," : R"(","state":"done")"))
    ++earlier_failures_;
  return true;
}

Result<std::int64_t> ResultFile::read_records() {
  const auto refusal = [this] {
    return invalid(
        earlier_ > 0
            ? fmt::format("{} is damaged after {} results; repair or delete the next line", path_,
                          earlier_)
            : path_ +
                  " is from another model, other options or another program; choose another file");
  };
  std::ifstream in(path_);
  if (!in) return system_error();
  std::int64_t bytes = 0;
  std::string record;
  for (std::string line; std::getline(in, line);) {
    if (!record.empty() && line.starts_with(prefix_)) return refusal();
    record += line;
    if (in.eof()) break;
    record += '\n';
    if (is_csv_ && std::ranges::count(record, '"') % 2 == 1) continue;  // A cell has a line break.
    if (!(is_csv_ && bytes == 0 ? record == kCsvHeader : take_record(record))) return refusal();
    bytes += std::ssize(record);
    record.clear();
  }
  if (in.bad()) return system_error();
  const std::string_view first = is_csv_ ? kCsvHeader : prefix_;
  if (bytes == 0 && !first.starts_with(record) && !record.starts_with(first)) return refusal();
  return bytes;
}

Status ResultFile::append(Json result, const reply::Outcome& outcome) {
  const std::string image = result.at("image");
  const std::string key = fmt::format("{}{:0{}x}", prefix_, key_of(image), kKeyDigits);
  const bool is_done = outcome.is_done();
  const char* state = is_done ? "done" : "failed";
  if (is_csv_) {
    return write(fmt::format("{},{},{},{},{}\n", key, state, text_cell(image),
                             is_done ? finding_cells(result) : ",,,,", text_cell(outcome.error)));
  }
  result.erase("state");
  result["image"] = printable(image, "\t\r\n");
  return write(fmt::format(R"({}","state":"{}",{})", key, state, dump(result).substr(1)) + "\n");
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
