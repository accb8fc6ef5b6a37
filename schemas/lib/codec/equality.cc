#include "schemas/lib/codec/equality.h"

#include <algorithm>

#include "schemas/lib/codec/reader.h"
#include "schemas/lib/codec/vtable.h"

namespace kubus::codec {
namespace {

// One field of one table.
struct ComparedField {
  const schema::FieldInfo& info;
  const flatbuffers::Table* table;

  bool is_present() const { return table != nullptr && table->CheckField(info.voffset); }
  template <class T>
  const T* pointer() const {
    return table != nullptr ? read_pointer<T>(*table, info) : nullptr;
  }
  int64_t bits() const {
    bool present = false;
    return table != nullptr ? read_number(*table, info, &present) : 0;
  }
};

template <class List, class Equal = std::equal_to<>>
bool equal_elements(const ComparedField& a, const ComparedField& b, Equal equal = {}) {
  const auto *x = a.pointer<List>(), *y = b.pointer<List>();
  return x->size() == y->size() && std::equal(x->begin(), x->end(), y->begin(), equal);
}

// Both lists or maps are present.
bool equal_vectors(const ComparedField& a, const ComparedField& b) {
  using enum schema::ValueKind;
  const schema::FieldInfo& f = a.info;
  if (f.is_map || f.kind == kTable) {
    return equal_elements<Tables>(a, b, [&](const void* x, const void* y) {
      return equal_tables(f.is_map ? *f.entry : *f.type, x, y);
    });
  }
  if (f.kind == kBool) return equal_elements<flatbuffers::Vector<uint8_t>>(a, b);
  if (f.kind == kInt32) return equal_elements<flatbuffers::Vector<int32_t>>(a, b);
  if (f.kind == kInt64) return equal_elements<flatbuffers::Vector<int64_t>>(a, b);
  return equal_elements<Strings>(
      a, b, [](const auto* x, const auto* y) { return text_of(x) == text_of(y); });
}

bool equal_ints_or_strings(const flatbuffers::Table& a, const flatbuffers::Table& b) {
  constexpr flatbuffers::voffset_t kNumberSlot = 4, kTextSlot = 6;
  const auto *x = a.GetPointer<const flatbuffers::String*>(kTextSlot),
             *y = b.GetPointer<const flatbuffers::String*>(kTextSlot);
  if (x != nullptr && y != nullptr) return text_of(x) == text_of(y);
  return x == y && a.GetField<int32_t>(kNumberSlot, 0) == b.GetField<int32_t>(kNumberSlot, 0);
}

}  // namespace

bool equal_fields(const schema::FieldInfo& field, const void* a, const void* b) {
  using enum schema::ValueKind;
  const ComparedField x{field, static_cast<const flatbuffers::Table*>(a)},
      y{field, static_cast<const flatbuffers::Table*>(b)};
  if (!x.is_present() && !y.is_present()) return true;
  const bool both = x.is_present() && y.is_present();
  if (!both && !field.always) return false;
  if (field.is_list || field.is_map) return both && equal_vectors(x, y);
  switch (field.kind) {
    case kTable:
      return equal_tables(*field.type, x.pointer<flatbuffers::Table>(),
                          y.pointer<flatbuffers::Table>());
    case kIntOrString:
      return both && equal_ints_or_strings(*x.pointer<flatbuffers::Table>(),
                                           *y.pointer<flatbuffers::Table>());
    case kTime:
    case kMicroTime:
      return both && x.bits() == y.bits();
    case kBool:
    case kInt32:
    case kInt64:
    case kDouble:
    case kDecimal:
      return x.bits() == y.bits();
    default:  // Vectors of bytes have the layout of strings.
      return text_of(x.pointer<flatbuffers::String>()) == text_of(y.pointer<flatbuffers::String>());
  }
}

bool equal_tables(const schema::TypeInfo& type, const void* a, const void* b) {
  const VTable x(static_cast<const flatbuffers::Table*>(a)),
      y(static_cast<const flatbuffers::Table*>(b));
  for (size_t i = 0; i < type.places.size(); ++i) {
    const flatbuffers::voffset_t slot = type.places[i].voffset;
    if ((x.has(slot) || y.has(slot)) && !equal_fields(type.fields[i], a, b)) return false;
  }
  return true;
}

}  // namespace kubus::codec
