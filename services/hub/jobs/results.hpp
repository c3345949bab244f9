// What is published of a job: its events, and its result at least once (docs/API.md).
#pragma once

#include "services/hub/jobs/outbox.hpp"
#include "services/hub/storage/job_store.hpp"

namespace hyps::hub {

// Completes the output of `report`, and makes it the result of a job that is closing.
void set_result(const State& s, Job& job, nlohmann::json report);
// The result of a job without outputs.
std::string failure_text(const JobSummary& job, protocol::JobState state, const Failure& failure);
// What is published in place of a result that cannot be delivered.
std::string as_failure(std::string_view result, const Failure& failure);

// An event as one line of JSON.
std::string to_line(const JobSummary& job, const TimelineEvent& event);

// Identifies the files of the deployment to which a plan belongs. A plan that is no longer current
// is identified by itself.
std::string deployment_of(const State& s, const PlanId& plan);

// A result must not reach a topic that has another meaning: the inboxes of services, an input
// topic, where it would become a job, or Home Assistant.
bool is_answer_topic(const Config& config, const std::string& topic);

class Publisher : Rules {
 public:
  Publisher(State& state, JobStore& store, Outbox& outbox)
      : Rules(state), finished_(state.finished), store_(store), outbox_(outbox) {}

  // Adds an event to a job's topic, unless the job is internal or not accepted yet.
  void publish_event(const JobSummary& job, const TimelineEvent& event);
  // Keeps the finished job, and publishes its result for every requester.
  void add(Finished job);
  // Publishes on the requester's response topic or, without one, on the model's output topic.
  void publish(const JobSummary& job, const std::string& outcome, const Asker& asker);
  void publish_refusal(const JobSummary& job, const Failure& why, const Asker& asker);
  // Repeats what the bus has refused, and notes what the broker has acknowledged.
  void tick();

 private:
  [[nodiscard]] std::optional<Publish> short_form(const JobSummary& job,
                                                  const std::string& outcome) const;
  [[nodiscard]] std::vector<Publish> messages_of(const Finished& job) const;
  // Returns the number of the first message in the outbox, or 0.
  std::int64_t keep(Finished& job, store::Batch& batch);
  void write(const Finished& job, store::Batch batch);
  void keep_and_send(const JobSummary& job, Publish message);
  void send(const JobSummary& job, Publish message);
  void publish_to_all(const JobId& id);
  void publish_pending();

  FinishedJobs& finished_;
  JobStore& store_;
  Outbox& outbox_;
};

}  // namespace hyps::hub
