// The body of a JSON target: a JSON document whose strings are Mustache templates. Pure.
//
//   {"title": "{{kind}} {{name}}", "lines": "{{#changes}}{{path}} {{/changes}}", "all":
//   "{{{changes}}}"}
//
// Values are put into strings after the document is parsed, so no value can change its structure. A
// string that is only "{{{name}}}" is replaced by the value with its own type.
#pragma once

#include <boost/json/value.hpp>
#include <memory>
#include <string>
#include <string_view>

#include "schemas/lib/base/result.h"

namespace kubus::targets {

class JsonTemplate {
 public:
  static constexpr size_t kMaxTextBytes = 16 << 10;
  static constexpr size_t kMaxOutputBytes = 256 << 10;  // of all rendered strings

  // Returns kInvalid for text that isn't JSON, malformed tags, partials, other delimiters, and
  // names that no message has.
  static Result<JsonTemplate> parse(std::string_view text);

  // Returns valid JSON for any `values`. At the limit of output or work, strings end with "…".
  std::string render(const boost::json::value& values) const;

  struct Parsed;

 private:
  std::shared_ptr<const Parsed> parsed_;
};

}  // namespace kubus::targets
