// Reads a partition's kind, which manifests and messages spell as a word.
#pragma once

#include <optional>
#include <string_view>

#include "common/plan/partition/plan.hpp"

namespace hyps::partition {

inline std::optional<Kind> kind_named(std::string_view name) {
  using enum Kind;
  for (const Kind kind : {ingest, vertical, horizontal, tile, report, region, join}) {
    if (name == to_string(kind)) return kind;
  }
  return std::nullopt;
}

// Whether it is the step before or after the network.
inline bool is_ingest_or_report(std::string_view name) {
  const std::optional<Kind> kind = kind_named(name);
  return kind == Kind::ingest || kind == Kind::report;
}

}  // namespace hyps::partition
