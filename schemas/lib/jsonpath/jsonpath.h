// JSONPath in kubectl's dialect. Pure.
//
// It also accepts what kubectl refuses or finds nothing for: ['a.b/c'] for a key with dots, [key]
// without quotes, and .0 for an item of a list. Members of objects are visited in the order of
// their keys. Nesting, work and output are bounded.
#pragma once

#include <boost/json/value.hpp>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/base/result.h"

namespace kubus::jsonpath {

struct Steps;
struct Pieces;

// One expression: .status.conditions[?(@.type=="Ready")].status
class Path {
 public:
  // kBadRequest names the column.
  static Result<Path> parse(std::string_view text);
  // Returns values that lie in `root`; none if a key is missing. kInvalid: an index is out of
  // range, or a step doesn't fit the value's type. kTooLarge: there are too many matches.
  Result<std::vector<const boost::json::value*>> select(const boost::json::value& root) const;

 private:
  std::shared_ptr<const Steps> steps_;
};

// Text with expressions in braces: {range .items[*]}{.metadata.name}{"\n"}{end}
class Template {
 public:
  static Result<Template> parse(std::string_view text);
  // Separates the matches of an expression by spaces. Errors are those of Path::select().
  Result<std::string> render(const boost::json::value& root) const;

 private:
  std::shared_ptr<const Pieces> pieces_;
};

}  // namespace kubus::jsonpath
