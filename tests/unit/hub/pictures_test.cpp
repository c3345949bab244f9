// Pictures for people to look at.
#include <gmock/gmock.h>

#include "common/api/settings/view_mark.hpp"
#include "common/base/json.hpp"
#include "world.hpp"

namespace hyps::hub {
namespace {

using nlohmann::json;
using testing::HasSubstr;

class HubPictures : public testing::Test {
 protected:
  explicit HubPictures(bool shown = true) : w(config(shown)) {}
  static Config config(bool shown) {
    Config c = counted_config();
    c.show_pictures = shown;
    return c;
  }
  void SetUp() override {
    w.add_worker("w1", true);
    w.deploy();
    w.beat();
    w.run_dry();
    film("job1", "door");
    film("job2", "yard");
    film("job3", "door");
  }
  void film(const std::string& job, const std::string& source) {
    w.step(UserInput{ModelName("net"), Blob::copy_of("picture " + job), job, {}, {}, source});
    w.settle();
  }
  // The client's, when it comes.
  json last_reply() {
    const auto* reply = std::get_if<protocol::Reply>(&w.to_client.back());
    return reply == nullptr ? json() : parse_json(reply->json);
  }
  World w;
};

TEST_F(HubPictures, TheLastOfEachSourceIsListed) {
  const json pictures = w.query("pictures")["pictures"];
  ASSERT_EQ(pictures.size(), 2U);
  EXPECT_EQ(pictures[0]["job"], "job3");
  EXPECT_EQ(pictures[0]["source"], "door");
  EXPECT_EQ(pictures[1]["job"], "job2");
  EXPECT_TRUE(w.query("pictures", "other")["pictures"].empty());
}

TEST_F(HubPictures, OneIsMadeSmallAtATimeAndComesWithWhatWasFound) {
  w.request(protocol::Query{7, "picture", "job3"});
  ASSERT_EQ(w.shrinking.size(), 1U);
  EXPECT_EQ(w.shrinking[0].text(), "picture job3");
  EXPECT_THAT(w.query("picture", "job2").dump(), HasSubstr("try again"));
  for (const auto& [jpeg, base64] : {std::pair("jpeg", "anBlZw=="), std::pair("jpe", "anBl"),
                                     std::pair("jp", "anA="), std::pair("\xff\xfe\xfd", "//79")}) {
    w.step(PictureShrunk{std::string(jpeg)});
    EXPECT_EQ(last_reply().value("jpeg", ""), base64);
    EXPECT_EQ(last_reply().value("job", ""), "job3");
    w.request(protocol::Query{8, "picture", "job3"});
  }
  w.step(PictureShrunk{Error{ErrorKind::invalid, "no image"}});
  EXPECT_THAT(std::get<protocol::Refused>(w.to_client.back()).message, HasSubstr("no image"));
  EXPECT_THAT(w.query("picture", "ghost").dump(), HasSubstr("no image of job 'ghost'"));
}

class HubCameraPictures : public HubPictures {
 protected:
  void define(const SettingTexts& texts) {
    ASSERT_TRUE(change(camera_, texts));
    w.request(protocol::PutRecord{1, "camera/door", dump(camera_)});
  }
  void film_frame(const std::string& job) {
    UserInput input{ModelName("net"), Blob::copy_of("picture " + job), job, {}, {}, "door"};
    input.is_discoverable = false;
    w.step(input);
    w.settle();
  }
  [[nodiscard]] std::string mark() const { return view_mark(camera_); }
  bool is_kept(const std::string& job) { return w.state().finished.has_feature_maps(JobId(job)); }

 private:
  Camera camera_ = new_camera("door");
};

TEST_F(HubCameraPictures, GoWhenTheCameraShowsSomethingElse) {
  define({{"address", {"mqtt"}}, {"model", {"net"}}});
  define({{"zones", {"steps=0,0,1,0,1,1"}}});
  EXPECT_TRUE(is_kept("job3"));
  for (const auto& [key, text] :
       {std::pair("address", "rtsp://camera/"), {"rotate", "90"}, {"enabled", "off"}}) {
    film_frame(key);
    ASSERT_TRUE(is_kept(key));
    define({{key, {text}}});
    EXPECT_FALSE(is_kept(key)) << key;
  }
  EXPECT_FALSE(is_kept("job3"));
  EXPECT_TRUE(is_kept("job2"));
}

TEST_F(HubCameraPictures, AFrameThatFinishesAfterAChangeIsHiddenAndThenGoes) {
  define({{"address", {"rtsp://camera/"}}, {"model", {"net"}}});
  for (const auto& [key, text] :
       {std::pair("address", "rtsp://other/"), {"rotate", "90"}, {"enabled", "off"}}) {
    const std::string late = mark() + "late";
    film_frame(mark() + "timely");
    EXPECT_EQ(w.query("pictures")["pictures"].size(), 2U) << key;
    define({{key, {text}}});
    film_frame(late);
    ASSERT_TRUE(is_kept(late));
    EXPECT_EQ(w.query("pictures")["pictures"].size(), 1U) << key;
    for (int second = 0; second <= 60; ++second) {
      w.beat();
      w.advance(1000);
    }
    EXPECT_FALSE(is_kept(late)) << key;
  }
  EXPECT_TRUE(is_kept("job2"));
}

class HubWithoutPictures : public HubPictures {
 protected:
  HubWithoutPictures() : HubPictures(false) {}
};

TEST_F(HubWithoutPictures, ShowsNone) {
  EXPECT_FALSE(Config().show_pictures);
  EXPECT_THAT(w.query("pictures").dump(), HasSubstr("thumbnails are disabled"));
  EXPECT_THAT(w.query("picture", "job1").dump(), HasSubstr("thumbnails are disabled"));
  EXPECT_TRUE(w.shrinking.empty());
}

}  // namespace
}  // namespace hyps::hub
