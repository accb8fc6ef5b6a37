// FlatBuffer → value.
#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include "schemas/lib/base/check.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/body.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/kept_part.h"
#include "schemas/lib/codec/reader.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/codec/vtable.h"
#include "schemas/lib/patch/fieldset.h"

namespace kubus::codec {
namespace {

using flatbuffers::Table;
using flatbuffers::uoffset_t;
using schema::FieldInfo;
using schema::TypeInfo;
using schema::ValueKind;

class Decoder {
 public:
  explicit Decoder(json::storage_ptr sp, patch::FieldsForm fields = patch::FieldsForm::kShown,
                   const TypeInfo* shallow = nullptr)
      : sp_(std::move(sp)), fields_(fields), shallow_(shallow) {}

  json::object table(const TypeInfo& type, const Table* t) {
    json::object out(sp_);
    const VTable present(t);
    auto here = [&](const TypeInfo::Place& p) { return present.has(p.voffset) || p.always; };
    out.reserve(static_cast<size_t>(std::count_if(type.places.begin(), type.places.end(), here)));
    for (const TypeInfo::Place& place : type.places) {
      if (!here(place)) continue;
      const FieldInfo& f = type.fields[static_cast<size_t>(&place - type.places.data())];
      if (&type == shallow_ && (f.is_list || f.is_map || f.kind == ValueKind::kTable)) continue;
      json::value v = field(f, t);
      if (!v.is_null() || keeps_null(f) || (f.always && null_if_absent(f)))
        out.emplace(f.name, std::move(v));
    }
    return out;
  }

 private:
  // How JSON shows a field that is always there but has no value.
  static bool null_if_absent(const FieldInfo& f) { return f.is_list || f.is_map || is_time(f); }
  static bool is_time(const FieldInfo& f) {
    return f.kind == ValueKind::kTime || f.kind == ValueKind::kMicroTime;
  }

  json::value string(std::string_view s) {
    return json::value(json::string_view(s.data(), s.size()), sp_);
  }

  // null: absent.
  json::value field(const FieldInfo& f, const Table* t) {
    if (f.is_map) return map(f, t);
    if (f.is_list) return list(f, t);
    switch (f.kind) {
      case ValueKind::kBool:
      case ValueKind::kInt32:
      case ValueKind::kInt64:
      case ValueKind::kDecimal:
      case ValueKind::kTime:
      case ValueKind::kMicroTime:
        return number(f, t);
      case ValueKind::kDouble:
        if (!t || !t->CheckField(f.voffset))
          return f.always ? json::value(0, sp_) : json::value(sp_);
        return json::value(t->GetField<double>(f.voffset, 0), sp_);
      case ValueKind::kTable: {
        const Table* child = t ? read_pointer<Table>(*t, f) : nullptr;
        if (!child && !f.always) return json::value(sp_);
        return table(*f.type, child);
      }
      case ValueKind::kIntOrString:
        return int_or_string(t ? read_pointer<Table>(*t, f) : nullptr);
      default:
        return text(f, t);
    }
  }

  json::value number(const FieldInfo& f, const Table* t) {
    bool present = false;
    int64_t n = t ? read_number(*t, f, &present) : 0;
    if (is_time(f)) {
      if (!present) return json::value(sp_);
      if (f.kind == ValueKind::kMicroTime) return string(format_micro_time(n));
      TimeBuffer buffer;
      return string(write_time(n, &buffer));
    }
    if (!present && !f.always) return json::value(sp_);
    if (f.kind == ValueKind::kBool) return json::value(n != 0, sp_);
    if (f.kind == ValueKind::kDecimal) return string(std::to_string(static_cast<uint64_t>(n)));
    return json::value(n, sp_);
  }

  json::value text(const FieldInfo& f, const Table* t) {
    if (!t || !t->CheckField(f.voffset)) return f.always ? string("") : json::value(sp_);
    if (f.kind == ValueKind::kBytes || f.kind == ValueKind::kFieldSet) {
      return bytes(f.kind, read_pointer<flatbuffers::Vector<uint8_t>>(*t, f));
    }
    return scalar(f.kind, read_pointer<flatbuffers::String>(*t, f));
  }

  json::value scalar(ValueKind kind, const flatbuffers::String* s) {
    if (kind != ValueKind::kRawJson) return string(text_of(s));
    auto raw = parse_json(text_of(s), nullptr, sp_);  // verify saw to it that it is JSON
    return raw ? *std::move(raw) : json::value(sp_);
  }

  json::value bytes(ValueKind kind, const flatbuffers::Vector<uint8_t>* v) {
    if (!v) return string("");
    ByteView raw(v->data(), v->size());
    if (kind == ValueKind::kBytes) return string(base64(raw));
    if (fields_ == patch::FieldsForm::kOpaque) return patch::FieldSet::opaque(raw, sp_);
    auto set = patch::FieldSet::from_compact(raw);
    return set ? set->to_fields_v1(sp_) : json::value(json::object(sp_));
  }

