// Takes one object through one phase of admission: selects the reviewers, converts between
// versions, chains mutations and reinvokes. Internal to this folder.
#pragma once

#include <functional>
#include <string>

#include "services/store/admission/reviews.h"
#include "services/store/operation/scope.h"

namespace kubus::store {

// What a phase reviews. Values have apiVersion and kind, and own their memory.
struct Reviewed {
  Target target;
  const schema::KindInfo& version;  // of the resource, in which the store has the values
  const schema::KindInfo* body;     // of the values; null: options of CONNECT
  Revision before = {};             // of the stored object; 0: it doesn't matter

  // Returns the object and the old one. Called once for each state of the stored object.
  std::function<Status(json::value* object, json::value* old)> values = {};
  // Brings a mutated object into canonical form, and fills its defaults.
  std::function<Status(json::value*)> normalize = {};
  // Applies the built-in mutations again, after reviewers have changed the object. May be empty.
  std::function<Status(json::value*)> complete = {};
  // Returns a text that changes if the object needs a new review. May be empty.
  std::function<std::string()> content = {};
};

// Adds the phase's warnings to the outcome. Sets `mutated` if its reviewers have changed the
// object.
Step run_phase(Scope& s, Phase phase, const Reviewed& what,
               const PhaseProgress** mutated = nullptr);

// Whether the rules of a reviewer in this phase match.
bool phase_matches(const Scope& s, Phase phase, const Target& target);

// Returns the state of the target, whose stored version has the revision `before`.
PhaseProgress::Basis basis_of(const Scope& s, const Target& target, Revision before,
                              std::string content);
// Returns the fields that a reviewer has changed, for the history.
std::vector<std::string> mutated_paths(const schema::TypeInfo& type, const json::value& before,
                                       const json::value& after);

}  // namespace kubus::store
