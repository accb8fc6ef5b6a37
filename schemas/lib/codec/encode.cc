// Value → FlatBuffer.
#include <flatbuffers/flatbuffers.h>

#include <algorithm>
#include <array>
#include <boost/container/small_vector.hpp>
#include <boost/json/array.hpp>
#include <boost/json/monotonic_resource.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <charconv>
#include <cmath>

#include "schemas/lib/base/utf8.h"
#include "schemas/lib/codec/body.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/field_copier.h"
#include "schemas/lib/codec/kept_part.h"
#include "schemas/lib/codec/limits.h"
#include "schemas/lib/codec/reader.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/patch/fieldset.h"
#include "schemas/lib/quantity.h"

namespace kubus::codec {
namespace {

using flatbuffers::uoffset_t;
using schema::FieldInfo;
using schema::TypeInfo;
using schema::ValueKind;

// One step of the path to the present value. Paths are built for errors only.
struct Step {
  std::string_view name;  // a field or a map key; empty: an index
  size_t index = 0;
  bool map_key = false;
};

class Encoder {
 public:
  explicit Encoder(std::vector<Problem>* problems, KeptPart kept = {})
      : problems_(problems), kept_(kept) {
    builder_.Clear();
  }

  Result<Buffer> encode(const TypeInfo& type, const json::value& value,
                        const schema::KindInfo* kind) {
    kind_ = kind;
    if (!value.is_object())
      return Error(Code::kBadRequest, "expected an object, got " + shown(value));
    uoffset_t root = 0;
    bool custom = kind != nullptr && kind->custom;
    if (!(custom ? custom_table(type, value.get_object(), &root)
                 : table(type, value.get_object(), &root)))
      return std::move(error_);
    builder_.Finish(flatbuffers::Offset<void>(root));
    return Buffer(builder_.GetBufferPointer(), builder_.GetBufferPointer() + builder_.GetSize());
  }

 private:
  template <class T>
  using Few = boost::container::small_vector<T, 16>;

  // What a field will hold: an offset to what was written, or the scalar itself.
  struct Slot {
    const FieldInfo* field = nullptr;
    const json::value* value = nullptr;
    uoffset_t offset = 0;
    int64_t number = 0;
    double real = 0;
    bool present = false;
  };

  // `keep_empty` false: a table without any field is not written, and *out stays 0.
  bool table(const TypeInfo& type, const json::object& object, uoffset_t* out,
             bool keep_empty = true) {
    Few<Slot> slots;
    bool root = steps_.empty();
    for (const auto& member : object) {
      const FieldInfo* f = type.find({member.key().data(), member.key().size()});
      if (!f) {
        if (!is_type_meta(type, root, member)) unknown(type, member.key());
        if (failed_) return false;
      } else if (f != kept_.field && (!member.value().is_null() || keeps_null(*f))) {
        slots.push_back({f, &member.value()});
      }
    }
    if (root && kept_.field) slots.push_back({kept_.field});
    // Equal objects have equal bytes, so fields are written in the schema's order.
    if (!std::ranges::is_sorted(slots, {}, &Slot::field))
      std::sort(slots.begin(), slots.end(),
                [](const Slot& a, const Slot& b) { return a.field < b.field; });
    steps_.emplace_back();
    for (Slot& slot : slots) {
      steps_.back().name = slot.field->name;
      if (slot.field == kept_.field) {
        copy_kept(&slot);
      } else if (!field(*slot.field, *slot.value, &slot)) {
        return false;
      }
    }
    steps_.pop_back();
    if (keep_empty || std::ranges::any_of(slots, &Slot::present))
      *out = write_table(slots, builder_.StartTable());
    return true;
  }

  void copy_kept(Slot* slot) {
    const auto* part = read_pointer<flatbuffers::Table>(*root_of(kept_.object), *slot->field);
    slot->present = part != nullptr;
    if (part) slot->offset = FieldCopier(builder_).table(*slot->field->type, *part, {});
  }

