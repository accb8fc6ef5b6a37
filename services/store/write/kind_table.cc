#include "services/store/write/kind_table.h"

#include <fmt/format.h>

#include "schemas/lib/base/json_reading.h"
#include "schemas/lib/custom_kind.h"
#include "schemas/lib/schema/late_kinds.h"
#include "services/common/kinds/admission/values.h"
#include "services/store/custom/definition_status.h"
#include "services/store/custom/definitions.h"
#include "services/store/errors/errors.h"
#include "services/store/kinds/meta.h"
#include "services/store/operation/input.h"
#include "services/store/operation/open_kinds.h"
#include "services/store/write/new_kinds.h"
#include "services/store/write/own_status.h"

namespace kubus::store {
namespace {

using kinds::carry;

// Of a definition whose finalizer was removed.
constexpr size_t kMaxLeftObjects = 2000, kMaxLeftBytes = 8 << 20;

json::object light_version(const json::object& version) {
  json::object out;
  for (const char* key : {"name", "served", "storage", "deprecated", "deprecationWarning"})
    carry(version, out, key);
  out["columns"] = array_in(version, "additionalPrinterColumns");
  for (const json::value& field : array_in(version, "selectableFields"))
    make_array(out, "selectableFields").emplace_back(text_in(field, "jsonPath"));
  const json::object& subresources = object_in(version, "subresources");
  out["status"] = kinds::has(subresources, "status");
  carry(subresources, out, "scale");
  return out;
}

// Everybody can read CustomKinds, so the webhook's address stays in the definition.
json::object light_conversion(const json::object& webhook) {
  return {{"reviewVersions", value_in(webhook, "conversionReviewVersions")}};
}

// Returns the spec of the definition's CustomKind, without the number.
json::object light_spec(const json::object& definition, bool served) {
  const json::object &meta = object_in(definition, "metadata"),
                     &spec = object_in(definition, "spec");
  json::object out(object_in(object_in(definition, "status"), "acceptedNames"),
                   json::storage_ptr());
  carry(spec, out, "group");
  out["namespaced"] = text_in(spec, "scope") == "Namespaced";
  out["served"] = served;
  out["terminating"] = served && kinds::has(meta, "deletionTimestamp");
  for (const json::value& version : array_in(spec, "versions"))
    make_array(out, "versions").push_back(light_version(kinds::object_of(version)));
  if (text_in(object_in(spec, "conversion"), "strategy") == "Webhook")
    out["conversion"] = light_conversion(object_in(object_in(spec, "conversion"), "webhook"));
  out["definitionUid"] = text_in(meta, "uid");
  out["definitionGeneration"] = number_in(meta, "generation");
  return out;
}

// Returns the number in a stored CustomKind.
uint16_t number_of(const Stored& custom_kind) {
  json::value spec = codec::part_to_value(custom_kinds(), custom_kind.bytes.view(), "spec");
  return static_cast<uint16_t>(number_in(spec, "number"));
}

// Returns the kind whose objects end with the definition, as the open batch has it. A built-in kind
// that it has taken over keeps its objects.
const schema::KindInfo* own_kind(const Scope& s, const json::object& definition) {
  std::string_view name = text_in(object_in(definition, "metadata"), "name");
  Stored entry = s.find(custom_kinds(), "", name);
  if (!entry || number_of(entry) < schema::kFirstCustomNumber) return nullptr;
  return kinds_defined_by(s.env, s.view(), name).by_number(number_of(entry));
}

// The store's own writes, which follow from one of a client.
class Consequences {
 public:
  Consequences(const Scope& s, const Draft& definition)
      : s_(s),
        name_(definition.name),
        definition_(definition.now.get_object()),
        origin_{.actor = "store", .cause_revisions = {definition.revision.value()}} {}

  Step remove_objects() {
    const schema::KindInfo* kind = own_kind(s_, definition_);
    if (kind == nullptr) return {};
    ListPage page;
    ListQuery query{.kind = kind, .limit = kMaxLeftObjects, .max_bytes = kMaxLeftBytes};
    if (Status st = s_.view().list(query, &page); !st) return st;
    if (page.items.size() < s_.view().count(*kind, std::nullopt)) {
      return conflict(
          definition_kind(), name_,
          "too many of its objects are left; keep its finalizer until they are deleted");
    }
    for (const Stored& stored : page.items) {
      Object object = stored.object(*kind);
      Scope inner = scope(*kind, object.ns(), object.name());
      Draft draft(inner.memory);
      if (Step st = load(inner, &draft); !st) return st;
      draft.now = draft.old;
      if (Step st = write_removal(inner, &draft); !st) return st;
    }
    return {};
  }

