// Gathers the evidence about Pods that don't work.
#pragma once

#include "services/history/explanation/record/suspects.h"
#include "services/history/inquiry/field_names.h"

namespace kubus::explanation {

using inquiry::field_name;

// How the cause can be taken back.
struct Repair {
  enum class Undo : uint8_t {
    kNoHelp,  // the problem would remain
    kHeals,
    kRemoves,  // the subject has never worked, and the undo deletes it
  };
  Undo undo = Undo::kNoHelp;
  bool read_once = false;      // as in Input
  bool trigger_heals = false;  // undoing the trigger helps too
  std::string by_hand;         // what to do instead of an undo
  std::string then;  // the command that must follow the undo, if it is about another workload
  std::optional<diagnosis::Finding> root;  // the problem of a dependency, which explains this one
  bool is_over = false;            // the latest requests are good, although the Problem may be open
  std::vector<Suspect> suspects;   // those that remain candidates at the root
  std::optional<Suspect> guessed;  // the guess, if its way back can be offered
};

// The answer if no release is blamed. Most members are those of Explanation.
struct NoChange {
  Hints hints;
  bool saw_all = false;  // no change can have gone unnoticed
  Fault fault = Fault::kNone;
  std::string full_volume, local_fault, evidence;
  std::vector<std::string> notes, unchecked, unchanged;
  std::string by_hand;       // as in Repair
  std::string confirmation;  // as in Guess, if there is a better one than that of the hints
};

// All that speaks for and against each candidate. rank/verdict.h draws the conclusion.
struct Evidence {
  std::vector<Suspect> suspects;
  NoChange nobody;
  std::optional<diagnosis::Finding> root;  // these two are as in Repair
  bool is_over = false;
};

// Also sets `checked`, and corrects the start of the problem.
Evidence evidence_of_pods(Reader& reader, const Case& problem, Explanation* out);

// For the error that a claim has no space left: blames its pool instead, if it is in one.
void blame_pool(Reader& reader, const ObjectKey& claim, const std::string& ns, NoChange* out);

// Sets `way_back`. Without a cause, also sets `undo` and `advice` of the `others` without an alibi.
// `problem`: null for a deletion.
void find_way_back(Reader& reader, const Case* problem, const Repair& repair, Explanation* out);

// Returns `PORT "8080" → "80B0"`.
std::string field_text(const inquiry::FieldChange& field);

}  // namespace kubus::explanation
