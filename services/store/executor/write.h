// The stages that all writes share: decode, admit, own fields, encode, emit.
#pragma once

#include <boost/json/object.hpp>
#include <boost/json/value.hpp>
#include <optional>
#include <vector>

#include "schemas/lib/codec/codec.h"
#include "schemas/lib/patch/ownership.h"
#include "services/store/executor/scope.h"
#include "services/store/kinds/kinds.h"

namespace kubus::store {

inline constexpr size_t kMaxObjectBytes = 1536 * 1024;
inline constexpr int64_t kSecond = 1'000'000'000;  // in nanoseconds

// An object that is being changed.
struct Draft {
  // Values are allocated in the operation's memory, to avoid copies.
  explicit Draft(const json::storage_ptr& memory) : old(memory), now(memory) {}

  const schema::KindInfo* kind = nullptr;
  std::string_view ns, name;
  Stored before;         // empty: a create
  json::value old, now;  // null `old`: a create
  std::vector<patch::Manager> managers;
  bool owned = false;                     // `managers` is complete
  bool rollback = false;                  // restored fields go back to their managers
  std::optional<patch::Difference> made;  // from `old` to `now`; set by own_fields()
  std::string manager;                    // the writer
  std::vector<std::string>
      also_changed;                 // paths that no manager owns: "metadata.deletionTimestamp"
  bool requested = false;           // the object of the request itself: phase Validate reviews it
  std::vector<Mutation> mutations;  // by admission
  patch::Difference mutated;        // what only admission changed; the writer doesn't own it
};

// What kinds see of the state during a stage.
class Stage final : public kinds::Lookup {
 public:
  // A request that admission runs several times draws the same random numbers each time, except
  // in stages that don't run each time.
  enum Numbers : uint8_t { kSameNumbers, kFreshNumbers };
  Stage(Scope& s, const schema::KindInfo& kind, std::string_view ns, std::string_view name,
        Numbers numbers = kSameNumbers);
  std::optional<Object> get(const ObjectKey& key) const override;
  std::vector<Object> all(const schema::KindInfo& kind) const override;
  std::vector<Object> in(const schema::KindInfo& kind, std::string_view ns) const override;
  kinds::Context& context() { return context_; }

 private:
  Scope& scope_;
  kinds::Context context_;
};

// ---- input ----

// Returns the kind of a subresource's body, or the kind itself. kNotFound: unknown subresource.
Result<const schema::KindInfo*> body_kind(const schema::KindInfo& kind, std::string_view sub);
// Returns the operation's object as a value. kBadRequest: not a FlatBuffer of that kind.
Result<json::value> decode(Scope& s, const schema::KindInfo& kind);
// The same for a create or update, with judge(). A custom object is pruned and gets its defaults.
Result<json::value> decode_and_judge(Scope& s, const schema::KindInfo& kind);
// Returns the value in canonical form. Problems of strict decoding are for judge().
Result<json::value> canonical(Scope& s, const schema::KindInfo& kind, const json::value& value,
                              std::vector<codec::Problem>* problems);
// Applies the operation's fieldValidation: kBadRequest, warnings, or nothing.
Status judge(Scope& s, const std::vector<codec::Problem>& problems);
patch::Manager writer_of(const Scope& s, const schema::KindInfo& kind);
// Checks the uid and resourceVersion that the operation or the given object demands of its target.
Status check_preconditions(const Scope& s, const schema::KindInfo& kind, std::string_view name,
                           const Stored& before, const json::value* given);

// ---- output ----

// Creates the object `draft->now` and its companions. `draft->managers` may be set.
Status create_object(Scope& s, Draft* draft);
// Loads the target of the operation. kNotFound: it does not exist.
Status load(Scope& s, Draft* draft, patch::FieldsForm fields = patch::FieldsForm::kOpaque);
// The stage of an update of subresource approval.
Status admit_approval(Scope& s, kinds::Context& ctx, const json::object& old, json::object& now);
// Applies `draft->now`, which has the kind of the subresource's body: rules, ownership, and the
// write if anything changed.
Status change_object(Scope& s, Draft* draft);
// Records the writer as the owner of what it changed.
void own_fields(Scope& s, Draft* draft);
// Writes the draft without further rules or ownership.
Status store_change(Scope& s, Draft* draft);
// Removes the object; `draft->now` is its last state.
Status remove_object(Scope& s, Draft* draft);
// Deletes the object at once or marks it as terminating, depending on the options.
struct RemoveOptions {
  std::optional<int64_t> grace_seconds;
  uint8_t propagation = 0;  // wire::Propagation
};
Status remove_gracefully(Scope& s, Draft* draft, const RemoveOptions& options);
// Answers with the object in `bytes`, or its scale.
void answer_with(Scope& s, const Draft& draft, Buffer bytes, Revision revision);

}  // namespace kubus::store
