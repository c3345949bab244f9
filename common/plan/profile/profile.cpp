#include "common/plan/profile/profile.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace hyps::profile {

namespace {

// Reads and writes maps, and computes hardly anything.
constexpr const char* kPlainKind = "sum";

}  // namespace

double Profile::waiting(const Load& load) const {
  const auto fitted = kinds.find(kWaiting);
  if (fitted == kinds.end() || load.left >= 100) return 1;
  return std::max(1.0, fitted->second.regression(features_of({}, load)));
}

double Profile::processor_s(const Layer& layer, const Load& load) const {
  auto fitted = kinds.find(layer.kind);
  for (std::string kind = layer.kind;
       fitted == kinds.end() && kind.rfind(' ') != std::string::npos;) {
    kind.resize(kind.rfind(' '));
    fitted = kinds.find(kind);
  }
  if (fitted == kinds.end()) fitted = kinds.find(kPlainKind);
  return fitted == kinds.end() ? 0 : fitted->second.regression(features_of(layer, load));
}

std::string to_table(const Profile& profile) {
  std::string text = fmt::format("{:<24} {:>7}", "R² of", "SAMPLES");
  for (const std::string_view method : kMethodNames) text += fmt::format(" {:>13}", method);
  text += fmt::format(" {:>7}\n", "MISSED");
  for (const auto& [kind, fitted] : profile.kinds) {
    text += fmt::format("{:<24} {:>7}", kind, fitted.samples);
    const std::string_view used = kMethodNames[static_cast<std::size_t>(fitted.regression.method)];
    double missed = 0;
    for (const std::string_view method : kMethodNames) {
      const auto score = fitted.scores.find(std::string(method));
      const Score known = score == fitted.scores.end() ? Score() : score->second;
      if (method == used) missed = known.missed;
      text += fmt::format(" {:>12.3f}{}", std::max(-9.0, known.r2), method == used ? '*' : ' ');
    }
    text += fmt::format(" {:>5.1f} %\n", 100 * missed);
  }
  return text;
}

}  // namespace hyps::profile
