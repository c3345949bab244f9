// The options --zone and --line, for cameras and for video files.
#pragma once

#include "common/base/arguments/arguments.hpp"
#include "common/vision/tracking/rules.hpp"

namespace hyps::cli {

class RegionOptions {
 public:
  void declare(const Arguments& verb) {
    verb.option(
            "--zone", &zones_,
            "Report only objects inside this polygon: NAME=X,Y,X,Y,X,Y, from 0 to 1 (repeatable)")
        .one_at_a_time();
    verb.option("--line", &lines_,
                "Report objects that cross this line: NAME=X,Y,X,Y, from 0 to 1 (repeatable)")
        .one_at_a_time();
  }
  [[nodiscard]] bool empty() const { return zones_.empty() && lines_.empty(); }

  // Replaces the zones and lines.
  Status read(tracking::Rules& rules) const {
    rules.zones.clear();
    rules.lines.clear();
    for (const std::string& zone : zones_) HYPS_CHECK(tracking::add_zone(rules.zones, zone));
    for (const std::string& line : lines_) HYPS_CHECK(tracking::add_line(rules.lines, line));
    return tracking::check(rules);
  }

 private:
  std::vector<std::string> zones_;
  std::vector<std::string> lines_;
};

}  // namespace hyps::cli
