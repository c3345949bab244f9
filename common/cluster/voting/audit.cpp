#include "common/cluster/voting/audit.hpp"

#include <algorithm>
#include <cmath>
#include <nlohmann/json.hpp>

#include "common/base/json.hpp"
#include "common/cluster/voting/compare.hpp"

namespace hyps::voting {

using nlohmann::json;

namespace {

struct Entry {
  json label;  // and number: not every model names its classes
  double score = std::nan("");
};

std::vector<Entry> entries(const json& answer) {
  std::vector<Entry> list;
  for (const json& entry : answer.value("top", json::array())) {
    if (!entry.is_object()) return {};
    const json score = entry.value("score", json());
    list.push_back({{entry.value("id", json()), entry.value("label", json())},
                    score.is_number() ? score.get<double>() : std::nan("")});
  }
  return list;
}

// Labels may have changed places where scores are next to equal; the last one with one not shown.
bool same_ranking(const std::vector<Entry>& a, const std::vector<Entry>& b) {
  if (a.size() != b.size() || a.empty()) return false;
  double scale = 0;
  for (const Entry& entry : b) scale = std::fmax(scale, std::abs(entry.score));
  const Tolerance tolerance = tolerance_at(scale);
  for (std::size_t i = 0; i < a.size(); ++i) {
    if (!tolerance.allows(a[i].score, b[i].score)) return false;
    const bool last = i + 1 == b.size();
    const bool tied = (!last && tolerance.allows(b[i].score, b[i + 1].score)) ||
                      (i > 0 && (last || tolerance.allows(b[i].score, b[i - 1].score)));
    if (a[i].label != b[i].label && !tied) return false;
  }
  return true;
}

// What an answer says of an output besides its bits.
json form_of(const json& output) {
  return {output.value("name", json()), output.value("type", json()),
          output.value("shape", json())};
}

double largest_of(const json& values) {
  double largest = 0;
  for (const json& value : values) {
    if (value.is_number()) largest = std::max(largest, std::abs(value.get<double>()));
  }
  return largest;
}

// Values of one output. Integers and truths are not compared: roundings may flip them.
bool near_values(const json& a, const json& b) {
  if (!a.is_array() || !b.is_array()) return a == b;
  if (a.size() != b.size()) return false;
  const Tolerance tolerance = tolerance_at(largest_of(b));
  for (std::size_t i = 0; i < a.size(); ++i) {
    if (!b[i].is_number_float() || a[i] == b[i]) continue;
    if (!a[i].is_number()) return false;
    if (!tolerance.allows(a[i].get<double>(), b[i].get<double>())) return false;
  }
  return true;
}

// Outputs of the same forms whose values, where the answers tell them, are near.
bool near_outputs(const json& a, const json& b) {
  if (!a.is_array() || !b.is_array() || a.size() != b.size() || a.empty()) return false;
  for (std::size_t i = 0; i < a.size(); ++i) {
    if (!a[i].is_object() || !b[i].is_object() || form_of(a[i]) != form_of(b[i])) return false;
    if (!near_values(a[i].value("values", json()), b[i].value("values", json()))) return false;
  }
  return true;
}

// The text may differ only if a character was a toss-up, which costs half a point of its score.
bool near_text(const json& a, const json& b) {
  if (!a.contains("text") && !b.contains("text")) return true;
  double doubt = 0;
  for (const json* answer : {&a, &b}) {
    const json text = answer->value("text", json());
    const json score = answer->value("score", json());
    if (!text.is_string() || !score.is_number()) return false;
    const auto length = static_cast<double>(text.get<std::string>().size());
    doubt = std::max(doubt, length * (1 - score.get<double>()));
  }
  if (a["text"] != b["text"]) return doubt > 0.45;
  return std::abs(a["score"].get<double>() - b["score"].get<double>()) <= 0.01;
}

bool has_probabilities(const json& answer) {
  const auto top = answer.find("top");
  return top != answer.end() && top->is_array() && !top->empty() &&
         top->front().contains("probability");
}

void erase_probabilities(json& answer) {
  for (json& entry : answer["top"]) {
    if (entry.is_object()) entry.erase("probability");
  }
}

json digests(const json& outputs) {
  json list = json::array();
  for (const json& output : outputs) {
    list.push_back(output.is_object() ? output.value("digest", json()) : json());
  }
  return list;
}

bool all(const std::vector<std::string>& names, const std::map<std::string, Likeness>& tensors,
         const auto& is) {
  return std::all_of(names.begin(), names.end(), [&](const std::string& name) {
    const auto found = tensors.find(name);
    return is(found == tensors.end() ? Likeness::unknown : found->second);
  });
}

}  // namespace

Likeness likeness(const Blob& made, const Blob& known) {
  if (made == known) return Likeness::same;
  return compare(made, known).agree ? Likeness::near : Likeness::beyond;
}

Likeness likeness_of_answers(const Blob& made, const Blob& known) {
  json a = parse_json_or_discard(made.text());
  json b = parse_json_or_discard(known.text());
  if (!a.is_object() || !b.is_object()) return made == known ? Likeness::same : Likeness::beyond;
  // Workers and managers before 0.7.0 give no probabilities.
  if (has_probabilities(a) != has_probabilities(b))
    erase_probabilities(has_probabilities(a) ? a : b);
  // Known answers that were stored before 0.8.0 lack this mark.
  if (!b.contains("possibly_cut")) a.erase("possibly_cut");
  if (a == b) return Likeness::same;
  const json made_outputs = a.value("outputs", json());
  const json known_outputs = b.value("outputs", json());
  // Of the very same tensors the answer is the very same.
  if (digests(made_outputs) == digests(known_outputs)) return Likeness::beyond;
  const bool both_rank = a.contains("top") && b.contains("top");
  const bool close = near_outputs(made_outputs, known_outputs) && near_text(a, b) &&
                     near_values(a.value("embedding", json()), b.value("embedding", json())) &&
                     a.contains("top") == b.contains("top") &&
                     (!both_rank || same_ranking(entries(a), entries(b)));
  return close ? Likeness::near : Likeness::beyond;
}

Findings judge(const std::vector<Made>& made, const std::map<std::string, Likeness>& tensors) {
  Findings findings;
  for (std::size_t i = 0; i < made.size(); ++i) {
    if (all(made[i].outputs, tensors, [](Likeness is) { return is != Likeness::beyond; })) continue;
    findings.right = false;
    if (all(made[i].inputs, tensors, [](Likeness is) { return is == Likeness::same; })) {
      findings.liars.push_back(i);
    } else if (!findings.suspect &&
               all(made[i].inputs, tensors, [](Likeness is) { return is != Likeness::beyond; })) {
      findings.suspect = i;
    }
  }
  if (!findings.liars.empty()) findings.suspect.reset();
  return findings;
}

}  // namespace hyps::voting
