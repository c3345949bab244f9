// The history of camera events.
#include <gmock/gmock.h>

#include "common/api/settings/camera.hpp"
#include "common/base/json.hpp"
#include "common/vision/types/codec.hpp"
#include "services/hub/storage/keys.hpp"
#include "world.hpp"

namespace hyps::hub {
namespace {

using nlohmann::json;
using testing::ElementsAre;
using testing::IsEmpty;

class EventHistory : public testing::Test {
 protected:
  static protocol::PutEvents::Event event(int id, const char* label = "person",
                                          const char* camera = "door", const Blob& jpeg = {}) {
    return {json{{"event", "enter"},
                 {"id", std::to_string(id)},
                 {"camera", camera},
                 {"label", label},
                 {"captured_unix_ms", 1000 * id}}
                .dump(),
            jpeg};
  }
  void put(std::vector<protocol::PutEvents::Event> events, const char* scene = "") {
    w.request(protocol::PutEvents{1, "door", std::move(events), scene});
  }
  json ask(const json& query) {
    w.step(UserQuery{Blob::of(query.dump()), "reply", ""});
    return parse_json(
        std::ranges::find(w.published.rbegin(), w.published.rend(), "reply", &Publish::topic)
            ->payload);
  }
  std::vector<int> ids(json query = json::object()) {
    query["what"] = "events";
    const json reply = ask(query);
    std::vector<int> found;
    for (const json& one : reply.at("events")) found.push_back(std::stoi(one.value("id", "")));
    return found;
  }
  json picture(int id) { return ask({{"what", "event_picture"}, {"name", std::to_string(id)}}); }
  void restart(bool stores_pictures) {
    w.config.store_event_pictures = stores_pictures;
    w.crash_hub();
    w.start_hub();
  }

