// The changes that can have caused a problem: those of the objects that its subject depends on,
// since the last Pod that worked read them.
#pragma once

#include <string>
#include <vector>

#include "services/history/explanation/relevance.h"
#include "services/history/explanation/witness.h"

namespace kubus::explanation {

// A problem, and what is known about it.
struct Case {
  diagnosis::Finding finding;
  Object workload;  // the subject or, for a part of a workload, the whole
  Aspects aspect = 0;
  std::string clues;  // the message and the last output
};

struct Input {
  ObjectKey key;
  bool named = false;             // by a reference; otherwise it applies by existing
  bool read_once = false;         // running Pods may not notice its changes
  std::vector<std::string> keys;  // of a ConfigMap or Secret; empty: all
};

// Returns the workload, then the objects that it depends on, as far as they bear on the aspect.
// With a witness, also the objects that only the witness had.
std::vector<Input> inputs_of(Reader& reader, const Case& problem, const Witness* witness);
// Returns the Services of other Pods that the workload's configuration or the clues name.
std::vector<ObjectKey> services_named(Reader& reader, const Case& problem, Revision at = {});

struct Suspect {
  Change change;  // has only the fields that can cause the problem
  int score = 0;  // above kTypical: the clues point at it
  bool read_once = false;
  bool replaces = false;                // it creates an object in place of a deleted one
  std::optional<Change> reversal = {};  // the later change that took it back
  bool over = false;                    // it was taken back before the last failure
};

// Returns the changes of the inputs that can cause the problem and are still in force, newest
// first. `baseline`: changes up to this revision don't count, except those of a template that the
// witness lacks.
std::vector<Suspect> suspects_among(Reader& reader, const Case& problem,
                                    const std::vector<Input>& inputs, uint64_t baseline,
                                    const Witness* witness);

// Returns the changes that can cause the problem and were taken back. Unless one is `over`, nothing
// has been tried without it yet. `baseline`: the revision whose values are known to work.
std::vector<Suspect> reverted_among(Reader& reader, const Case& problem,
                                    const std::vector<Input>& inputs, uint64_t baseline);

// Whether Pods get the change when they are created, and then keep it.
bool becomes_part_of_pods(const Change& change);

// Keeps the fields that can cause the problem, best first. Returns the best score; 0: none is left.
int rank_fields(const Case& problem, const Input& input, Change* change);

}  // namespace kubus::explanation
