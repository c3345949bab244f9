// The options --zone and --line, for cameras and for video files.
#pragma once

#include "common/base/arguments/arguments.hpp"
#include "common/vision/tracking/regions.hpp"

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

  // Replaces both maps.
  Status read(tracking::Zones& zones, tracking::Lines& lines) const {
    zones.clear();
    lines.clear();
    for (const std::string& zone : zones_) HYPS_CHECK(tracking::add_zone(zones, zone));
    for (const std::string& line : lines_) HYPS_CHECK(tracking::add_line(lines, line));
    return tracking::check(zones, lines);
  }

 private:
  std::vector<std::string> zones_;
  std::vector<std::string> lines_;
};

}  // namespace hyps::cli
