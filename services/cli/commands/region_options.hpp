// The options --zone, --line, --mask, --only and --recheck, for cameras and for video files.
#pragma once

#include "common/base/arguments/arguments.hpp"
#include "common/vision/tracking/rules.hpp"
#include "services/gateway/cameras/recheck_job.hpp"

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
    verb.option(
            "--mask", &masks_,
            "Ignore motion and objects in this polygon: NAME=X,Y,X,Y,X,Y, from 0 to 1 (repeatable)")
        .one_at_a_time();
  }
  void declare_filters(const Arguments& verb) {
    verb.option("--only", &only_,
                "Report only these labels and groups, such as person,vehicle,animal [all]");
    verb.option("--recheck", &recheck_,
                "A larger deployed detector, which confirms, corrects or rejects each new object");
  }
  [[nodiscard]] bool empty() const {
    return zones_.empty() && lines_.empty() && masks_.empty() && only_.empty() && recheck_.empty();
  }

  // Replaces the zones, lines and masks.
  Status read(tracking::Rules& rules) const {
    rules.zones.clear();
    rules.lines.clear();
    rules.masks.clear();
    if (!only_.empty()) HYPS_CHECK(tracking::set_only(rules, only_));
    if (!recheck_.empty()) rules.recheck = recheck_;
    for (const std::string& mask : masks_)
      HYPS_CHECK(tracking::add_zone(rules.masks, mask, "--mask"));
    for (const std::string& zone : zones_) HYPS_CHECK(tracking::add_zone(rules.zones, zone));
    for (const std::string& line : lines_) HYPS_CHECK(tracking::add_line(rules.lines, line));
    return tracking::check(rules);
  }

 private:
  std::vector<std::string> zones_;
  std::vector<std::string> lines_;
  std::vector<std::string> masks_;
  std::string only_;
  std::string recheck_;
};

// A misspelt label would silence a camera. The checks need models that are ready, and the right to
// ask.
inline Status check_models(client::Client& client, const std::string& name,
                           const tracking::Rules& rules) {
  gateway::Catalog catalog(client);
  if (!rules.recheck.empty()) {
    const auto labels = gateway::labels_for_recheck(catalog, name, rules.recheck);
    if (!labels && labels.error().kind != ErrorKind::disconnected) {
      return labels.error().about("--recheck");
    }
  }
  if (rules.only.empty()) return {};
  const auto model = catalog.available(name);
  return model ? tracking::check_only(rules, (*model)->labels) : Status();
}

}  // namespace hyps::cli
