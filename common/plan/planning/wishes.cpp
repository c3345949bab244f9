#include "common/base/text.hpp"
#include "common/plan/planning/planning.hpp"

namespace hyps::planning {

Result<Wishes> parse_wishes(const std::string& pins, const std::string& forbidden,
                            const std::string& tiers) {
  Wishes wishes;
  for (const std::string& pin : split(pins, ',')) {
    const std::size_t equals = pin.rfind('=');  // a layer may have one in its name
    if (equals == std::string::npos || equals == 0 || equals + 1 == pin.size()) {
      return Error{ErrorKind::invalid, "'" + pin + "' is not a valid pin; write LAYER=WORKER"};
    }
    wishes.pins[pin.substr(0, equals)] = WorkerId(pin.substr(equals + 1));
  }
  for (const std::string& link : split(forbidden, ',')) {
    const auto ends = split(link, ':');
    if (ends.size() != 2) {
      return Error{ErrorKind::invalid, "'" + link + "' is not a valid link; write WORKER:WORKER"};
    }
    wishes.forbidden.emplace_back(WorkerId(ends[0]), WorkerId(ends[1]));
  }
  const auto workers = split(tiers, ',');
  if (!workers.empty() && workers.size() != 2) {
    return Error{ErrorKind::invalid, "--tiers takes two workers: END,EDGE"};
  }
  if (!workers.empty()) {
    wishes.end = WorkerId(workers[0]);
    wishes.edge = WorkerId(workers[1]);
  }
  return wishes;
}

}  // namespace hyps::planning
