// Parsed paths and templates. Internal to the library.
#pragma once

#include <boost/json/value.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace kubus::jsonpath {

struct Step;
struct Steps {
  std::vector<Step> list;
};

struct Member {
  std::string key;
  // kubectl reads ['a.b'] as .a.b. These keys apply if the object has no member `key`.
  std::vector<std::string> nested = {};
};
struct Wildcard {};     // .*
struct Descendants {};  // ..
struct Index {
  int64_t at = 0;  // negative: from the end
};
struct Slice {  // also [*]
  std::optional<int64_t> from, to;
  int64_t stride = 1;
};
struct Union {
  Steps choices;
};
struct Filter {
  using Operand = std::variant<Steps, boost::json::value>;
  Operand left, right;
  std::string comparison;  // "==", "<", …; "" : `left` exists
};
struct Step {
  std::variant<Member, Wildcard, Descendants, Index, Slice, Union, Filter> what;
};

struct Piece;
struct Pieces {
  std::vector<Piece> list;
};
struct Range {
  Steps over;
  Pieces body;
};
struct Piece {
  std::variant<std::string, Steps, Range> what;
};

}  // namespace kubus::jsonpath
