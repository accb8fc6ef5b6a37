// FlatBuffer → JSON text, without a tree between.
#include <bit>
#include <charconv>
#include <span>

#include "schemas/lib/base/json_appender.h"
#include "schemas/lib/codec/body.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/reader.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/codec/vtable.h"
#include "schemas/lib/patch/fieldset.h"
#include "schemas/lib/schema/custom_info.h"

namespace kubus::codec {
namespace {

using flatbuffers::Table;
using schema::FieldInfo;
using schema::TypeInfo;
using schema::ValueKind;

// Returns whether the text is long and needs no escape. Tests 16 characters at once.
bool is_long_and_plain(std::string_view text) {
  using Block [[gnu::vector_size(16)]] = uint8_t;
  if (text.size() < 4 * sizeof(Block)) return false;
  auto escapes_at = [text](size_t offset) {
    Block block;
    std::memcpy(&block, text.data() + offset, sizeof block);
    return (block < ' ') | (block == '"') | (block == '\\');
  };
  auto escapes = escapes_at(text.size() - sizeof(Block));
  for (size_t i = 0; i + sizeof(Block) < text.size(); i += sizeof(Block)) escapes |= escapes_at(i);
  auto words = std::bit_cast<std::array<uint64_t, 2>>(escapes);
  return (words[0] | words[1]) == 0;
}

class Writer {
 public:
  Writer(const JsonOptions& options, std::string* out) : options_(options), out_(out) {}

  void object(const schema::KindInfo& kind, const Table* t) {
    out_ += '{';
    if (auto body = BodyValue::of(kind.layout(), *t)) {
      custom_fields(kind, *t, *body);
    } else {
      if (options_.type_meta) type_meta(kind.kind, kind.api_version());
      fields(kind.layout(), t, !options_.type_meta);
    }
    out_ += '}';
  }

  void table(const TypeInfo& type, const Table* t) {
    out_ += '{';
    fields(type, t, true);
    out_ += '}';
  }

 private:
  void custom_fields(const schema::KindInfo& kind, const Table& t, const BodyValue& body) {
    const TypeInfo& layout = kind.layout();
    auto written = [&](uint16_t field, std::string_view otherwise) {
      const auto* text = t.GetPointer<const flatbuffers::String*>(field);
      return text != nullptr ? text->string_view() : otherwise;
    };
    if (options_.type_meta) {
      // Without a webhook, versions differ only in their names.
      bool differs = kind.custom && kind.custom->conversion;
      std::string version = kind.api_version();
      type_meta(written(layout.written_kind, kind.kind),
                differs ? written(layout.written_version, version) : std::string_view(version));
      out_ += ',';
    }
    out_ += "\"metadata\":";
    table(*layout.fields.front().type, read_pointer<Table>(t, layout.fields.front()));
    body.append_members(&out_, false);
  }

  void type_meta(std::string_view kind, std::string_view api_version) {
    out_ += "\"kind\":";
    string(kind);
    out_ += ",\"apiVersion\":";
    string(api_version);
  }

  // An object inside another one, such as a claim in a StatefulSet, shows its kind.
  void item(const TypeInfo& type, const Table* t) {
    bool kind = !type.api_version.empty();
    out_ += '{';
    if (kind) type_meta(type.name, type.api_version);
    fields(type, t, !kind);
    out_ += '}';
  }

  void fields(const TypeInfo& type, const Table* t, bool first) {
    const VTable vtable(t);
    std::span places(type.places);
    for (size_t i = 0; i < places.size(); ++i) {
      bool present = vtable.has(places[i].voffset);
      if (!present && !places[i].always) continue;
      const FieldInfo& f = type.fields[i];
      if (f.kind == ValueKind::kTable && f.is_list && !options_.managed_fields &&
          f.name == "managedFields")
        continue;
      if (!first) out_ += ',';
      first = false;
      out_.append_quoted(f.name);
      out_ += ':';
      if (present) {
        value(f, *t);
      } else {
        empty(f);
      }
    }
  }

  // What an absent field that is always shown looks like.
  void empty(const FieldInfo& f) {
    if (f.is_list || f.is_map) {
      out_ += "null";
      return;
    }
    switch (f.kind) {
      case ValueKind::kBool:
        out_ += "false";
        return;
      case ValueKind::kInt32:
      case ValueKind::kInt64:
      case ValueKind::kDouble:
        out_ += '0';
        return;
      case ValueKind::kTime:
      case ValueKind::kMicroTime:
        out_ += "null";
        return;
      case ValueKind::kTable:
        table(*f.type, nullptr);
        return;
      default:
        out_ += "\"\"";
    }
  }

  void value(const FieldInfo& f, const Table& t) {
    if (f.is_map) return map(f, t);
    if (f.is_list) return list(f, t);
    switch (f.kind) {
      case ValueKind::kTable:
        return table(*f.type, read_pointer<Table>(t, f));
      case ValueKind::kIntOrString:
        return int_or_string(*read_pointer<Table>(t, f));
      case ValueKind::kDouble: {
        char text[32];
        out_ += std::string_view(
            text, std::to_chars(text, text + sizeof text, t.GetField<double>(f.voffset, 0)).ptr);
        return;
      }
      case ValueKind::kBytes:
      case ValueKind::kFieldSet:
        return bytes(f.kind, read_pointer<flatbuffers::Vector<uint8_t>>(t, f));
      case ValueKind::kString:
      case ValueKind::kQuantity:
      case ValueKind::kRawJson:
        return scalar(f.kind, read_pointer<flatbuffers::String>(t, f));
      default:
        return number(f, t);
    }
  }

