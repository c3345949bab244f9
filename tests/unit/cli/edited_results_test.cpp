// Saved results whose file the user has edited, or whose photos have moved.
#include <fmt/format.h>
#include <gmock/gmock.h>

#include <boost/algorithm/string.hpp>
#include <fstream>
#include <sstream>

#include "common/base/file.hpp"
#include "common/base/json.hpp"
#include "common/base/random.hpp"
#include "services/cli/output/result_file.hpp"
#include "services/cli/output/saved_records.hpp"

namespace hyps::cli {
namespace {

namespace fs = std::filesystem;
using Sheet = std::vector<Texts>;

// The tests run in a temporary folder, with relative paths as a user types them.
class UsersResults : public testing::Test {
 protected:
  UsersResults() { fs::current_path(folder_.path()); }
  ~UsersResults() override {
    std::error_code ignored;
    fs::current_path(earlier_folder_, ignored);
  }

  static void put(const fs::path& path, const std::string& bytes) {
    fs::create_directories(fs::absolute(path).parent_path());
    fs::remove(path);  // Truncating a file would make ext4 wait for the disk.
    std::ofstream(path, std::ios::binary) << bytes;
  }
  static std::string text(const std::string& path = "r.csv") {
    return std::string(read_file(path, 1U << 20U)->text());
  }

  // Does what `hyps infer --save` does. Returns the photos that had to be computed, or the error.
  static Texts save(const Texts& photos, const std::string& path = "r.csv", bool completes = true) {
    auto file = ResultFile::open(path, "settings");
    if (!file) return {file.error().message};
    Texts unknown, computed;
    for (const std::string& photo : photos) {
      if (!file->is_current(photo)) unknown.push_back(photo);
    }
    for (const std::string& photo : unknown) {
      if (!file->claim(photo, *read_file(photo, 100))) continue;
      computed.push_back(photo);
      EXPECT_TRUE(file->append(parse_json(R"({"top": [{"label": "1-2", "score": 0.25}]})"),
                               {{.state = protocol::JobState::done}, photo}));
    }
    EXPECT_TRUE(!completes || file->rewrite());
    return computed;
  }

  // The cells as a spreadsheet shows them, with their apostrophes.
  static Sheet sheet_of(const std::string& text, char separator = ',') {
    std::istringstream in(text);
    RecordReader reader(in, std::string(1, separator));
    Sheet sheet;
    for (std::string record; reader.next(record);) {
      for (std::string& cell : sheet.emplace_back(cells_of(record, separator))) {
        if (cell.starts_with('"'))
          cell = boost::replace_all_copy(cell.substr(1, cell.size() - 2), "\"\"", "\"");
      }
    }
    return sheet;
  }

  static Texts images(const std::string& path = "r.csv") {
    Texts found;
    if (ResultFile::is_csv(path)) {
      for (const Texts& row : sheet_of(text(path))) found.push_back(row.at(2));
      found.erase(found.begin());
    } else {
      std::istringstream lines(text(path));
      for (std::string line; std::getline(lines, line);)
        found.push_back(parse_json(line).at("image"));
    }
    return found;
  }

  const fs::path earlier_folder_ = fs::current_path();
  const TemporaryFolder folder_;
};

// A random combination of what people and spreadsheets do to a file.
class RandomEdit {
 public:
  explicit RandomEdit(std::uint64_t seed) : random_(seed) {
    order_ = {0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10};
    if (chance()) order_.erase(order_.begin() + 3 + static_cast<int>(random_.below(8)));
    for (auto moves = random_.below(3); moves > 0; --moves)
      std::swap(order_[random_.below(order_.size())], order_[random_.below(order_.size())]);
    for (auto added = random_.below(3); added > 0; --added)
      order_.insert(order_.begin() + static_cast<int>(random_.below(order_.size() + 1)), kNote);
  }

  [[nodiscard]] char separator() const { return separator_; }
  [[nodiscard]] const std::string& line_break() const { return line_break_; }

  [[nodiscard]] Texts arranged(Texts row, const std::string& note) const {
    if (has_decimal_commas_) std::ranges::replace(row[4], '.', ',');
    Texts cells;
    for (const std::size_t column : order_) cells.push_back(column == kNote ? note : row[column]);
    return cells;
  }

