#include "services/hub/api/history.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <limits>

#include "common/base/json_text.hpp"
#include "services/hub/storage/job_store.hpp"
#include "services/hub/storage/keys.hpp"

namespace hyps::hub {

namespace {

constexpr std::size_t kResultsPerPage = 16;
constexpr std::size_t kPageBytes = std::size_t{1} << 20U;  // A larger result has a page to itself.

struct HistoryPage {
  std::map<std::uint64_t, JobId> unread;  // All later jobs of the model, by sequence.
  std::string results;                    // They are separated by commas.
  std::size_t count = 0;
  std::uint64_t sequence = 0;  // The next page begins after it.
};

Result<std::uint64_t> parse_sequence(const std::string& text) {
  if (text == "now") return std::numeric_limits<std::uint64_t>::max();
  std::uint64_t sequence = 0;
  const char* end = text.data() + text.size();
  const auto [rest, error] = std::from_chars(text.data(), end, sequence);
  if (error == std::errc() && rest == end) return sequence;
  return invalid("results-after must be the sequence number of a result, or 'now'");
}

HistoryPage begin_page(const State& s, const ModelName& model, std::uint64_t after) {
  HistoryPage page;
  for (const auto& [id, job] : s.finished) {
    if (job.summary.model != model) continue;
    if (job.summary.ended > after) {
      page.unread.emplace(job.summary.ended, id);
    } else {
      page.sequence = std::max(page.sequence, job.summary.ended);
    }
  }
  return page;
}

// Results are copied as text, because a parsed one takes many times its size.
std::string text_of(const HistoryPage& page) {
  return fmt::format(R"({{"more":{},"results":[{}],"sequence":{}}})", !page.unread.empty(),
                     page.results, page.sequence);
}

void read_page(const State& s, Io& io, const std::shared_ptr<HistoryPage>& page,
               const Replier& reply) {
  if (page->unread.empty() || page->count == kResultsPerPage ||
      page->results.size() >= kPageBytes) {
    return reply(text_of(*page));
  }
  const JobId id = page->unread.begin()->second;
  read_job(s, io, id, [&s, &io, id, page, reply](const Result<JobRecord>& job) {
    std::string& results = page->results;
    if (!job.ok() || !is_json_object(job->answer)) {
      io.log(Log::Level::error, "record.damaged", {{"record", job_key(id)}});
    } else if (results.empty()) {
      results = job->answer;
    } else if (results.size() + job->answer.size() < kPageBytes) {
      results += ',' + job->answer;
    } else {
      return reply(text_of(*page));
    }
    ++page->count;
    page->sequence = page->unread.extract(page->unread.begin()).key();
    read_page(s, io, page, reply);
  });
}

}  // namespace

void read_history(const State& s, Io& io, const bus::HistoryRequest& request,
                  const Replier& reply) {
  if (s.models.find(request.model) == nullptr) {
    return reply(Error{ErrorKind::not_found, "no model is called '" + request.model.text + "'"});
  }
  const auto after = parse_sequence(request.after);
  if (!after.ok()) return reply(after.error());
  read_page(s, io, std::make_shared<HistoryPage>(begin_page(s, request.model, *after)), reply);
}

}  // namespace hyps::hub
