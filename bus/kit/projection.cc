#include "bus/kit/projection.h"

#include <flatbuffers/flatbuffers.h>

#include <vector>

#include "schemas/lib/base/check.h"
#include "schemas/lib/codec/reader.h"

namespace kubus::kit {
namespace {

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
  Payload copy(const Object& object, const FieldMask& mask) {
    builder_.Clear();
    const auto& root = *codec::root_of(object.bytes());
    builder_.Finish(flatbuffers::Offset<void>(table(object.kind().layout(), root, mask)));
    return Payload::copy_of({builder_.GetBufferPointer(), builder_.GetSize()});
  }

 private:
  using Offset = flatbuffers::uoffset_t;
  using Table = flatbuffers::Table;
  using Kind = schema::ValueKind;
  struct Copied {
    const schema::FieldInfo* field;
    Offset offset;  // 0: a scalar
  };

  Offset table(const schema::TypeInfo& type, const Table& from, const FieldMask& mask) {
    size_t first = copied_.size();
    for (size_t id = 0; id < type.places.size(); ++id) {
      const FieldMask& part = mask.fields.empty() ? mask : mask.fields[id];
      if (!part.keep || !from.CheckField(type.places[id].voffset)) continue;
      Offset offset = child(type.fields[id], from, part);
      copied_.push_back({&type.fields[id], offset});
    }
    Offset start = builder_.StartTable();
    for (size_t i = first; i < copied_.size(); ++i) add(copied_[i], from);
    copied_.resize(first);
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
        return text(codec::read_pointer<flatbuffers::String>(from, f));
      case Kind::kBytes:
      case Kind::kFieldSet:
        return scalars<uint8_t>(f, from);
      case Kind::kIntOrString:
        return int_or_string(*codec::read_pointer<Table>(from, f));
      case Kind::kTable:
        return table(*f.type, *codec::read_pointer<Table>(from, f), mask);
      default:
        return 0;
    }
  }

  Offset list(const schema::FieldInfo& f, const Table& from, const FieldMask& mask) {
    size_t first = items_.size();
    if (f.is_map || f.kind == Kind::kTable) {
      for (const Table* item : *codec::read_pointer<codec::Tables>(from, f))
        items_.emplace_back(table(f.is_map ? *f.entry : *f.type, *item, mask));
    } else if (f.kind == Kind::kString || f.kind == Kind::kQuantity) {
      for (const auto* item : *codec::read_pointer<codec::Strings>(from, f))
        items_.emplace_back(text(item));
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
    const auto* all = codec::read_pointer<flatbuffers::Vector<T>>(from, f);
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

  flatbuffers::FlatBufferBuilder builder_;
  // Stacks: the fields and items of the tables and lists that are being copied.
  std::vector<Copied> copied_;
  std::vector<flatbuffers::Offset<void>> items_;
};

}  // namespace

struct Projection::Impl {
  Impl(const schema::KindInfo& kind, Paths paths, bool kept) : mask{!kept, {}} {
    KUBUS_CHECK(kind.layout().body == 0);
    for (std::string_view path : paths) mask.set(&kind.layout(), path, kept);
  }

  FieldMask mask;
  FieldCopier copier;
};

Projection Projection::only(const schema::KindInfo& kind, Paths paths) {
  return Projection(std::make_shared<Impl>(kind, paths, true));
}

Projection Projection::without(const schema::KindInfo& kind, Paths paths) {
  return Projection(std::make_shared<Impl>(kind, paths, false));
}

Object Projection::operator()(const Object& object) const {
  return Object::trusted(object.kind(), impl_->copier.copy(object, impl_->mask));
}

}  // namespace kubus::kit
