#include "services/hub/api/history.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <limits>
#include <variant>

#include "common/base/json_text.hpp"
#include "services/hub/storage/job_store.hpp"
#include "services/hub/storage/keys.hpp"
#include "services/hub/storage/outbox_records.hpp"

namespace hyps::hub {

namespace {

constexpr std::size_t kResultsPerPage = 16;
constexpr std::size_t kMaxPendingScans = 16;
constexpr std::size_t kEntriesPerPage = 64;
constexpr std::size_t kPageBytes = std::size_t{1} << 20U;  // A larger result has a page to itself.

struct HistoryPage {
  // The model's later results, by sequence. Each is a job that is kept, or a text from the outbox.
  std::map<std::uint64_t, std::variant<JobId, std::string>> unread;
  // If the outbox was read only in part, `unread` ends with this sequence.
  std::optional<std::uint64_t> horizon;
  std::string results;  // They are separated by commas.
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

void add_kept_jobs(const State& s, const ModelName& model, std::uint64_t after, HistoryPage& page) {
  for (const auto& [id, job] : s.finished) {
    if (job.summary.model != model) continue;
    if (job.summary.ended <= after) {
      page.sequence = std::max(page.sequence, job.summary.ended);
    } else if (job.summary.ended <= page.horizon.value_or(UINT64_MAX)) {
      page.unread.emplace(job.summary.ended, id);
    }
  }
}

// Results are copied as text, because a parsed one takes many times its size.
std::string text_of(const HistoryPage& page) {
  const bool is_whole = page.unread.empty();
  return fmt::format(R"({{"more":{},"results":[{}],"sequence":{}}})",
                     !is_whole || page.horizon.has_value(), page.results,
                     is_whole ? page.horizon.value_or(page.sequence) : page.sequence);
}

// Takes the first unread result, or returns false if it does not fit. A damaged one is empty.
bool add_result(HistoryPage& page, const std::string& result) {
  if (!page.results.empty() && !result.empty()) {
    if (page.results.size() + result.size() >= kPageBytes) return false;
    page.results += ',';
  }
  page.results += result;
  ++page.count;
  page.sequence = page.unread.extract(page.unread.begin()).key();
  return true;
}

void read_page(const State& s, Io& io, const std::shared_ptr<HistoryPage>& page,
               const Replier& reply) {
  while (!page->unread.empty() && page->count < kResultsPerPage &&
         page->results.size() < kPageBytes) {
    const auto& next = page->unread.begin()->second;
    if (const auto* text = std::get_if<std::string>(&next)) {
      if (add_result(*page, *text)) continue;
      break;
    }
    const JobId id = std::get<JobId>(next);
    return read_job(s, io, id, [&s, &io, id, page, reply](const Result<JobRecord>& job) {
      const bool is_sound = job.ok() && is_json_object(job->answer);
      if (!is_sound) io.log(Log::Level::error, "record.damaged", {{"record", job_key(id)}});
      add_result(*page, is_sound ? job->answer : "") ? read_page(s, io, page, reply)
                                                     : reply(text_of(*page));
    });
  }
  reply(text_of(*page));
}

// The outbox still has the results of forgotten jobs that a subscriber has not acknowledged. An
// entry's number exceeds its sequence, so `after` is also a place in the outbox.
void begin_page(const State& s, Io& io, const ModelName& model, std::uint64_t after,
                std::int64_t read_until, const Replier& reply) {
  const auto page = std::make_shared<HistoryPage>();
  if (read_until >= s.finished.last_orphaned_entry()) {
    add_kept_jobs(s, model, after, *page);
    return read_page(s, io, page, reply);
  }
  // Subscribers' repeats wait in the same queue.
  if (io.pending_scans() >= kMaxPendingScans)
    return reply(Error{ErrorKind::overloaded, "the hub's disk is busy; try again later"});
  read_outbox(
      io, read_until, kEntriesPerPage,
      [&s, &io, model, after, page, reply](const OutboxPage& entries) {
        if (!entries.is_complete && entries.records.empty())
          return reply(Error{ErrorKind::io, "the stored results cannot be read; try again"});
        std::uint64_t horizon = after;
        for (const OutboxPage::Record& record : entries.records) {
          for (const OutboxEntry& entry : record.entries) {
            horizon = std::max(horizon, entry.sequence);
            if (entry.sequence > after && entry.message.topic == bus::output_topic(model))
              page->unread.emplace(entry.sequence, entry.message.payload);
          }
        }
        if (!entries.is_complete && horizon == after)
          return begin_page(s, io, model, after, entries.records.back().number, reply);
        if (!entries.is_complete) page->horizon = horizon;
        add_kept_jobs(s, model, after, *page);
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
  const auto place = static_cast<std::int64_t>(std::min<std::uint64_t>(*after, INT64_MAX));
  begin_page(s, io, request.model, *after, std::max(place, s.outbox.trimmed), reply);
}

}  // namespace hyps::hub
