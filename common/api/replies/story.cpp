#include "common/api/replies/story.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <set>

namespace hyps::reply {
namespace {

using End = Span::End;
using protocol::EventKind;

bool is_open(const Span& span) {
  return span.outcome == End::running || span.outcome == End::interrupted;
}

void add_once(Texts& names, const std::string& name) {
  if (std::ranges::count(names, name) == 0) names.push_back(name);
}

class Narrator {
 public:
  explicit Narrator(JobDetails& job) : spans_(job.spans), is_durable_(job.durability != "none") {}

  void take(const JobEvent& event) {
    if (event.event == EventKind::resumed) on_resumed(event);
    for (Span& span : spans_) {
      if (span.outcome == End::running) span.to_ms = event.ms;
    }
    if (event.event == EventKind::started) on_started(event);
    if (event.event == EventKind::stored) on_stored(event);
    if (event.event == EventKind::recovered) on_recovered(event);
    if (event.event == EventKind::vote) on_vote(event);
    if (ends_job(event.event)) end_running(End::unused);
    previous_ms_ = event.ms;
  }

  std::string finish() {
    Texts saved;
    Texts again;
    double saved_ms = 0;
    for (Span& span : spans_) {
      span.text = text_of(span);
      if (span.saved) saved.push_back(span.partition);
      if (span.saved) saved_ms += compute_ms_[span.partition];
      if (span.again && span.outcome == End::stored)
        again.push_back(span.partition + " on " + span.worker);
    }
    for (const auto& [worker, partitions] : outvoted_)
      sentences_.push_back(
          fmt::format("{} computed {} wrongly, and was outvoted.", worker, in_words(partitions)));
    if (!saved.empty()) {
      sentences_.push_back(
          fmt::format("The job resumed from the {} of {}, which saved {} of computing.",
                      saved.size() == 1 ? "checkpoint" : "checkpoints", in_words(saved),
                      duration_text(std::llround(std::ceil(saved_ms)))));
    }
    if (!again.empty()) sentences_.push_back("It ran " + in_words(again) + " again.");
    return fmt::format("{}", fmt::join(sentences_, " "));
  }

 private:
  void end_running(End outcome) {
    for (Span& span : spans_) {
      if (span.outcome == End::running) span.outcome = outcome;
    }
  }

  Span* latest(const std::string& partition, const std::string& worker) {
    const auto found = std::find_if(spans_.rbegin(), spans_.rend(), [&](const Span& span) {
      return span.partition == partition && span.worker == worker;
    });
    return found == spans_.rend() ? nullptr : &*found;
  }

  void on_started(const JobEvent& event) {
    // A task that was taken from a worker's queue never ran there.
    std::erase_if(spans_, [&](const Span& span) {
      return span.partition == event.partition && is_open(span) && span.worker == event.taken_from;
    });
    bool again = false;
    for (Span& span : spans_) {
      if (span.partition != event.partition) continue;
      if (span.outcome == End::stored) span.outcome = End::discarded;
      span.saved = false;
      again = again || span.outcome == End::lost || span.outcome == End::discarded;
      if (span.outcome != End::interrupted) continue;
      // A worker keeps its tasks and outputs while the hub is down.
      if (span.worker == event.worker)
        add_once(sentences_, span.worker + " kept its work on " + span.partition + ".");
    }
    spans_.push_back(
        {event.partition, event.worker, End::running, "", event.ms, event.ms, false, false, again});
  }

  void on_stored(const JobEvent& event) {
    for (Span& span : spans_) {
      if (span.partition == event.partition && span.outcome == End::running)
        span.outcome = End::unused;
    }
    Span* own = latest(event.partition, event.worker);
    if (own == nullptr) return;  // A long timeline has lost its beginning.
    own->outcome = End::stored;
    own->to_ms = event.ms;
    own->text = is_durable_ && event.detail != "fused" ? "checkpointed" : "computed";
    compute_ms_[event.partition] = event.compute_ms.value_or(0);
  }

