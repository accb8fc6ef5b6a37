// How a write reads, checks and encodes the objects of its kind. The base class serves the kinds of
// schemas/. A kind with a definition gets a form for each operation (custom/forms.h).
#pragma once

#include "schemas/lib/codec/codec.h"
#include "services/store/kinds/kinds.h"
#include "services/store/operation/draft.h"

namespace kubus::structural {
class Schema;
}

namespace kubus::store {

class KindForm {
 public:
  virtual ~KindForm() = default;

  // Drops unknown fields of a decoded or patched object, and fills its defaults. The problems may
  // be null. kBadRequest: a part of it is malformed.
  virtual Status conform(json::value&, std::vector<codec::Problem>*) const { return {}; }
  // Checks and completes an applied configuration before it is merged.
  virtual Status prepare_applied(json::value&, std::vector<codec::Problem>*) const { return {}; }
  // Makes the stored object, `old`, look as the operation's version shows it.
  virtual Step adopt(Draft*) const { return {}; }

  // The rules that replace those of kinds/, or null.
  virtual const kinds::KindBehaviour* behaviour() const { return nullptr; }
  // Whether these rules have left a check to a worker. Their verdict is void then.
  virtual bool awaits_worker() const { return false; }
  // Null unless a definition gives the schema.
  virtual std::shared_ptr<const structural::Schema> defined_schema() const { return nullptr; }

  // Returns the version of its kind in which the draft is encoded.
  virtual const schema::KindInfo& stored_as(const Scope& s, const Draft& draft) const;
  // Sets `draft->bytes`.
  virtual Step encode(const Scope& s, Draft* draft) const;
};

// `kind` can be another one than the operation's, such as Scale.
const KindForm& form_of(const Scope& s, const schema::KindInfo& kind);
// Returns the type by which the fields of the kind are compared and owned.
const schema::TypeInfo& type_of(const Scope& s, const schema::KindInfo& kind);
// Returns the version of the kind that `api_version` names; null if it has none.
const schema::KindInfo* version_named(const Scope& s, const schema::KindInfo& kind,
                                      std::string_view api_version);
Status encode_into(const schema::KindInfo& version, const json::value& object, Buffer* bytes);

}  // namespace kubus::store
