#include "services/store/executor/emit.h"

#include <flatbuffers/flatbuffers.h>

#include <algorithm>
#include <cstring>

#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/base/utf8.h"
#include "schemas/lib/codec/scalars.h"
#include "services/store/admission/pass.h"
#include "services/store/auth/escalation.h"
#include "services/store/auth/node_restriction.h"
#include "services/store/custom/definitions.h"
#include "services/store/custom/kind_table.h"
#include "services/store/executor/admit.h"
#include "services/store/executor/aggregate.h"
#include "services/store/executor/new_kinds.h"
#include "services/store/executor/phases.h"
#include "services/store/kinds/indexed.h"
#include "services/store/kinds/values.h"

namespace kubus::store {
namespace {

using kinds::object_in;
using kinds::text_in;

constexpr size_t kMinValueBytes = 4;  // shorter values occur in any text
constexpr size_t kMaxPaths = 65;      // one more than an event lists

std::vector<std::string> changed_paths(const Draft& draft) {
  std::optional<patch::Difference> fresh;
  if (!draft.made) fresh = patch::difference(*draft.kind->type, draft.old, draft.now);
  const auto& [changed, removed] = draft.made ? *draft.made : *fresh;
  std::vector<std::string> out =
      (removed.empty() ? changed : changed.united(removed)).paths(kMaxPaths);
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

// Returns the confidential values of an object, encoded and plain.
std::vector<std::string> confidential_texts(const json::object& object) {
  std::vector<std::string> out;
  for (std::string_view field : {"data", "stringData"}) {
    for (const auto& [name, v] : object_in(object, field)) {
      std::string_view encoded = kinds::text_of(v);
      if (!encoded.empty()) out.emplace_back(encoded);
      auto plain = codec::from_base64(encoded);
      if (plain && plain->size() >= kMinValueBytes) out.emplace_back(as_text(*plain));
    }
  }
  return out;
}

// Returns the annotations that reveal no confidential value on an event: kubectl's copy of the
// applied object does, and so does any text that repeats a value. Each is searched for each value,
// so those beyond a limit of work are left out unsearched.
json::object harmless_annotations(const json::object& object) {
  constexpr size_t kMaxSearchedBytes = 32 << 20, kBytesOfSearch = 32;
  json::object out(object.storage());
  const json::object& all = object_in(object_in(object, "metadata"), "annotations");
  if (all.empty()) return out;
  std::vector<std::string> values = confidential_texts(object);
  size_t searched = 0;
  for (const auto& annotation : all) {
    if (annotation.key() == "kubectl.kubernetes.io/last-applied-configuration") continue;
    std::string_view text = kinds::text_of(annotation.value());
    size_t work = values.size() * (text.size() + kBytesOfSearch);
    if (searched + work > kMaxSearchedBytes) continue;
    searched += work;
    bool reveals = std::any_of(values.begin(), values.end(), [&](const std::string& v) {
      return v.size() <= text.size() &&
             ::memmem(text.data(), text.size(), v.data(), v.size()) != nullptr;
    });
    if (!reveals) out[annotation.key()] = annotation.value();
  }
  return out;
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

Status check_sizes(const Draft& draft, ByteView bytes, std::string_view node) {
  if (bytes.size() > kMaxObjectBytes) {
    return Error(Code::kTooLarge, draft.kind->kind + " \"" + std::string(draft.name) + "\" has " +
                                      std::to_string(bytes.size()) +
                                      " bytes; the limit is 1572864");
  }
  if (node.size() <= kMaxName && draft.name.size() <= kMaxName && draft.ns.size() <= kMaxNs)
    return {};
  validation::FieldErrors errors;
  errors.too_long(node.size() > kMaxName ? "spec.nodeName" : "metadata.name", kMaxName);
  return errors.error(draft.kind->kind, utf8_prefix(draft.name, kMaxName));
}

// Refuses what readers would refuse. An object that an earlier release stored in that state can
// still be changed, because its deletion may need updates.
Status check_readable(const Draft& draft, ByteView bytes) {
  const schema::KindInfo& kind = *draft.kind;
  if (codec::verify(kind, bytes) ||
      (draft.before && !codec::verify(kind, draft.before.bytes.view())))
    return {};
  std::string name = printable(draft.name);
  if (valid_utf8(draft.name)) {
    return Error(Code::kBadRequest,
                 kind.kind + " \"" + name +
                     "\" can't be stored: it is nested too deeply, or has a key that isn't UTF-8");
  }
  validation::FieldErrors errors;
  errors.invalid("metadata.name", json::value(name), "must be valid UTF-8");
  return errors.error(kind.kind, name);
}

// Users can't grant permissions that they don't hold. Components can.
Status check_grants(const Scope& s, ChangeType type, const Draft& draft, ByteView bytes) {
  if (s.caller.identity == nullptr || type == ChangeType::kDeleted) return {};
  Object now = Object::trusted(*draft.kind, Payload(bytes, nullptr));
  return check_escalation(*s.caller.identity, draft.before, now, s.env.roles, s.view());
}

// Counts only the writer's own changes, and only in the run that makes them.
Status heed_brake(const Scope& s, ChangeType type, const Draft& draft, ByteView bytes) {
  bool asks =
      s.admission != nullptr && (!s.admission->candidates().empty() || s.admission->waits());
  if (s.dry_run || asks || s.aggregates || s.caller.actor == "store") return {};
  Object object = Object::trusted(*draft.kind, Payload(bytes, nullptr));
  Brake::Write write{.object = object,
                     .type = type,
                     .deletes = type == ChangeType::kDeleted || s.op.verb() == wire::Verb::Delete ||
                                s.op.verb() == wire::Verb::DeleteCollection,
                     .actor = s.caller.actor,
                     .user = s.origin.user,
                     .request_id = s.origin.request_id};
  return s.env.brake.admit(write, s.view(), s.env.ports);
}

Status check_node_restriction(const Scope& s, const Draft& draft) {
  std::string_view node = s.caller.identity == nullptr ? s.env.authorizer.node_of(s.caller.actor)
                                                       : node_of_user(*s.caller.identity);
  if (node.empty()) return {};
  return check_node_write({node, *draft.kind, draft.name, draft.old.if_object(),
                           draft.now.get_object(), s.subresource == "status"});
}

Status charge_quotas(const Scope& s, ChangeType type, const Draft& draft, ByteView bytes) {
  if (!draft.kind->namespaced) return {};
  bool deleted = type == ChangeType::kDeleted;
  return s.env.quotas.charge(*s.tx, {.kind = *draft.kind,
                                     .ns = draft.ns,
                                     .name = draft.name,
                                     .before = draft.before.bytes.view(),
                                     .after = deleted ? ByteView() : bytes,
                                     .of_status = s.subresource == "status"});
}

}  // namespace

void set_revision(const schema::KindInfo& kind, Revision revision, Buffer* bytes) {
  const schema::FieldInfo* meta = kind.layout().find("metadata");
  const schema::FieldInfo* field = meta->type->find("resourceVersion");
  auto* root = flatbuffers::GetMutableRoot<flatbuffers::Table>(bytes->data());
  auto* table = root->GetPointer<flatbuffers::Table*>(meta->voffset);
  table->SetField<uint64_t>(field->voffset, revision.value(), 0);
}

Result<Revision> emit(Scope& s, ChangeType type, const Draft& draft, ByteView bytes) {
  const schema::KindInfo& kind = *draft.kind;
  const json::object& value = draft.now.get_object();
  std::string_view node = kinds::node_of(kind, draft.name, value);
  if (Status st = check_sizes(draft, bytes, node); !st) return st.error();
  if (Status st = check_readable(draft, bytes); !st) return st.error();
  if (Status st = check_members_know(s, kind); !st) return st.error();
  if (Status st = check_grants(s, type, draft, bytes); !st) return st.error();
  if (Status st = check_node_restriction(s, draft); !st) return st.error();
  if (Status st = heed_admission(s, type, draft, bytes); !st) return st.error();
  if (Status st = validate_object(s, draft); !st) return st.error();
  if (Status st = charge_quotas(s, type, draft, bytes); !st) return st.error();
  // Last, so that it counts no write that is refused for another reason.
  if (Status st = heed_brake(s, type, draft, bytes); !st) return st.error();
  Change c;
  c.type = type;
  c.kind = kind.custom ? &s.env.ports.kinds.storage_version(kind) : &kind;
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
  if (type != ChangeType::kDeleted) {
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
  c.aged = kinds::is_aged(kind);
  s.env.lookups.on_write(kind);
  s.env.roles.on_write(kind, s.tx->next_revision());
  Revision revision = s.tx->add(c, s.origin);
  if (Status st = update_aggregates(s, kind); !st) return st.error();
  if (kind == definition_kind()) {
    if (Status st = follow_definition(s, type, draft, revision); !st) return st.error();
  }
  return revision;
}

}  // namespace kubus::store
