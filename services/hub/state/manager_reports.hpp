// What explains why a model waits for a manager. Nothing here is stored, so it can
// be shown when the disk is the cause.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "common/base/ids.hpp"
#include "common/base/time.hpp"

namespace hyps::hub {

// One text for each model. It expires unless it is repeated.
class ModelNotes {
 public:
  void put(const ModelName& model, std::string text, Milliseconds now) {
    notes_[model] = {std::move(text), now + kLifetime};
  }
  // These two return whether they have removed a note.
  bool erase(const ModelName& model) { return notes_.erase(model) > 0; }
  bool expire(Milliseconds now) {
    return std::erase_if(notes_, [&](const auto& one) { return now >= one.second.end; }) > 0;
  }
  [[nodiscard]] std::string of(const ModelName& model, Milliseconds now) const {
    const auto note = notes_.find(model);
    return note != notes_.end() && now < note->second.end ? note->second.text : "";
  }

 private:
  static constexpr Milliseconds kLifetime{10'000};
  struct Note {
    std::string text;
    Milliseconds end{0};
  };
  std::map<ModelName, Note> notes_;
};

// Finds managers that share an ID. A process that returns after another replaced it has a twin.
class ManagerTwins {
 public:
  // Returns true if this hello reveals twins that were not known.
  bool on_hello(const std::string& id, const std::string& process, Milliseconds now) {
    Processes& known = by_id_.try_emplace(id, Processes{process}).first->second;
    known.heard_at = now;
    if (known.current == process) return false;
    const bool has_returned = known.replaced == process;
    known.replaced = std::exchange(known.current, process);
    return has_returned && std::exchange(known.twins_until, now + kMemory) <= now;
  }
  void expire(Milliseconds now) {
    std::erase_if(by_id_, [&](const auto& one) { return now - one.second.heard_at > kMemory; });
  }
  [[nodiscard]] std::vector<std::string> ids(Milliseconds now) const {
    std::vector<std::string> found;
    for (const auto& [id, known] : by_id_) {
      if (now < known.twins_until) found.push_back(id);
    }
    return found;
  }

 private:
  static constexpr Milliseconds kMemory{60'000};
  struct Processes {
    std::string current;
    std::string replaced = {};
    Milliseconds heard_at{0};
    Milliseconds twins_until{0};
  };
  std::map<std::string, Processes> by_id_;
};

}  // namespace hyps::hub
