#include "services/hub/api/history.hpp"

#include <charconv>
#include <limits>
#include <nlohmann/json.hpp>

#include "common/base/json.hpp"
#include "services/hub/storage/job_store.hpp"
#include "services/hub/storage/json_text.hpp"
#include "services/hub/storage/keys.hpp"

namespace hyps::hub {

namespace {

constexpr std::size_t kResultsPerPage = 16;

struct HistoryPage {
  std::deque<JobId> unread;
  std::vector<nlohmann::json> results;
  std::uint64_t sequence = 0;
  bool has_more = false;
};

Result<std::uint64_t> parse_sequence(const std::string& text) {
  if (text == "now") return std::numeric_limits<std::uint64_t>::max();
  std::uint64_t sequence = 0;
  const char* end = text.data() + text.size();
  const auto [rest, error] = std::from_chars(text.data(), end, sequence);
  if (error == std::errc() && rest == end) return sequence;
  return invalid("results-after must be the sequence number of a result, or 'now'");
}

HistoryPage select_page(const State& s, const ModelName& model, std::uint64_t after) {
  std::map<std::uint64_t, JobId> jobs;
  for (const auto& [id, job] : s.finished) {
    if (job.summary.model == model) jobs.emplace(job.summary.ended, id);
  }
  HistoryPage page;
  auto job = jobs.upper_bound(after);
  for (; job != jobs.end() && page.unread.size() < kResultsPerPage; ++job) {
    page.unread.push_back(job->second);
  }
  page.sequence = job == jobs.begin() ? 0 : std::prev(job)->first;
  page.has_more = job != jobs.end();
  return page;
}

void read_page(const State& s, Io& io, const std::shared_ptr<HistoryPage>& page,
               const Replier& reply) {
  if (page->unread.empty()) {
    return reply(
        dump({{"results", page->results}, {"sequence", page->sequence}, {"more", page->has_more}}));
  }
  read_job(
      s, io, JobId(page->unread.front()), [&s, &io, page, reply](const Result<JobRecord>& job) {
        auto result = job.ok() ? parse_json_or_discard(job->answer) : nlohmann::json();
        if (result.is_object()) {
          page->results.push_back(std::move(result));
        } else {
          io.log(Log::Level::error, "record.damaged", {{"record", job_key(page->unread.front())}});
        }
        page->unread.pop_front();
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
  read_page(s, io, std::make_shared<HistoryPage>(select_page(s, request.model, *after)), reply);
}

}  // namespace hyps::hub
