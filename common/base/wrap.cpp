#include "common/base/wrap.hpp"

#include "common/base/text.hpp"
#include "common/base/utf8.hpp"

namespace hyps {

std::string wrapped(const std::string& head, const std::string& text, std::size_t width) {
  std::string lines;
  std::string line = head;
  for (const std::string& word : split(text, ' ')) {
    if (line.size() > head.size() && displayed_width(line + word) + 1 > width) {
      lines += line + '\n';
      line.assign(head.size(), ' ');
    }
    if (line.size() > head.size()) line += ' ';
    line += word;
  }
  line.erase(line.find_last_not_of(' ') + 1);
  return lines + line + '\n';
}

}  // namespace hyps
