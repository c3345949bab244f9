// Table: the base of the state's owners. Anyone may read the rows; only the owner changes them.
#pragma once

#include <cstddef>
#include <map>

namespace hyps::hub {

// Returns nullptr if the key is absent.
template <typename Map>
auto* lookup(Map& map, const typename Map::key_type& key) {
  const auto at = map.find(key);
  return at == map.end() ? nullptr : &at->second;
}

template <typename Key, typename Row>
class Table {
 public:
  [[nodiscard]] const Row* find(const Key& key) const { return lookup(rows_, key); }
  [[nodiscard]] const Row& at(const Key& key) const { return rows_.at(key); }
  [[nodiscard]] bool contains(const Key& key) const { return rows_.contains(key); }
  [[nodiscard]] bool empty() const { return rows_.empty(); }
  [[nodiscard]] std::size_t size() const { return rows_.size(); }
  [[nodiscard]] auto begin() const { return rows_.begin(); }
  [[nodiscard]] auto end() const { return rows_.end(); }

 protected:
  // Returns whether any row was removed.
  template <typename Predicate>
  bool remove_if(Predicate matches) {
    return std::erase_if(rows_, [&](const auto& row) { return matches(row.first, row.second); }) >
           0;
  }

  std::map<Key, Row> rows_;
};

}  // namespace hyps::hub
