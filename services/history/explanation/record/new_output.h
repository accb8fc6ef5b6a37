// What a running Pod logs since some time, and didn't log before.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "services/history/explanation/record/reader.h"

namespace kubus::explanation {

struct NewOutput {
  std::string earlier;             // all that was read of the time before
  std::vector<std::string> lines;  // those of a new form, each once, oldest first
  std::string error;               // one of them that reports a failure; may be empty
  size_t repeats = 0;              // how often the error occurs
  bool has_past = true;            // false: the log of the time before can't be read
};

// Lines that differ only in their numbers have the same form. Pure.
NewOutput compare_output(std::string earlier, const std::string& later);
// `former`: the Pod whose earlier log is the measure; may be `pod`. Times are Unix seconds.
// nullopt: the log can't be read.
std::optional<NewOutput> new_output_of(Reader& reader, const Object& pod, const Object& former,
                                       int64_t since);

}  // namespace kubus::explanation
