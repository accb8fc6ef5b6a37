// What differs in writes of CustomResourceDefinitions and of the objects that they define. A
// CustomWrite lives for one operation, as Scope::custom, and is its KindBehaviour.
#pragma once

#include <vector>

#include "services/store/executor/write.h"

namespace kubus::store {

class CustomWrite : public kinds::KindBehaviour {
 public:
  bool is_custom() const final { return true; }
  bool has_generation() const final { return true; }

  // Drops unknown fields of a decoded or patched object, and fills its defaults. `problems` may be
  // null. kBadRequest: a part of it is malformed.
  virtual Status conform(json::value& object, std::vector<codec::Problem>* problems) const = 0;
  // Makes the stored object, `draft->old`, look as the operation's version shows it.
  virtual Status adopt(Draft*) const { return {}; }
  // Checks and completes an applied configuration before it is merged.
  virtual Status prepare_applied(json::value& applied,
                                 std::vector<codec::Problem>* problems) const = 0;
  // The type by which fields are compared and owned.
  virtual const schema::TypeInfo& type() const = 0;
};

using VerbFunction = Status (*)(Scope&);
// Run `verb` with Scope::custom set. The first also sets Scope::kind to the operation's version.
Status write_custom_object(Scope& s, VerbFunction verb);
Status write_definition(Scope& s, VerbFunction verb);

// Returns the operation's CustomWrite if it is about that kind, and not about a Scale; else null.
inline CustomWrite* custom_write(const Scope& s, const schema::KindInfo& kind) {
  return s.custom != nullptr && *s.kind == kind ? s.custom : nullptr;
}
// Returns the type by which the fields of the kind are compared and owned.
inline const schema::TypeInfo& type_of(const Scope& s, const schema::KindInfo& kind) {
  const CustomWrite* custom = custom_write(s, kind);
  return custom != nullptr ? custom->type() : *kind.type;
}
// Returns the version of its kind in which the draft is encoded.
const schema::KindInfo& stored_as(const Scope& s, const Draft& draft);

// The gateway calls conversion webhooks. For its requests, these two fail with Outcome.convert_to
// until the request carries the conversion. Other callers write an object in its own version.
// Returns a stored object in the version of the request.
Result<Payload> in_request_version(const Scope& s, const Stored& stored);
// Returns the bytes that are stored for the draft.
Result<Buffer> encode_draft(const Scope& s, const Draft& draft);

// Adds those that the outcome doesn't have yet.
void add_new_warnings(const Scope& s, const std::vector<std::string>& warnings);

}  // namespace kubus::store
