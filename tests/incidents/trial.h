// Stages one incident, asks `why`, and compares the answer with the truth.
#pragma once

#include "tests/incidents/variation.h"

namespace kubus::incidents {

// From the best to the worst.
enum class Grade : uint8_t {
  kTrue,
  kUnknown,     // it sees the problem, and blames nobody
  kIncomplete,  // it misses the problem, a fact or the way back, or an export answers differently
  kWrong,       // it blames the innocent, clears the culprit, or offers an undo that doesn't heal
  kUnstaged,    // a step of the table has failed
};

struct Verdict {
  Grade grade = Grade::kTrue;
  std::string complaint = {}, answer = {};
};

// `with_export` also asks two exports. `verbose` prints the writes and the answer's JSON.
Verdict try_incident(const Setup& setup, bool with_export, bool verbose);

}  // namespace kubus::incidents
