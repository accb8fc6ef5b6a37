// Runs the steps of a Release: reads what decide.h needs, and executes the decision. Blocks.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "services/history/inquiry/source.h"
#include "services/history/releasing/decide.h"

namespace kubus::releasing {

// Where the progress of a Release is kept.
class Journal {
 public:
  virtual ~Journal() = default;
  virtual const Progress& progress() const = 0;
  // Sends the writer's changes, if any, and keeps `next` if they succeed. After an error,
  // `is_refused` says whether it is about the changes, and not about keeping the progress.
  virtual Status record(const Progress& next, wire::RequestT changes, bool* is_refused) = 0;
};

struct Run {
  inquiry::Source& writer;
  Journal& journal;
  const Plan& plan;
  std::string command;               // the group of its requests
  Circumstances at;                  // run_steps() sets the time, and whether the Guard reverts
  std::vector<Object> earlier = {};  // Releases of its applications, newest first
};

// Returns when a step must wait, or when the phase is no longer Running. After an error, call it
// again with the progress as it was kept.
Status run_steps(Run run);

}  // namespace kubus::releasing
