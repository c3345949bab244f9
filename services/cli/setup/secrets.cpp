#include "services/cli/setup/secrets.hpp"

#include <fnmatch.h>

#include <algorithm>
#include <boost/algorithm/string/replace.hpp>
#include <cctype>

#include "common/base/child_process.hpp"
#include "common/base/printable.hpp"
#include "common/base/text.hpp"
#include "common/cluster/http/client.hpp"
#include "common/vision/video/address.hpp"

namespace hyps::cli {
namespace {

using http::percent_decoded;
using http::percent_encoded;

std::string variable_for(const std::string& camera, const std::string& what) {
  std::string name = "CAMERA_" + camera + "_" + what;
  for (char& c : name) {
    c = std::isalnum(static_cast<unsigned char>(c)) != 0 ? static_cast<char>(std::toupper(c)) : '_';
  }
  return name;
}

// Names such as front-door and front_door would share a variable.
std::string unique_name(const std::string& camera) {
  return camera + "_" + digest_of(camera).hex().substr(0, 6);
}

// Encodes the value for its place between these two parts of a URL.
std::string encoded_for(const std::string& before, const std::string& value,
                        const std::string& after) {
  constexpr auto kNone = std::string::npos;
  if (before.find("://") == kNone) return value;
  if (after.find('@') != kNone) return percent_encoded(value);
  if (before.find('?') == kNone || !before.ends_with('=')) return value;
  // With 0.5.0, users had to encode such a value themselves.
  const bool is_encoded = percent_decoded(value) != value && value.find_first_of("&# ") == kNone;
  return is_encoded ? value : percent_encoded(value, "!$'()*,/:=?@");
}

// The password of the URL's login, if it has one. The result points into the URL.
std::string_view password_in(const std::string& url) {
  const std::size_t colon = url.find(':', url.find("://") + 3);
  const std::size_t at = url.rfind('@');
  if (at == std::string::npos || colon >= at || video::has_late_at_sign(url)) return {};
  return std::string_view(url).substr(colon + 1, at - colon - 1);
}

// A path or a query can hold another secret, or the same one again.
bool has_only_password(const std::string& url) {
  const auto plain = [](std::string_view text) {
    return lower_case(percent_decoded(percent_decoded(std::string(text))));
  };
  const auto may_be_key = [](const std::string& part) {
    return part.size() >= 16 && part.find('_') == std::string::npos;
  };
  const std::string path =
      url.substr(std::min(url.find_first_of("/?#", url.rfind('@')), url.size()));
  return path.find_first_of("?=&;") == std::string::npos &&
         plain(path).find(plain(password_in(url))) == std::string::npos &&
         std::ranges::none_of(split(path, '/'), may_be_key);
}

}  // namespace

std::string with_variables(const Setting& row, std::string text, const std::string& camera,
                           const std::map<std::string, Camera>& cameras) {
  boost::replace_all(text, "${", "${$}{");
  if (!row.is(Setting::kSecret) || (row.key == "address" && video::redacted(text) == text))
    return text;
  const bool is_ambiguous = std::ranges::any_of(cameras, [&](const auto& other) {
    return other.first != camera && variable_for(other.first, "") == variable_for(camera, "");
  });
  const std::string name = is_ambiguous ? unique_name(camera) : camera;
  if (row.key != "address" || !has_only_password(text))
    return "${" + variable_for(name, row.key) + "}";
  const std::size_t size = password_in(text).size();
  return text.replace(text.rfind('@') - size, size, "${" + variable_for(name, "password") + "}");
}

Result<std::string> without_variables(const std::string& text, const Setting& present,
                                      const Camera& camera) {
  const std::string url = present.is(Setting::kSecret) ? present.texts()[0] : "";
  std::string result;
  std::string
      missing;  // The error for a variable without a value, which is a line break in `result`.
  std::size_t done = 0;
  for (std::size_t begin = 0; (begin = text.find("${", done)) != std::string::npos;) {
    const std::size_t end = text.find('}', begin);
    if (end == std::string::npos) return invalid("a } is missing after ${");
    const std::string variable = text.substr(begin + 2, end - begin - 2);
    std::string value =
        variable == "$"
            ? variable
            : encoded_for(text.substr(0, begin), environment(variable.c_str()), text.substr(end));
    for (const std::string& name : {camera.name, unique_name(camera.name)}) {
      if (!present.is(Setting::kSecret)) break;
      if (value.empty() && variable == variable_for(name, "password"))
        value = password_in(camera.url);
      if (value.empty() && variable == variable_for(name, present.key)) value = url;
    }
    if (value.empty()) missing = "set the environment variable " + printable(variable);
    if (value.empty() && !variable.starts_with("CAMERA_")) return invalid(missing);
    result += text.substr(done, begin - done) + (value.empty() ? "\n" : value);
    done = end + 1;
  }
  result += text.substr(done);
  if (missing.empty()) return result;
  std::string pattern;
  for (const char c : result) pattern += c == '\n' ? "?*" : std::string{'\\', c};
  return ::fnmatch(pattern.c_str(), url.c_str(), 0) == 0 ? Result(url) : invalid(missing);
}

}  // namespace hyps::cli
