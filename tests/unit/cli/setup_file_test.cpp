#include "services/cli/setup/setup_file.hpp"

#include <fmt/format.h>
#include <gmock/gmock.h>

#include <random>

#include "services/cli/setup/secrets.hpp"

namespace hyps::cli {
namespace {

// It knows no row by name, so it covers a new one too.
std::string random_text_for(const Setting& row, std::mt19937& random) {
  static const Texts kWords{"person",
                            "a,b",
                            "null",
                            "~",
                            "no",
                            "<<",
                            "x-y",
                            "a: b",
                            "# c",
                            "*d",
                            "[e]",
                            "'f\"",
                            " g ",
                            "Tür",
                            "-",
                            "${HOME}",
                            "${$}",
                            "$${",
                            "64M",
                            "m:x,y",
                            "\\n",
                            "/video.mp4",
                            "rtsp://me:s%33cret@cam/live",
                            "http://cam/?pw=s3cret&b=[1]",
                            "rtsp://me:s%33cret@cam/s3cret",
                            "zmq://host:5555"};
  const auto one_of = [&](const Texts& texts) { return texts[random() % texts.size()]; };
  const auto [low, high] = row.range.value_or(std::pair(0.0, 1.0));
  std::uniform_real_distribution<double> number(low, high);
  if (!row.choices.empty()) return one_of(row.choices);
  if (row.holds<bool>()) return one_of({"on", "off", "True", "no"});
  if (row.holds<double>()) return fmt::format("{}", number(random));
  if (row.holds<int>())
    return row.range ? fmt::format("{:.0f}", number(random)) : one_of({"2", "90"});
  if (row.holds<tracking::ShapeTexts>()) return "first=" + one_of({"2", "in,out"});
  if (row.key == "certificate") return one_of({"trusted", "any", std::string(64, '0')});
  if (row.key == "webhook_zones") return "first";
  std::string text = one_of(kWords);
  if (!row.is_collection()) return text;
  const int count = row.holds<tracking::Zones>() ? 6 : row.holds<tracking::Lines>() ? 4 : 1;
  for (int i = 0; i < count; ++i) text += fmt::format("{}{}", i == 0 ? '=' : ',', number(random));
  return text;
}

// Returns the keys that it has changed.
template <typename Described>
std::set<std::string> randomise(Described& described, std::mt19937& random) {
  Described before = described;
  for (int step = 0; step < 30; ++step) {
    Described changed = described;
    const SettingTable table = settings_of(changed);
    const Setting& row = table[random() % table.size()];
    Status status = row.set(random_text_for(row, random));
    if constexpr (requires { check(changed); }) status = status ? check(changed) : status;
    if (status) described = changed;
  }
  std::set<std::string> keys;
  for (const auto& key : differences(settings_of(before), settings_of(described)))
    keys.insert(key.substr(0, key.find('.')));
  return keys;
}

Camera camera_at(const std::string& url, const std::string& name = "door") {
  Camera camera = new_camera(name);
  camera.url = url;
  return camera;
}

TEST(SetupFile, AnySettingsSurviveExportAndApply) {
  std::array<std::set<std::string>, 3> covered;
  std::array<std::size_t, 3> rows{};
  for (unsigned seed = 0; seed < 100; ++seed) {
    std::mt19937 random(seed);
    Records records;
    Camera& camera = records.cameras["door"] = camera_at("/v");
    ASSERT_TRUE(change(camera, {{"zones", {"first=0,0,1,0,1,1"}}, {"lines", {"first=0,0,1,1"}}}));
    auto& accelerator = records.accelerators["coral"] = {"coral", "http://a:1", "m"};
    Deployed model;
    model.options.files.model = "m.onnx";
    covered[0].merge(randomise(camera, random));
    covered[1].merge(randomise(accelerator, random));
    covered[2].merge(randomise(model.options, random));
    rows = {settings_of(camera).size(), settings_of(accelerator).size(),
            settings_of(model.options).size()};

    const std::string text = setup_text({{"m", model}}, records);
    SCOPED_TRACE(fmt::format("seed {}\n{}", seed, text));
    // The other cluster has only the secrets.
    Records other;
    other.cameras["door"] = camera_at(camera.url);
    other.cameras["door"].webhook = camera.webhook;
    auto setup = parse_setup(text, "file", other);
    ASSERT_TRUE(setup) << setup.error().message;
    ASSERT_EQ(setup->accelerators.at(0).definition, accelerator);
    ASSERT_EQ(texts_of(settings_of(setup->models.at(0).options)),
              texts_of(settings_of(model.options)));

    Camera replaced = camera_at("/w");
    randomise(replaced, random);
    const auto patch = patch_for(replaced, setup->cameras.at(0).definition);
    ASSERT_TRUE(patch);
    const auto stored = patch->applied_to(dump(replaced));
    ASSERT_TRUE(stored);
    camera.revision = text_in(patch->changes, "revision");
    ASSERT_EQ(*stored, dump(camera));
    ASSERT_TRUE(parse_json(*stored).get<Camera>() == camera);
  }
  for (std::size_t i = 0; i < rows.size(); ++i) EXPECT_EQ(covered.at(i).size(), rows.at(i));
}

TEST(SetupFile, MergesMappings) {
  const auto setup = parse_setup(R"(
x-slow: &slow {fps: 1, confirm: 2}
cameras:
  a: &a {<<: *slow, address: /a, confirm: 7}
  b: {rotate: 90, <<: [*a, {fps: 9, rotate: 180, size: 640}]})",
                                 "file", {});
  ASSERT_TRUE(setup) << setup.error().message;
  const Camera& b = setup->cameras.at(1).definition;
  EXPECT_EQ(std::tuple(b.url, b.fps, b.confirm, b.rotation, b.max_side),
            std::tuple("/a", 1.0, 7, 90, 640));
  EXPECT_FALSE(parse_setup("cameras: {a: &a {<<: [*a, *a]}}", "file", {}));
}

TEST(SetupFile, GivesEachCameraItsOwnVariablesAndHidesARepeatedPassword) {
  Records records;
  for (const std::string name : {"a-b", "a_b", "A_b"})
    records.cameras[name] = camera_at("rtsp://me:p%21w@cam/p!w/" + name, name);
  std::set<std::string> addresses;
  for (auto [name, camera] : records.cameras)
    addresses.insert(
        with_variables(row_of(settings_of(camera), "address"), camera.url, name, records.cameras));
  EXPECT_THAT(addresses, testing::SizeIs(3));
  EXPECT_THAT(addresses, testing::Each(testing::EndsWith("_ADDRESS}")));
}

TEST(SetupFile, FillsInSecrets) {
  Camera camera = camera_at("rtsp://me:old@cam/?key=k&b=1");
  const auto filled = [&](const std::string& text, const char* key = "address") {
    const auto result = without_variables(text, row_of(settings_of(camera), key), camera);
    return result ? *result : "error";
  };
  EXPECT_EQ(filled("rtsp://me:${CAMERA_DOOR_PASSWORD}@moved/"), "rtsp://me:old@moved/");
  EXPECT_EQ(filled("rtsp://me:old@cam/?key=${CAMERA_KEY}&b=1"), camera.url);
  EXPECT_EQ(filled("rtsp://me:old@moved/?key=${CAMERA_KEY}&b=1"), "error");
  EXPECT_EQ(filled("${CAMERA_DOOR_PASSWORD}", "display_name"), "error");
  EXPECT_EQ(filled("${FORGOTTEN}"), "error");
  for (const char* value : {"a&b#c!", "a%26b%23c!"}) {
    ::setenv("CAMERA_TEST", value, 1);  // NOLINT(concurrency-mt-unsafe): there is one thread.
    EXPECT_EQ(filled("http://cam/?pw=${CAMERA_TEST}"), "http://cam/?pw=a%26b%23c!");
  }
}

TEST(Patches, KeepWhatTheyDoNotName) {
  Camera camera = camera_at("/v");
  ASSERT_TRUE(change(camera, {{"lines", {"old=0,0,1,1"}}}));
  Json record = camera;
  record["from_a_later_release"] = 1;
  const std::vector<SettingTexts> simultaneous{{{"enabled", {"off"}}},
                                               {{"lines", {"new=0,1,1,0"}}},
                                               {{"lines", {"old="}}},
                                               {{"sensitivity", {"0.9"}}},
                                               {{"motion", {"on"}}}};
  Camera expected = camera;
  for (const SettingTexts& texts : simultaneous) {
    Camera changed = camera;
    ASSERT_TRUE(change(changed, texts) && change(expected, texts));
    const auto patch = Patch::parse(patch_for(camera, changed)->text());
    record = parse_json(*patch->applied_to(dump(record)));
    EXPECT_EQ(patch->applied_to("").error().kind, ErrorKind::not_found);
  }
  EXPECT_THAT(differences(record.get<Camera>(), expected), testing::IsEmpty());
  EXPECT_EQ(record["from_a_later_release"], 1);
  for (const Json& fps : {Json(), Json("5"), Json(1000)})
    EXPECT_FALSE((Patch{"camera/door", {{"fps", fps}}}).applied_to(dump(record)));
}

TEST(CameraPatch, KeepsTheFullPictureOnlyOfAnEarlierReleasesWebhook) {
  Json record = camera_at("/v");
  ASSERT_FALSE(record.contains("webhook_picture"));
  const auto picture_after = [&](const SettingTexts& texts) {
    Camera changed = record.get<Camera>();
    EXPECT_TRUE(change(changed, texts));
    const auto stored = patch_for(record.get<Camera>(), changed)->applied_to(dump(record));
    return parse_json(*stored).get<Camera>().notifications.picture;
  };
  EXPECT_EQ(picture_after({{"webhook", {"http://new/"}}}), "none");
  record["webhook"] = "http://old/";
  EXPECT_EQ(picture_after({{"fps", {"2"}}}), "full");
  EXPECT_EQ(picture_after({{"webhook", {"http://new/"}}}), "full");
  EXPECT_EQ(picture_after({{"webhook_picture", {"none"}}}), "none");
}

TEST(CameraPatch, AppliesOnlyIfItsConditionHolds) {
  Camera camera = camera_at("https://cam/");
  camera.revision = "1";
  const Patch pin{"camera/door",
                  {{"certificate", "trusted"},
                   {Patch::kCondition, {{"revision", "1"}, {"certificate", nullptr}}}}};
  Camera pinned = camera;
  pinned.certificate = "trusted";
  EXPECT_EQ(*pin.applied_to(dump(camera)), dump(pinned));
  EXPECT_FALSE(pin.applied_to(dump(pinned)));
  camera.revision = "2";
  EXPECT_FALSE(pin.applied_to(dump(camera)));
}

// Deploys with these options, as far as the hub's reply shows it.
Deployed deployed_with(const DeployOptions& options, const Model& model = {}) {
  const protocol::ModelSpec spec = spec_of(options, model);
  reply::ModelDetails details;
  details.spec = parse_json(protocol::encode_spec(spec));
  details.origin = parse_json(origin_of(options, spec));
  return deployed_as(details).value();
}

TEST(DeployedOptions, AreThoseThatWereGiven) {
  DeployOptions options;
  options.files.model = "hf:a/b";
  for (const Setting& row : settings_of(options)) {
    const std::string text = !row.choices.empty() ? row.choices.back()
                             : row.holds<bool>()  ? "on"
                                                  : "3";
    ASSERT_TRUE(row.set(text)) << row.key;
    const Deployed deployed = deployed_with(options);
    EXPECT_EQ(given_settings(deployed.options), given_settings(options)) << row.key;
    EXPECT_TRUE(*deployed.matches(options, {})) << row.key;
  }
}

TEST(DeployedOptions, TheOriginRepeatsNoSetting) {
  DeployOptions options;
  options.files.model = "hf:a/b";
  options.files.weights = "half";
  options.spec.keep = "newest";
  options.spec.replicas = 3;
  Model model;
  model.windows = "3x2";
  EXPECT_EQ(spec_of(options, model).windows, "3x2");
  EXPECT_EQ(deployed_with(options, model).origin.arguments,
            (SettingTexts{{"file", {"hf:a/b"}}, {"windows", {""}}}));
}

TEST(DeployedOptions, WithoutARecordAnOlderExportKeepsTheReplicas) {
  Deployed deployed;
  deployed.options.files.model = "absent.onnx";
  const DeployOptions exported = deployed.options;
  deployed.options.spec.replicas = 3;
  EXPECT_TRUE(*deployed.matches(exported, {"file"}));
  EXPECT_FALSE(*deployed.matches(exported, {"file", "replicas"}));
}

}  // namespace
}  // namespace hyps::cli
