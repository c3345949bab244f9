// A cluster whose hub is given a key after it has stored pictures, models and answers.
#include "common/cluster/store/store.hpp"
#include "tests/support/shapes_cluster.hpp"

namespace hyps::test {
namespace {

namespace fs = std::filesystem;
using testing::HasSubstr;

class EncryptedHub : public ShapesCluster {
 protected:
  EncryptedHub() : ShapesCluster(workers(2)) {
    cluster_.set("hub", "backup_folder=" + backups().string());
    std::ofstream(key()) << std::string(store::kKeyBytes, 'k');
    std::ofstream(other_key()) << std::string(store::kKeyBytes, 'o');
    fs::permissions(key(), fs::perms::owner_read);
  }
  fs::path backups() const { return cluster_.folder() / "backups"; }
  fs::path key() const { return cluster_.folder() / "store.key"; }
  fs::path other_key() const { return cluster_.folder() / "other.key"; }
  void restart_with(const std::vector<std::string>& settings) {
    cluster_.kill("hub");
    for (const std::string& setting : settings) cluster_.set("hub", setting);
    cluster_.start("hub");
  }
  void expect_refused(const std::vector<std::string>& settings, const std::string& why) {
    restart_with(settings);
    EXPECT_GT(cluster_.wait_for_exit("hub", 20'000), 0) << why;
    EXPECT_THAT(cluster_.log("hub"), HasSubstr(why));
  }
  void make_backup(const std::string& name) const {
    const Outcome made = cluster_.hyps({"backup", name});
    ASSERT_EQ(made.code, 0) << made.errors;
  }
  // Whether some file of the folder tells a picture, the model or an answer.
  bool tells(const fs::path& folder) const {
    constexpr std::size_t kPiece = 64;
    const std::string model = text_of(source("models/shapes.onnx"));
    const std::vector<std::string> secrets = {
        std::string(pictures_.front().bytes.text().substr(100, kPiece)),
        model.substr(model.size() / 2, kPiece), "\"label\":"};
    for (const auto& entry : fs::directory_iterator(folder)) {
      if (!entry.is_regular_file()) continue;
      const std::string content = text_of(entry.path());
      for (const auto& secret : secrets) {
        if (content.find(secret) != std::string::npos) return true;
      }
    }
    return false;
  }
};

TEST_F(EncryptedHub, TakesItsStoreOverAndGivesItBack) {
  const fs::path data = cluster_.folder() / "hub";
  start_and_deploy();
  expect_still_answering();
  make_backup("before");
  EXPECT_TRUE(tells(data));

  restart_with({"store_key_file=" + key().string()});
  expect_still_answering();
  EXPECT_FALSE(tells(data));
  EXPECT_THAT(cluster_.log("hub"), HasSubstr("store.rewriting"));
  EXPECT_THAT(cluster_.log("hub"),
              HasSubstr("store.copy_readable folder=" + (backups() / "before").string()));
  EXPECT_THAT(cluster_.log("hub"), Not(HasSubstr("store.key_readable")));
  make_backup("after");
  EXPECT_FALSE(tells(backups() / "after"));

  expect_refused({"data_folder=" + (backups() / "after").string(), "store_key_file="},
                 "is encrypted");
  expect_refused({"store_key_file=" + other_key().string()}, "another key");
  EXPECT_THAT(cluster_.log("hub"), HasSubstr("store.key_readable"));
  expect_refused({"store_key_file=" + key().string() + ".not"}, "store_key_file: cannot open");
  restart_with({"store_key_file=" + key().string()});
  expect_still_answering();
  EXPECT_EQ(client_.query("job", "good-0").value("state", ""), "done");

  restart_with({"store_encrypted=false"});
  expect_still_answering();
  restart_with({"store_key_file="});
  expect_still_answering();
  EXPECT_TRUE(tells(backups() / "after"));
}

}  // namespace
}  // namespace hyps::test
