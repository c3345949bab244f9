#include <fmt/format.h>

#include "common/base/json.hpp"
#include "common/base/printable.hpp"
#include "services/cli/output/row_format.hpp"

namespace hyps::cli {
namespace {

class JsonRows : public RowFormat {
 public:
  [[nodiscard]] std::optional<Row> parse(const std::string& record) const override {
    if (record.find('\0') != record.npos) return {};
    if (record.find_first_not_of(" \t") == record.npos) return Row();
    // Most rows need no parser, which would be slow for a large file.
    const std::size_t key_end = record.find('"', kBegin.size());
    if (record.starts_with(kBegin) && record.ends_with('}') && key_end != record.npos &&
        std::string_view(record).substr(key_end).starts_with(R"(","state":"done",)"))
      return Row{record.substr(kBegin.size(), key_end - kBegin.size()), true};
    const auto row = reply::read<ImageOutcome>(parse_json_or_discard(record));
    if (!row || row->key.empty() || row->state == protocol::JobState::none) return {};
    return Row{row->key, row->is_done()};
  }

  [[nodiscard]] bool is_torn(const std::string& record,
                             const std::string& key_prefix) const override {
    const std::string text = record.substr(0, record.find('\0'));
    const std::string begin = std::string(kBegin) + key_prefix;
    return text.starts_with(begin) ? text != record || parse_json_or_discard(record).is_discarded()
                                   : begin.starts_with(text);
  }

  [[nodiscard]] std::string format(const std::string& key, Json result,
                                   const ImageOutcome& outcome) const override {
    result.erase("key");
    result.erase("state");
    result["image"] = printable(outcome.image, "\t\r\n");
    return fmt::format(R"({}{}","state":"{}",{})", kBegin, key,
                       outcome.is_done() ? "done" : "failed", dump(result).substr(1));
  }

  [[nodiscard]] std::string revision_of(const std::string& record) const override {
    return record.find(R"("revision":)") == record.npos
               ? ""
               : text_in(parse_json_or_discard(record), "revision");
  }

  [[nodiscard]] std::string image_of(const std::string& record) const override {
    const auto row = reply::read<ImageOutcome>(parse_json_or_discard(record));
    return row ? row->image : "";
  }

  [[nodiscard]] std::string renamed(const std::string& record, const std::string& key,
                                    const std::string& image) const override {
    Json result = parse_json_or_discard(record);
    auto outcome = reply::read<ImageOutcome>(result);
    if (!outcome) return record;
    outcome->image = image;
    return format(key, std::move(result), *outcome);
  }

 private:
  static constexpr std::string_view kBegin = R"({"key":")";
};

}  // namespace

std::unique_ptr<RowFormat> json_rows() { return std::make_unique<JsonRows>(); }

}  // namespace hyps::cli
