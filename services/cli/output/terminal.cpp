#include "services/cli/output/terminal.hpp"

#include <unistd.h>

#include <algorithm>
#include <bit>
#include <cerrno>
#include <memory>
#include <string>
#include <utility>

#include "common/base/printable.hpp"

namespace hyps::cli {
namespace {

bool write_whole(int descriptor, std::string_view text) {
  while (!text.empty()) {
    const ssize_t written = ::write(descriptor, text.data(), text.size());
    if (written < 0 && errno != EINTR) return false;
    text.remove_prefix(static_cast<std::size_t>(std::max<ssize_t>(written, 0)));
  }
  return true;
}

// A stream's buffer can end within a character.
std::size_t unfinished_bytes(std::string_view text) {
  for (std::size_t count = 1; count <= std::min<std::size_t>(3, text.size()); ++count) {
    const int length = std::countl_one(static_cast<unsigned char>(text[text.size() - count]));
    if (length != 1) return std::cmp_greater(length, count) ? count : 0;
  }
  return 0;
}

struct EscapingStream {
  static ssize_t write(void* cookie, const char* bytes, std::size_t size) {
    auto& stream = *static_cast<EscapingStream*>(cookie);
    std::string text = stream.unfinished + std::string(bytes, size);
    stream.unfinished = text.substr(text.size() - unfinished_bytes(text));
    text.resize(text.size() - stream.unfinished.size());
    return write_whole(stream.descriptor, printable(text, "\n\t")) ? static_cast<ssize_t>(size) : 0;
  }

  static int close(void* cookie) {
    const std::unique_ptr<EscapingStream> stream(static_cast<EscapingStream*>(cookie));
    return write_whole(stream->descriptor, printable(stream->unfinished)) ? 0 : EOF;
  }

  int descriptor;
  std::string unfinished;
};

}  // namespace

std::FILE* open_escaping_stream(int descriptor) {
  return ::fopencookie(std::make_unique<EscapingStream>(EscapingStream{descriptor, ""}).release(),
                       "w", {nullptr, EscapingStream::write, nullptr, EscapingStream::close});
}

void escape_standard_streams() {
  stdout = open_escaping_stream(STDOUT_FILENO);
  stderr = open_escaping_stream(STDERR_FILENO);
  if (::isatty(STDOUT_FILENO) == 1) (void)std::setvbuf(stdout, nullptr, _IOLBF, BUFSIZ);
  (void)std::setvbuf(stderr, nullptr, _IONBF, 0);
}

void print_unescaped(std::FILE* stream, std::string_view text) {
  (void)std::fflush(stream);
  (void)write_whole(stream == stdout ? STDOUT_FILENO : STDERR_FILENO, text);
}

}  // namespace hyps::cli