  void on_recovered(const JobEvent& event) {
    for (Span& span : spans_) {
      if (span.partition != event.partition || !is_open(span) ||
          (!event.worker.empty() && span.worker != event.worker))
        continue;
      span.outcome = End::lost;
      span.failure = true;
    }
    add_once(sentences_,
             fmt::format("{} was interrupted{}: {}.",
                         event.partition.empty() ? "The job" : event.partition,
                         event.worker.empty() ? "" : " on " + event.worker, event.detail));
    mark_saved();
  }

  void on_resumed(const JobEvent& event) {
    end_running(End::interrupted);
    spans_.push_back({"", "hub", End::down, "", previous_ms_, event.ms, true});
    sentences_.push_back("The hub was down for up to " + duration_text(event.ms - previous_ms_) +
                         ".");
    mark_saved();
  }

  void on_vote(const JobEvent& event) {
    for (const std::string& worker : event.agree) {
      Span* span = latest(event.partition, worker);
      if (span != nullptr && span->outcome != End::stored) span->outcome = End::agreed;
    }
    for (const std::string& worker : event.differ) {
      add_once(outvoted_[worker], event.partition);
      Span* span = latest(event.partition, worker);
      if (span == nullptr) continue;
      span->outcome = End::outvoted;
      span->text = event.agree.empty() ? "wrong" : "outvoted by " + in_words(event.agree);
      span->failure = true;
      span->saved = false;
    }
  }

  void mark_saved() {
    for (Span& span : spans_)
      span.saved = span.outcome == End::stored && span.text == "checkpointed";
  }

  static std::string text_of(const Span& span) {
    if (span.saved) return "checkpoint reused";
    if (span.outcome == End::stored) return span.again ? "computed again" : span.text;
    if (span.outcome == End::outvoted) return span.text;
    return span.outcome == End::unused ? "no result used" : enum_name(span.outcome);
  }

  std::vector<Span>& spans_;
  const bool is_durable_;
  std::int64_t previous_ms_ = 0;
  Texts sentences_;
  std::map<std::string, double> compute_ms_;  // By partition.
  std::map<std::string, Texts> outvoted_;     // Partitions by worker.
};

}  // namespace

void explain(JobDetails& job, const Timeline& timeline) {
  job.spans.clear();
  Narrator narrator(job);
  for (const JobEvent& event : timeline) narrator.take(event);
  job.story = narrator.finish();
}

std::string vote_detail(const Verdict& verdict) {
  const std::string agree = fmt::format("{} agree", fmt::join(verdict.agree, ", "));
  return verdict.differ.empty()
             ? agree
             : fmt::format("{}; {} differs", agree, fmt::join(verdict.differ, ", "));
}

std::vector<Verdict> notable_verdicts(std::vector<Verdict> verdicts) {
  constexpr int kEach = 3;
  std::set<std::string> tasks;  // A later vote repeats its task's verdict.
  std::map<bool, int> counts;
  std::erase_if(verdicts, [&](const Verdict& one) {
    return !tasks.insert(one.job + "/" + one.partition).second ||
           ++counts[one.differ.empty()] > kEach;
  });
  return verdicts;
}

std::string in_words(Texts names) {
  constexpr std::size_t kMaxNames = 6;
  if (names.size() < 2) return names.empty() ? "" : names[0];
  const std::string last = names.size() > kMaxNames
                               ? fmt::format("{} others", names.size() - kMaxNames + 1)
                               : names.back();
  names.resize(std::min(names.size(), kMaxNames) - 1);
  return fmt::format("{} and {}", fmt::join(names, ", "), last);
}

std::string duration_text(std::int64_t ms) {
  const double seconds = static_cast<double>(ms) / 1000;
  if (seconds < 1) return fmt::format("{} ms", ms);
  if (seconds < 100) return fmt::format("{:.1f} s", seconds);
  return seconds < 6000 ? fmt::format("{:.0f} min", seconds / 60)
                        : fmt::format("{:.1f} h", seconds / 3600);
}

}  // namespace hyps::reply
