// The syntax of nginx's configuration. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/base/result.h"

namespace kubus::nginx {

struct Directive {
  std::string name;
  std::vector<std::string> arguments;  // without quotes and escapes
  bool has_block = false;
  std::vector<Directive> block;
  int line = 0;
};

// The last semicolon may be missing. Blocks of Lua aren't read: the result ends with their
// directive. An error starts with "line N".
Result<std::vector<Directive>> parse_directives(std::string_view text);

}  // namespace kubus::nginx