  // The body has everything but the metadata. Typed fields repeat what fits them.
  bool custom_table(const TypeInfo& type, const json::object& object, uoffset_t* out) {
    for (const auto& member : object) type_meta(member.key(), member.value());
    if (failed_) return false;
    Few<Slot> slots;
    for (const FieldInfo& f : type.fields) {
      const json::value* v = object.if_contains(f.name);
      if (f.id > 0) problems_ = nullptr;
      if (v == nullptr || v->is_null()) continue;
      steps_.assign(1, Step{f.name});
      Slot slot{&f};
      bool fits = field(f, *v, &slot);
      if (!fits && f.id == 0) return false;
      if (fits) slots.push_back(slot);
      failed_ = false;
      error_ = {};
    }
    auto bytes = encode_body(object);
    if (!bytes) return error_ = bytes.error(), false;
    builder_.ForceVectorAlignment(bytes->size(), 1, sizeof(double));
    auto body = builder_.CreateVector(bytes->data(), bytes->size());
    auto version = builder_.CreateString(kind_->api_version());
    auto kind = builder_.CreateString(kind_->kind);
    uoffset_t start = builder_.StartTable();
    builder_.AddOffset(type.written_version, version);
    builder_.AddOffset(type.written_kind, kind);
    builder_.AddOffset(type.body, body);
    *out = write_table(slots, start);
    return true;
  }

  uoffset_t write_table(const Few<Slot>& slots, uoffset_t start) {
    for (const Slot& s : slots) {
      if (!s.present) continue;
      const FieldInfo& f = *s.field;
      if (s.offset) {
        builder_.AddOffset(f.voffset, flatbuffers::Offset<void>(s.offset));
        continue;
      }
      switch (f.kind) {
        case ValueKind::kBool:
          builder_.AddElement<uint8_t>(f.voffset, s.number != 0);
          break;
        case ValueKind::kInt32:
          builder_.AddElement<int32_t>(f.voffset, static_cast<int32_t>(s.number));
          break;
        case ValueKind::kDouble:
          builder_.AddElement<double>(f.voffset, s.real);
          break;
        case ValueKind::kDecimal:
          builder_.AddElement<uint64_t>(f.voffset, static_cast<uint64_t>(s.number));
          break;
        default:
          builder_.AddElement<int64_t>(f.voffset, s.number);
          break;
      }
    }
    return builder_.EndTable(start);
  }

  bool field(const FieldInfo& f, const json::value& v, Slot* slot) {
    if (f.is_map) return map(f, v, slot);
    if (f.is_list) return list(f, v, slot);
    switch (f.kind) {
      case ValueKind::kBool:
        if (!v.is_bool()) return wrong(v, "a boolean");
        return number(f, v.get_bool(), slot);
      case ValueKind::kInt32:
      case ValueKind::kInt64: {
        int64_t n = 0;
        return integer(v, f.kind == ValueKind::kInt32, &n) && number(f, n, slot);
      }
      case ValueKind::kDouble:
        return real(f, v, slot);
      case ValueKind::kDecimal:
        return decimal(v, slot);
      case ValueKind::kTime:
      case ValueKind::kMicroTime:
        return time(f, v, slot);
      case ValueKind::kTable:
        return child(f, v, slot);
      case ValueKind::kIntOrString:
        return int_or_string(v, slot);
      default:
        return text(f, v, slot);
    }
  }

  bool number(const FieldInfo& f, int64_t n, Slot* slot) {
    slot->number = n;
    slot->present = n != 0 || f.keep_zero;
    return true;
  }

  // Integers may come as floats without a fraction, as any JSON library may write them.
  bool integer(const json::value& v, bool narrow, int64_t* out) {
    if (v.is_int64()) {
      *out = v.get_int64();
    } else if (v.is_uint64() && v.get_uint64() <= static_cast<uint64_t>(INT64_MAX)) {
      *out = static_cast<int64_t>(v.get_uint64());
    } else if (v.is_uint64()) {
      return wrong(v, "a number that fits");
    } else if (v.is_double() && std::nearbyint(v.get_double()) == v.get_double() &&
               std::fabs(v.get_double()) < 9e18) {
      *out = static_cast<int64_t>(v.get_double());
    } else {
      return wrong(v, "an integer");
    }
    if (narrow && (*out > INT32_MAX || *out < INT32_MIN)) return wrong(v, "an integer of 32 bits");
    return true;
  }

  bool real(const FieldInfo& f, const json::value& v, Slot* slot) {
    if (!v.is_number()) return wrong(v, "a number");
    slot->real = v.to_number<double>();
    if (!std::isfinite(slot->real)) return wrong(v, "a number that fits");
    slot->present = slot->real != 0 || f.keep_zero;
    return true;
  }

