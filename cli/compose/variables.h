// Variables of Compose files: "${NAME:-default}" in values, and files with NAME=value lines.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "schemas/lib/base/result.h"

namespace kubus::cli::compose {

// Returns the value of a variable; nullopt: it isn't set.
using Lookup = std::function<std::optional<std::string>(std::string_view name)>;
using Variables = std::vector<std::pair<std::string, std::string>>;

// Replaces $NAME, ${NAME} and the forms with :- - :? ? :+ +, also in defaults. "$$" is a dollar,
// and so is a "$" before anything else. A variable that isn't set is empty, and is added to
// `unset`. kBadRequest: a malformed reference, a required variable, or a result of more than 1 MiB.
Result<std::string> interpolate(std::string_view text, const Lookup& lookup,
                                std::set<std::string>* unset = nullptr);

// Parses an env file as Docker Compose does: comments, `export`, NAME=value or NAME: value, quotes.
// Values outside of single quotes are interpolated with `lookup`, else with earlier lines, else
// with the variables of `earlier` files. A name without a value is passed on from `lookup`.
// kBadRequest names the line.
Result<Variables> parse_env_file(std::string_view bytes, const Lookup& lookup,
                                 std::set<std::string>* unset = nullptr,
                                 const std::map<std::string, std::string>& earlier = {});

// The same for `format: raw`: a value is the rest of its line.
Result<Variables> parse_raw_env_file(std::string_view bytes, const Lookup& lookup);

}  // namespace kubus::cli::compose
