#include <flatbuffers/flatbuffers.h>

#include <cmath>
#include <cstring>

#include "schemas/lib/base/aligned_items.h"
#include "schemas/lib/base/utf8.h"
#include "schemas/lib/codec/body.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/reader.h"
#include "schemas/lib/codec/repair.h"

namespace kubus::codec {
namespace {

using flatbuffers::Table;
using flatbuffers::uoffset_t;
using flatbuffers::Verifier;
using schema::FieldInfo;
using schema::TypeInfo;
using schema::ValueKind;

// The verifier of flatbuffers and what it does not look at: that text is UTF-8 and raw JSON is JSON
// (both are copied into output as they are), and that a small buffer does not show the same bytes
// again and again.
class Checker {
 public:
  // With `invalid_texts`, checks the layout only, and collects the texts that aren't UTF-8.
  Checker(ByteView bytes, std::vector<std::string_view>* invalid_texts)
      : verifier_(bytes.data(), bytes.size(), kDepth, most_tables(bytes.size())),
        start_(bytes.data()),
        left_(bytes.size() * kSharing),
        invalid_texts_(invalid_texts) {}

  Verifier& base() { return verifier_; }
  bool text(const flatbuffers::String* s) {
    if (s == nullptr) return true;
    if (!verifier_.VerifyString(s) || !spend(s->size())) return false;
    return is_short_ascii(*s) || other_text(text_of(s));
  }
  bool raw_json(const flatbuffers::String* s) {
    return text(s) && (!s || invalid_texts_ || parse_json(text_of(s), nullptr).ok());
  }
  bool body(const flatbuffers::Vector<uint8_t>* v) {
    return vector(v) && (!v || invalid_texts_ || verify_body({v->data(), v->size()}));
  }
  template <class T>
  bool vector(const flatbuffers::Vector<T>* v) {
    return verifier_.VerifyVector(v) && has_aligned_items(v, start_) &&
           (!v || spend(v->size() * sizeof(T)));
  }

 private:
  static constexpr uoffset_t kDepth = 64;
  // Parts may be referred to more than once; readers walk at most this many times the buffer.
  static constexpr size_t kSharing = 16;
  // A table takes eight bytes at least, its place in its parent included.
  static uoffset_t most_tables(size_t bytes) { return static_cast<uoffset_t>(bytes / 8 + 1); }

  // Reads words from the end. The last one may reach into the string's length, which is small.
  static bool is_short_ascii(const flatbuffers::String& s) {
    constexpr uoffset_t kShort = 48;
    if (s.size() > kShort) return false;
    uint32_t all = 0;
    for (const char* end = s.c_str() + s.size(); end > s.c_str(); end -= sizeof all) {
      uint32_t word = 0;
      std::memcpy(&word, end - sizeof word, sizeof word);
      all |= word;
    }
    return (all & 0x80808080U) == 0;
  }

  [[gnu::noinline]] bool other_text(std::string_view text) {
    if (valid_utf8(text)) return true;
    if (invalid_texts_) invalid_texts_->push_back(text);
    return invalid_texts_ != nullptr;
  }

  bool spend(size_t n) {
    if (n > left_) return false;
    left_ -= n;
    return true;
  }

  Verifier verifier_;
  const uint8_t* start_;
  size_t left_;
  std::vector<std::string_view>* invalid_texts_;
};

// Table::VerifyTableStart and the field verifiers are protected: generated tables derive from
// Table, and so does this.
struct AnyTable : private Table {
  static const AnyTable* of(const void* p) { return reinterpret_cast<const AnyTable*>(p); }

  bool verify(Checker& c, const TypeInfo& type) const {
    if (!VerifyTableStart(c.base())) return false;
    // Most fields are absent. Places ascend, so the end of the vtable ends the search.
    const uint8_t* vtable = GetVTable();
    const auto vtable_size = flatbuffers::ReadScalar<uint16_t>(vtable);
    auto field = type.fields.begin();
    for (auto place = type.places.begin(), end = type.places.end();
         place != end && place->voffset < vtable_size; ++place, ++field) {
      const auto offset = flatbuffers::ReadScalar<uint16_t>(vtable + place->voffset);
      if (offset != 0 && !verify_field(c, *field, offset)) return false;
    }
    return (type.body == 0 || verify_custom(c, type)) && c.base().EndTable();
  }

 private:
  bool verify_custom(Checker& c, const TypeInfo& type) const {
    for (uint16_t field : {type.written_version, type.written_kind}) {
      if (!VerifyOffset(c.base(), field) || !c.text(GetPointer<const flatbuffers::String*>(field)))
        return false;
    }
    if (!VerifyOffset(c.base(), type.body)) return false;
    return c.body(GetPointer<const flatbuffers::Vector<uint8_t>*>(type.body));
  }

