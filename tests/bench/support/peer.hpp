// Another program that is measured in turns with ours. It answers each line on its standard input
// with the milliseconds that one run took.
#pragma once

#include <sys/stat.h>

#include <fstream>
#include <sstream>

#include "common/base/file.hpp"
#include "tests/bench/support/report.hpp"
#include "tests/support/process.hpp"

namespace hyps::bench {

class Peer {
 public:
  // The shell command runs in a folder of its own, where the file "input" holds `input`.
  Peer(const std::string& command, const Blob& input) {
    const auto& at = folder_.path();
    std::ofstream(at / "input", std::ios::binary) << input.text();
    for (const char* pipe : {"asked", "answered"}) {
      if (::mkfifo((at / pipe).c_str(), 0600) != 0) fail("cannot make a pipe in " + at.string());
    }
    process_ = test::Process(
        {"sh", "-c", fmt::format("cd '{}' && exec {} <asked >answered", at.string(), command)},
        at / "log");
    asked_.open(at / "asked");
    answered_.open(at / "answered");
  }

  double run_ms() {
    double ms = 0;
    asked_ << "run" << std::endl;
    if (!(answered_ >> ms)) fail("the peer does not answer: " + text_of("log"));
    return ms;
  }
  // The file "output", which the peer has written after the first run.
  [[nodiscard]] Blob output() const { return Blob::of(text_of("output")); }

 private:
  [[nodiscard]] std::string text_of(const char* file) const {
    std::ostringstream text;
    text << std::ifstream(folder_.path() / file, std::ios::binary).rdbuf();
    return text.str();
  }

  const TemporaryFolder folder_{"hyps-peer"};
  test::Process process_;
  std::ofstream asked_;
  std::ifstream answered_;
};

}  // namespace hyps::bench
