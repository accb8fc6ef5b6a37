#include "services/store/operation/draft.h"

#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/base/utf8.h"
#include "schemas/lib/codec/kept_part.h"
#include "services/store/errors/errors.h"
#include "services/store/operation/kind_form.h"

namespace kubus::store {

Step load(Scope& s, Draft* draft, patch::FieldsForm fields) {
  draft->kind = s.kind;
  draft->ns = s.ns;
  draft->name = s.name;
  draft->before = s.find(*s.kind, s.ns, s.name);
  if (!draft->before) return not_found(*s.kind, s.name);
  const ByteView stored = draft->before.bytes.view();
  if (draft->kept_spec != nullptr) {
    draft->old = codec::to_value_around(*s.kind, {stored, draft->kept_spec}, s.memory);
  } else {
    draft->old = codec::to_value(*s.kind, stored, s.memory, fields);
  }
  return form_of(s, *s.kind).adopt(draft);
}

patch::Manager writer_of(const Scope& s, const schema::KindInfo& kind) {
  constexpr size_t kMaxManager = 128;
  std::string_view name = text_of(s.op.field_manager());
  if (name.empty()) name = s.caller.actor;
  patch::Manager who;
  who.name = repaired_utf8(utf8_prefix(name, kMaxManager));
  who.api_version = kind.api_version();
  who.time = s.tx->time_ns() / kSecond;
  who.subresource = s.subresource;
  return who;
}

Status check_preconditions(const Scope& s, const schema::KindInfo& kind, std::string_view name,
                           const Stored& before, const json::value* given) {
  static const json::object kNone;
  const json::object& meta = given == nullptr ? kNone : object_in(given->get_object(), "metadata");
  std::string uid(before.object(kind).uid());
  for (std::string_view asked : {text_of(s.op.precondition_uid()), text_in(meta, "uid")}) {
    if (!asked.empty() && asked != uid)
      return conflict(kind, name,
                      "it is another object: its uid is " + uid + ", not " + std::string(asked));
  }
  std::string_view revision = text_in(meta, "resourceVersion");
  bool stale =
      !revision.empty() && revision != "0" && revision != std::to_string(before.revision.value());
  if (s.op.precondition_revision() != 0)
    stale |= s.op.precondition_revision() != before.revision.value();
  if (!stale) return {};
  s.out->revision = before.revision;
  return conflict(kind, name,
                  "the object has been modified; read its latest version and apply your changes "
                  "to that");
}

}  // namespace kubus::store
