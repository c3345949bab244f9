#include "common/cluster/http/form.hpp"

#include <algorithm>

#include "common/base/text.hpp"

namespace hyps::http {
namespace {

constexpr std::size_t kMaxFields = 32;
constexpr std::size_t kMaxPartHeadBytes = 4096;
constexpr std::size_t kMaxBoundaryBytes = 70;

// The value of a parameter such as `; name="image"`, with or without the quotes.
std::string parameter(const std::string& header, const std::string& name) {
  for (std::string item : split(header, ';')) {
    item.erase(0, item.find_first_not_of(" \t"));
    if (!lower_case(item).starts_with(name + "=")) continue;
    item.erase(0, name.size() + 1);
    return item.starts_with('"') ? item.substr(1, item.find('"', 1) - 1)
                                 : item.substr(0, item.find_first_of(" \r"));
  }
  return {};
}

}  // namespace

Result<Form> parse_form(const std::string& content_type, const Blob& body) {
  const std::string boundary = parameter(content_type, "boundary");
  if (boundary.empty() || boundary.size() > kMaxBoundaryBytes) {
    return invalid("send multipart/form-data, as with curl -F image=@photo.jpg");
  }
  const std::string delimiter = "--" + boundary;
  const std::string_view text = body.text();
  Form form;
  for (std::size_t at = text.find(delimiter);
       at != std::string::npos && form.size() <= kMaxFields;) {
    at += delimiter.size();
    if (text.substr(at).starts_with("--")) return form;
    const std::size_t head_bytes = text.substr(at, kMaxPartHeadBytes).find("\r\n\r\n");
    if (head_bytes == std::string::npos) break;
    const std::size_t begin = at + head_bytes + 4;
    const std::size_t end = text.find("\r\n" + delimiter, begin - 2);
    if (end == std::string::npos) break;
    form[parameter(std::string(text.substr(at, head_bytes)), "name")] =
        body.slice(begin, std::max(begin, end) - begin);
    at = end + 2;
  }
  return invalid("the multipart form is malformed or incomplete");
}

}  // namespace hyps::http
