#include "services/store/executor/write.h"

#include <algorithm>

#include "schemas/lib/base/strings.h"
#include "schemas/lib/base/utf8.h"
#include "schemas/lib/patch/rollback.h"
#include "services/store/admission/pass.h"
#include "services/store/admission/reviews.h"
#include "services/store/auth/node_restriction.h"
#include "services/store/custom/custom_write.h"
#include "services/store/errors/errors.h"
#include "services/store/executor/admit.h"
#include "services/store/executor/audit.h"
#include "services/store/executor/emit.h"
#include "services/store/executor/phases.h"
#include "services/store/executor/token_secret.h"
#include "services/store/intake/incoming.h"
#include "services/store/kinds/indexed.h"
#include "services/store/kinds/pod_security.h"
#include "services/store/kinds/pod_update.h"
#include "services/store/kinds/values.h"
#include "services/store/kinds/warnings_of_routes.h"
#include "services/store/policies/policy_write.h"
#include "services/store/subscriptions/rights.h"

namespace kubus::store {
namespace {

using kinds::array_in;
using kinds::has;
using kinds::make_object;
using kinds::number_in;
using kinds::object_in;
using kinds::text_in;

constexpr size_t kMaxManager = 128;

// An apply can differ from the object only until it is normalized, as `stringData` does. New times
// would make that a change.
void keep_times(Draft* draft) {
  auto before = patch::managers_of(draft->old);
  if (!before) return;
  for (patch::Manager& now : draft->managers) {
    for (const patch::Manager& was : *before) {
      if (now.apply && was.apply && now.name == was.name && now.subresource == was.subresource)
        now.time = was.time;
    }
  }
  auto order = [](const patch::Manager& m) { return std::tuple(!m.apply, m.time, m.name); };
  std::ranges::stable_sort(draft->managers, {}, order);
}

// Returns the managers in the request, or else the stored ones. A list with one empty entry removes
// all.
std::vector<patch::Manager> managers_before(const Draft& draft) {
  const json::array& given =
      array_in(object_in(draft.now.get_object(), "metadata"), "managedFields");
  bool reset = given.size() == 1 && text_in(kinds::object_of(given[0]), "operation").empty();
  if (reset) return {};
  if (!given.empty()) {
    auto managers = patch::managers_of(draft.now);
    if (managers && !managers->empty()) return *std::move(managers);
  }
  if (draft.old.is_null()) return {};
  auto managers = patch::managers_of(draft.old);
  return managers ? *std::move(managers) : std::vector<patch::Manager>();
}

bool gone_now(const schema::KindInfo& kind, const json::object& object) {
  const json::object& meta = object_in(object, "metadata");
  return has(meta, "deletionTimestamp") && number_in(meta, "deletionGracePeriodSeconds") == 0 &&
         kinds::removable(kind, object);
}

Status create_companions(Scope& s, const json::object& object) {
  for (kinds::Companion& c : kinds::companions(*s.kind, object, !s.env.cluster_ca.empty())) {
    std::string_view name = text_in(object_in(c.object, "metadata"), "name");
    if (s.find(*c.kind, c.ns, name)) continue;
    OutcomeData ignored;
    Scope inner{s.env, s.tx, s.caller, s.origin, s.op, c.kind, s.dry_run, s.memory, &ignored};
    inner.ns = c.ns;
    inner.admission = s.admission;
    // A controller creates it then, so that a webhook for it neither delays nor refuses its owner.
    if (is_reviewed(inner, "CREATE")) continue;
    Draft draft(s.memory);
    draft.kind = c.kind;
    draft.ns = inner.ns;
    draft.now = json::value(std::move(c.object), s.memory);
    if (Status st = create_object(inner, &draft); !st) return st;
  }
  return {};
}

bus::Random& repeatable_random(const Scope& s) {
  Reviews* reviews = s.admission == nullptr ? nullptr : s.admission->reviews();
  return reviews != nullptr ? *reviews : s.env.ports.random;
}

bool writes_status(const Scope& s) {
  return s.subresource == "status" || s.subresource == "approval";
}

// Removes and returns what a write of the status leaves alone: all but metadata and status.
json::object take_rest(json::value* object) {
  json::object rest(object->storage());
  json::object& all = object->get_object();
  for (size_t i = all.size(); i > 0; --i) {
    auto member = all.begin() + (i - 1);
    if (member->key() == "metadata" || member->key() == "status") continue;
    rest.emplace(member->key(), std::move(member->value()));
    all.erase(member);
  }
  return rest;
}

void give_back(json::object rest, json::value* object) {
  for (auto& member : rest) object->get_object()[member.key()] = std::move(member.value());
}

Status admit_change(Scope& s, Draft* draft) {
  Stage stage(s, *draft->kind, draft->ns, draft->name);
  const json::object& old = draft->old.get_object();
  if (s.subresource == "scale") {
    json::value whole(draft->old, s.memory);
    Status set = kinds::set_scale(*draft->kind, draft->now.get_object(), whole.get_object());
    if (!set) return set;
    draft->now = std::move(whole);
  }
  json::object& now = draft->now.get_object();
  if (writes_status(s)) {
    take_rest(&draft->now);
    return s.subresource == "status" ? kinds::admit_status(stage.context(), old, now)
                                     : admit_approval(s, stage.context(), old, now);
  }
  if (s.subresource == "finalize") return kinds::admit_finalize(old, now);
  if (s.subresource == "ephemeralcontainers") {
    json::value whole(draft->old, s.memory);
    kinds::carry(object_in(now, "spec"), make_object(whole.get_object(), "spec"),
                 "ephemeralContainers");
    draft->now = std::move(whole);
    return kinds::admit_ephemeral_containers(stage.context(), old, draft->now.get_object());
  }
  if (s.subresource == "resize") return kinds::admit_resize(stage.context(), old, now);
  return kinds::admit_update(stage.context(), old, now);
}

void add_warnings(Scope& s, const Draft& draft) {
  const json::object* before = draft.before ? &draft.old.get_object() : nullptr;
  for (std::string& w : kinds::warnings(*draft.kind, before, draft.now.get_object()))
    s.out->warnings.push_back(std::move(w));
  Stage stage(s, *draft.kind, draft.ns, draft.name);
  for (std::string& w : kinds::route_warnings(stage.context(), draft.now.get_object()))
    s.out->warnings.push_back(std::move(w));
  kinds::SecurityNotes notes =
      kinds::security_notes(stage.context(), before, draft.now.get_object());
  if (!notes.warning.empty()) s.out->warnings.push_back(std::move(notes.warning));
  if (!notes.audit.empty()) note_violation(s, draft.name, std::move(notes.audit));
}

}  // namespace

Stored Scope::find(const schema::KindInfo& of, std::string_view in, std::string_view called) const {
  if (called.empty() || called.size() > kMaxName || in.size() > kMaxNs) return {};
  return view().find(of, in, called);
}

Stage::Stage(Scope& s, const schema::KindInfo& kind, std::string_view ns, std::string_view name,
             Numbers numbers)
    : scope_(s),
      context_{kind,
               ns,
               name,
               s.tx->time_ns() / kSecond,
               s.caller.actor,
               *this,
               s.env.allocator,
               numbers == kSameNumbers ? repeatable_random(s) : s.env.ports.random,
               s.env.ports.kinds,
               s.env.cluster_ca,
               s.caller.identity,
               s.env.cluster_ca_key,
               s.env.cloud_provider,
               s.env.pod_eviction_seconds,
               custom_write(s, kind)} {}

std::optional<Object> Stage::get(const ObjectKey& key) const {
  bool possible = key.kind != nullptr && !key.name.empty() && key.name.size() <= kMaxName &&
                  key.ns.size() <= kMaxNs;
  return possible ? scope_.env.lookups.get(scope_.view(), key) : std::nullopt;
}

std::vector<Object> Stage::all(const schema::KindInfo& kind) const {
  return scope_.env.lookups.all(scope_.view(), kind);
}

std::vector<Object> Stage::in(const schema::KindInfo& kind, std::string_view ns) const {
  return scope_.env.lookups.in(scope_.view(), kind, ns);
}

// ---- input ----

Result<const schema::KindInfo*> body_kind(const schema::KindInfo& kind, std::string_view sub) {
  if (sub.empty()) return &kind;
  if (kind.subresource(sub) == nullptr)
    return Error(Code::kNotFound, kind.qualified_resource() + " have no " + std::string(sub));
  return &kind.body_of(sub);
}

Result<json::value> decode(Scope& s, const schema::KindInfo& kind) {
  ByteView bytes = bytes_of(s.op.object());
  static thread_local std::vector<uint64_t> room;
  if (reinterpret_cast<uintptr_t>(bytes.data()) % sizeof(uint64_t) != 0) {
    room.resize(bytes.size() / sizeof(uint64_t) + 1);
    std::copy(bytes.begin(), bytes.end(), reinterpret_cast<uint8_t*>(room.data()));
    bytes = {reinterpret_cast<const uint8_t*>(room.data()), bytes.size()};
  }
  if (bytes.empty() || !codec::verify(kind, bytes))
    return Error(Code::kBadRequest, "the request's object is not a well-formed " + kind.kind);
  return codec::to_value(kind, bytes, s.memory, patch::FieldsForm::kOpaque);
}

Result<json::value> decode_and_judge(Scope& s, const schema::KindInfo& kind) {
  std::vector<codec::Problem> problems;
  // Programs can send a custom object as JSON, and then needn't write FlexBuffers.
  bool text = kind.custom && bytes_of(s.op.object()).empty() && s.op.patch() != nullptr;
  Result<json::value> value =
      text ? codec::parse_json(as_text(bytes_of(s.op.patch())), &problems, s.memory)
           : decode(s, kind);
  if (value && text) value = canonical(s, kind, *value, &problems);
  if (!value) return value;
  if (const CustomWrite* custom = text ? nullptr : custom_write(s, kind)) {
    if (Status st = custom->conform(*value, &problems); !st) return st.error();
  }
  if (Status st = judge(s, problems); !st) return st.error();
  return value;
}

Result<json::value> canonical(Scope& s, const schema::KindInfo& kind, const json::value& value,
                              std::vector<codec::Problem>* problems) {
  if (!value.is_object()) return Error(Code::kBadRequest, "the patch does not leave an object");
  Result<Buffer> bytes = codec::from_value(kind, value, problems);
  if (!bytes) return bytes.error();
  json::value out = codec::to_value(kind, *bytes, s.memory, patch::FieldsForm::kOpaque);
  if (const CustomWrite* custom = custom_write(s, kind)) {
    if (Status st = custom->conform(out, problems); !st) return st.error();
  }
  return out;
}

Status judge(Scope& s, const std::vector<codec::Problem>& problems) {
  std::vector<std::string> all;
  if (s.op.problems() != nullptr) {
    for (const auto* p : *s.op.problems()) all.emplace_back(text_of(p));
  }
  for (const codec::Problem& p : problems) all.push_back(p.message);
  // Clients expect unknown fields before duplicate ones.
  std::stable_partition(all.begin(), all.end(),
                        [](const std::string& p) { return p.starts_with("unknown"); });
  if (all.empty() || s.op.field_validation() == wire::FieldValidation::Ignore) return {};
  if (s.op.field_validation() == wire::FieldValidation::Warn) {
    s.out->warnings = std::move(all);
    return {};
  }
  std::string text = "strict decoding error: ";
  for (size_t i = 0; i < all.size(); ++i) text += (i == 0 ? "" : ", ") + all[i];
  return Error(Code::kBadRequest, std::move(text));
}

patch::Manager writer_of(const Scope& s, const schema::KindInfo& kind) {
  std::string_view name = text_of(s.op.field_manager());
  if (name.empty()) name = s.caller.actor;
  patch::Manager who;
  who.name = repaired_utf8(utf8_prefix(name, kMaxManager));
  who.api_version = kind.api_version();
  who.time = s.tx->time_ns() / kSecond;
  who.subresource = s.subresource;
  return who;
}

Status check_preconditions(const Scope& s, const schema::KindInfo& kind, std::string_view name,
                           const Stored& before, const json::value* given) {
  static const json::object kNone;
  const json::object& meta = given == nullptr ? kNone : object_in(given->get_object(), "metadata");
  std::string uid(before.object(kind).uid());
  for (std::string_view asked : {text_of(s.op.precondition_uid()), text_in(meta, "uid")}) {
    if (!asked.empty() && asked != uid)
      return conflict(kind, name,
                      "it is another object: its uid is " + uid + ", not " + std::string(asked));
  }
  std::string_view revision = text_in(meta, "resourceVersion");
  bool stale =
      !revision.empty() && revision != "0" && revision != std::to_string(before.revision.value());
  if (s.op.precondition_revision() != 0)
    stale |= s.op.precondition_revision() != before.revision.value();
  if (!stale) return {};
  s.out->revision = before.revision;
  return conflict(kind, name,
                  "the object has been modified; read its latest version and apply your changes "
                  "to that");
}

// ---- output ----

static Status heed_subscriptions(const Scope& s, Draft* draft) {
  if (!s.subresource.empty()) return {};
  return admit_for_subscriptions(
      {draft->kind, draft->ns, draft->name, draft->old, draft->now, s.caller.actor,
       s.caller.identity, s.caller.impersonator, s.tx->next_revision()},
      s.env.authorizer, s.env.roles, s.view());
}

Status create_object(Scope& s, Draft* draft) {
  const schema::KindInfo& kind = *draft->kind;
  // As in Kubernetes, only a create that stores its object refuses a resourceVersion.
  if (s.dry_run) make_object(draft->now.get_object(), "metadata").erase("resourceVersion");
  if (Status st = mutate_object(s, draft); !st) return st;
  Stage stage(s, kind, draft->ns, "");
  size_t claims = s.env.allocator.savepoint();
  if (Status st = kinds::admit_create(stage.context(), draft->now.get_object()); !st) return st;
  if (wants_changes(s)) {
    s.env.allocator.rollback(claims);
    if (Status st = apply_admission(s, draft); !st) return st;
    if (Status st = kinds::admit_create(stage.context(), draft->now.get_object()); !st) return st;
  }
  std::string name(text_in(object_in(draft->now.get_object(), "metadata"), "name"));
  draft->name = name;
  if (s.find(kind, draft->ns, name)) return already_exists(kind, name);
  if (Status st = check_policy_write(s, draft); !st) return st;
  own_fields(s, draft);
  if (Status st = heed_subscriptions(s, draft); !st) return st;
  json::object& meta = make_object(draft->now.get_object(), "metadata");
  Revision next = s.tx->next_revision();
  meta["resourceVersion"] = std::to_string(next.value());
  Result<Buffer> bytes = encode_draft(s, *draft);
  if (!bytes) return bytes.error();
  Result<Revision> revision = emit(s, ChangeType::kAdded, *draft, *bytes);
  if (!revision) return revision.error();
  if (Status st = create_companions(s, draft->now.get_object()); !st) return st;
  if (s.dry_run) {
    meta.erase("resourceVersion");
    bytes = encode_draft(s, *draft);
    if (!bytes) return bytes.error();
  }
  s.out->created = true;
  add_warnings(s, *draft);
  answer_with(s, *draft, *std::move(bytes), *revision);
  return {};
}

Status load(Scope& s, Draft* draft, patch::FieldsForm fields) {
  draft->kind = s.kind;
  draft->ns = s.ns;
  draft->name = s.name;
  draft->before = s.find(*s.kind, s.ns, s.name);
  if (!draft->before) return not_found(*s.kind, s.name);
  draft->old = codec::to_value(*s.kind, draft->before.bytes.view(), s.memory, fields);
  return s.custom != nullptr ? s.custom->adopt(draft) : Status();
}

Status change_object(Scope& s, Draft* draft) {
  Status held = check_preconditions(s, *draft->kind, draft->name, draft->before, &draft->now);
  if (!held) return held;
  if (Status st = mutate_object(s, draft); !st) return st;
  size_t claims = s.env.allocator.savepoint();
  if (Status st = admit_change(s, draft); !st) return st;
  bool status = writes_status(s);
  if (wants_changes(s)) {
    s.env.allocator.rollback(claims);
    if (status) {
      json::value whole(draft->old, s.memory);
      give_back(take_rest(&whole), &draft->now);
    }
    if (Status st = apply_admission(s, draft); !st) return st;
    if (Status st = admit_change(s, draft); !st) return st;
  }
  if (Status st = fill_token_secret(s, draft); !st) return st;
  if (Status st = check_policy_write(s, draft); !st) return st;
  // The rest is the same before and after, so it is neither copied nor compared.
  json::object rest = status ? take_rest(&draft->old) : json::object();
  own_fields(s, draft);
  if (status) give_back(std::move(rest), &draft->now);
  if (Status st = heed_subscriptions(s, draft); !st) return st;
  if (s.subresource.empty()) add_warnings(s, *draft);
  return store_change(s, draft);
}

void own_fields(Scope& s, Draft* draft) {
  // Nobody applies the Events of components, half of a busy cluster's writes.
  if (kinds::is_aged(*draft->kind) && s.caller.identity == nullptr) {
    draft->manager = writer_of(s, *draft->kind).name;
    return;
  }
  patch::Difference made = patch::difference(type_of(s, *draft->kind), draft->old, draft->now);
  if (draft->before) draft->made = made;
  if (!draft->owned) {
    if (!draft->mutated.changed.empty())
      made.changed = made.changed.without(draft->mutated.changed);
    draft->managers = managers_before(*draft);
    patch::Manager who = writer_of(s, *draft->kind);
    auto note = draft->rollback ? patch::note_rollback : patch::note_update;
    note(*draft->kind, std::move(made), who, &draft->managers);
    draft->manager = who.name;
  } else if (draft->before && made.changed.empty() && made.removed.empty()) {
    keep_times(draft);
  }
  patch::set_managers(draft->now, draft->managers, patch::FieldsForm::kOpaque);
}

Status store_change(Scope& s, Draft* draft) {
  const schema::KindInfo& kind = *draft->kind;
  json::object& meta = make_object(draft->now.get_object(), "metadata");
  meta["resourceVersion"] = std::to_string(draft->before.revision.value());
  Result<Buffer> bytes = encode_draft(s, *draft);
  if (!bytes) return bytes.error();
  ByteView was = draft->before.bytes.view();
  if (std::equal(was.begin(), was.end(), bytes->begin(), bytes->end())) {
    if (Status st = validate_object(s, *draft); !st) return st;
    answer_with(s, *draft, *std::move(bytes), draft->before.revision);
    return {};
  }
  if (gone_now(kind, draft->now.get_object())) return remove_object(s, draft);
  set_revision(kind, s.tx->next_revision(), &*bytes);
  Result<Revision> revision = emit(s, ChangeType::kModified, *draft, *bytes);
  if (!revision) return revision.error();
  if (s.dry_run) set_revision(kind, draft->before.revision, &*bytes);
  answer_with(s, *draft, *std::move(bytes), *revision);
  return {};
}

void answer_with(Scope& s, const Draft& draft, Buffer bytes, Revision revision) {
  s.out->revision = revision;
  if (!s.op.return_object() || is_hidden_from(s.caller.actor, *draft.kind)) return;
  if (s.subresource == "binding" || s.subresource == "eviction") return;
  if (s.subresource != "scale") {
    s.out->object = Payload(std::move(bytes));
    return;
  }
  json::value now = codec::to_value(*draft.kind, bytes, s.memory);
  // A conversion may have moved the fields of the scale.
  if (draft.kind->custom) {
    for (const char* key : {"spec", "status"})
      kinds::carry(draft.now.get_object(), now.get_object(), key);
  }
  auto scale = kinds::scale_of(*draft.kind, now.get_object());
  auto body = body_kind(*draft.kind, s.subresource);
  if (!scale || !body) return;
  auto encoded = codec::from_value(**body, json::value(*std::move(scale)), nullptr);
  if (encoded) s.out->object = Payload(*std::move(encoded));
}

}  // namespace kubus::store