  std::string file_of(const Sheet& sheet, const std::string& note) {
    std::string text = chance() ? "\xef\xbb\xbf" : "";
    for (const Texts& row : sheet) {
      if (random_.below(4) == 0) text += line_of(Texts(chance() ? order_.size() : 1));
      Texts cells = arranged(row, &row == sheet.data() ? "My notes, 1; 2" : note);
      for (std::string& cell : cells) {
        if (&row == sheet.data() && chance()) boost::to_upper(cell);
      }
      while (&row != sheet.data() && drops_empty_ends_ && cells.back().empty()) cells.pop_back();
      text += line_of(cells);
    }
    if (!drops_empty_ends_ && chance()) text.resize(text.size() - line_break_.size());
    return text;
  }

 private:
  static constexpr std::size_t kNote = 99;

  bool chance() { return random_.below(2) == 0; }

  [[nodiscard]] std::string line_of(Texts cells) const {
    const std::string special = std::string{separator_, '\r', '\n'} + (quoting_ > 0 ? "\"" : "");
    for (std::string& cell : cells) {
      if (quoting_ == 2 || cell.find_first_of(special) != cell.npos)
        cell = '"' + boost::replace_all_copy(cell, "\"", "\"\"") + '"';
    }
    return boost::join(cells, std::string(1, separator_)) + line_break_;
  }

