// Decides which change caused a problem or a deletion.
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
  bool is_over = false;  // the latest requests are good, although the Problem may be open
};

// Sets certainty, cause or fault, evidence, checked, trigger, others and notes, and corrects the
// start of the problem.
Repair find_cause(Reader& reader, const Case& problem, Explanation* out);

// Sets the same for an object that is deleted or terminating.
Repair find_deletion(Reader& reader, const ObjectKey& key, Explanation* out);

// For the error that a claim has no space left: blames its pool instead, if it is in one.
void blame_pool(Reader& reader, const ObjectKey& claim, Explanation* out, Repair* repair);

// Sets `way_back`. Without a cause, also sets `undo` and `advice` of the `others` without an alibi.
// `problem`: null for a deletion.
void find_way_back(Reader& reader, const Case* problem, const Repair& repair, Explanation* out);

// Returns `PORT "8080" → "80B0"`.
std::string field_text(const inquiry::FieldChange& field);

}  // namespace kubus::explanation
