#include "services/hub/api/checkpoints.hpp"

#include <cmath>
#include <cstring>

#include "common/base/encoding.hpp"
#include "common/model/cnn/npy.hpp"
#include "services/hub/api/job_answers.hpp"
#include "services/hub/storage/job_store.hpp"
#include "services/hub/storage/keys.hpp"
#include "services/hub/storage/parked_jobs.hpp"

namespace hyps::hub {
namespace {

using Checkpoints = std::vector<reply::Checkpoint>;

void with_record(const State& s, Io& io, const JobId& id, const Replier& reply,
                 const std::function<void(const JobRecord&)>& then) {
  if (const Job* job = s.jobs.find(id)) return then(job->record());
  if (!s.finished.contains(id)) {
    return find_parked_job(s, io, id, [id, reply, then](const ParkedJob* job) {
      if (job != nullptr) return then(job->record);
      reply(Error{ErrorKind::not_found, "no job is called '" + id.text + "'"});
    });
  }
  read_job(s, io, id,
           [reply, then](const Result<JobRecord>& job) { job ? then(*job) : reply(job.error()); });
}

Checkpoints checkpoints_of(const State& s, const JobRecord& job) {
  Checkpoints all;
  std::map<std::string, EventFacts> votes;  // The latest, by partition.
  for (const TimelineEvent& event : job.timeline) {
    if (event.event == EventKind::vote) votes[event.partition] = event.facts;
    for (const CheckpointNote& note : event.checkpoints) {
      const cnn::Value& value = note.value;
      std::erase_if(all, [&](const auto& replaced) { return replaced.tensor == value.name; });
      all.push_back({event.partition, event.worker, value.name, cnn::to_string(value.type),
                     note.digest.hex(), value.shape, static_cast<std::uint64_t>(value.bytes())});
    }
  }
  for (const reply::JobEvent& event : late_votes(s, job.summary))
    votes[event.partition] = {event.agree, event.differ, {}};
  for (reply::Checkpoint& one : all) {
    one.agree = votes[one.partition].agree;
    one.differ = votes[one.partition].differ;
  }
  return all;
}

float element_of(const cnn::Tensor& tensor, std::int64_t index) {
  const std::byte* at =
      &tensor.data.bytes()[static_cast<std::size_t>(index) * cnn::size_of(tensor.type)];
  if (tensor.type == cnn::DType::u8) return std::to_integer<std::uint8_t>(*at);
  float value = 0;
  std::memcpy(&value, at, sizeof value);
  return std::isfinite(value) ? value : 0;
}

// A channel is a plane of the last two axes. Each is scaled from its own minimum to its maximum.
Result<std::string> channels_text(const cnn::Tensor& tensor) {
  constexpr std::int64_t kChannels = 8;
  constexpr std::int64_t kMaxSide = 128;
  const cnn::Shape& shape = tensor.shape;
  if (shape.size() < 2 || tensor.data.empty() ||
      (tensor.type != cnn::DType::f32 && tensor.type != cnn::DType::u8))
    return invalid("this checkpoint is not a feature map, so it cannot be drawn");
  const std::int64_t height = shape[shape.size() - 2];
  const std::int64_t width = shape.back();
  const std::int64_t planes = cnn::element_count(shape) / (height * width);
  const std::int64_t step = (std::max(height, width) + kMaxSide - 1) / kMaxSide;
  std::vector<reply::Channel> channels;
  for (std::int64_t plane = 0; plane < planes; plane += (planes + kChannels - 1) / kChannels) {
    std::vector<double> values;
    for (std::int64_t y = 0; y < height; y += step) {
      for (std::int64_t x = 0; x < width; x += step)
        values.push_back(element_of(tensor, (plane * height + y) * width + x));
    }
    const auto [low, high] = std::ranges::minmax(values);
    std::string pixels;
    for (const double value : values)
      pixels += static_cast<char>(high > low ? std::lround(255 * (value - low) / (high - low)) : 0);
    channels.push_back(
        {plane, (width + step - 1) / step, (height + step - 1) / step, to_base64(pixels)});
  }
  return list_text(channels);
}

std::string npy_page(const cnn::Tensor& tensor, std::size_t offset) {
  constexpr std::size_t kNpyPageBytes = std::size_t{2} << 20U;
  const std::string file = cnn::to_npy(tensor);
  const std::string_view rest = std::string_view(file).substr(std::min(offset, file.size()));
  return dump(
      {{"npy", to_base64(rest.substr(0, kNpyPageBytes))}, {"more", rest.size() > kNpyPageBytes}});
}

}  // namespace

void list_checkpoints(const State& s, Io& io, const Question& question, const Replier& reply) {
  with_record(s, io, JobId(question.name), reply, [&s, &io, reply](const JobRecord& job) {
    const auto all = std::make_shared<Checkpoints>(checkpoints_of(s, job));
    const auto unread = std::make_shared<std::size_t>(all->size());
    if (all->empty()) reply(list_text(*all));
    for (reply::Checkpoint& one : *all) {
      io.read(feature_map_ref_key(job.summary.id, one.tensor),
              [&one, all, unread, reply](const Result<Blob>& ref) {
                one.kept = ref.ok();
                if (--*unread == 0) reply(list_text(*all));
              });
    }
  });
}

void answer_of_checkpoint(const State& s, Io& io, const Question& question, const Replier& reply) {
  const bool draws = question.what == "channels";
  if (!question.is_from_operator) {
    return reply(
        Error{ErrorKind::unsupported,
              "only operators may read a checkpoint; publish this query on hyps/c/NAME/query/out"});
  }
  if (draws && !s.config.show_pictures) {
    return reply(Error{ErrorKind::unsupported,
                       "channels reveal the image; set show_pictures on the hub to draw them"});
  }
  const std::size_t slash = question.name.find('/');
  if (slash == std::string::npos) return reply(invalid("a checkpoint's name is JOB/TENSOR"));
  const auto answer = [reply, draws, offset = question.offset](const Result<cnn::Tensor>& tensor) {
    if (!tensor) return reply(tensor.error());
    reply(draws ? channels_text(*tensor) : npy_page(*tensor, offset));
  };
  with_record(s, io, JobId(question.name.substr(0, slash)), reply,
              [&io, answer, name = question.name.substr(slash + 1)](const JobRecord& job) {
                read_checkpoint(io, job, name, answer);
              });
}

}  // namespace hyps::hub