  void number(const FieldInfo& f, const Table& t) {
    bool present = false;
    int64_t n = read_number(t, f, &present);
    switch (f.kind) {
      case ValueKind::kBool:
        out_ += n ? "true" : "false";
        return;
      case ValueKind::kTime: {
        TimeBuffer buffer;
        return out_.append_quoted(write_time(n, &buffer));
      }
      case ValueKind::kMicroTime:
        string(format_micro_time(n));
        return;
      case ValueKind::kDecimal:
        out_ += '"';
        digits(static_cast<uint64_t>(n));
        out_ += '"';
        return;
      default:
        digits(n);
    }
  }

  template <class T>
  void digits(T n) {
    char text[24];
    out_ += std::string_view(text, std::to_chars(text, text + sizeof text, n).ptr);
  }

  void scalar(ValueKind kind, const flatbuffers::String* s) {
    if (kind == ValueKind::kRawJson) {
      out_ += text_of(s);
    } else {
      string(text_of(s));
    }
  }

  void bytes(ValueKind kind, const flatbuffers::Vector<uint8_t>* v) {
    ByteView raw = v ? ByteView(v->data(), v->size()) : ByteView();
    if (kind == ValueKind::kBytes) return string(base64(raw));
    // verify leaves what a field set holds to its readers: it is read seldom.
    std::string& text = out_.flush();
    size_t begin = text.size();
    bool sound = patch::FieldSet::compact_to_json(raw, &text);
    if (sound && valid_utf8(std::string_view(text).substr(begin))) return;
    text.resize(begin);
    out_ += "{}";
  }

  void int_or_string(const Table& t) {
    const auto* text = t.GetPointer<const flatbuffers::String*>(6);
    if (text) return string(text_of(text));
    digits(t.GetField<int32_t>(4, 0));
  }

  template <class List, class Each>
  void items(const List& list, Each&& each) {
    out_ += '[';
    bool first = true;
    for (auto item : list) {
      if (!first) out_ += ',';
      first = false;
      each(item);
    }
    out_ += ']';
  }

  void list(const FieldInfo& f, const Table& t) {
    switch (f.kind) {
      case ValueKind::kTable:
        return items(*read_pointer<Tables>(t, f), [&](const Table* t) { item(*f.type, t); });
      case ValueKind::kBool:
        return items(*read_pointer<flatbuffers::Vector<uint8_t>>(t, f),
                     [&](uint8_t b) { out_ += b ? "true" : "false"; });
      case ValueKind::kInt32:
        return items(*read_pointer<flatbuffers::Vector<int32_t>>(t, f),
                     [&](int32_t n) { digits(n); });
      case ValueKind::kInt64:
        return items(*read_pointer<flatbuffers::Vector<int64_t>>(t, f),
                     [&](int64_t n) { digits(n); });
      default:
        return items(*read_pointer<Strings>(t, f),
                     [&](const flatbuffers::String* s) { scalar(f.kind, s); });
    }
  }

  void map(const FieldInfo& f, const Table& t) {
    out_ += '{';
    bool first = true;
    for (const Table* e : *read_pointer<Tables>(t, f)) {
      if (!first) out_ += ',';
      first = false;
      string(text_of(e->GetPointer<const flatbuffers::String*>(kEntryKey)));
      out_ += ':';
      value(entry_value(f), *e);
    }
    out_ += '}';
  }

  void string(std::string_view s) {
    if (is_long_and_plain(s)) return out_.append_quoted(s);
    out_ += '"';
    out_.append_escaped(s);
    out_ += '"';
  }

  const JsonOptions& options_;
  JsonAppender out_;
};

}  // namespace

void to_json(const schema::KindInfo& kind, ByteView bytes, const JsonOptions& options,
             std::string* out) {
  constexpr size_t kTypicalGrowth = 2;
  out->reserve(out->size() + bytes.size() * kTypicalGrowth);
  Writer(options, out).object(kind, root_of(bytes));
}

void part_to_json(const schema::KindInfo& kind, ByteView bytes, std::string_view field,
                  std::string* out, const JsonOptions& options) {
  if (auto body = BodyValue::of(kind.layout(), *root_of(bytes)); body && field != "metadata") {
    JsonAppender text(out);
    auto found = body->at(field);
    return found && found->is_object() ? found->to_json(&text) : text += "null";
  }
  const FieldInfo* f = kind.layout().find(field);
  bool is_table = f != nullptr && f->kind == ValueKind::kTable && !f->is_list;
  const Table* part = is_table ? read_pointer<Table>(*root_of(bytes), *f) : nullptr;
  if (part != nullptr || (is_table && f->always)) {
    Writer(options, out).table(*f->type, part);
  } else {
    *out += "null";
  }
}

}  // namespace kubus::codec
