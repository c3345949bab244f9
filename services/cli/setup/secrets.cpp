#include "services/cli/setup/secrets.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>

#include "common/base/child_process.hpp"
#include "common/base/printable.hpp"
#include "common/base/text.hpp"
#include "common/vision/video/address.hpp"

namespace hyps::cli {
namespace {

std::string variable_for(const std::string& camera, const char* what) {
  std::string name = "CAMERA_" + camera + "_" + what;
  for (char& c : name) {
    c = std::isalnum(static_cast<unsigned char>(c)) != 0 ? static_cast<char>(std::toupper(c)) : '_';
  }
  return name;
}

std::string percent_encoded(const std::string& text) {
  std::string encoded;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    const bool is_plain = std::isalnum(byte) != 0 || c == '-' || c == '.' || c == '_' || c == '~';
    encoded += is_plain ? std::string(1, c) : fmt::format("%{:02X}", byte);
  }
  return encoded;
}

// Where the password is, if the URL evidently has no other secret. A path or a query can hold one.
std::optional<std::pair<std::size_t, std::size_t>> only_secret_in(const std::string& url) {
  const std::size_t login = url.find("://") + 3;
  const std::size_t colon = url.find(':', login);
  const std::size_t at = url.rfind('@');
  if (at == std::string::npos || colon >= at || video::has_late_at_sign(url)) return std::nullopt;
  const std::string path = url.substr(std::min(url.find_first_of("/?#", at), url.size()));
  const auto holds = [&](const std::string& word) {
    return lower_case(path).find(lower_case(word)) != std::string::npos;
  };
  const auto may_be_key = [](const std::string& part) {
    return part.size() >= 16 && part.find('_') == std::string::npos;
  };
  if (path.find_first_of("?=&;") != std::string::npos ||
      holds(url.substr(colon + 1, at - colon - 1)) ||
      std::ranges::any_of(split(path, '/'), may_be_key)) {
    return std::nullopt;
  }
  return std::pair(colon + 1, at - colon - 1);
}

}  // namespace

Secrets hide_secrets(const std::string& camera, SettingTexts& texts) {
  Secrets secrets;
  const auto hide = [&](std::string& url, const char* what, std::size_t begin, std::size_t size) {
    const std::string variable = variable_for(camera, what);
    secrets[variable] = url.substr(begin, size);
    url.replace(begin, size, "${" + variable + "}");
  };
  if (std::string& url = texts["address"]; video::redacted(url) != url) {
    if (const auto password = only_secret_in(url)) {
      hide(url, "password", password->first, password->second);
    } else {
      hide(url, "address", 0, url.size());
    }
  }
  if (std::string& url = texts["webhook"]; !url.empty()) hide(url, "webhook", 0, url.size());
  return secrets;
}

Result<std::string> with_secrets(const std::string& text, const Secrets& known) {
  std::string result;
  std::size_t done = 0;
  for (std::size_t begin = 0; (begin = text.find("${", done)) != std::string::npos;) {
    const std::size_t end = text.find('}', begin);
    if (end == std::string::npos) return invalid("a } is missing after ${");
    const std::string variable = text.substr(begin + 2, end - begin - 2);
    std::string value = environment(variable.c_str());
    if (text.find("://") < begin && text.find('@', end) != std::string::npos) {
      value = percent_encoded(value);
    }
    if (value.empty() && !known.contains(variable)) {
      return invalid("set the environment variable " + printable(variable));
    }
    result += text.substr(done, begin - done) + (value.empty() ? known.at(variable) : value);
    done = end + 1;
  }
  return result + text.substr(done);
}

}  // namespace hyps::cli