  json::value int_or_string(const Table* t) {
    if (!t) return json::value(sp_);
    const auto* text = t->GetPointer<const flatbuffers::String*>(6);
    if (text) return string(text_of(text));
    return json::value(t->GetField<int32_t>(4, 0), sp_);
  }

  // An object inside another one shows its kind.
  json::object item(const TypeInfo& type, const Table* t) {
    json::object out = table(type, t);
    if (type.api_version.empty()) return out;
    out.emplace("kind", type.name);
    out.emplace("apiVersion", type.api_version);
    return out;
  }

  json::value list(const FieldInfo& f, const Table* t) {
    if (!t || !t->CheckField(f.voffset)) return json::value(sp_);
    json::array out(sp_);
    out.reserve(read_pointer<flatbuffers::VectorOfAny>(*t, f)->size());
    switch (f.kind) {
      case ValueKind::kTable:
        for (const Table* entry : *read_pointer<Tables>(*t, f)) out.push_back(item(*f.type, entry));
        break;
      case ValueKind::kBool:
        for (uint8_t b : *read_pointer<flatbuffers::Vector<uint8_t>>(*t, f))
          out.emplace_back(b != 0);
        break;
      case ValueKind::kInt32:
        for (int32_t n : *read_pointer<flatbuffers::Vector<int32_t>>(*t, f)) out.emplace_back(n);
        break;
      case ValueKind::kInt64:
        for (int64_t n : *read_pointer<flatbuffers::Vector<int64_t>>(*t, f)) out.emplace_back(n);
        break;
      default:
        for (const auto* s : *read_pointer<Strings>(*t, f)) out.push_back(scalar(f.kind, s));
    }
    return out;
  }

  json::value map(const FieldInfo& f, const Table* t) {
    if (!t || !t->CheckField(f.voffset)) return json::value(sp_);
    const auto* entries = read_pointer<Tables>(*t, f);
    json::object out(sp_);
    out.reserve(entries->size());
    for (const Table* e : *entries) {
      std::string_view key = text_of(e->GetPointer<const flatbuffers::String*>(kEntryKey));
      out.emplace(json::string_view(key.data(), key.size()), field(entry_value(f), e));
    }
    return out;
  }

  json::storage_ptr sp_;
  patch::FieldsForm fields_;
  const TypeInfo* shallow_;  // only its scalars and texts are decoded
};

}  // namespace

json::value to_value(const schema::TypeInfo& type, ByteView bytes, json::storage_ptr sp) {
  return Decoder(std::move(sp)).table(type, root_of(bytes));
}

json::value to_value(const schema::KindInfo& kind, ByteView bytes, json::storage_ptr sp,
                     patch::FieldsForm fields) {
  Decoder decoder(sp, fields);
  const Table* root = root_of(bytes);
  auto body = BodyValue::of(kind.layout(), *root);
  if (!body) return decoder.table(kind.layout(), root);
  const FieldInfo& metadata = kind.layout().fields.front();
  json::object out(std::move(sp));
  out.emplace(metadata.name, decoder.table(*metadata.type, read_pointer<Table>(*root, metadata)));
  body->add_members(&out);
  return out;
}

json::value to_value_around(const schema::KindInfo& kind, const KeptPart& kept,
                            json::storage_ptr sp) {
  KUBUS_CHECK(kind.layout().body == 0);
  Decoder decoder(std::move(sp), patch::FieldsForm::kOpaque, kept.field->type);
  return decoder.table(kind.layout(), root_of(kept.object));
}

json::value part_to_value(const schema::KindInfo& kind, ByteView bytes, std::string_view field,
                          json::storage_ptr sp) {
  const TypeInfo* type = &kind.layout();
  const Table* part = root_of(bytes);
  if (auto body = BodyValue::of(*type, *part); body && field != "metadata") {
    auto found = body->at(field);
    return found && found->is_object() ? found->to_value(sp) : json::value(sp);
  }
  bool always = false;
  while (!field.empty()) {
    const FieldInfo* f = type->find(take_until(&field, '.'));
    if (f == nullptr && kind.custom) return json::value(std::move(sp));
    KUBUS_CHECK(f != nullptr && f->kind == ValueKind::kTable && !f->is_list);
    part = part != nullptr ? read_pointer<Table>(*part, *f) : nullptr;
    type = f->type;
    always = f->always;
  }
  if (part == nullptr && !always) return json::value(std::move(sp));
  return Decoder(std::move(sp)).table(*type, part);
}

}  // namespace kubus::codec
