// Finding JSON values among many, without comparing each with each.
#pragma once

#include <boost/json/array.hpp>
#include <boost/json/value.hpp>
#include <set>
#include <string>

namespace kubus::codec {

// Returns JSON text with sorted keys: equal values have equal texts. The text of json::serialize
// depends on the order of keys, which json::object::erase changes.
std::string canonical_text(const boost::json::value& value);

class ValueSet {
 public:
  ValueSet() = default;
  explicit ValueSet(const boost::json::array& values) {
    for (const boost::json::value& v : values) insert(v);
  }

  // Returns false if the set has the value already.
  bool insert(const boost::json::value& v) { return texts_.insert(canonical_text(v)).second; }
  bool contains(const boost::json::value& v) const { return texts_.contains(canonical_text(v)); }

 private:
  std::set<std::string> texts_;  // a tree, because clients could choose values whose hashes collide
};

}  // namespace kubus::codec
