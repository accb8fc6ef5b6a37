#include "schemas/lib/builtin_view.h"

#include "schemas/lib/codec/body.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/schema/custom_info.h"
#include "schemas/lib/schema/late_kinds.h"

namespace kubus {
namespace {

const schema::KindInfo& defined_like(const schema::KindInfo& kind, uint16_t number,
                                     std::string_view version) {
  return schema::sketched_kind(number, kind.group, version, kind.resource, kind.kind,
                               kind.namespaced);
}

bool has_custom_body(const schema::KindInfo& kind, ByteView verified) {
  const auto* root = flatbuffers::GetRoot<flatbuffers::Table>(verified.data());
  return codec::BodyValue::of(kind.layout(), *root).has_value();
}

bool has_typed_spec(const Object& object) {
  return object.as<flatbuffers::Table>()->CheckField(object.kind().layout().find("spec")->voffset);
}

}  // namespace

Object builtin_view(const Object& object) {
  if (!object || !has_custom_body(object.kind(), object.bytes())) return object;
  const uint16_t number = schema::as_builtin(object.kind()).number;
  if (number >= schema::kFirstCustomNumber) return object;
  const schema::KindInfo& builtin = *schema::builtin_registry().by_number(number);
  const std::string written = object.api_version();
  auto bytes =
      codec::from_value(defined_like(builtin, number, written.substr(written.find('/') + 1)),
                        codec::to_value(object.kind(), object.bytes()), nullptr);
  Object view = bytes ? Object::trusted(builtin, Payload(*std::move(bytes))) : Object();
  if (object.kind() != builtin || (view && has_typed_spec(view))) return view;
  // The definition gives a newly typed field another type. Readers rely on the rest of the spec.
  return Object::trusted(builtin, object.payload());
}

const schema::KindInfo& kind_for_bytes(const schema::KindInfo& kind, ByteView bytes) {
  if (!schema::is_late_gateway_kind(kind)) return kind;
  const schema::KindInfo& generic = defined_like(kind, schema::kFirstCustomNumber, kind.version);
  // Where CustomObject has its body, the built-in tables have nothing, or a text that is no body.
  if (!codec::verify(generic, bytes) || !has_custom_body(generic, bytes))
    return schema::as_builtin(kind);
  return schema::has_older_definition(kind) ? kind : generic;
}

}  // namespace kubus