  bool decimal(const json::value& v, Slot* slot) {
    if (!v.is_string()) return wrong(v, "a string of digits");
    std::string_view s = v.get_string();
    uint64_t n = 0;
    auto [end, code] = std::from_chars(s.data(), s.data() + s.size(), n);
    if (!s.empty() && (code != std::errc() || end != s.data() + s.size()))
      return wrong(v, "a string of digits");
    slot->number = static_cast<int64_t>(n);
    slot->present = n != 0;
    return true;
  }

  bool time(const FieldInfo& f, const json::value& v, Slot* slot) {
    if (!v.is_string()) return wrong(v, "a time");
    std::string_view s = v.get_string();
    auto t = f.kind == ValueKind::kTime ? parse_time(s) : parse_micro_time(s);
    if (!t) return wrong(v, "a time such as 2006-01-02T15:04:05Z");
    slot->number = *t;
    slot->present = true;
    return true;
  }

  bool text(const FieldInfo& f, const json::value& v, Slot* slot) {
    // What reads as absent leaves no bytes behind: equal objects are equal buffers.
    bool empty = v.is_string() && v.get_string().empty();
    if (empty && !f.keep_zero && f.kind != ValueKind::kQuantity) return true;
    slot->present = true;
    return scalar_text(f.kind, v, &slot->offset);
  }

  // Writes what a string, quantity, raw JSON, bytes or field set holds.
  bool scalar_text(ValueKind kind, const json::value& v, uoffset_t* out) {
    switch (kind) {
      case ValueKind::kString:
        if (!v.is_string()) return wrong(v, "a string");
        *out = string(v.get_string());
        return true;
      case ValueKind::kQuantity:
        return quantity(v, out);
      case ValueKind::kRawJson:
        *out = string(json::serialize(v));
        return true;
      case ValueKind::kBytes:
        return bytes(v, out);
      case ValueKind::kFieldSet:
        return field_set(v, out);
      default:
        return wrong(v, "another type");
    }
  }

  // A user's text stays as it is, for verify() to refuse. So does the object's name, which must
  // equal its key in the store.
  uoffset_t string(std::string_view text) {
    if (problems_ || valid_utf8(text) || path() == "metadata.name")
      return builder_.CreateString(text.data(), text.size()).o;
    return builder_.CreateString(repaired_utf8(text)).o;
  }

  bool quantity(const json::value& v, uoffset_t* out) {
    std::optional<Quantity> q;
    if (v.is_string()) q = Quantity::parse({v.get_string().data(), v.get_string().size()});
    if (v.is_number()) q = Quantity::parse(plain_number(v));
    if (!q) return wrong(v, "a quantity such as 500m, 1Gi or 2");
    *out = builder_.CreateString(q->str()).o;
    return true;
  }

  // A number as a person would write it, without the exponent that would decide a quantity's
  // family.
  static std::string plain_number(const json::value& v) {
    if (!v.is_double()) return json::serialize(v);
    char text[400];
    double d = v.get_double();
    return {text, std::to_chars(text, text + sizeof text, d, std::chars_format::fixed).ptr};
  }

  bool bytes(const json::value& v, uoffset_t* out) {
    if (!v.is_string()) return wrong(v, "a base64 string");
    auto raw = from_base64({v.get_string().data(), v.get_string().size()});
    if (!raw) return wrong(v, "a base64 string");
    *out = builder_.CreateVector(*raw).o;
    return true;
  }

  bool field_set(const json::value& v, uoffset_t* out) {
    if (auto compact = patch::FieldSet::compact_in(v)) {
      *out = builder_.CreateVector(compact->data(), compact->size()).o;
      return true;
    }
    auto set = patch::FieldSet::from_fields_v1(v);
    if (!set) {
      error_ = Error(Code::kBadRequest, path() + ": " + set.error().message);
      return false;
    }
    Buffer compact;
    set->to_compact(&compact);
    *out = builder_.CreateVector(compact).o;
    return true;
  }

  bool child(const FieldInfo& f, const json::value& v, Slot* slot) {
    if (!v.is_object()) return wrong(v, "an object");
    // A struct that is always shown is the same absent and empty: one form is stored.
    if (!table(*f.type, v.get_object(), &slot->offset, !f.always)) return false;
    slot->present = slot->offset != 0;
    return true;
  }

  bool int_or_string(const json::value& v, Slot* slot) {
    uoffset_t text = 0;
    int64_t n = 0;
    if (v.is_string()) {
      text = string(v.get_string());
    } else if (!v.is_number() || !integer(v, true, &n)) {
      return failed_ || !error_.message.empty() ? false : wrong(v, "an integer or a string");
    }
    uoffset_t start = builder_.StartTable();
    if (text) {
      builder_.AddOffset(6, flatbuffers::Offset<void>(text));
    } else {
      builder_.AddElement<int32_t>(4, static_cast<int32_t>(n));
    }
    slot->offset = builder_.EndTable(start);
    slot->present = true;
    return true;
  }

