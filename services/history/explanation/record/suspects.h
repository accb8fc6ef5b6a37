// The changes that can have caused a problem: those of the objects that its subject depends on,
// since the last Pod that worked read them.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "services/history/explanation/record/relevance.h"
#include "services/history/explanation/record/witness.h"

namespace kubus::explanation {

// A problem, and what is known about it.
struct Case {
  diagnosis::Finding finding;
  Object workload;  // the subject or, for a part of a workload, the whole
  Aspects aspect = 0;
  std::string clues;         // the message and the last output
  bool output_lost = false;  // there was one, but the file lacks it
};

struct Input {
  ObjectKey key;
  bool named = false;             // by a reference; otherwise it applies by existing
  bool read_once = false;         // running Pods may not notice its changes
  std::vector<std::string> keys;  // of a ConfigMap or Secret; empty: all
  bool mounted = false;           // running Pods get its changes as files
};

// Returns the workload, then the objects that it depends on, as far as they bear on the aspect.
// With a witness, also the objects that only the witness had.
std::vector<Input> inputs_of(Reader& reader, const Case& problem, const Witness* witness);
// Returns the admission policy that the message names, its binding and its parameters.
std::vector<ObjectKey> policies_named(Reader& reader, const Case& problem);

// What links a change to the failure. rank/weights.cc has the weights of these and of the hints.
enum class Strength : uint8_t {
  kNone,
  kOpen,        // nothing points to it, but it may have done harm
  kPlausible,   // it can cause such a failure, but so can something that the record lacks
  kDiffers,     // it separates what worked from what fails
  kFits,        // it is about what fails: a probe, a limit, a Secret, a quoted word
  kNamed,       // the error names its key or object
  kValueNamed,  // the error names what it set
  kSeparates,   // Pods with it fail, while Pods without it answer well
  kProven,      // the error names it too, or the repeated decision passes without it
};

enum class Hint : uint8_t {
  // For or against a release.
  kNewPodsFail,    // a Pod without it has worked, and none with it has
  kBeganWith,      // the application worked until it, and failed soon after it
  kWorkedAtFirst,  // requests were answered well with it for a short time
  kRanJob,         // which can have changed data
  kFailedBefore,   // the application was broken already
  // For "nobody changed anything".
  kUnrecordedInputs,  // the program has files or peers, whose faults old Pods may survive
  kHiddenInputs,      // the reader may not read all inputs
  kFewRequests,       // they date the onset only roughly
  kByTheMinute,       // so do older metrics
  kSlowStart,         // a start that only takes long looks the same
  kLoadRose,
  kOutsideServer,  // its settings name one, and no error does
  kOutsidePeer,    // the error is about one
  kFault,          // of a machine, a volume or an outside peer
};
using Hints = std::set<Hint>;

struct Suspect {
  Change change;  // has only the fields that can cause the problem
  bool read_once = false;
  bool replaces = false;                // it creates an object in place of a deleted one
  std::optional<Change> reversal = {};  // the later change that took it back
  bool over = false;                    // it was taken back before the last failure
  bool named = false, mounted = false;  // as in Input
  Strength strength = Strength::kNone;
  Hints hints = {};
  bool of_backend = false;      // it is an input of a workload that the subject calls
  bool needs_contrast = false;  // its strength holds only if Pods worked without it
  bool quoted = false;          // new lines of a running Pod's log name it

  // What holds if it is blamed.
  bool proof = false;                   // it is the cause, and not only likely
  bool heals = true;                    // false: the failure would outlast its undo
  bool removes = false;                 // the subject has never worked, and the undo deletes it
  std::string restart = {};             // the command that makes a backend read the undo
  std::string by_hand = {};             // what to do instead of an undo
  std::optional<Change> trigger = {};   // as in Explanation
  bool trigger_heals = false;           // undoing the trigger helps too
  std::vector<std::string> notes = {};  // as in Explanation

  void clear(std::string alibi) {
    strength = Strength::kNone;
    change.cleared = true;
    change.evidence = std::move(alibi);
  }
};

// A change can be suspected in several ways. The strongest counts.
void add_suspect(Suspect one, std::vector<Suspect>* suspects);

// Returns the greatest strength among them.
Strength strongest_of(const std::vector<Suspect>& suspects);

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

// Whether it changes only annotations of a template, as a restart or a checksum does.
bool only_restarts(const Change& change);

// Keeps the fields that can cause the problem, best first. Returns the best score; 0: none is left.
int rank_fields(const Case& problem, const Input& input, Change* change);

}  // namespace kubus::explanation
