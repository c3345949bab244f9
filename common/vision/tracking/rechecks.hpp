// Holds back each track's events until a larger model has looked at it. A pure core; see
// README.md.
#pragma once

#include <deque>
#include <memory>

#include "common/vision/tracking/opinion.hpp"
#include "common/vision/tracking/rules.hpp"
#include "common/vision/tracking/tracker.hpp"
#include "common/vision/types/camera_event.hpp"

namespace hyps::tracking {

// Its times are seconds on the clock of the frames.
class Rechecks {
 public:
  struct Request {
    std::uint64_t number = 0;  // From 1.
    Blob jpeg;
    std::optional<Box> area;  // The whole pixels to cut out, unless all are needed.
  };
  struct Totals {
    std::uint64_t confirmed = 0;  // Including those whose label was corrected.
    std::uint64_t rejected = 0;
    std::uint64_t late = 0;  // Their events were published unchecked.
    double per_minute = 0;   // Jobs, over the last ten minutes.
    double delay_s = 0;      // The median for the latest objects' first events.
  };

  explicit Rechecks(Rules rules) : rules_(std::move(rules)) {}
  void set_labels(SharedLabels labels) { labels_ = std::move(labels); }
  // While there is a problem, nothing waits for the model.
  void set_problem(std::string problem) { problem_ = std::move(problem); }

  // Takes what the scene has made of a frame, in this order. A repeated frame has no view.
  void follow(const std::vector<Track>& tracks);
  void add_view(const ImageResult& tracked, Blob jpeg, double time_s);
  void hold(CameraEvents events, double time_s);
  // Returns the events that may be published now, and those of kind `reject`.
  CameraEvents release(double now_s);

  // The job that should be running. It stays the same until its result or its timeout.
  const std::optional<Request>& request(double now_s);
  // REQUIRES: there is a request.
  void take_result(const Result<ImageResult>& result);

  // The label under which a track is announced. There is none while it waits or is rejected.
  [[nodiscard]] std::optional<std::string> label_of(TrackId id) const;
  [[nodiscard]] bool is_rejected(TrackId id) const;
  [[nodiscard]] Totals totals(double now_s) const;
  // Why the latest job failed, if it did so in the last ten minutes.
  [[nodiscard]] std::string failure(double now_s) const;

  // Leaves out the objects that will not be announced, and adds the events that wait.
  void amend(SceneSnapshot& snapshot) const;
  void restore(const SceneSnapshot& snapshot);

 private:
  struct View {
    Blob jpeg;
    double time_s = 0;
    std::map<TrackId, Sighting> objects;
  };
  using SharedView = std::shared_ptr<const View>;
  struct Held {
    CameraEvent event;
    double time_s = 0;
  };
  struct Object {
    enum class State : std::uint8_t { undecided, announced, rejected };
    State state = State::undecided;
    std::string detected;  // The detector's label, by vote.
    bool is_tracked = true;
    bool moves = false;
    std::deque<Held> held;
    std::optional<double> waiting_since_s;

    std::vector<SharedView> views;  // From different places, and not sent yet.
    SharedView judged;              // The latest that was sent.
    int looks = 0;
    std::optional<Opinion> opinion;  // The best so far.
    std::string failure;             // Why a job that it waited for has failed.

    std::string label;  // As announced.
    std::optional<Recheck> recheck;
  };
  struct Rejection {
    std::string label;
    Box box;
    double time_s = 0;
  };

  static void start_over(Object& object);
  void relabel(Object& object, CameraEvents& events);
  [[nodiscard]] bool is_convincing(const Object& object) const;
  [[nodiscard]] bool wants_look(TrackId id, const Object& object, double now_s) const;
  [[nodiscard]] bool is_being_judged(TrackId id) const;
  void decide(TrackId id, Object& object, double now_s);
  void announce(Object& object, std::string reason, double now_s);
  void reject(TrackId id, Object& object, double now_s);
  bool repeats_rejection(TrackId id, Object& object, double now_s);
  [[nodiscard]] SharedView best_view(TrackId id, const Object& object) const;
  void start(TrackId id, const SharedView& view, double now_s);

  const Rules rules_;
  SharedLabels labels_;
  std::string problem_;
  std::string failure_;
  std::map<TrackId, Object> objects_;
  std::deque<Rejection> rejections_;
  CameraEvents released_;

  std::optional<Request> request_;
  SharedView sent_view_;
  std::set<TrackId> asked_;  // The objects for which the request counts as a look.
  std::uint64_t jobs_ = 0;
  std::deque<double> job_times_;
  std::deque<double> delays_;
  Totals totals_;
};

}  // namespace hyps::tracking
