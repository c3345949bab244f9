// A change to some keys of a record, which the hub applies (../README.md, "Changes").
#pragma once

#include "common/api/replies/json.hpp"
#include "common/base/result.hpp"

namespace hyps {

inline constexpr std::size_t kMaxRecords = 256;

struct Patch {
  // This key of `changes` holds values that the record must have. Null stands for a missing key.
  static constexpr const char* kCondition = "only_if";

  std::string key;
  Json changes;  // A JSON merge patch (RFC 7386).

  static Json between(const Json& before, const Json& after);
  static Result<Patch> parse(const std::string& text);
  [[nodiscard]] std::string text() const { return dump({{key, changes}}); }

  // Only a patch with a `name` creates a record. Errors: not_found; invalid.
  [[nodiscard]] Result<std::string> applied_to(const std::string& record) const;
  [[nodiscard]] bool turns_off() const { return changes.value("enabled", Json()) == false; }
};

}  // namespace hyps
