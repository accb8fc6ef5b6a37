// The stage that turns a draft into a change of the batch, with what its event says.
#include <algorithm>
#include <cstring>

#include "schemas/lib/base/check.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/concealed.h"
#include "services/common/kinds/admission/values.h"
#include "services/store/kinds/indexed.h"
#include "services/store/operation/open_kinds.h"
#include "services/store/write/new_kinds.h"
#include "services/store/write/stages.h"

namespace kubus::store {
namespace {

using kinds::object_in;
using kinds::text_in;

constexpr size_t kMaxPaths = 65;  // one more than an event lists

std::vector<std::string> changed_paths(const Draft& draft) {
  std::optional<patch::Difference> fresh;
  if (!draft.made) fresh = patch::difference(*draft.kind->type, draft.old, draft.now);
  const auto& [changed, removed] = draft.made ? *draft.made : *fresh;
  std::vector<std::string> out =
      removed.empty() ? changed.paths(kMaxPaths) : changed.united(removed).paths(kMaxPaths);
  for (const std::string& path : draft.also_changed) {
    if (std::find(out.begin(), out.end(), path) == out.end()) out.insert(out.begin(), path);
  }
  return out;
}

// Writes the old labels and selectable fields that changed. Returns false if there are none.
bool before_of(const Draft& draft, const schema::KindInfo& stored, ByteView bytes,
               BeforeChange* out) {
  const json::object& old = object_in(draft.old.get_object(), "metadata");
  const json::object& now = object_in(draft.now.get_object(), "metadata");
  if (object_in(old, "labels") != object_in(now, "labels")) {
    out->labels_changed = true;
    for (const auto& [key, v] : object_in(old, "labels"))
      out->labels.push_back({std::string(key), std::string(kinds::text_of(v))});
  }
  Object was = draft.before.object(*draft.kind);
  Object is = Object::trusted(*draft.kind, Payload(bytes, nullptr));
  auto compare = [&](const std::string& path) {
    if (draft.kept_spec != nullptr && path.starts_with("spec.")) return;
    auto a = was.field(path), b = is.field(path);
    if (a.value_or("") != b.value_or("")) out->fields.push_back({path, a.value_or("")});
  };
  std::ranges::for_each(stored.selectable, compare);
  // The versions of a custom kind can differ in them.
  for (const std::string& path : draft.kind->selectable) {
    if (std::ranges::count(stored.selectable, path) == 0) compare(path);
  }
  return out->labels_changed || !out->fields.empty();
}

Result<Buffer> metadata_alone(const Draft& draft, Revision revision) {
  json::value v(json::object{}, draft.now.storage());
  const json::object& object = draft.now.get_object();
  json::object& meta =
      v.get_object().emplace("metadata", object_in(object, "metadata")).first->value().get_object();
  if (meta.contains("annotations")) meta["annotations"] = harmless_annotations(object);
  Result<Buffer> out = codec::from_value(*draft.kind, v, nullptr);
  if (out) set_revision(*draft.kind, revision, &*out);
  return out;
}

}  // namespace

Step emit(Scope& s, Draft* written) {
  const Draft& draft = *written;
  ChangeType type = draft.type;
  ByteView bytes = draft.bytes;
  const schema::KindInfo& kind = *draft.kind;
  const json::object& value = draft.now.get_object();
  std::string_view node = kinds::node_of(kind, draft.name, value);
  // An object has the revision of its event, and one uid for its whole life.
  Object encoded = Object::trusted(kind, Payload(bytes, nullptr));
  KUBUS_CHECK(encoded.revision() == s.tx->next_revision());
  KUBUS_CHECK(!draft.before || encoded.uid() == draft.before.object(kind).uid());
  Change c;
  c.type = type;
  c.kind = kind.custom ? &registry_of(s, kind).storage_version(kind) : &kind;
  c.ns = draft.ns;
  c.name = draft.name;
  c.uid = text_in(object_in(value, "metadata"), "uid");
  c.object = bytes;
  Result<Buffer> metadata = Buffer();
  if (kind.confidential) {
    metadata = metadata_alone(draft, s.tx->next_revision());
    if (!metadata) return metadata.error();
    c.metadata = *metadata;
  }
  std::vector<std::string> changed, owners;
  BeforeChange before;
  if (type == ChangeType::kModified) {
    changed = changed_paths(draft);
    c.changed = changed;
    if (before_of(draft, *c.kind, bytes, &before)) c.before = &before;
  }
  std::vector<ObjectKey> references;
  c.keeps_index = type == ChangeType::kModified && draft.kept_spec != nullptr;
  if (type != ChangeType::kDeleted && !c.keeps_index) {
    owners = kinds::owners_of(value);
    c.owners = owners;
    if (!node.empty()) references = kinds::references(kind, value);
    c.references = references;
  }
  c.subresource = s.subresource;
  c.manager = draft.manager;
  c.mutations = draft.mutations;
  c.node = node;
  c.referable = kinds::is_referable(kind);
  c.selects_authorities = c.referable && members_select_authorities(s.env);
  c.aged = kinds::is_aged(kind);
  s.env.lookups.on_write(kind);
  s.env.roles.on_write(kind, s.tx->next_revision());
  written->revision = s.tx->add(c, s.origin);
  return {};
}

}  // namespace kubus::store