  World w;
};

TEST_F(EventHistory, FiltersAndPagesNewestFirst) {
  put({event(1), event(2, "Tabby, tabby cat"), event(3, "person", "yard"), event(4, "cat")});
  EXPECT_THAT(ids(), ElementsAre(4, 3, 2, 1));
  EXPECT_THAT(ids({{"name", "door"}, {"label", "PERSON"}}), ElementsAre(1));
  EXPECT_THAT(ids({{"label", "tabby cat"}}), ElementsAre(2));
  EXPECT_THAT(ids({{"label", "cat"}}), ElementsAre(4));
  EXPECT_THAT(ids({{"label", "Animal"}}), ElementsAre(4));
  EXPECT_THAT(ids({{"since_unix_ms", 2000}, {"until_unix_ms", 4000}}), ElementsAre(3, 2));
  const json page = ask({{"what", "events"}, {"most", 2}});
  EXPECT_EQ(page["more"], true);
  EXPECT_THAT(ids({{"before", page["events"][1]["sequence"]}}), ElementsAre(2, 1));
  EXPECT_EQ(ask({{"what", "events"}, {"most", 4}})["more"], false);
  EXPECT_EQ(ask({{"what", "events"}, {"since_unix_ms", "1h"}})["kind"], "invalid");
}

TEST_F(EventHistory, NamesACameraOrLabelThatNeitherEventsNorCamerasHave) {
  const auto error_for = [&](const char* key, const char* value) {
    return ask({{"what", "events"}, {key, value}}).value("error", "");
  };
  const auto add_camera = [&](const std::string& name, const std::string& labels) {
    std::vector<protocol::FileRef> files;
    const auto add_file = [&](const char* file, const std::string& text) {
      files.push_back({file, text.size(), digest_of(std::string_view(text))});
      w.request(protocol::PartPut{files.back().digest, text.size(), 0, Blob::copy_of(text)});
    };
    add_file("model.onnx", name);
    if (!labels.empty()) add_file("labels.txt", labels);
    w.request(protocol::Deploy{1, ModelName(name), files, ""});
    w.request(protocol::PutRecord{1, "camera/" + name, json{{"model", name}}.dump()});
  };
  put({event(1)});
  w.request(protocol::PutRecord{1, "camera/damaged", "[1"});
  EXPECT_EQ(error_for("name", "yard"), "no camera is called 'yard'");
  EXPECT_EQ(error_for("label", "Cat"), "no camera's model has the label 'Cat'");
  add_camera("yard", "dog\ntabby, cat");
  add_camera("street", "car");
  EXPECT_EQ(error_for("name", "yard"), "");
  for (const char* label : {"person", "Cat", "car"}) EXPECT_EQ(error_for("label", label), "");
  EXPECT_EQ(error_for("label", "7"), "no camera's model has the label '7'");
  add_camera("shed", "");
  EXPECT_EQ(error_for("label", "7"), "");
  EXPECT_EQ(error_for("label", "cow"), "no camera's model has the label 'cow'");
}

protocol::PutEvents::Event sighting(int id, const char* kind, int track, std::int64_t unix_ms) {
  return {json{{"event", kind},
               {"id", std::to_string(id)},
               {"camera", "door"},
               {"track", track},
               {"label", track == 2 ? "car" : "person"},
               {"line", "gate"},
               {"direction", "up"},
               {"captured_unix_ms", unix_ms}}
              .dump()};
}

TEST_F(EventHistory, AVisitHasAllEventsOfItsObject) {
  put({sighting(1, "enter", 1, 1000), sighting(2, "enter", 2, 2000), sighting(3, "leave", 1, 3000),
       sighting(4, "reject", 3, 4000), sighting(5, "enter", 1, 9'000'000),
       sighting(6, "leave", 2, 9'000'000)});
  const auto visits = [&](json query) {
    query["what"] = "visits";
    const json reply = ask(query);
    std::vector<std::string> found;
    for (const json& visit : reply.at("visits")) {
      found.emplace_back();
      for (const json& one : visit.at("events")) found.back() += one.value("id", "");
    }
    if (reply.at("more") == true) found.emplace_back("more");
    return found;
  };
  EXPECT_THAT(visits(json::object()), ElementsAre("5", "26", "13"));
  EXPECT_THAT(visits({{"most", 2}}), ElementsAre("5", "26", "more"));
  EXPECT_THAT(visits({{"before", 2}}), ElementsAre("13"));
  EXPECT_THAT(visits({{"label", "Car"}, {"since_unix_ms", 5000}}), ElementsAre("26"));
  EXPECT_THAT(visits({{"state", "rejected"}}), ElementsAre("4"));
  EXPECT_THAT(ids({{"label", "car, person"}}), ElementsAre(6, 5, 3, 2, 1));
}

TEST_F(EventHistory, AListShortensALongVisitThatIsWholeOnItsOwn) {
  for (int id = 1; id <= 25; ++id) put({sighting(id, id == 1 ? "enter" : "cross", 1, 1000)});
  const json listed = ask({{"what", "visits"}})["visits"][0];
  EXPECT_EQ(listed["events"].size(), 20U);
  EXPECT_EQ(listed["omitted"], 5);
  EXPECT_EQ(ask({{"what", "visits"}, {"most", 1}})["visits"][0]["events"].size(), 25U);
}

TEST_F(EventHistory, ACameraThatIsAddedAgainRepeatsNoTrackNumber) {
  w.request(protocol::PutRecord{1, "camera/door", "{}"});
  put({sighting(1, "enter", 7, 1000), sighting(2, "enter", 2, 2000)}, "a scene");
  w.request(protocol::PutRecord{1, "camera/door", ""});
  const auto scene = parse_snapshot(w.query("scene", "door").value("scene", ""));
  ASSERT_TRUE(scene);
  EXPECT_EQ(scene->next_track, 8U);
  EXPECT_TRUE(scene->objects.empty());
}

TEST_F(EventHistory, DeletedAndExpiredVisitsStayGoneAndKeepTheirCounts) {
  const std::int64_t now = ask({{"what", "status"}}).at("unix_ms");
  put({sighting(1, "cross", 1, now - 7'200'000), sighting(2, "enter", 2, now),
       sighting(3, "cross", 3, now), sighting(4, "cross", 2, now)});
  const json counts = ask({{"what", "counts"}});
  ASSERT_FALSE(counts.at("days").empty());
  const json newest = ask({{"what", "events"}}).at("events").at(0);
  w.request(protocol::Query{1, "delete_visits", "door/" + newest.at("sequence").dump()});
  EXPECT_THAT(ids(), ElementsAre(3, 1));
  w.config.keep_events_hours = 1;
  restart(false);
  w.advance(2000);
  EXPECT_THAT(ids(), ElementsAre(3));
  w.request(protocol::Query{2, "delete_visits", "door"});
  restart(false);
  EXPECT_THAT(ids(), IsEmpty());
  EXPECT_EQ(ask({{"what", "counts"}}), counts);
}

class CountsOfALine : public EventHistory {
 protected:
  void SetUp() override {
    Camera camera = new_camera("door");
    ASSERT_TRUE(change(camera, {{"address", {"rtsp://camera/"}}, {"lines", {"gate=0.5,0,0.5,1"}}}));
    w.request(protocol::PutRecord{1, "camera/door", dump(camera)});
    put({crossing(1, "door"), crossing(2, "yard")});
  }
  static protocol::PutEvents::Event crossing(int id, const char* camera) {
    json crossed = parse_json(event(id, "car", camera).json);
    crossed.update({{"event", "cross"}, {"line", "gate"}, {"direction", "left"}});
    return {crossed.dump(), {}};
  }
  void patch(const char* changes) {
    w.request(protocol::PutRecord{1, "", std::string(R"({"camera/door":)") + changes + "}"});
  }
  static std::set<std::string> names_of(const json& crossings) {
    std::set<std::string> names;
    for (const json& one : crossings) {
      names.insert(text_in(one, "camera") + " " + text_in(one, "line") + " " +
                   text_in(one, "direction"));
    }
    return names;
  }
  void expect_also_after_a_restart(const std::set<std::string>& names) {
    for (int run = 0; run < 2; ++run) {
      EXPECT_EQ(names_of(ask({{"what", "counts"}}).at("days").at(0).at("counts")), names);
      EXPECT_EQ(names_of(ask({{"what", "events"}}).at("events")), names);
      restart(false);
    }
  }
};

TEST_F(CountsOfALine, FollowItsName) {
  patch(
      R"({"lines": {"gate": null, "drive": [[0.5, 0], [0.5, 1]]}, "renamed_lines": {"gate": "drive"}})");
  expect_also_after_a_restart({"door drive left", "yard gate left"});
  EXPECT_EQ(w.query("records").dump().find("renamed_lines"), std::string::npos);
}

TEST_F(CountsOfALine, TurnWithTheCamera) {
  patch(R"({"rotation": 270, "lines": {"gate": [[0, 0.5], [1, 0.5]]}})");
  expect_also_after_a_restart({"door gate down", "yard gate left"});
}

TEST_F(CountsOfALine, OutlastTheCameraUntilTheyAreDeletedWithItsLastEvents) {
  w.request(protocol::PutRecord{1, "camera/door", ""});
  expect_also_after_a_restart({"door gate left", "yard gate left"});
  w.request(protocol::Query{1, "delete_visits", "door/counts"});
  put({crossing(3, "door")});
  expect_also_after_a_restart({"yard gate left"});
  w.request(protocol::Query{1, "delete_visits", "door/counts"});
  EXPECT_EQ(std::get<protocol::Refused>(w.to_client.back()).message, "no camera is called 'door'");
}

TEST_F(EventHistory, CountsOutlastTheEventsAndRestarts) {
  constexpr std::int64_t kDayMs = 86'400'000;
  constexpr int kPerDay = 31;
  const auto total = [&](std::int64_t since_ms) {
    int sum = 0;
    for (const json page = ask({{"what", "counts"}, {"since_unix_ms", since_ms}});
         const json& day : page.at("days")) {
      for (const json& quarter : day.at("counts").at(0).at("quarters"))
        sum += quarter.at(1).get<int>();
    }
    return sum;
  };
  for (int day = 0; day < 400; ++day) {
    std::vector<protocol::PutEvents::Event> events;
    events.reserve(kPerDay);
    for (int i = 0; i < kPerDay; ++i) {
      events.push_back(sighting(day * kPerDay + i, "cross", 1, day * kDayMs + i * kDayMs / 200));
    }
    put(events);
    if (day % 97 != 0) continue;
    restart(false);
    put(events);
  }
  EXPECT_THAT(ids({{"until_unix_ms", kDayMs}}), IsEmpty());
  restart(false);
  EXPECT_EQ(total(0), 400 * kPerDay);
  EXPECT_EQ(total(399 * kDayMs), kPerDay);
}

TEST_F(EventHistory, AnAcknowledgedEventSurvivesAPowerCutAndIsStoredOnce) {
  put({event(1), event(1)});
  ASSERT_TRUE(std::holds_alternative<protocol::Reply>(w.to_client.back()));
  restart(false);
  put({event(1), event(2)});
  EXPECT_THAT(ids(), ElementsAre(2, 1));
}

TEST_F(EventHistory, RefusesAMalformedBatchAsAWhole) {
  for (const char* text :
       {"", "[]", R"({"id": 1})",
        R"({"id": "2", "camera": "door", "label": "cat", "captured_unix_ms": 2e302})"}) {
    put({event(1), {text}});
    EXPECT_TRUE(std::holds_alternative<protocol::Refused>(w.to_client.back()));
  }
  EXPECT_THAT(ids(), IsEmpty());
}

TEST_F(EventHistory, KeepsTheLatestTenThousand) {
  std::vector<protocol::PutEvents::Event> events;
  for (int id = 1; id <= 10'002; ++id) events.push_back(event(id));
  put(std::move(events));
  EXPECT_THAT(ids({{"until_unix_ms", 5000}}), ElementsAre(4, 3));
  restart(false);
  EXPECT_THAT(ids({{"until_unix_ms", 5000}}), ElementsAre(4, 3));
}

TEST_F(EventHistory, APageEndsAtItsLimitInBytes) {
  std::vector<protocol::PutEvents::Event> events;
  const std::string label(4000, 'x');
  for (int id = 1; id <= 200; ++id) events.push_back(event(id, label.c_str()));
  put(std::move(events));
  const json page = ask({{"what", "events"}});
  EXPECT_LE(page.dump().size(), 512U << 10U);
  EXPECT_GE(page["events"].size(), 100U);
  EXPECT_EQ(page["more"], true);
  EXPECT_EQ(ids({{"before", page["events"].back()["sequence"]}}).size() + page["events"].size(),
            200U);
}

TEST_F(EventHistory, ARestartParsesTheHistoryInSteps) {
  std::vector<protocol::PutEvents::Event> events;
  for (int id = 1; id <= 1000; ++id) events.push_back(event(id));
  put(std::move(events));
  const std::string damaged = camera_event_key(1000);
  w.disk.rot(damaged, Blob::copy_of("["));
  restart(false);
  w.step(Tick{});
  EXPECT_TRUE(w.disk.now().get(damaged).ok()) << "it has not been parsed yet";
  for (int i = 0; i < 3; ++i) w.step(Tick{});
  EXPECT_FALSE(w.disk.now().get(damaged).ok());

  restart(false);
  put({event(999), event(1001)});
  EXPECT_THAT(ids({{"most", 3}}), ElementsAre(1001, 999, 998));
}

TEST_F(EventHistory, OneRequestStoresTheScenesOfSeveralCameras) {
  for (const char* key : {"camera/door", "camera/yard"})
    w.request(protocol::PutRecord{1, key, "{}"});
  w.request(
      protocol::PutEvents{1, "door\nshed\nyard", {event(1), event(2, "cat", "yard")}, "a\nb\nc"});
  EXPECT_THAT(ids(), ElementsAre(2, 1));
  EXPECT_EQ(w.query("scene", "door")["scene"], "a");
  EXPECT_EQ(w.query("scene", "shed")["scene"], "");
  EXPECT_EQ(w.query("scene", "yard")["scene"], "c");
}

TEST_F(EventHistory, AFullDiskDoesNotHideWhatGatewaysCannotStore) {
  w.step(DiskFree{0, 1 << 30});
  w.step(ForeignMessage{"hyps/gateway/pi/beat",
                        heartbeat_with({{"problem", "3 camera events cannot be stored"}})});
  w.advance(500);
  const json status = w.query("status");
  EXPECT_EQ(status["accepting"], false);
  EXPECT_THAT(status.value("problem", ""), testing::HasSubstr("; gateway pi: 3 camera events"));
}

TEST_F(EventHistory, StoresPicturesOnlyWhileTheSettingIsOn) {
  const Blob jpeg = Blob::copy_of("jpeg");
  put({event(1, "person", "door", jpeg)});
  EXPECT_EQ(picture(1)["kind"], "unsupported");
  restart(true);
  put({event(2, "person", "door", jpeg)});
  restart(true);
  EXPECT_EQ(picture(1)["kind"], "not found");
  EXPECT_EQ(picture(2)["jpeg"], "anBlZw==");
  EXPECT_EQ(ask({{"what", "events"}})["events"][0]["has_picture"], true);
  restart(false);
  EXPECT_EQ(picture(2)["kind"], "unsupported");
  EXPECT_EQ(ask({{"what", "events"}})["events"][0]["has_picture"], false);
  restart(true);
  EXPECT_TRUE(picture(2).contains("jpeg")) << "a control node without the setting deletes none";
}

TEST_F(EventHistory, TheOldestPicturesGiveWayButTheirEventsStay) {
  restart(true);
  const Blob jpeg = Blob::of(std::string(250'000, 'j'));
  for (int id = 1; id <= 361; ++id) put({event(id, "person", "door", jpeg)});
  EXPECT_EQ(picture(1)["kind"], "not found");
  EXPECT_TRUE(picture(2).contains("jpeg"));
  EXPECT_THAT(ids({{"until_unix_ms", 2000}}), ElementsAre(1));
}

TEST_F(EventHistory, KeepsTheSceneOfADefinedCameraUntilItIsRemoved) {
  put({}, "undefined");
  EXPECT_EQ(w.query("scene", "door")["scene"], "");
  w.request(protocol::PutRecord{1, "camera/door", "{}"});
  put({}, "a parked car");
  restart(false);
  EXPECT_EQ(w.query("scene", "door")["scene"], "a parked car");
  w.request(protocol::PutRecord{1, "camera/door", ""});
  EXPECT_EQ(w.query("scene", "door")["scene"], "");
}

TEST(EventKeys, PicturesStayOutOfEtcd) {
  EXPECT_EQ(placement_of(event_picture_key(1)), control::Placement::copied);
  EXPECT_EQ(placement_of(camera_event_key(1)), control::Placement::ledger);
}

TEST_F(EventHistory, ASwitchAndALogOutTakeEffectOnAFullDiskAndAreStoredLater) {
  w.request(protocol::PutRecord{1, "camera/door", R"({"model":"net"})"});
  w.request(protocol::PutRecord{2, "session/a", "{}"});
  w.disk.full = true;
  w.step(ForeignMessage{"hyps/camera/door/switch", Blob::copy_of("OFF")});
  w.request(protocol::PutRecord{3, "session/a", ""});
  w.request(protocol::PutRecord{4, "login/new", "{}"});
  const json expected{{"camera/door", R"({"enabled":false,"model":"net"})"}};
  EXPECT_EQ(w.query("records")["records"], expected);
  w.disk.full = false;
  w.advance(1000);
  restart(false);
  EXPECT_EQ(w.query("records")["records"], expected);
}

TEST_F(EventHistory, OnAFullDiskOnlyAPatchThatTurnsACameraOffTakesEffect) {
  Camera camera = new_camera("door");
  camera.url = "/video";
  w.request(protocol::PutRecord{1, "camera/door", dump(camera)});
  w.disk.full = true;
  w.request(protocol::PutRecord{2, "", R"({"camera/door": {"fps": 1}})"});
  w.request(protocol::PutRecord{3, "", R"({"camera/door": {"enabled": false}})"});
  w.request(protocol::PutRecord{4, "", R"({"camera/gone": {"enabled": false}})"});
  camera.is_enabled = false;
  EXPECT_EQ(w.query("records")["records"], (json{{"camera/door", dump(camera)}}));
}

}  // namespace
}  // namespace hyps::hub
