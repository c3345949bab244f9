#include "services/hub/jobs/retained_inputs.hpp"

#include "services/hub/storage/keys.hpp"

namespace hyps::hub {
namespace {

constexpr std::size_t kMaxRetainedSources = 256;

// A sender that waits for a reply always gets one.
bool may_be_ignored(const bus::UserInput& input) {
  return input.is_retained && input.response_topic.empty() && input.job_id.empty();
}

std::string retained_source(const bus::UserInput& input) {
  return input.model.text + "/" + input.source;
}

}  // namespace

bool is_repeated_retained(const State& s, const bus::UserInput& input) {
  if (!may_be_ignored(input)) return false;
  const auto last = s.retained_inputs.find(retained_source(input));
  return last != s.retained_inputs.end() && last->second == digest_of(input.payload.bytes()).hex();
}

void remember_retained(State& s, const bus::UserInput& input, bool is_durable) {
  if (!may_be_ignored(input)) return;
  const std::string source = retained_source(input);
  auto& digests = s.retained_inputs;
  store::Batch batch;
  if (!digests.contains(source) && digests.size() >= kMaxRetainedSources) {
    batch.deletes.push_back(kRetainedInputs + digests.extract(digests.begin()).key());
  }
  digests[source] = digest_of(input.payload.bytes()).hex();
  batch.puts.emplace_back(kRetainedInputs + source, Blob::of(digests[source]));
  if (is_durable) s.io.persist(std::move(batch));
}

}  // namespace hyps::hub