  Random random_;
  const char separator_ = kCsvSeparators[random_.below(kCsvSeparators.size())];
  const std::string line_break_ = Texts{"\n", "\r\n", "\r"}[random_.below(3)];
  const std::uint64_t quoting_ = random_.below(3);  // The fewest cells, the usual ones, or all.
  const bool has_decimal_commas_ = chance();
  const bool drops_empty_ends_ = chance();
  std::vector<std::size_t> order_;
};

TEST_F(UsersResults, AnEditedFileResumesInItsOwnFormEvenAfterATornRow) {
  const Texts photos{"a,b;c.jpg", "5\" d\n.jpg", "=e.jpg"};
  for (const std::string& photo : photos) put(photo, photo);
  save(photos);
  const Sheet whole = sheet_of(text());
  for (std::uint64_t seed = 0; seed < 500; ++seed) {
    RandomEdit edit(seed);
    const std::string edited =
        edit.file_of({whole.begin(), whole.end() - 1}, seed % 2 == 0 ? "7\" tall" : "a;\n\"b\",");
    SCOPED_TRACE(fmt::format("seed {}:\n{}", seed, edited));
    put("r.csv", edited);
    ASSERT_EQ(save(photos), Texts{photos[2]});
    const std::string resumed = text();
    ASSERT_TRUE(resumed.starts_with(edited) && resumed.ends_with(edit.line_break()));
    ASSERT_EQ(sheet_of(resumed, edit.separator()).back(), edit.arranged(whole.back(), ""));
    ASSERT_EQ(save(photos), Texts());

    // A row that is cut within its last cell can look complete.
    std::istringstream added(resumed.substr(edited.size()));
    std::string row;
    for (RecordReader reader(added, {edit.separator()}); row.empty();)
      ASSERT_TRUE(reader.next(row));
    const std::size_t begin = resumed.size() - edit.line_break().size() - row.size();
    const std::size_t cut =
        begin + Random(seed).below(row.size() - cells_of(row, edit.separator()).back().size());
    fs::resize_file("r.csv", cut);
    ASSERT_EQ(save(photos), Texts{photos[2]}) << cut;
    ASSERT_EQ(text(), resumed) << cut;
  }
}

TEST_F(UsersResults, ADamagedFileIsRefusedUnchangedOrLosesAtMostItsLastRow) {
  const Texts photos{"a.jpg", "b.jpg", "c.jpg"};
  for (const std::string& photo : photos) put(photo, photo);
  save(photos);
  const Sheet whole = sheet_of(text());
  const std::string bytes("\",;\t\r\n\0x\xff", 9);
  for (std::uint64_t seed = 0; seed < 1000; ++seed) {
    std::string damaged = RandomEdit(seed).file_of(whole, "note");
    Random random(seed);
    for (int change = 0; change < 2; ++change)
      damaged.replace(random.below(damaged.size()), random.below(2), 1,
                      bytes[random.below(bytes.size())]);
    put("r.csv", damaged);
    const bool is_open = ResultFile::open("r.csv", "settings").ok();
    const std::string after = text();
    ASSERT_TRUE(is_open || after == damaged) << seed;
    const std::string lost(std::ranges::mismatch(damaged, after).in1, damaged.end());
    ASSERT_THAT(lost, testing::Not(testing::ContainsRegex("[ab]\\.jpg"))) << seed;
  }
}

TEST_F(UsersResults, NotesSurviveAChangedPhotoAndAMovedOne) {
  put("old/a.jpg", "a");
  put("b.jpg", "b");
  put("r.csv.new", "mine");
  put("r.csv", "\r\nNote;Image;Key\r\n");
  save({"old/a.jpg", "b.jpg"});
  put("r.csv", boost::replace_all_copy(text(), "\n;", "\nseen;") + ";;\r\n\r\ntotal: 2");
  fs::rename("old", "new");
  put("b.jpg", "changed");
  EXPECT_EQ(save({"new/a.jpg", "b.jpg"}), Texts{"b.jpg"});
  EXPECT_THAT(text(),
              testing::MatchesRegex("\r\nNote;Image;Key\r\nseen;\"new/a.jpg\";[-0-9a-f]+\r\n"
                                    ";;\r\n\r\ntotal: 2\r\nseen;\"b.jpg\";\"[-0-9a-f]+\"\r\n"));
  EXPECT_EQ(text("r.csv.new"), "mine");
}

TEST_F(UsersResults, RowsFollowARenamedFolderEvenAfterAnInterruption) {
  for (const std::string file : {"r.csv", "r.jsonl"}) {
    fs::remove_all("new");
    for (const char* name : {"old/a.jpg", "old/twin.jpg"}) put(name, "same");
    save({"old/a.jpg", "old/twin.jpg"}, file);
    fs::rename("old", "new");
    put("new/c.jpg", "c");
    const Texts photos{"new/a.jpg", "new/twin.jpg", "new/c.jpg"};
    EXPECT_EQ(save(photos, file, /*completes=*/false), Texts{"new/c.jpg"});
    EXPECT_EQ(save(photos, file), Texts());
    EXPECT_EQ(images(file), photos);
    auto saved = ResultFile::open(file, "settings");
    for (const std::string& photo : photos) EXPECT_TRUE(saved->is_current(photo));
  }
}

TEST_F(UsersResults, ARowFollowsAPhotoWithANewNameOrANewTime) {
  put("a.jpg", "a");
  put("b.jpg", "b");
  save({"a.jpg", "b.jpg"});
  fs::rename("a.jpg", "dog.jpg");
  put("disk/b.jpg", "b");
  fs::last_write_time("disk/b.jpg", {});
  fs::remove("b.jpg");
  EXPECT_EQ(save({"dog.jpg", "disk/b.jpg"}), Texts());
  EXPECT_EQ(images(), Texts({"dog.jpg", "disk/b.jpg"}));
}

TEST_F(UsersResults, RowsFollowFoldersThatSwapTheirNames) {
  put("a/1.jpg", "first");
  put("b/1.jpg", "second");
  save({"a/1.jpg", "b/1.jpg"});
  for (const auto& [from, to] : {std::pair("a", "c"), {"b", "a"}, {"c", "b"}}) fs::rename(from, to);
  EXPECT_EQ(save({"a/1.jpg", "b/1.jpg"}), Texts());
  EXPECT_EQ(images(), Texts({"b/1.jpg", "a/1.jpg"}));
}

TEST_F(UsersResults, RowsFollowWhenOnlyTheFileMoves) {
  put("photos/a.jpg", "a");
  save({"photos/a.jpg"});
  put("out/r.csv", text());
  EXPECT_EQ(save({"photos/a.jpg"}, "out/r.csv"), Texts());
  EXPECT_EQ(images("out/r.csv"), Texts{"photos/a.jpg"});
}

TEST_F(UsersResults, ACopyGetsItsOwnRowFromAnyWorkingFolder) {
  put("a/1.jpg", "same");
  for (const char* folder : {"a", "b", "c"}) {
    fs::create_directory(folder);
    if (fs::is_empty(folder)) fs::create_hard_link("a/1.jpg", fs::path(folder) / "1.jpg");
  }
  for (const char* folder : {"a", "b"}) {
    fs::current_path(folder_.path() / folder);
    EXPECT_EQ(save({"1.jpg"}, "../r.csv"), Texts{"1.jpg"});
  }
  fs::current_path(folder_.path());
  EXPECT_EQ(save({"c/1.jpg"}), Texts{"c/1.jpg"});
  EXPECT_EQ(save({"a/1.jpg", "b/1.jpg", "c/1.jpg"}), Texts());
}

}  // namespace
}  // namespace hyps::cli
