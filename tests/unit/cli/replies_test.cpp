#include "common/api/replies/replies.hpp"

#include <fmt/format.h>
#include <gmock/gmock.h>

#include "common/api/settings/camera.hpp"
#include "common/base/child_process.hpp"
#include "common/base/file.hpp"
#include "tests/support/paths/paths.hpp"

namespace hyps::reply {
namespace {

TEST(Replies, OmitOnlyTheOptionalKeysThatAreNotSet) {
  EXPECT_EQ(dump(Gateway{"g"}), R"({"name":"g","online":false})");
  Job job;
  job.best = {{"top", {1}}};
  const Json json = job;
  EXPECT_TRUE(json.at("latency_ms").is_null());
  EXPECT_TRUE(json.contains("top") && json.contains("error"));
  EXPECT_FALSE(json.contains("best") || json.contains("from_gateway") || json.contains("source"));
  EXPECT_EQ(Json(JobEvent{.load_ms = 0}).at("load_ms"), 0);
}

TEST(Replies, MayLackKeysButHaveTheRightTypes) {
  const auto worker = read<Worker>(parse_json(R"({"id": "w1", "later": 1, "zone": null})"));
  ASSERT_TRUE(worker);
  EXPECT_EQ(worker->id, "w1");
  EXPECT_EQ(worker->slowdown, 1);
  for (const char* text : {"[]", "x", R"({"id": 1})", R"({"reputation": {"lies": "2"}})"})
    EXPECT_FALSE(read<Worker>(parse_json_or_discard(text))) << text;
}

// Writes an interface for each struct that it meets.
class TypeScript {
 public:
  template <typename T>
  std::string type_of() {
    if constexpr (std::is_same_v<T, Json>) {
      return "unknown";
    } else if constexpr (std::is_same_v<T, std::string> || NamedEnum<T>) {
      return "string";
    } else if constexpr (std::is_arithmetic_v<T>) {
      return std::is_same_v<T, bool> ? "boolean" : "number";
    } else if constexpr (std::is_same_v<T, Point>) {
      return "[number, number]";
    } else if constexpr (Described<T>) {
      return interface_of<T>();
    } else if constexpr (requires { typename T::mapped_type; }) {
      const std::string value = type_of<typename T::mapped_type>();
      return std::is_integral_v<typename T::key_type> ? "[number, " + value + "][]"
                                                      : "Record<string, " + value + ">";
    } else if constexpr (requires { T().has_value(); }) {
      return type_of<typename T::value_type>();
    } else {
      return type_of<typename T::value_type>() + "[]";
    }
  }

  void add_camera() {
    Camera camera;
    for (const Setting& row : settings_of(camera)) {
      const auto type =
          std::visit([this]<typename T>(T*) { return this->type_of<T>(); }, row.place);
      members_["CameraSettings"].push_back(row.stored +
                                           (row.is(Setting::kRequired) ? ": " : "?: ") + type);
    }
  }

  template <typename... Replies>
  std::string text() {
    (type_of<Replies>(), ...);
    std::string all = "// Generated from common/api, whose README says how. Do not edit it.\n";
    for (const auto& [name, members] : members_)
      all += fmt::format("export interface {} {{{}}}\n", name, fmt::join(members, "; "));
    return all;
  }

 private:
  template <typename T>
  std::string interface_of() {
    std::string name = testing::internal::GetTypeName<T>();
    name.erase(0, name.rfind(':') + 1);
    Texts members;
    T().describe([&]<typename Member>(const std::string& key, Member&, Presence presence) {
      if (presence == kMerged) return;
      const bool may_be_null = presence == kAlways && Json(T()).at(key).is_null();
      members.push_back(key + (presence == kIfSet ? "?: " : ": ") + type_of<Member>() +
                        (may_be_null ? " | null" : ""));
    });
    members_[name] = members;
    return name;
  }

  std::map<std::string, Texts> members_;
};

TEST(Replies, AreTheDashboardsTypes) {
  TypeScript types;
  types.add_camera();
  const std::string text =
      types.text<ClusterStatus, Worker, Model, Copy, Job, JobDetails, Verdict, Minute, Overview,
                 Checkpoint, Channel, CountedDay, CameraState>();
  const std::string file = test::source_dir() / "page/src/replies.ts";
  if (!environment("HYPS_UPDATE").empty()) {
    ASSERT_TRUE(write_file(file, text));
  }
  const auto committed = read_file(file, 1U << 20U);
  ASSERT_TRUE(committed);
  EXPECT_EQ(committed->text(), text) << "run this test with HYPS_UPDATE=1";
}

}  // namespace
}  // namespace hyps::reply
