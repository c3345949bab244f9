#include "services/cli/output/terminal.hpp"

#include <gtest/gtest.h>
#include <sys/mman.h>
#include <unistd.h>

#include <string>

#include "common/base/descriptor.hpp"

namespace hyps::cli {
namespace {

// Flushes after every `step` bytes, as a full buffer would.
std::string through_escaping_stream(const std::string& text, std::size_t step) {
  const Descriptor file(::memfd_create("terminal", 0));
  std::FILE* stream = open_escaping_stream(file.number());
  for (std::size_t at = 0; at < text.size(); at += step) {
    EXPECT_GE(std::fputs(text.substr(at, step).c_str(), stream), 0);
    EXPECT_EQ(std::fflush(stream), 0);
  }
  EXPECT_EQ(std::fclose(stream), 0);
  std::string written(1000, '\0');
  written.resize(static_cast<std::size_t>(::pread(file.number(), written.data(), 1000, 0)));
  return written;
}

TEST(Terminal, EscapesTheSameWhereverTheBufferEnds) {
  for (std::size_t step = 1; step < 30; ++step) {
    EXPECT_EQ(through_escaping_stream("猫\t😀ö\x1b[31m\r\u009b\xff\n\xe7\x8c", step),
              "猫\t😀ö\\x1b[31m\\x0d\\u009b\\xff\n\\xe7\\x8c");
  }
}

}  // namespace
}  // namespace hyps::cli
