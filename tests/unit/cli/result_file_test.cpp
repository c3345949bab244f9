#include "services/cli/output/result_file.hpp"

#include <gtest/gtest.h>

#include <fstream>

#include "common/base/file.hpp"

namespace hyps::cli {
namespace {

TEST(ResultFile, AFileThatIsCutAtAnyByteIsCompletedExactly) {
  const TemporaryFolder folder;
  for (const char* name : {"r.csv", "r.jsonl"}) {
    const std::string path = folder.path() / name;
    const auto complete = [&] {
      auto file = ResultFile::open(path, "settings");
      if (!file) return file.error().message;
      for (const char* image : {"a,\"b\nc\".jpg", "=1", "\xff", "\xfe", "\\xfe", "./=1"}) {
        EXPECT_TRUE(!file->claim(image) ||
                    file->append({{"image", image}}, {.state = protocol::JobState::done}));
      }
      return std::string(read_file(path, 1U << 20U)->text());
    };
    const std::string whole = complete();
    EXPECT_EQ(ResultFile::open(path, "settings")->earlier(), 5U);
    for (std::size_t bytes = 0; bytes <= whole.size(); ++bytes) {
      std::filesystem::resize_file(path, bytes);
      ASSERT_EQ(complete(), whole) << name << " " << bytes;
    }
    for (const std::string& foreign :
         Texts{"notes", "a,b\n", (whole + "x\n").append(whole), (whole + "\"\n").append(whole)}) {
      std::ofstream(path) << foreign;
      EXPECT_FALSE(ResultFile::open(path, "settings"));
      EXPECT_EQ(read_file(path, 1U << 20U)->text(), foreign);
    }
  }
}

}  // namespace
}  // namespace hyps::cli
