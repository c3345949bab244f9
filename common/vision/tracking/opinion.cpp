#include "common/vision/tracking/opinion.hpp"

#include <algorithm>
#include <cctype>

#include "common/base/text.hpp"
#include "common/vision/types/groups.hpp"

namespace hyps::tracking {
namespace {

// COCO's classes go by Pascal VOC's names in some label files.
std::string plain_form(const std::string& label) {
  static const std::map<std::string, std::string> kSynonyms{
      {"aeroplane", "airplane"},   {"hairdryer", "hairdrier"}, {"mobilephone", "cellphone"},
      {"motorbike", "motorcycle"}, {"pedestrian", "person"},   {"people", "person"},
      {"sofa", "couch"},           {"television", "tv"},       {"tvmonitor", "tv"}};
  std::string plain = lower_case(label.substr(0, label.find(',')));
  std::erase_if(plain, [](char c) { return c == ' ' || c == '_' || c == '-'; });
  const auto synonym = kSynonyms.find(plain);
  return synonym == kSynonyms.end() ? plain : synonym->second;
}

}  // namespace

SharedLabels::SharedLabels(const std::vector<std::string>& camera,
                           const std::vector<std::string>& recheck) {
  std::set<std::string> known;
  for (const std::string& label : recheck) known.insert(plain_form(label));
  for (const std::string& label : camera) {
    const std::string plain = plain_form(label);
    if (known.contains(plain)) {
      spellings_.emplace(plain, label);
    } else {
      unknown_.insert(label);
    }
  }
}

bool SharedLabels::is_known(const std::string& label) const { return !unknown_.contains(label); }

std::string SharedLabels::spelling_of(const std::string& label) const {
  const auto spelling = spellings_.find(plain_form(label));
  return spelling == spellings_.end() ? label : spelling->second;
}

Opinion opinion_on(const Candidate& object, const Areas& neighbours,
                   const std::vector<Detection>& found) {
  constexpr double kSameIou = 0.5;
  constexpr double kNestedIou = 0.2;  // One detector may see only a part of a hidden object.
  constexpr double kSureScore = 0.5;
  const Group own_group = group_of(object.label);
  Opinion best;
  double best_rank = -HUGE_VAL;
  for (const Detection& one : found) {
    const double overlap = iou(one.box, object.box);
    const Group group = group_of(one.label);
    const bool is_same = one.label == object.label;
    const bool agrees = is_same || (group == Group::vehicle && own_group == group);
    // Missing a person costs more than reporting a chair, so any agreeing box keeps the former.
    if (agrees && group != Group::none) {
      if (overlap < kNestedIou || !are_nested(one.box, object.box)) continue;
    } else if (overlap < kSameIou || one.score < kSureScore) {
      continue;
    }
    const auto fits_better = [&](const Box& other) { return iou(one.box, other) > overlap; };
    if (!agrees && std::ranges::any_of(neighbours, fits_better)) continue;
    const bool is_implausible = object.moves && group == Group::none;
    const double rank = one.score * overlap + (is_implausible ? -2 : agrees ? 1 : 0);
    if (rank <= best_rank) continue;
    best_rank = rank;
    best = {one.label, one.score};
  }
  return best;
}

}  // namespace hyps::tracking
