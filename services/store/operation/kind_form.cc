#include "services/store/operation/kind_form.h"

#include "schemas/lib/codec/kept_part.h"
#include "schemas/lib/schema/custom_info.h"
#include "schemas/lib/structural/structural.h"
#include "services/store/operation/open_kinds.h"

namespace kubus::store {

const schema::KindInfo& KindForm::stored_as(const Scope& s, const Draft& draft) const {
  const schema::KindInfo& kind = *draft.kind;
  if (!kind.custom) return kind;
  if (!kind.custom->conversion) return registry_of(s, kind).storage_version(kind);
  if (!draft.before) return kind;
  // A delete changes the metadata alone, which needs no conversion.
  const schema::KindInfo* written = version_named(s, kind, draft.before.object(kind).api_version());
  return written != nullptr ? *written : kind;
}

Step KindForm::encode(const Scope& s, Draft* draft) const {
  if (draft->kept_spec == nullptr)
    return encode_into(stored_as(s, *draft), draft->now, &draft->bytes);
  const codec::KeptPart spec{draft->before.bytes.view(), draft->kept_spec};
  Result<Buffer> encoded = codec::from_value_around(*draft->kind, spec, draft->now);
  if (!encoded) return encoded.error();
  draft->bytes = *std::move(encoded);
  return {};
}

const KindForm& form_of(const Scope& s, const schema::KindInfo& kind) {
  static const KindForm kBuiltIn;
  return s.form != nullptr && *s.kind == kind ? *s.form : kBuiltIn;
}

const schema::TypeInfo& type_of(const Scope& s, const schema::KindInfo& kind) {
  auto defined = form_of(s, kind).defined_schema();
  return defined ? defined->type() : *kind.type;
}

const schema::KindInfo* version_named(const Scope& s, const schema::KindInfo& kind,
                                      std::string_view api_version) {
  const schema::KindInfo* found = registry_of(s, kind).by_api_version(api_version, kind.kind);
  return schema::same_kind(found, &kind) ? found : nullptr;
}

Status encode_into(const schema::KindInfo& version, const json::value& object, Buffer* bytes) {
  Result<Buffer> encoded = codec::from_value(version, object, nullptr);
  if (!encoded) return encoded.error();
  *bytes = *std::move(encoded);
  return {};
}

}  // namespace kubus::store
