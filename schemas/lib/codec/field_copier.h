// Copies verified tables into another FlatBuffer without decoding them. A copy has the bytes that
// from_value() would write for the same fields.
#pragma once

#include <flatbuffers/flatbuffers.h>

#include <vector>

#include "schemas/lib/base/check.h"
#include "schemas/lib/codec/reader.h"
#include "schemas/lib/codec/vtable.h"

namespace kubus::codec {

// Which parts of a value are copied.
struct FieldMask {
  bool keep = true;
  std::vector<FieldMask> fields;  // by id; empty: `keep` applies to all of them

  void set(const schema::TypeInfo* type, std::string_view path, bool kept) {
    FieldMask* at = this;
    while (!path.empty()) {
      std::string_view name = path.substr(0, path.find('.'));
      path.remove_prefix(std::min(path.size(), name.size() + 1));
      const schema::FieldInfo* field = type ? type->find(name) : nullptr;
      KUBUS_CHECK(field != nullptr);
      if (at->fields.empty()) at->fields.assign(type->fields.size(), {at->keep, {}});
      at->keep = true;
      at = &at->fields[field->id];
      type = field->is_map ? nullptr : field->type;
    }
    *at = {kept, {}};
  }
};

class FieldCopier {
 public:
  using Offset = flatbuffers::uoffset_t;
  using Table = flatbuffers::Table;

  explicit FieldCopier(flatbuffers::FlatBufferBuilder& builder) : builder_(builder) {}

  Offset table(const schema::TypeInfo& type, const Table& from, const FieldMask& mask) {
    size_t first = copied_.size();
    const VTable present(&from);
    for (const schema::FieldInfo& field : type.fields) {
      if (!present.has(field.voffset)) continue;
      const FieldMask& part = mask.fields.empty() ? mask : mask.fields[field.id];
      if (!part.keep) continue;
      Offset offset = child(field, from, part);
      copied_.push_back({&field, offset});
    }
    Offset start = builder_.StartTable();
    for (size_t i = first; i < copied_.size(); ++i) add(copied_[i], from);
    copied_.resize(first);
    return builder_.EndTable(start);
  }

 private:
  using Kind = schema::ValueKind;
  struct Copied {
    const schema::FieldInfo* field;
    Offset offset;  // 0: a scalar
  };

  // The encoder writes an entry's value before its key.
  Offset entry(const schema::FieldInfo& map, const Table& from, const FieldMask& mask) {
    const Copied value{&entry_value(map), child(entry_value(map), from, mask)};
    const flatbuffers::Offset<void> key =
        text(from.GetPointer<const flatbuffers::String*>(kEntryKey));
    const Offset start = builder_.StartTable();
    builder_.AddOffset(kEntryKey, key);
    add(value, from);
    return builder_.EndTable(start);
  }

  void add(const Copied& copied, const Table& from) {
    uint16_t at = copied.field->voffset;
    if (copied.offset != 0) {
      builder_.AddOffset(at, flatbuffers::Offset<void>(copied.offset));
    } else if (copied.field->kind == Kind::kBool) {
      builder_.AddElement(at, from.GetField<uint8_t>(at, 0));
    } else if (copied.field->kind == Kind::kInt32) {
      builder_.AddElement(at, from.GetField<int32_t>(at, 0));
    } else {
      builder_.AddElement(at, from.GetField<uint64_t>(at, 0));
    }
  }

  Offset child(const schema::FieldInfo& f, const Table& from, const FieldMask& mask) {
    if (f.is_map || f.is_list) return list(f, from, mask);
    switch (f.kind) {
      case Kind::kString:
      case Kind::kQuantity:
      case Kind::kRawJson:
        return text(read_pointer<flatbuffers::String>(from, f));
      case Kind::kBytes:
      case Kind::kFieldSet:
        return scalars<uint8_t>(f, from);
      case Kind::kIntOrString:
        return int_or_string(*read_pointer<Table>(from, f));
      case Kind::kTable:
        return table(*f.type, *read_pointer<Table>(from, f), mask);
      default:
        return 0;
    }
  }

  Offset list(const schema::FieldInfo& f, const Table& from, const FieldMask& mask) {
    size_t first = items_.size();
    if (f.is_map || f.kind == Kind::kTable) {
      for (const Table* item : *read_pointer<Tables>(from, f))
        items_.emplace_back(f.is_map ? entry(f, *item, mask) : table(*f.type, *item, mask));
    } else if (f.kind == Kind::kString || f.kind == Kind::kQuantity) {
      for (const auto* item : *read_pointer<Strings>(from, f)) items_.emplace_back(text(item));
    } else if (f.kind == Kind::kBool) {
      return scalars<uint8_t>(f, from);
    } else {
      return f.kind == Kind::kInt32 ? scalars<int32_t>(f, from) : scalars<int64_t>(f, from);
    }
    Offset out = builder_.CreateVector(items_.data() + first, items_.size() - first).o;
    items_.resize(first);
    return out;
  }

  template <class T>
  Offset scalars(const schema::FieldInfo& f, const Table& from) {
    const auto* all = read_pointer<flatbuffers::Vector<T>>(from, f);
    return builder_.CreateVector(all->data(), all->size()).o;
  }

  Offset text(const flatbuffers::String* s) { return builder_.CreateString(s).o; }

  Offset int_or_string(const Table& from) {
    constexpr uint16_t kNumber = 4, kText = 6;
    flatbuffers::Offset<void> name = text(from.GetPointer<const flatbuffers::String*>(kText));
    Offset start = builder_.StartTable();
    builder_.AddOffset(kText, name);
    if (from.CheckField(kNumber)) builder_.AddElement(kNumber, from.GetField<int32_t>(kNumber, 0));
    return builder_.EndTable(start);
  }

  flatbuffers::FlatBufferBuilder& builder_;
  // Stacks: the fields and items of the tables and lists that are being copied.
  std::vector<Copied> copied_;
  std::vector<flatbuffers::Offset<void>> items_;
};

}  // namespace kubus::codec
