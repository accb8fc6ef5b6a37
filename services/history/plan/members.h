// Reads the members of a JSON object by their types, for question.cc and answer.cc.
#pragma once

#include <boost/json/value.hpp>
#include <cstdint>
#include <functional>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "schemas/lib/base/result.h"

namespace kubus::plan {

// A member that is absent or wrong reads as its empty value. Only the first error is kept.
class Members {
 public:
  using Names = std::span<const std::string_view>;

  // `value` and `status` must outlive it. `path`: "operations[2]"; "" for the entire text.
  Members(const boost::json::value& value, std::string path, Status* status);

  // Returns null if the member is absent.
  const boost::json::value* find(std::string_view name);
  std::string text(std::string_view name, size_t max_bytes = SIZE_MAX);
  bool flag(std::string_view name, bool absent = false);
  uint64_t number(std::string_view name);
  // Returns the enumerator with the index of the member's text in `names`; the first if it's
  // absent.
  template <class Enum>
  Enum choice(std::string_view name, Names names) {
    return static_cast<Enum>(index_in(name, names));
  }
  // Calls `read` for each object of a list.
  void each(std::string_view name, const std::function<void(Members&)>& read);

  void fail(std::string_view name, std::string_view problem);
  // Fails for a member that wasn't read. `context`: "the verb delete".
  void refuse_others(std::string_view context);

 private:
  size_t index_in(std::string_view name, Names names);
  std::string path_of(std::string_view name) const;

  const boost::json::object* object_;  // null: the value is no object
  std::string path_;
  Status* status_;
  std::set<std::string, std::less<>> read_;
};

}  // namespace kubus::plan