  // `offset`: the field's position in the table.
  bool verify_field(Checker& c, const FieldInfo& f, uint16_t offset) const {
    const auto* start = reinterpret_cast<const uint8_t*>(this);
    if (!f.is_map && !f.is_list) {
      switch (f.kind) {
        case ValueKind::kBool:
          return c.base().VerifyField<uint8_t>(start, offset, sizeof(uint8_t));
        case ValueKind::kInt32:
          return c.base().VerifyField<int32_t>(start, offset, sizeof(int32_t));
        case ValueKind::kInt64:
        case ValueKind::kTime:
        case ValueKind::kMicroTime:
        case ValueKind::kDecimal:
          return c.base().VerifyField<int64_t>(start, offset, sizeof(int64_t));
        case ValueKind::kDouble:
          return c.base().VerifyField<double>(start, offset, sizeof(double)) &&
                 std::isfinite(GetField<double>(f.voffset, 0));
        default:
          break;
      }
    }
    uoffset_t distance = c.base().VerifyOffset(start, offset);
    return distance != 0 && verify_target(c, f, start + offset + distance);
  }

  // Verifies the value that a field points to.
  static bool verify_target(Checker& c, const FieldInfo& f, const void* value) {
    if (f.is_map) return verify_map(c, f, static_cast<const Tables*>(value));
    if (f.is_list) return verify_list(c, f, value);
    switch (f.kind) {
      case ValueKind::kRawJson:
        return c.raw_json(static_cast<const flatbuffers::String*>(value));
      case ValueKind::kString:
      case ValueKind::kQuantity:
        return c.text(static_cast<const flatbuffers::String*>(value));
      case ValueKind::kBytes:
      case ValueKind::kFieldSet:
        return c.vector(static_cast<const flatbuffers::Vector<uint8_t>*>(value));
      case ValueKind::kIntOrString:
        return of(value)->verify(c, int_or_string());
      case ValueKind::kTable:
        return of(value)->verify(c, *f.type);
      default:
        return false;
    }
  }

  static bool verify_list(Checker& c, const FieldInfo& f, const void* list) {
    switch (f.kind) {
      case ValueKind::kBool:
        return c.vector(static_cast<const flatbuffers::Vector<uint8_t>*>(list));
      case ValueKind::kInt32:
        return c.vector(static_cast<const flatbuffers::Vector<int32_t>*>(list));
      case ValueKind::kInt64:
        return c.vector(static_cast<const flatbuffers::Vector<int64_t>*>(list));
      case ValueKind::kString:
      case ValueKind::kQuantity:
        return verify_strings(c, static_cast<const Strings*>(list));
      case ValueKind::kTable:
        return verify_tables(c, static_cast<const Tables*>(list), *f.type);
      default:
        return false;
    }
  }

  static bool verify_strings(Checker& c, const Strings* list) {
    if (!c.vector(list)) return false;
    for (uoffset_t i = 0; i < list->size(); ++i) {
      if (!c.text(list->Get(i))) return false;
    }
    return true;
  }

  static bool verify_tables(Checker& c, const Tables* list, const TypeInfo& type) {
    if (!c.vector(list)) return false;
    for (uoffset_t i = 0; i < list->size(); ++i) {
      if (!of(list->Get(i))->verify(c, type)) return false;
    }
    return true;
  }

  // Every entry has its key and value, and keys ascend: readers search by halves.
  static bool verify_map(Checker& c, const FieldInfo& f, const Tables* list) {
    if (!verify_tables(c, list, *f.entry)) return false;
    std::string_view before;
    for (uoffset_t i = 0; i < list->size(); ++i) {
      const Table* entry = list->Get(i);
      const auto* key = entry->GetPointer<const flatbuffers::String*>(kEntryKey);
      if (!key || !entry->CheckField(kEntryValue) || (i > 0 && text_of(key) <= before))
        return false;
      before = text_of(key);
    }
    return true;
  }

  static const TypeInfo& int_or_string() {
    static const TypeInfo& type = schema::builtin_type("kubus.meta.v1.IntOrString");
    return type;
  }
};

bool check_buffer(const TypeInfo& type, ByteView bytes,
                  std::vector<std::string_view>* invalid_texts) {
  // A verifier of flatbuffers reads the root offset unchecked below this size.
  if (bytes.size() < sizeof(uoffset_t) + sizeof(flatbuffers::soffset_t)) return false;
  Checker c(bytes, invalid_texts);
  if (c.base().VerifyOffset(size_t{0}) == 0) return false;
  return AnyTable::of(flatbuffers::GetRoot<Table>(bytes.data()))->verify(c, type);
}

}  // namespace

bool verify(const TypeInfo& type, ByteView bytes) {
  return check_buffer(type, bytes, nullptr);
}

bool verify(const schema::KindInfo& kind, ByteView bytes) {
  return verify(kind.layout(), bytes);
}

bool verify_layout(const schema::KindInfo& kind, ByteView bytes) {
  std::vector<std::string_view> invalid_texts;
  return check_buffer(kind.layout(), bytes, &invalid_texts);
}

std::optional<Buffer> repaired(const schema::KindInfo& kind, ByteView bytes) {
  std::vector<std::string_view> invalid_texts;
  if (!check_buffer(kind.layout(), bytes, &invalid_texts)) return std::nullopt;
  Buffer copy(bytes.begin(), bytes.end());
  for (std::string_view text : invalid_texts)
    repair_utf8({reinterpret_cast<char*>(copy.data()) + (text.data() - as_text(bytes).data()),
                 text.size()});
  return verify(kind, copy) ? std::optional(std::move(copy)) : std::nullopt;
}

}  // namespace kubus::codec
