// The search of logs, for `kubus logs` and `kubus compose logs`.
#pragma once

#include <string>

#include "cli/command/session.h"
#include "services/common/kinds/kept/log_query.h"

namespace kubus::cli {

// Adds --grep, --regex, --ignore-case, --until and --former.
void add_search_options(Options* options);
// Whether one of them is given.
bool asks_for_search(const OptionValues& options);
// Returns the query of the pattern's options, without a range.
Result<kept::LogQuery> pattern_query(const OptionValues& options);

struct SearchOutput {
  int64_t tail = -1;         // only the last lines; -1: all
  bool exact_times = false;  // in UTC with all digits, instead of local ones
  bool has_names = true;
};

// Prints the lines, the oldest first, and notes on standard error. Fails after that if a node
// didn't reply.
Status print_search(Session& session, const std::string& ns, kept::LogQuery query,
                    const SearchOutput& output);

}  // namespace kubus::cli