  Step write_custom_kind(bool served) {
    Scope inner = scope(custom_kinds(), "", name_);
    json::object spec = light_spec(definition_, served);
    Draft draft(inner.memory);
    draft.owned = true;
    if (load(inner, &draft)) {
      spec["number"] = number_of(draft.before);
      // Later writes of the open batch need the new schema, although the registry has the old kind.
      if (!served || !kinds::same(object_in(draft.old, "spec"), spec, "definitionGeneration"))
        s_.env.definitions->forget(number_of(draft.before));
      draft.now = draft.old;
      draft.now.get_object()["spec"] = std::move(spec);
      // Compared in the stored form, which has no empty fields.
      auto now = canonical(inner, custom_kinds(), draft.now, nullptr);
      if (!now) return now.error();
      draft.now = *std::move(now);
      return write_object(inner, &draft);
    }
    // CustomKinds are never deleted, so their count grows with each new number.
    uint64_t number = schema::kFirstCustomNumber + s_.view().count(custom_kinds(), std::nullopt);
    const schema::KindInfo* builtin = taken_over_by(object_in(definition_, "spec"));
    // A member that lacks the built-in kind accepts only a custom number.
    if (builtin &&
        (!schema::is_late_gateway_kind(*builtin) || members_know_late_gateway_kinds(s_.env)))
      number = builtin->number;
    if (number > UINT16_MAX)
      return kinds::forbidden(definition_kind(), name_, "the cluster has had too many kinds");
    spec["number"] = number;
    draft.now = json::object{{"metadata", {{"name", name_}}}, {"spec", std::move(spec)}};
    return write_proposed(inner, &draft);
  }

  // Gives names that became free to the definitions that wait for them.
  Step pass_names_on() {
    std::string_view group = text_in(object_in(definition_, "spec"), "group");
    for (const std::string& other : definitions_in_conflict(s_.view(), group)) {
      if (other == name_) continue;
      auto settled = [&](const json::object& before) {
        json::object after = before;
        settle_status(s_, &before, after);
        return object_in(after, "status");
      };
      Step st = write_own_status({s_.env, *s_.tx, origin_, definition_kind(), "", other}, settled);
      if (!st) return st;
    }
    return {};
  }

 private:
  Scope scope(const schema::KindInfo& kind, std::string_view ns, std::string_view name) {
    static const Caller kStore{"store"};
    return {s_.env, s_.tx, kStore, origin_, s_.op, &kind, s_.dry_run, {}, &ignored_, ns, name};
  }

  const Scope& s_;
  std::string_view name_;
  const json::object& definition_;
  Origin origin_;
  OutcomeData ignored_;
};

}  // namespace

void begin_definition_delete(const Scope& s, json::object& definition) {
  if (kinds::has(object_in(definition, "metadata"), "deletionTimestamp")) return;
  const schema::KindInfo* kind = own_kind(s, definition);
  if (kind != nullptr && s.view().count(*kind, std::nullopt) != 0)
    kinds::add_finalizer(definition, kCleanupFinalizer);
  settle_termination(s, definition);
}

Step follow_definition(Scope& s, Draft* definition) {
  if (*definition->kind != definition_kind()) return {};
  const json::object& now = definition->now.get_object();
  bool deleted = definition->type == ChangeType::kDeleted;
  Consequences consequences(s, *definition);
  if (has_true_condition(now, "Established")) {
    if (Step st = deleted ? consequences.remove_objects() : Step(); !st) return st;
    if (Step st = consequences.write_custom_kind(!deleted); !st) return st;
  }
  bool frees_names = deleted || (definition->type == ChangeType::kModified &&
                                 !kinds::same(object_in(definition->old, "status"),
                                              object_in(now, "status"), "acceptedNames"));
  return frees_names ? consequences.pass_names_on() : Status();
}

}  // namespace kubus::store
