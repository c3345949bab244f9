#include "services/cli/output/result_file.hpp"

#include <gtest/gtest.h>

#include <fstream>

#include "common/base/file.hpp"
#include "common/base/json.hpp"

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
                    file->append({{"image", image}}, {{.state = protocol::JobState::done}, image}));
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

std::string replaced(std::string text, const std::string& old, const std::string& with) {
  for (std::size_t at = 0; (at = text.find(old, at)) != text.npos; at += with.size())
    text.replace(at, old.size(), with);
  return text;
}

class SavedForms : public testing::Test {
 protected:
  // Adds the images that the file lacks, and returns its text or the error.
  std::string complete(const char* name, const std::string& text, const Texts& images) {
    const std::string path = folder_.path() / name;
    std::ofstream(path) << text;
    auto file = ResultFile::open(path, "settings");
    for (const std::string& image : file ? images : Texts())
      EXPECT_TRUE(!file->claim(image) ||
                  file->append({{"image", image}}, {{.state = protocol::JobState::done}, image}));
    const std::string after(read_file(path, 1U << 20U)->text());
    EXPECT_TRUE(after.starts_with(text)) << "Rows were dropped from " << text;
    return file ? after : file.error().message;
  }

  const TemporaryFolder folder_;
};

TEST_F(SavedForms, EveryOrdinaryOneResumesWithItsOwnLineBreak) {
  for (const char* name : {"r.csv", "r.jsonl"}) {
    const std::string two = complete(name, "", {"a", "b"});
    const std::string row = complete(name, two, {"a", "b", "c"}).substr(two.size());
    const auto added = [&](const std::string& form) {
      return complete(name, form, {"a", "b", "c"}).substr(form.size());
    };
    for (const char* end : {"\r\n", "\r"})
      EXPECT_EQ(added(replaced(two, "\n", end)), replaced(row, "\n", end));
    EXPECT_EQ(added(ResultFile::is_csv(name) ? two.substr(3) : "\xef\xbb\xbf" + two), row);
    EXPECT_EQ(added(replaced(two, "\n", "\n\n")), row);
    EXPECT_EQ(added(two.substr(0, two.size() - 1)), "\n" + row);
    EXPECT_EQ(added(replaced(two, R"({"key":)", R"({"first": 1, "key": )")), row);
    if (ResultFile::is_csv(name)) {
      EXPECT_EQ(added(replaced(replaced(two, ",done,", R"(,"done",)"), "key,", R"("key",)")), row);
    }
  }
}

TEST_F(SavedForms, AFileOf070KeepsItsColumns) {
  const auto released = [](const std::string& text) {
    return replaced(replaced(text.substr(3), ",probability,possibly_cut,revision", ""), ",,,\n",
                    "\n");
  };
  const std::string one = released(complete("r.csv", "", {"a"}));
  ASSERT_TRUE(one.starts_with("key,state,image,label,score,objects,labels,findings,error\n"));
  const std::string two = released(complete("r.csv", "", {"a", "b"}));
  EXPECT_EQ(complete("r.csv", one, {"a", "b"}), two);
  EXPECT_EQ(complete("r.csv", one.substr(0, one.size() - 1), {"a", "b"}), two);
}

TEST(ResultFile, ACsvRowHasTheProbabilityAndTheMarkOfACut) {
  const TemporaryFolder folder;
  const std::string path = folder.path() / "r.csv";
  auto file = ResultFile::open(path, "settings");
  for (const auto& [result, end] :
       {std::pair(R"({"top": [{"score": -0.1, "probability": 0.4}]})", ",,0.4000,,\n"),
        {R"({"detections": [], "possibly_cut": true})", ",,,\"true\",\n"}}) {
    ASSERT_TRUE(file->claim(result));
    ASSERT_TRUE(file->append(parse_json(result), {{.state = protocol::JobState::done}, result}));
    EXPECT_TRUE(read_file(path, 1U << 20U)->text().ends_with(end)) << result;
  }
}

TEST_F(SavedForms, AnAmbiguousOneIsRefusedWithItsCause) {
  const std::string whole = complete("r.csv", "", {"a"});
  for (const auto& [form, cause] : {std::pair(replaced(whole, "key,", "id,"), "columns"),
                                    {replaced(whole, "key,state", "state,key"), "damaged"},
                                    {"\xff\xfe" + whole, "UTF-16"}})
    EXPECT_NE(complete("r.csv", form, {"b"}).find(cause), std::string::npos) << cause;
}

class ChangedPhotos : public testing::Test {
 protected:
  std::string put(const std::string& name, const std::string& bytes) {
    const std::string path = folder_.path() / name;
    std::ofstream(path) << bytes;
    return path;
  }

  // Returns whether the photo had to be computed.
  bool save(const std::string& photo, bool drops_rows = true) {
    auto file = ResultFile::open(path_, "settings");
    const bool is_wanted = !file->is_current(photo) && file->claim(photo, *read_file(photo, 100));
    EXPECT_TRUE(!is_wanted ||
                file->append({{"image", photo}}, {{.state = protocol::JobState::done}, photo}));
    EXPECT_TRUE(!drops_rows || file->rewrite());
    return is_wanted;
  }

  std::string text() { return std::string(read_file(path_, 1U << 20U)->text()); }
  std::ptrdiff_t rows() { return std::ranges::count(text(), '\n') - 1; }

  const TemporaryFolder folder_;
  const std::string path_ = folder_.path() / "r.csv";
};

TEST_F(ChangedPhotos, ANewRowReplacesTheOldOneEvenAfterAnInterruption) {
  EXPECT_TRUE(save(put("other", "x")));
  const std::string photo = put("photo", "first");
  EXPECT_TRUE(save(photo));
  EXPECT_TRUE(save(put("photo", "second"), /*drops_rows=*/false));
  EXPECT_EQ(rows(), 3);
  EXPECT_FALSE(save(photo));
  EXPECT_EQ(rows(), 2);
  EXPECT_FALSE(save(photo));
}

TEST_F(ChangedPhotos, ANewTimeAloneIsNoChange) {
  const std::string photo = put("photo", "same");
  EXPECT_TRUE(save(photo));
  std::filesystem::last_write_time(photo, {});
  EXPECT_FALSE(save(photo));
}

TEST_F(ChangedPhotos, ARowWithoutAVersionStays) {
  EXPECT_TRUE(save(put("photo", "first")));
  std::string released = text();
  released.erase(released.find(",done") - 17, 17);
  put("r.csv", released);
  EXPECT_FALSE(save(put("photo", "second")));
  EXPECT_EQ(text(), released);
}

}  // namespace
}  // namespace hyps::cli
