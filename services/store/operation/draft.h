// The object of a write, on its way through the stages.
#pragma once

#include <boost/json/value.hpp>
#include <optional>
#include <vector>

#include "schemas/lib/patch/ownership.h"
#include "services/store/operation/scope.h"

namespace kubus::store {

inline constexpr size_t kMaxObjectBytes = 1536 * 1024;

struct Draft {
  // Values are allocated in the operation's memory, to avoid copies.
  explicit Draft(const json::storage_ptr& memory) : old(memory), now(memory) {}

  // ---- set by the verb ----
  const schema::KindInfo* kind = nullptr;
  std::string_view ns, name;
  Stored before;         // empty: a create
  json::value old, now;  // null `old`: a create
  // Set if the write keeps the stored spec. Then `old` and `now` have only its scalars and texts.
  const schema::FieldInfo* kept_spec = nullptr;
  ChangeType type = ChangeType::kModified;
  bool proposed = false;  // `now` is input, which admission and the kind's rules must judge
  std::vector<patch::Manager> managers;
  bool owned = false;                     // `managers` is complete
  bool rollback = false;                  // restored fields go back to their managers
  std::string manager;                    // the writer
  std::vector<std::string> also_changed;  // paths without a manager: "metadata.deletionTimestamp"

  // ---- set by the stages ----
  std::vector<Mutation> mutations;        // by admission
  patch::Difference mutated;              // what only admission changed; the writer doesn't own it
  size_t claims = 0;                      // the allocator's savepoint before the kind's rules
  std::string new_name;                   // holds the `name` of a created object
  std::optional<patch::Difference> made;  // from `old` to `now`
  std::string violation;                  // of the rules that the namespace audits
  Buffer bytes;                           // the stored form of `now`
  bool unchanged = false;                 // these bytes are stored already
  std::vector<ObjectKey> subscriptions;   // that run before the write, and may need the object
  Revision revision;
};

// Loads the target of the operation. kNotFound: it does not exist.
Step load(Scope& s, Draft* draft, patch::FieldsForm fields = patch::FieldsForm::kOpaque);
patch::Manager writer_of(const Scope& s, const schema::KindInfo& kind);
// Checks the uid and resourceVersion that the operation or the given object demands of its target.
Status check_preconditions(const Scope& s, const schema::KindInfo& kind, std::string_view name,
                           const Stored& before, const json::value* given);

}  // namespace kubus::store
