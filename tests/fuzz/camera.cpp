// Camera definitions as the hub stores them, with one line as a patch and as each setting.
#include "common/api/settings/camera.hpp"

#include "common/api/settings/patch.hpp"
#include "common/vision/tracking/pipeline.hpp"
#include "common/vision/types/codec.hpp"
#include "tests/fuzz/check.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace hyps;
  const auto [option, record] = fuzz::header_and_body(data, size);
  Camera camera;
  try {
    parse_json(record.text()).get_to(camera);
  } catch (const Json::exception&) {
    return 0;
  }
  if (const auto patch = Patch::parse(option)) (void)patch->applied_to(std::string(record.text()));
  for (const Setting& row : settings_of(camera)) {
    Camera changed = camera;
    if (fuzz::succeeded(change(changed, {{row.key, {option}}})) && check(changed)) camera = changed;
  }
  if (!fuzz::succeeded(check(camera))) return 0;
  const auto stored = parse_json(dump(camera)).get<Camera>();
  fuzz::require(check(stored).ok(), "a valid camera is invalid once it is stored");
  const auto result = parse_result(R"({"picture": {"width": 64, "height": 48},
      "detections": [{"label": "person", "class": 0, "score": 0.5, "box": [1, 2, 30, 40]}]})");
  tracking::Pipeline pipeline({stored});
  pipeline.update(*result, {});
  fuzz::require(pipeline.reported().detections.size() <= 1, "an invented detection");
  return 0;
}