  bool list(const FieldInfo& f, const json::value& v, Slot* slot) {
    if (!v.is_array()) return wrong(v, "a list");
    const json::array& items = v.get_array();
    slot->present = !items.empty() || f.keep_zero;
    if (!slot->present) return true;
    if (f.kind == ValueKind::kInt32 || f.kind == ValueKind::kInt64)
      return number_list(f, items, slot);
    if (f.kind == ValueKind::kBool) return bool_list(items, slot);
    Few<flatbuffers::Offset<void>> offsets;
    offsets.reserve(items.size());
    for (size_t i = 0; i < items.size(); ++i) {
      steps_.push_back({{}, i});
      uoffset_t o = 0;
      if (f.kind == ValueKind::kTable) {
        if (!items[i].is_object()) return wrong(items[i], "an object");
        if (!table(*f.type, items[i].get_object(), &o)) return false;
      } else if (!scalar_text(f.kind, items[i], &o)) {
        return false;
      }
      offsets.push_back(flatbuffers::Offset<void>(o));
      steps_.pop_back();
    }
    slot->offset = builder_.CreateVector(offsets.data(), offsets.size()).o;
    return true;
  }

  bool number_list(const FieldInfo& f, const json::array& items, Slot* slot) {
    std::vector<int64_t> numbers(items.size());
    for (size_t i = 0; i < items.size(); ++i) {
      steps_.push_back({{}, i});
      if (!integer(items[i], f.kind == ValueKind::kInt32, &numbers[i])) return false;
      steps_.pop_back();
    }
    if (f.kind == ValueKind::kInt64) {
      slot->offset = builder_.CreateVector(numbers).o;
    } else {
      slot->offset = builder_.CreateVector(std::vector<int32_t>(numbers.begin(), numbers.end())).o;
    }
    return true;
  }

  bool bool_list(const json::array& items, Slot* slot) {
    std::vector<uint8_t> bools;
    for (const json::value& item : items) {
      steps_.push_back({{}, bools.size()});
      if (!item.is_bool()) return wrong(item, "a boolean");
      bools.push_back(item.get_bool());
      steps_.pop_back();
    }
    slot->offset = builder_.CreateVector(bools).o;
    return true;
  }

  bool map(const FieldInfo& f, const json::value& v, Slot* slot) {
    if (!v.is_object()) return wrong(v, "a map");
    const json::object& object = v.get_object();
    Few<const json::key_value_pair*> sorted;
    sorted.reserve(object.size());
    for (const auto& member : object) {
      // `limits: {cpu: null}` sets no limit.
      bool absent = f.kind == ValueKind::kQuantity && member.value().is_null();
      if (!absent) sorted.push_back(&member);
    }
    slot->present = !sorted.empty() || f.keep_zero;
    if (!slot->present) return true;
    std::sort(sorted.begin(), sorted.end(), [](auto* a, auto* b) { return a->key() < b->key(); });
    Few<flatbuffers::Offset<void>> offsets;
    offsets.reserve(sorted.size());
    for (const auto* member : sorted) {
      steps_.push_back({{member->key().data(), member->key().size()}, 0, true});
      Slot value;
      if (!map_value(entry_value(f), member->value(), &value)) return false;
      uoffset_t key = builder_.CreateString(member->key().data(), member->key().size()).o;
      uoffset_t start = builder_.StartTable();
      builder_.AddOffset(kEntryKey, flatbuffers::Offset<void>(key));
      if (value.offset) {
        builder_.AddOffset(kEntryValue, flatbuffers::Offset<void>(value.offset));
      } else {
        builder_.AddElement<int64_t>(kEntryValue, value.number);
      }
      offsets.push_back(flatbuffers::Offset<void>(builder_.EndTable(start)));
      steps_.pop_back();
    }
    slot->offset = builder_.CreateVector(offsets.data(), offsets.size()).o;
    return true;
  }

