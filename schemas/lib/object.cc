#include "schemas/lib/object.h"

#include <algorithm>

#include <flatbuffers/flatbuffers.h>

#include "schemas/lib/base/field_path.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/builtin_view.h"
#include "schemas/lib/codec/body.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/repair.h"
#include "schemas/meta/v1/meta_generated.h"

namespace kubus {
namespace {

using schema::FieldInfo;
using schema::ValueKind;

// Every stored kind has its metadata as the first field.
constexpr uint16_t kMetadata = 4;

using Entries = flatbuffers::Vector<flatbuffers::Offset<meta::v1::StringEntry>>;

std::optional<std::string_view> lookup(const Entries* entries, std::string_view key) {
  size_t low = 0, high = entries ? entries->size() : 0;
  while (low < high) {
    size_t middle = (low + high) / 2;
    const auto* e = entries->Get(static_cast<flatbuffers::uoffset_t>(middle));
    int order = text_of(e->key()).compare(key);
    if (order == 0) return text_of(e->value());
    if (order < 0) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return std::nullopt;
}

std::optional<std::string> scalar_text(const flatbuffers::Table& t, const FieldInfo& f) {
  bool present = t.CheckField(f.voffset);
  switch (f.kind) {
    case ValueKind::kString:
      if (!present) return std::nullopt;
      return std::string(text_of(t.GetPointer<const flatbuffers::String*>(f.voffset)));
    case ValueKind::kBool:
      return t.GetField<uint8_t>(f.voffset, 0) ? "true" : "false";
    case ValueKind::kInt32:
      return std::to_string(t.GetField<int32_t>(f.voffset, 0));
    case ValueKind::kInt64:
      return std::to_string(t.GetField<int64_t>(f.voffset, 0));
    case ValueKind::kDecimal:
      return std::to_string(t.GetField<uint64_t>(f.voffset, 0));
    default:
      return std::nullopt;
  }
}

}  // namespace

std::string ObjectKey::str() const {
  std::string out = kind ? kind->qualified_resource() : "?";
  if (!ns.empty()) out += "/" + ns;
  return out + "/" + name;
}

std::strong_ordering operator<=>(const ObjectKey& a, const ObjectKey& b) {
  uint16_t ka = a.kind ? a.kind->number : 0, kb = b.kind ? b.kind->number : 0;
  if (auto c = ka <=> kb; c != 0) return c;
  if (auto c = a.ns <=> b.ns; c != 0) return c;
  return a.name <=> b.name;
}

std::optional<Object> Object::from(const schema::KindInfo& kind, Payload bytes) {
  if (kind.number < schema::kFirstCustomNumber) {
    // The cluster may have an older definition of the kind.
    if (const schema::KindInfo& actual = kind_for_bytes(kind, bytes.view()); actual != kind) {
      Object view = builtin_view(from(actual, std::move(bytes)).value_or(Object()));
      return view ? std::optional(view) : std::nullopt;
    }
  }
  if (!codec::verify(kind, bytes.view())) {
    std::optional<Buffer> copy = codec::repaired(kind, bytes.view());
    if (!copy) return std::nullopt;
    bytes = Payload(*std::move(copy));
  }
  Object o = trusted(kind, std::move(bytes));
  const auto* root = static_cast<const flatbuffers::Table*>(o.root());
  if (!root->CheckField(kMetadata)) return std::nullopt;
  return o;
}

Object Object::trusted(const schema::KindInfo& kind, Payload bytes) {
  Object o;
  o.kind_ = &kind;
  o.bytes_ = std::move(bytes);
  return o;
}

const void* Object::root() const {
  return flatbuffers::GetRoot<flatbuffers::Table>(bytes_.data());
}

const meta::v1::ObjectMeta& Object::meta() const {
  return *static_cast<const flatbuffers::Table*>(root())->GetPointer<const meta::v1::ObjectMeta*>(
      kMetadata);
}

std::string Object::api_version() const {
  uint16_t field = kind_->layout().written_version;
  const auto* table = static_cast<const flatbuffers::Table*>(root());
  const auto* written = field ? table->GetPointer<const flatbuffers::String*>(field) : nullptr;
  return written != nullptr ? written->str() : kind_->api_version();
}

ObjectKey Object::key() const {
  return {kind_, std::string(ns()), std::string(name())};
}
std::string_view Object::name() const {
  return text_of(meta().name());
}
std::string_view Object::ns() const {
  return text_of(meta().namespace_());
}
std::string_view Object::uid() const {
  return text_of(meta().uid());
}
Revision Object::revision() const {
  return Revision(meta().resource_version().value_or(0));
}
int64_t Object::generation() const {
  return meta().generation().value_or(0);
}
bool Object::terminating() const {
  return meta().deletion_timestamp().has_value();
}

std::optional<std::string_view> Object::label(std::string_view key) const {
  return lookup(meta().labels(), key);
}
std::optional<std::string_view> Object::annotation(std::string_view key) const {
  return lookup(meta().annotations(), key);
}

bool Object::has_labels_of(const Object& other) const {
  const Entries *a = meta().labels(), *b = other.meta().labels();
  size_t size = a ? a->size() : 0;
  if (size != (b ? b->size() : 0)) return false;
  return size == 0 ||
         std::equal(a->begin(), a->end(), b->begin(), [](const auto* x, const auto* y) {
           return text_of(x->key()) == text_of(y->key()) &&
                  text_of(x->value()) == text_of(y->value());
         });
}

std::optional<std::string> Object::field(std::string_view path) const {
  const auto* table = static_cast<const flatbuffers::Table*>(root());
  const schema::TypeInfo* type = &kind_->layout();
  if (auto body = codec::BodyValue::of(*type, *table); body && !path.starts_with("metadata.")) {
    auto found = body->at(path);
    return found ? found->text() : std::nullopt;
  }
  // Selectors have their own name for the successful Pods of a Job. A Job without a status has
  // none.
  if (path == "status.successful") return field("status.succeeded").value_or("0");
  // An Event's source is its component, which events.k8s.io has in another field.
  if (path == "source" && kind_->builtin_name() == "Event") {
    auto component = field("source.component");
    return component && !component->empty() ? component : field("reportingComponent");
  }
  while (true) {
    const FieldInfo* f = type->find(field_path::take_name(&path));
    if (!f || f->is_list || f->is_map) return std::nullopt;
    if (path.empty()) return scalar_text(*table, *f);
    if (f->kind != ValueKind::kTable || !field_path::take_dot(&path)) return std::nullopt;
    table = table->GetPointer<const flatbuffers::Table*>(f->voffset);
    if (!table) return std::nullopt;
    type = f->type;
  }
}

}  // namespace kubus
