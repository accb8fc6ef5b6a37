// The texts of the table: variables, patterns, and the error for a row that can't be staged.
#pragma once

#include <re2/re2.h>

#include <boost/json.hpp>
#include <functional>
#include <map>
#include <stdexcept>
#include <string>
#include <vector>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/result.h"

namespace kubus::incidents {

namespace json = boost::json;

using Variables = std::map<std::string, std::string>;

struct StepFailed : std::runtime_error {
  using std::runtime_error::runtime_error;
};

template <class T>
T must(Result<T> result) {
  if (!result) throw StepFailed(result.error().message);
  if constexpr (!std::is_void_v<T>) return *std::move(result);
}

// Returns a string without its quotes, and any other value as JSON.
inline std::string plain(const json::value& value) {
  return value.is_string() ? std::string(value.get_string()) : json::serialize(value);
}

inline bool contains_match(const std::string& text, const std::string& pattern) {
  return RE2::PartialMatch(text, pattern);
}

// Patterns with their replacements, which apply in this order.
using Rewrites = std::vector<std::pair<std::string, std::string>>;

inline std::string rewritten(std::string text, const Rewrites& rewrites) {
  for (const auto& [pattern, replacement] : rewrites)
    RE2::GlobalReplace(&text, pattern, replacement);
  return text;
}

// Replaces each ${NAME}.
inline std::string expanded(std::string text,
                            const std::function<std::string(const std::string&)>& value_of) {
  for (size_t at = 0; (at = text.find("${", at)) != std::string::npos;) {
    size_t length = text.find('}', at) - at;
    std::string value = value_of(text.substr(at + 2, length - 2));
    text.replace(at, length + 1, value);
    at += value.size();
  }
  return text;
}

// The state of what isn't an object: machines, registries, outside servers, the load.
struct Facts {
  // Returns the value of "NAME@NODE", or else of "NAME"; "" if neither is set.
  std::string get(const std::string& name, const std::string& node = "") const {
    auto found = all.find(name + "@" + node);
    if (found == all.end()) found = all.find(name);
    return found == all.end() ? "" : found->second;
  }
  Variables all;
};

}  // namespace kubus::incidents
