// Decides when a trouble is announced, and when its end is (README.md, "Alerts"). A pure core.
#pragma once

#include <map>
#include <vector>

#include "common/api/replies/replies.hpp"
#include "common/base/time.hpp"

namespace hyps::hub {

// Something that is wrong now, or has just gone wrong.
struct Trouble {
  std::string text;
  std::string story = {};
  bool has_end = true;  // A restart, for example, has none.
  bool is_of_camera = false;
};
using Troubles = std::map<std::string, Trouble>;  // A key stays the same when its trouble returns.

struct AlertMessage : reply::Alert {
  std::int64_t number = 0;
  bool is_of_camera = false;
  HYPS_MORE_KEYS(Alert, number, is_of_camera)
};

class AlertPolicy {
 public:
  struct Episode : reply::Base {
    std::string text{}, story{};
    bool has_end = true, is_of_camera = false, is_announced = false;
    std::int64_t began_unix_ms = 0;
    std::int64_t quiet_ms = 0;  // It ends once its trouble has been absent for this long.
    // These are not stored.
    bool is_over = false, is_present = false;
    Milliseconds began{0}, seen{0};
    HYPS_KEYS(text, story, has_end, is_of_camera, is_announced, began_unix_ms, quiet_ms)
  };
  using Episodes = std::map<std::string, Episode>;

  // Takes all present troubles, about twice a second. The messages have no IDs or numbers yet.
  std::vector<AlertMessage> step(const Troubles& troubles, Now now);
  // The episodes that have not ended. A new process continues them.
  [[nodiscard]] Episodes open() const;
  void restore(Episodes open, Now now);

 private:
  void observe(const std::string& key, const Trouble& trouble, Now now);

  Episodes episodes_;
};

}  // namespace hyps::hub