  // null reads as the empty value, as Kubernetes decodes it. Every entry has a value.
  bool map_value(const FieldInfo& f, const json::value& v, Slot* slot) {
    static const json::value kEmpty("");
    static const json::object kNoFields;
    if (f.is_list) {
      if (!v.is_null() && !list(f, v, slot)) return false;
      if (!slot->offset)
        slot->offset = builder_.CreateVector(std::vector<flatbuffers::Offset<void>>()).o;
      return true;
    }
    if (f.kind == ValueKind::kTable) {
      if (!v.is_null() && !v.is_object()) return wrong(v, "an object");
      return table(*f.type, v.is_null() ? kNoFields : v.get_object(), &slot->offset, true);
    }
    if (f.kind == ValueKind::kTime) return time(f, v, slot);
    return scalar_text(f.kind, v.is_null() ? kEmpty : v, &slot->offset);
  }

  // Whether a member names the kind of its object. The kind of an object inside another one is
  // known, whatever it says.
  bool is_type_meta(const TypeInfo& type, bool root, const json::key_value_pair& member) {
    if (root) return kind_ && type_meta(member.key(), member.value());
    return !type.api_version.empty() && (member.key() == "apiVersion" || member.key() == "kind");
  }

  bool type_meta(json::string_view key, const json::value& v) {
    if (key != "apiVersion" && key != "kind") return false;
    std::string expected = key == "kind" ? kind_->kind : kind_->api_version();
    bool same =
        v.is_null() ||
        (v.is_string() && (v.get_string().empty() || std::string_view(v.get_string()) == expected));
    if (!same) {
      error_ = Error(Code::kBadRequest,
                     std::string(key) + ": expected \"" + expected + "\", got " + shown(v));
      failed_ = true;
    }
    return true;
  }

  void unknown(const TypeInfo& type, std::string_view key) {
    if (!problems_ || ++unknown_fields_ > kMaxProblems) return;
    std::string where(start_of(path()));
    problems_->push_back(unknown_field(where + (where.empty() ? "" : ".") + std::string(key),
                                       std::string(type.nearest(key))));
  }

  bool wrong(const json::value& got, const char* expected) {
    error_ = Error(Code::kBadRequest, path() + ": expected " + expected + ", got " + shown(got));
    failed_ = true;
    return false;
  }

  // Messages end up in logs, the audit and comments on pull requests.
  std::string shown(const json::value& v) const {
    if (v.is_object()) return "an object";
    if (v.is_array()) return "a list";
    if (kind_ != nullptr && kind_->confidential && !steps_.empty() &&
        steps_.front().name != "metadata")
      return v.is_string() ? "another string" : v.is_bool() ? "a boolean" : "a number";
    constexpr size_t kMaxShown = 64;
    return clipped_to_bytes(json::serialize(v), kMaxShown);
  }

  std::string path() const {
    std::string out;
    for (const Step& s : steps_) {
      if (s.map_key) {
        out += "[" + std::string(s.name) + "]";
      } else if (s.name.empty()) {
        out += "[" + std::to_string(s.index) + "]";
      } else {
        out += (out.empty() ? "" : ".") + std::string(s.name);
      }
    }
    return out;
  }

  static thread_local flatbuffers::FlatBufferBuilder reused_builder_;
  flatbuffers::FlatBufferBuilder& builder_ = reused_builder_;
  const schema::KindInfo* kind_ = nullptr;
  std::vector<Problem>* problems_;
  KeptPart kept_;
  Few<Step> steps_;
  Error error_;
  size_t unknown_fields_ = 0;
  bool failed_ = false;
};

thread_local flatbuffers::FlatBufferBuilder Encoder::reused_builder_{4096};

}  // namespace

Result<Buffer> from_value(const schema::KindInfo& kind, const json::value& value,
                          std::vector<Problem>* problems) {
  return Encoder(problems).encode(kind.layout(), value, &kind);
}

Result<Buffer> from_value(const TypeInfo& type, const json::value& value,
                          std::vector<Problem>* problems) {
  return Encoder(problems).encode(type, value, nullptr);
}

Result<Buffer> from_value_around(const schema::KindInfo& kind, const KeptPart& kept,
                                 const json::value& value) {
  return Encoder(nullptr, kept).encode(kind.layout(), value, &kind);
}

Result<Buffer> from_json(const schema::KindInfo& kind, std::string_view text,
                         std::vector<Problem>* problems) {
  constexpr size_t kScratch = 16 * 1024;
  static thread_local std::array<unsigned char, kScratch> scratch;
  json::monotonic_resource memory(scratch.data(), scratch.size());
  auto value = parse_json(text, problems, &memory);
  if (!value) return value.error();
  return from_value(kind, *value, problems);
}

}  // namespace kubus::codec
