// Converts a struct that has a describe() to JSON and back (../README.md, "Replies").
#pragma once

#include <optional>

#include "common/api/replies/json.hpp"
#include "common/base/result.hpp"
#include "common/base/time.hpp"

// These define a struct's describe(), which calls visit(key, member, presence) for each of the
// listed members. A member's name is its key.
#define HYPS_KEYS(...) HYPS_MORE_KEYS(::hyps::reply::Base, __VA_ARGS__)
#define HYPS_MORE_KEYS(Parent, ...)                              \
  void describe(const auto& visit) {                             \
    Parent::describe(visit);                                     \
    ::hyps::reply::visit_each(visit, #__VA_ARGS__, __VA_ARGS__); \
  }

namespace hyps::reply {

// In a list of members, it holds for all that follow.
enum Presence {
  kAlways,
  kIfSet,   // The key is omitted while the member is empty or false.
  kMerged,  // The member is JSON, whose keys stand beside the others.
};

// A struct in another namespace derives from this, so that the conversions are found.
struct Base {
  static void describe(const auto& /*visit*/) {}
};

void visit_each(const auto& visit, std::string_view keys, auto&&... members) {
  Presence presence = kAlways;
  const auto take = [&]<typename T>(T& member) {
    const std::string key(keys.substr(0, keys.find(", ")));
    keys.remove_prefix(std::min(key.size() + 2, keys.size()));
    if constexpr (std::is_same_v<T, Presence>) {
      presence = member;
    } else {
      visit(key, member, presence);
    }
  };
  (take(members), ...);
}

template <typename T>
concept Described = requires(T value) {
  value.describe(0);
};

template <Described T>
void to_json(Json& json, const T& value) {
  const_cast<T&>(value).describe(
      [&](const std::string& key, const auto& member, Presence presence) {
        Json written;
        if constexpr (requires { member.has_value(); }) {
          if (member) written = *member;
        } else {
          written = member;
          if (presence == kIfSet && (written == false || written == Json(""))) return;
        }
        if (presence != kAlways && written.empty()) return;
        presence == kMerged ? json.update(written) : json[key].swap(written);
      });
}

// A missing key leaves the default.
template <Described T>
void from_json(const Json& json, T& value) {
  const auto& object = json.get_ref<const Json::object_t&>();
  value.describe([&](const std::string& key, auto& member, Presence presence) {
    if (presence != kMerged && (!object.contains(key) || object.at(key).is_null())) return;
    if constexpr (requires { member.has_value(); }) {
      object.at(key).get_to(member.emplace());
    } else {
      (presence == kMerged ? json : object.at(key)).get_to(member);
    }
  });
}

// Reads the whole reply, or the value of one key. Errors: corrupt.
template <typename T>
Result<T> read(const Json& json, const char* key = nullptr) try {
  return (key == nullptr ? json : json.at(key)).get<T>();
} catch (const Json::exception& error) {
  return Error{ErrorKind::corrupt, std::string("a reply is malformed: ") + error.what()};
}

inline constexpr Milliseconds kTimeout{10'000};

template <typename T>
Result<T> ask(auto& client, const std::string& name = {}, Milliseconds timeout = kTimeout) {
  HYPS_TRY(const Json json, client.query(T::kQuery, name, timeout));
  return read<T>(json);
}

template <typename T>
Result<std::vector<T>> list(auto& client, const std::string& model = {},
                            Milliseconds timeout = kTimeout) {
  HYPS_TRY(const Json json, client.query(T::kList, model, timeout));
  return read<std::vector<T>>(json, T::kList);
}

template <typename T>
std::string list_text(const std::vector<T>& items) {
  return dump({{T::kList, items}});
}

}  // namespace hyps::reply
