#include "services/store/guards/standing.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>
#include <string>

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/patch/rollback.h"
#include "schemas/lib/token/person.h"
#include "services/common/kinds/admission/values.h"
#include "services/common/kinds/credentials/logins.h"
#include "services/common/kinds/guards/guards.h"
#include "services/common/kinds/guards/standing.h"
#include "services/history/inquiry/people.h"
#include "services/store/kinds/kinds.h"

namespace kubus::store {
namespace {

namespace json = boost::json;

constexpr uint64_t kMaxStandingGuards = 50;  // in a namespace

// `user` has the form of status.writer.
bool may(const json::object& user, const Access& access, const Authorizer& authorizer,
         const Roles& roles, const View& view) {
  const PresentWriter present(user, roles, view);
  return present.check(roles, view) &&
         authorizer.authorize(RecordedIdentity(present.get()).as_caller(access), view);
}

const schema::KindInfo& role_bindings() {
  return schema::builtin_kind("rbac.authorization.k8s.io", "rolebindings");
}

bool administers(const json::object& user, std::string_view ns, const Authorizer& authorizer,
                 const Roles& roles, const View& view) {
  return may(user, {.verb = wire::Verb::Create, .kind = &role_bindings(), .ns = ns}, authorizer,
             roles, view);
}

// The account of Flux often has all rights, but carries out what others have committed.
bool is_administrator(const json::object& user, std::string_view ns, const Authorizer& authorizer,
                      const Roles& roles, const View& view) {
  const std::string_view name = text_in(user, "name");
  const inquiry::Author author =
      flag_in(user, "actor") ? inquiry::author_of(name, "") : inquiry::author_of("gateway", name);
  return author == inquiry::Author::kPerson && administers(user, ns, authorizer, roles, view);
}

// An event has no groups, so they come from the person's User or Login.
json::object author_with_groups(const wire::Event& event, const View& view) {
  const std::string_view name = text_of(event.user());
  if (name.empty()) return {{"name", text_of(event.actor())}, {"actor", true}};
  json::array groups{"system:authenticated"};
  if (name == "kubus-admin") groups.emplace_back("system:masters");
  const schema::KindInfo& users = schema::builtin_kind("kubus.io", "users");
  if (const Stored user = name.size() <= kMaxName ? view.find(users, "", name) : Stored()) {
    for (const std::string& group : token::Person::of(user.object(users)).groups)
      groups.emplace_back(group);
  }
  for (const Object& login : stored_objects(logins::kind(), "", view)) {
    if (login.field("spec.user") != name) continue;
    const json::value spec = codec::part_to_value(login.kind(), login.bytes(), "spec");
    for (const json::value& group : array_in(spec, "groups")) groups.push_back(group);
  }
  return {{"name", name}, {"groups", std::move(groups)}};
}

// An event names no credential, so the author's isn't checked. A person whose known groups don't
// permit the change has others, as from a certificate, and these may be an administrator's.
bool may_be_by_administrator(const wire::Event& event, const Authorizer& authorizer,
                             const View& view) {
  if (inquiry::author_of(text_of(event.actor()), text_of(event.user())) != inquiry::Author::kPerson)
    return false;
  const RecordedIdentity author(author_with_groups(event, view));
  auto is_allowed = [&](wire::Verb verb, const schema::KindInfo* kind, std::string_view name) {
    const Access access{
        .verb = verb, .kind = kind, .ns = text_of(event.namespace_()), .name = name};
    return static_cast<bool>(authorizer.authorize(author.as_caller(access), view));
  };
  const auto* kind = view.kinds().by_resource(text_of(event.group()), text_of(event.resource()));
  auto may_write = [&](wire::Verb verb) { return is_allowed(verb, kind, text_of(event.name())); };
  using enum wire::Verb;
  return is_allowed(Create, &role_bindings(), "") ||
         (kind != nullptr &&
          std::ranges::none_of(std::array{Patch, Update, Create, Delete}, may_write));
}

// Guards, undos and the cluster itself never repeat a release. A dry run of a GitOps tool passes,
// because its refusal would keep the tool from applying a repair in another object.
bool is_exempt(const ContentWrite& change) {
  const ObjectWrite& write = change.write;
  const std::string_view user = write.identity != nullptr ? text_of(write.identity->user()) : "";
  const bool is_sync =
      change.manager == "kustomize-controller" || change.manager == "argocd-controller";
  return (change.delegation != nullptr && change.delegation->is_guard()) ||
         change.manager == patch::kUndoManager || (change.dry_run && is_sync) ||
         inquiry::author_of(write.actor, user) == inquiry::Author::kSystem;
}

// A refusal acts in the name of the Guard's writer, so it needs that writer's present rights.
bool binds(const Object& guard, const ObjectWrite& write, const Authorizer& authorizer,
           const Roles& roles, const View& view) {
  const std::string standing = guard.field("spec.release.standingGuard").value_or("");
  if (!view.find(guards::standing_kind(), write.ns, standing)) return false;
  const json::value status = codec::part_to_value(guard.kind(), guard.bytes(), "status");
  const json::object& writer = object_in(status, "writer");
  const Access patch{
      .verb = wire::Verb::Patch, .kind = write.kind, .ns = write.ns, .name = write.name};
  return may(writer, patch, authorizer, roles, view) &&
         (administers(writer, write.ns, authorizer, roles, view) ||
          !is_administrator(recorded_writer(write, view), write.ns, authorizer, roles, view));
}

}  // namespace

Status check_not_overruling(const ObjectWrite& write, const Authorizer& authorizer,
                            const Roles& roles, const View& view) {
  const json::object& writer = object_in(object_in(write.old, "status"), "writer");
  if (!is_administrator(writer, write.ns, authorizer, roles, view) ||
      administers(recorded_writer(write, view), write.ns, authorizer, roles, view))
    return {};
  return kinds::forbidden(
      *write.kind, write.name,
      fmt::format("it belongs to the administrator \"{}\", so only an administrator of "
                  "the namespace can change or delete it",
                  text_in(writer, "name")));
}

Status admit_standing_guard(const DelegatorWrite& standing, const Authorizer& authorizer,
                            const Roles& roles, const View& view) {
  const ObjectWrite& write = standing.write;
  auto refuse = [&](std::string_view why) {
    return kinds::forbidden(*write.kind, write.name, why);
  };
  if (standing.is_by_controllers() && !write.old.is_null()) return {};
  if (!standing.subresource.empty()) return refuse("only the cluster writes its status");
  if (standing.proposed && !gets_new_writer(write)) return {};
  const json::object caller = recorded_writer(write, view);
  if (write.old.is_null()) {
    if (view.count(*write.kind, std::string(write.ns)) >= kMaxStandingGuards)
      return refuse(fmt::format("a namespace can have {} StandingGuards", kMaxStandingGuards));
  } else if (Status st = check_not_overruling(write, authorizer, roles, view); !st) {
    return st;
  }
  if (!standing.proposed) return {};
  json::object& status = make_object(write.now.get_object(), "status");
  if (write.old.is_null())
    status = {{"state", guards::kActive}, {"position", write.revision.value()}};
  status["writer"] = caller;
  status["byAdministrator"] = is_administrator(caller, write.ns, authorizer, roles, view);
  const Delegation writer({write.kind, std::string(write.ns), ""}, {}, status, roles, view);
  if (Status st = writer.check_standing_rights(authorizer, view); !st)
    return refuse("its writer couldn't revert a release: " + st.error().message);
  return {};
}

Status admit_guarded_release(const DelegatorWrite& guard, json::object* status,
                             const Authorizer& authorizer, const Roles& roles, const View& view) {
  const ObjectWrite& write = guard.write;
  json::object& release = make_object(make_object(write.now.get_object(), "spec"), "release");
  const json::array& revisions = array_in(release, "revisions");
  const ObjectKey standing{&guards::standing_kind(), std::string(write.ns),
                           string_in(release, "standingGuard")};
  if (guard.delegation == nullptr || guard.delegation->delegator() != standing || revisions.empty())
    return kinds::forbidden(*write.kind, write.name, "only a StandingGuard can set spec.release");
  (*status)["firstRevision"] = revisions.front();
  (*status)["lastRevision"] = revisions.back();
  // All changes of a release have one author.
  const Payload record = view.event(Revision(revisions.back().to_number<uint64_t>()));
  if (record.empty() || !release.contains("revertible")) return {};
  if (may_be_by_administrator(*flatbuffers::GetRoot<wire::Event>(record.data()), authorizer,
                              view) &&
      !administers(guard.delegation->recorded(), write.ns, authorizer, roles, view)) {
    release.erase("revertible");
    release.erase("contents");
    release["exemption"] = guards::name_of(guards::Exemption::kAdministrator);
  }
  return {};
}

Status refuse_reverted_values(const ContentWrite& change, const std::vector<Object>& guards,
                              const Authorizer& authorizer, const Roles& roles, const View& view) {
  const ObjectWrite& write = change.write;
  if (is_exempt(change)) return {};
  const ObjectKey key{write.kind, std::string(write.ns), std::string(write.name)};
  auto read = [&](const ObjectKey& other, Revision at) -> std::optional<Object> {
    const auto found = at ? view.find_at(*other.kind, other.ns, other.name, at) : view.find(other);
    if (!found) return std::nullopt;
    return *found ? found->object(*other.kind) : Object();
  };
  for (const Object& guard : guards) {
    if (!guards::has_reverted(guard) || guard.annotation(guards::kAllowedAnnotation)) continue;
    if (!guards::brings_back(guards::contents_of(guard, view.kinds()), key, change.before,
                             change.after) ||
        !guards::is_unrepaired(guards::contents_of(guard, view.kinds(), guards), read) ||
        !binds(guard, write, authorizer, roles, view))
      continue;
    return kinds::forbidden(
        *write.kind, write.name,
        fmt::format("guard/{} has reverted these values (\"{}\"). Change them, or let them through "
                    "with `kubus guard allow -n {}`",
                    guard.name(), guard.field("status.message").value_or(""), write.ns));
  }
  return {};
}

}  // namespace kubus::store
