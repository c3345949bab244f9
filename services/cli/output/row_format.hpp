// Reads and writes the rows of a file of results: JSON Lines, or CSV as its user has arranged it.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "services/cli/output/image_outcome.hpp"

namespace hyps::cli {

class RowFormat {
 public:
  struct Row {
    std::string key;  // It is empty if the record is blank, or a note by the user.
    bool is_done = false;
  };

  virtual ~RowFormat() = default;

  // Returns nothing if the record is damaged.
  [[nodiscard]] virtual std::optional<Row> parse(const std::string& record) const = 0;
  // Whether a last record without a line break is the beginning of one that format() writes, with
  // a key that has this prefix. A power cut can also leave zeros in its place.
  [[nodiscard]] virtual bool is_torn(const std::string& record,
                                     const std::string& key_prefix) const = 0;
  [[nodiscard]] virtual std::string format(const std::string& key, Json result,
                                           const ImageOutcome& outcome) const = 0;

  // REQUIRES for the rest: parse() has found a key in each record.

  // Makes later rows resemble this one.
  virtual void imitate(const std::string& /*record*/) {}
  // It is empty if the row names none.
  [[nodiscard]] virtual std::string revision_of(const std::string& record) const = 0;
  [[nodiscard]] virtual std::string image_of(const std::string& record) const = 0;
  [[nodiscard]] virtual std::string renamed(const std::string& record, const std::string& key,
                                            const std::string& image) const = 0;
  // Copies the cells in the user's own columns from the row that this one replaces.
  [[nodiscard]] virtual std::string with_notes(const std::string& record,
                                               const std::string& /*replaced*/) const {
    return record;
  }
};

std::unique_ptr<RowFormat> json_rows();

inline constexpr std::string_view kCsvHeader =
    "key,state,image,label,score,objects,labels,findings,error,probability,possibly_cut,revision";
inline constexpr std::string_view kCsvSeparators = ",;\t|";

// The separator with which the header has the column `key`, and `state` or `image`.
std::optional<char> separator_of(const std::string& header);
// REQUIRES: the separator is that of the header.
std::unique_ptr<RowFormat> csv_rows(const std::string& header, char separator);

}  // namespace hyps::cli
