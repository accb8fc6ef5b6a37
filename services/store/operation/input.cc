#include "services/store/operation/input.h"

#include <algorithm>

#include "schemas/bus/table_patches.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/builtin_view.h"
#include "services/store/intake/incoming.h"
#include "services/store/operation/kind_form.h"

namespace kubus::store {
namespace {

Result<json::value> decode_object(Scope& s, const schema::KindInfo& kind) {
  ByteView bytes = bytes_of(s.op.object());
  static thread_local std::vector<uint64_t> room;
  if (reinterpret_cast<uintptr_t>(bytes.data()) % sizeof(uint64_t) != 0) {
    room.resize(bytes.size() / sizeof(uint64_t) + 1);
    std::copy(bytes.begin(), bytes.end(), reinterpret_cast<uint8_t*>(room.data()));
    bytes = {reinterpret_cast<const uint8_t*>(room.data()), bytes.size()};
  }
  const schema::KindInfo& written = kind_for_bytes(kind, bytes);
  if (bytes.empty() || !codec::verify(written, bytes))
    return Error(Code::kBadRequest, "the request's object is not a well-formed " + kind.kind);
  return codec::to_value(written, bytes, s.memory, patch::FieldsForm::kOpaque);
}

}  // namespace

Result<const schema::KindInfo*> body_kind(const schema::KindInfo& kind, std::string_view sub) {
  if (sub.empty()) return &kind;
  if (kind.subresource(sub) == nullptr)
    return Error(Code::kNotFound, kind.qualified_resource() + " have no " + std::string(sub));
  return &kind.body_of(sub);
}

Result<json::value> decode_and_judge(Scope& s, const schema::KindInfo& kind) {
  std::vector<codec::Problem> problems;
  // Programs can send a custom object as JSON, and then needn't write FlexBuffers.
  bool text = kind.custom && bytes_of(s.op.object()).empty() && s.op.patch() != nullptr;
  Result<json::value> value =
      text ? codec::parse_json(as_text(bytes_of(s.op.patch())), &problems, s.memory)
           : decode_object(s, kind);
  if (value && text) value = canonical(s, kind, *value, &problems);
  if (!value) return value;
  if (!text) {
    if (Status st = form_of(s, kind).conform(*value, &problems); !st) return st.error();
  }
  if (Status st = judge(s, problems); !st) return st.error();
  return value;
}

Result<json::value> patch_in(const Scope& s, std::vector<codec::Problem>* problems) {
  if (wire::has_table_patch(s.op))
    return wire::merge_in(s.op, s.kind->body_of(s.subresource), problems, s.memory);
  const bool has_text = !bytes_of(s.op.patch()).empty(),
             has_object = !bytes_of(s.op.object()).empty(),
             has_paths = flatbuffers::VectorLength(s.op.paths()) != 0;
  if (has_text && has_object && has_paths)
    return Error(Code::kBadRequest, "send either a patch, or an object with paths, but not both");
  if (!has_text && has_paths)
    return Error(Code::kBadRequest, "a patch with paths needs an object, and the type Merge");
  if (!has_text && has_object)
    return Error(Code::kBadRequest, "a patch with an object needs paths, and the type Merge");
  return codec::parse_json(as_text(bytes_of(s.op.patch())), problems, s.memory);
}

Result<json::value> canonical(Scope& s, const schema::KindInfo& kind, const json::value& value,
                              std::vector<codec::Problem>* problems) {
  if (!value.is_object()) return Error(Code::kBadRequest, "the patch does not leave an object");
  Result<Buffer> bytes = codec::from_value(kind, value, problems);
  if (!bytes) return bytes.error();
  json::value out = codec::to_value(kind, *bytes, s.memory, patch::FieldsForm::kOpaque);
  if (Status st = form_of(s, kind).conform(out, problems); !st) return st.error();
  return out;
}

Status judge(Scope& s, const std::vector<codec::Problem>& problems) {
  std::vector<std::string> all;
  if (s.op.problems() != nullptr) {
    for (const auto* p : *s.op.problems()) all.emplace_back(text_of(p));
  }
  for (const codec::Problem& p : problems) all.push_back(p.message);
  // Clients expect unknown fields before duplicate ones.
  std::stable_partition(all.begin(), all.end(),
                        [](const std::string& p) { return p.starts_with(codec::kUnknownField); });
  if (all.empty() || s.op.field_validation() == wire::FieldValidation::Ignore) return {};
  if (s.op.field_validation() == wire::FieldValidation::Warn) {
    s.out->warnings = std::move(all);
    return {};
  }
  std::string text = "strict decoding error: ";
  for (size_t i = 0; i < all.size(); ++i) text += (i == 0 ? "" : ", ") + all[i];
  return Error(Code::kBadRequest, std::move(text));
}

}  // namespace kubus::store
