#include "services/store/guards/delegation.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "schemas/bus/event_generated.h"
#include "schemas/bus/sources.h"
#include "schemas/bus/verbs.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/admission/values.h"
#include "services/common/kinds/guards/delegation.h"
#include "services/common/kinds/guards/standing.h"
#include "services/common/kinds/releases/releases.h"
#include "services/store/auth/escalation.h"
#include "services/store/errors/errors.h"
#include "services/store/kinds/kinds.h"

namespace kubus::store {
namespace {

namespace json = boost::json;

wire::Verb reverse_of(const wire::Event& event) {
  if (event.type() == wire::EventType::Added) return wire::Verb::Delete;
  bool deletes = event.type() == wire::EventType::Deleted ||
                 std::ranges::count(strings_of(event.changed()), "metadata.deletionTimestamp") > 0;
  return deletes ? wire::Verb::Create : wire::Verb::Patch;
}

// Returns the object before the guarded changes; empty if there was none, or it is unknown.
Object version_before(const ObjectKey& key, Revision first, const View& view) {
  auto found = view.find_at(*key.kind, key.ns, key.name, Revision(first.value() - 1));
  return found && *found && !found->is_pruned() ? found->object(*key.kind) : Object();
}

bool decides_rights(const schema::KindInfo& kind) {
  return kind.group == "rbac.authorization.k8s.io" || kind.builtin_resource() == "serviceaccounts";
}

Revision revision_at_key(const json::object& status, std::string_view key) {
  return Revision(static_cast<uint64_t>(number_in(status, key)));
}

std::vector<Revision> revisions_between(Revision first, Revision last) {
  std::vector<Revision> out;
  for (uint64_t at = first.value(); first && at <= last.value(); ++at) out.emplace_back(at);
  return out;
}

}  // namespace

std::vector<Revision> revisions_in(const json::object& status) {
  return revisions_between(revision_at_key(status, "firstRevision"),
                           revision_at_key(status, "lastRevision"));
}

std::vector<GuardedChange> guarded_changes(const std::vector<Revision>& revisions,
                                           const View& view) {
  std::vector<GuardedChange> out;
  for (const Revision at : revisions) {
    Payload record = view.event(at);
    if (record.empty()) continue;
    const auto& event = *flatbuffers::GetRoot<wire::Event>(record.data());
    const schema::KindInfo* kind =
        view.kinds().ever_by_resource(text_of(event.group()), text_of(event.resource()));
    if (kind == nullptr || text_of(event.actor()) == "store") continue;
    GuardedChange change{{kind, string_of(event.namespace_()), string_of(event.name())},
                         reverse_of(event)};
    std::string_view resource = kind->builtin_resource(), name = change.key.name;
    bool companion = (resource == "serviceaccounts" && name == "default") ||
                     (resource == "configmaps" && name == kinds::kAuthorityMap);
    if (!companion || change.reverse != wire::Verb::Delete) out.push_back(std::move(change));
  }
  return out;
}

Roles::Loan lend_rights_before(Roles& roles, std::string_view user, std::string_view ns,
                               Revision first, Revision last) {
  return roles.lend(std::string(user), [home = std::string(ns), first, last](const View& view) {
    Roles::Substitutes former;
    for (const GuardedChange& change : guarded_changes(revisions_between(first, last), view)) {
      const ObjectKey& key = change.key;
      if (decides_rights(*key.kind) && (key.ns.empty() || key.ns == home) &&
          view.head({key.kind, key.ns, key.name, ""}) <= last)
        former.emplace(key, version_before(key, first, view));
    }
    return former;
  });
}

Delegation::Delegation(ObjectKey delegator, const json::object& spec, const json::object& status,
                       const Roles& roles, const View& view)
    : delegator_(std::move(delegator)),
      recorded_(object_in(status, "writer"), json::storage_ptr()),
      writer_(recorded_, roles, view),
      identity_(writer_.get()),
      source_(text_in(status, "source")),
      is_standing_(spec.contains("release") || *delegator_.kind == guards::standing_kind()) {
  if (is_guard() && !is_standing_) revertible_ = revisions_in(status);
  for (const json::value& one : array_in(object_in(spec, "release"), "revertible"))
    revertible_.emplace_back(one.to_number<uint64_t>());
}

bool Delegation::is_guard() const {
  return *delegator_.kind == guards::kind();
}

bool Delegation::is_own(const schema::KindInfo* kind, const wire::Operation& op) const {
  if (!schema::same_kind(kind, delegator_.kind)) return false;
  return is_guard() ||
         (text_of(op.namespace_()) == delegator_.ns && text_of(op.name()) == delegator_.name &&
          text_of(op.subresource()) == "status");
}

void Delegation::attribute(Origin* origin) const {
  origin->user = text_in(recorded_, "name");
  if (*delegator_.kind != releasing::kind()) return;
  origin->actor = as_caller({}).actor;
  if (flag_in(recorded_, "actor")) origin->user.clear();
  // Readers of the source expect the impersonator at its end.
  const size_t end = std::min(source_.find(wire::kImpersonatedBy), source_.size());
  origin->source = fmt::format("{}{}{}{}", source_.substr(0, end), releasing::kRunBy,
                               delegator_.name, source_.substr(end));
}

Status Delegation::check_identity(const Roles& roles, const View& view) const {
  return writer_.check(roles, view);
}

Status Delegation::check_operation(wire::Verb verb, const schema::KindInfo* kind,
                                   const Authorizer& authorizer, const Roles& roles,
                                   const View& view) const {
  if (kind == nullptr) return {};
  const bool is_report = *kind == *delegator_.kind || *kind == guards::kind();
  const bool ends_pod = verb == wire::Verb::Delete && kind->builtin_resource() == "pods";
  if (is_standing_ && wire::is_write(verb) && !is_report && !ends_pod &&
      !guards::is_revertible(*kind))
    return Error(Code::kForbidden, "a standing guard doesn't write " + kind->qualified_resource());
  // The controller reads its object to learn whether the writer could still revert.
  if (verb != wire::Verb::Get || *kind != *delegator_.kind) return {};
  if (*kind == guards::standing_kind()) return check_standing_rights(authorizer, view);
  return check_revert(authorizer, roles, view);
}

Status Delegation::check_standing_rights(const Authorizer& authorizer, const View& view) const {
  const schema::KindInfo& deployments = schema::builtin_kind("apps", "deployments");
  for (const auto& [verb, kind] :
       {std::pair(wire::Verb::Create, &guards::kind()), std::pair(wire::Verb::List, &deployments),
        std::pair(wire::Verb::Patch, &deployments)}) {
    const Access access = as_caller({.verb = verb, .kind = kind, .ns = delegator_.ns});
    if (Status st = authorizer.authorize(access, view); !st) return writer_.explain(st);
  }
  return {};
}

Status Delegation::check_revert(const Authorizer& authorizer, const Roles& roles,
                                const View& view) const {
  for (const auto& [key, reverse] : guarded_changes(revertible_, view)) {
    Access access = as_caller({.kind = key.kind, .ns = key.ns, .name = key.name, .past = true});
    if (Status st = authorizer.authorize(access, view); !st) return writer_.explain(st);
    access.verb = reverse;
    access.past = false;
    if (Status st = authorizer.authorize(access, view); !st) return writer_.explain(st);
    if (access.identity == nullptr) continue;
    const Object before = version_before(key, revertible_.front(), view);
    if (!before) continue;
    if (Status st = check_escalation(*access.identity, view.find(key), before, roles, view); !st)
      return writer_.explain(st);
  }
  return {};
}

Roles::Loan Delegation::lend_former_rights(Roles& roles) const {
  if (is_standing_ || revertible_.empty()) return {};
  return lend_rights_before(roles, text_in(recorded_, "name"), delegator_.ns, revertible_.front(),
                            revertible_.back());
}

Result<std::shared_ptr<const Delegation>> delegation_of(const ObjectKey& key, const Roles& roles,
                                                        const View& view) {
  const bool valid = !key.name.empty() && key.name.size() <= kMaxName && key.ns.size() <= kMaxNs;
  const Stored found = valid ? view.find(key) : Stored();
  if (!found) return not_found(*key.kind, key.name);
  // The spec of a Release can be long, and has nothing for this.
  const json::value spec = *key.kind == guards::kind()
                               ? codec::part_to_value(*key.kind, found.bytes.view(), "spec")
                               : json::value();
  const json::value status = codec::part_to_value(*key.kind, found.bytes.view(), "status");
  return std::make_shared<const Delegation>(key, kinds::object_of(spec), kinds::object_of(status),
                                            roles, view);
}

}  // namespace kubus::store
