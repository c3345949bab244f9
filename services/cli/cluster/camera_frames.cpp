#include "services/cli/cluster/camera_frames.hpp"

#include "common/api/admin/records.hpp"
#include "common/vision/image/to_jpeg.hpp"
#include "common/vision/video/decoder.hpp"
#include "common/vision/video/diagnosis.hpp"
#include "services/cli/output/progress.hpp"

namespace hyps::cli {

Result<std::vector<Blob>> record_camera(Client& client, const std::string& name,
                                        std::size_t count) {
  constexpr int kMaxSide = 1280;
  HYPS_TRY(const Records records, fetch_records(client));
  const auto camera = records.cameras.find(name);
  if (camera == records.cameras.end()) {
    return Error{ErrorKind::not_found, "there is no such folder, video or camera"};
  }
  if (!camera->second.is_enabled)
    return invalid("the camera is off; turn it on, or pass a recording");
  HYPS_TRY(const video::Kind kind, video::kind_of(camera->second.url));
  if (kind == video::Kind::mqtt)
    return invalid("this camera has no stream; pass a folder of its images");
  video::Source source{.url = camera->second.url,
                       .kind = kind,
                       .is_live = true,
                       .fps = 1,
                       .rotation = camera->second.rotation,
                       .max_side = kMaxSide,
                       .asks_for_mjpeg = camera->second.asks_for_mjpeg,
                       .certificate = camera->second.certificate,
                       .camera = name};
  HYPS_TRY(auto decoder, video::Decoder::start(source));
  Progress progress("recording " + name);
  std::vector<Blob> frames;
  while (frames.size() < count) {
    progress.show(frames.size(), count);
    if (const auto frame = decoder->next(Milliseconds(30'000))) {
      HYPS_TRY(std::string jpeg, image::to_jpeg(frame->image));
      frames.push_back(Blob::of(std::move(jpeg)));
      continue;
    }
    const video::Ending ending{decoder->log(), frames.size(), decoder->has_failed(),
                               decoder->tls_problem()};
    auto next = video::next_attempt(source, ending);
    if (!next || !decoder->has_ended()) {
      return Error{ErrorKind::io, "this machine cannot read the camera, so pass a recording: " +
                                      video::diagnose(source, ending)};
    }
    source = std::move(*next);
    HYPS_TRY(decoder, video::Decoder::start(source));
  }
  return frames;
}

}  // namespace hyps::cli
