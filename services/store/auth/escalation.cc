#include "services/store/auth/escalation.h"

#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/rbac/v1/rbac_generated.h"
#include "services/store/errors/errors.h"

namespace kubus::store {
namespace {

using Rules = std::vector<PolicyRule>;

// What an object grants, and the access that permits granting it in any case.
struct Granted {
  Rules rules = {};
  std::string_view ns = {};  // "" : in the whole cluster
  Attributes exception = {};
};

// A field of an object as JSON; null if it is absent.
boost::json::value field_of(const Object& object, std::string_view name) {
  if (!object) return nullptr;
  boost::json::value all = codec::to_value(object.kind(), object.bytes());
  const boost::json::value* found = all.as_object().if_contains(name);
  return found == nullptr ? boost::json::value() : *found;
}

Attributes on_role(std::string_view verb, std::string_view kind, std::string_view ns,
                   std::string_view name) {
  bool cluster = kind == "ClusterRole";
  return {verb, "rbac.authorization.k8s.io", cluster ? "clusterroles" : "roles", "", ns, name};
}

// A role with an aggregation rule can get any permission later. Labels can add a ClusterRole to
// such a role.
Granted by_role(const Object& before, const Object& now) {
  Granted out{{}, now.ns(), on_role("escalate", now.kind().kind, now.ns(), now.name())};
  boost::json::value aggregation = field_of(now, "aggregationRule");
  if (!aggregation.is_null() && aggregation != field_of(before, "aggregationRule")) {
    out.rules = all_rules();
  } else if (!before || !now.has_labels_of(before) || rules_of(before) != rules_of(now)) {
    out.rules = rules_of(now);
  }
  return out;
}

template <class Binding>
Granted by_binding(const Object& before, const Object& now, const Roles& roles, const View& view) {
  const rbac::v1::RoleRef* ref = now.as<Binding>()->role_ref();
  bool same = before && field_of(before, "subjects") == field_of(now, "subjects");
  if (ref == nullptr || same) return {};  // the role of a binding can't change
  std::string_view kind = text_of(ref->kind()), name = text_of(ref->name());
  Granted out{{}, now.ns(), on_role("bind", kind, now.ns(), name)};
  if (auto rules = roles.role(kind, now.ns(), name, view)) {
    out.rules = *std::move(rules);
  } else {
    out.rules = all_rules();  // it may be created later, with any rules
  }
  return out;
}

Granted by_annotation(const Object& before, const Object& now, const Roles& roles) {
  std::string_view value = now.annotation(kRoleAnnotation).value_or("");
  if (before && before.annotation(kRoleAnnotation).value_or("") == value) return {};
  const Rules* rules = roles.annotated(value);
  if (rules == nullptr) return {};
  return {*rules, value == "cluster-admin" ? std::string_view() : now.ns()};
}

Granted granted_by(const Object& before, const Object& now, const Roles& roles, const View& view) {
  const schema::KindInfo& kind = now.kind();
  if (kind.group == "rbac.authorization.k8s.io") {
    if (kind.builtin_name() == "RoleBinding")
      return by_binding<rbac::v1::RoleBinding>(before, now, roles, view);
    if (kind.builtin_name() == "ClusterRoleBinding")
      return by_binding<rbac::v1::ClusterRoleBinding>(before, now, roles, view);
    return by_role(before, now);
  }
  if (kind.group.empty() && kind.builtin_name() == "ServiceAccount")
    return by_annotation(before, now, roles);
  // The rights of a user of the bus are no rules, and a token gets all that is bound to its name,
  // now or later.
  if (kind.group == "kubus.io" && kind.builtin_name() == "User") return {all_rules(), ""};
  // Whoever chooses the provider of single sign-on can be anybody.
  if (kind.builtin_resource() == "clustersettings") return {all_rules(), ""};
  // It can lock anybody out, for good.
  if (kind.builtin_resource() == "revocations") return {all_rules(), ""};
  return {};
}

Error refused(const Subject& user, const Object& object, const Rules& missing) {
  std::string text = object.kind().qualified_resource() + " " + in_quotes(object.name()) +
                     " is forbidden: user " + in_quotes(user.user);
  if (object.kind().builtin_resource() == "clustersettings")
    return Error(
        Code::kForbidden,
        text + " needs all rights, such as the role cluster-admin, to change the settings");
  text += " (groups=[";
  for (size_t i = 0; i < user.groups.size(); ++i)
    text += (i == 0 ? "" : " ") + in_quotes(user.groups[i]);
  text += "]) is attempting to grant RBAC permissions not currently held:";
  for (const PolicyRule& rule : missing) text += "\n" + to_text(rule);
  return Error(Code::kForbidden, std::move(text));
}

}  // namespace

Status check_escalation(const wire::Identity& identity, const Stored& before, const Object& now,
                        const Roles& roles, const View& view) {
  Subject user = subject_of(identity);
  if (user.in_group("system:masters")) return {};
  Object last = before ? before.object(now.kind()) : Object();
  Granted granted = granted_by(last, now, roles, view);
  if (granted.rules.empty()) return {};
  auto holds = [&](const Attributes& access) { return roles.allows(user, access, view); };
  if (!granted.exception.verb.empty() && holds(granted.exception)) return {};
  Rules missing = missing_rules(granted.rules, granted.ns, holds);
  return missing.empty() ? Status() : refused(user, now, missing);
}

}  // namespace kubus::store
