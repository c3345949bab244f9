#include "services/hub/files/scrub.hpp"

#include "services/hub/files/rot.hpp"
#include "services/hub/storage/keys.hpp"

namespace hyps::hub {

// Goes on with the next file, in the order of digests, and after the last one with the first.
bool Scrubber::choose_file(const FileStore& files) {
  if (offset_ > 0 && files.is_verified(file_)) return true;
  offset_ = 0;
  digester_ = {};
  for (std::size_t i = 0; i < files.size(); ++i) {
    file_ = files.after(file_);
    if (files.is_verified(file_)) return true;
  }
  return false;
}

void Scrubber::on_read(State& s, const Result<Blob>& part) {
  is_reading_ = false;
  if (!s.files.is_verified(file_)) return;
  if (!part.ok()) return on_part_unreadable(s, file_, part.error());
  digester_.add(part->bytes());
  offset_ += protocol::kPartBytes;
  if (offset_ < s.files.at(file_).record.bytes) return;
  offset_ = 0;
  if (digester_.result() != file_) lose_file(s, file_, "the content does not match its digest");
}

void Scrubber::tick(State& s) {
  const Milliseconds period(s.config.scrub_period_ms);
  if (period.count() == 0 || is_reading_ || s.now.steady - last_read_ < period) return;
  last_read_ = s.now.steady;
  if (!choose_file(s.files)) return;
  is_reading_ = true;
  s.io.read(
      file_part_key(file_, offset_), [this, &s](const Result<Blob>& part) { on_read(s, part); },
      /*in_background=*/true);
}

}  // namespace hyps::hub
