#include "services/hub/api/stills.hpp"

#include "common/base/encoding.hpp"
#include "common/vision/image/payload.hpp"
#include "services/hub/storage/job_store.hpp"

namespace hyps::hub {

void Stills::add(const Finished& job) {
  constexpr std::size_t kMaxStillBytes = 6U << 20U;
  const JobSummary& summary = job.summary;
  if (summary.state == JobState::superseded) return;
  Entry entry{
      summary.source, summary.id, s_.now.steady - Milliseconds(summary.latency_ms), job.answer, {}};
  read_tensor(s_, io_, summary.id, partition::kImageTensor,
              [this, entry](const Result<Blob>& image) {
                entries_.push_back(entry);
                if (image && image->size() <= kMaxStillBytes) entries_.back().image = *image;
                trim();
              });
}

// Images go first, because a result alone still gives events.
void Stills::trim() {
  constexpr std::size_t kMaxEntries = 200;
  constexpr std::size_t kMaxBytes = 16U << 20U;
  std::size_t image_bytes = 0;
  std::size_t result_bytes = 0;
  for (auto at = entries_.rbegin(); at != entries_.rend(); ++at) {
    image_bytes += at->image.size();
    result_bytes += at->outcome.size();
    if (image_bytes > kMaxBytes) at->image = {};
  }
  for (; entries_.size() > kMaxEntries || result_bytes > kMaxBytes; entries_.pop_front()) {
    result_bytes -= entries_.front().outcome.size();
    io_.log(Log::Level::warn, "still.dropped", {{"camera", entries_.front().camera}});
  }
}

std::string Stills::next(const std::string& cursor) {
  std::erase_if(entries_,
                [&](const Entry& one) { return one.camera + "/" + one.job.text == cursor; });
  const auto found =
      std::ranges::find(entries_, cursor.substr(0, cursor.find('/')), &Entry::camera);
  if (found == entries_.end()) return dump(reply::Still());
  return dump(reply::Still{parse_json_or_discard(found->outcome),
                           to_base64(image::without_base64(found->image).text()),
                           (s_.now.steady - found->accepted_at).count()});
}

}  // namespace hyps::hub
