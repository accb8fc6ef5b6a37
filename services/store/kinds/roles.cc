// Roles and their bindings: rules about resources and URLs, subjects, the role that is granted.
#include "services/store/kinds/checked.h"
#include "services/store/kinds/kinds.h"
#include "services/store/kinds/meta.h"
#include "services/store/kinds/pod_rules.h"

namespace kubus::store::kinds {
namespace {

constexpr const char* kRoleGroup = "rbac.authorization.k8s.io";

void check_policy_rule(const Checked& rule, bool namespaced) {
  if (rule.size("nonResourceURLs") > 0) {
    if (namespaced) rule.invalid("nonResourceURLs", "only ClusterRoles can have rules about URLs");
    if (rule.size("apiGroups") + rule.size("resources") + rule.size("resourceNames") > 0)
      rule.invalid("nonResourceURLs", "a rule is either about URLs or about resources");
    return;
  }
  for (const char* list : {"apiGroups", "resources"}) {
    if (rule.size(list) == 0) rule.required(list, "a rule about resources needs it");
  }
}

void check_aggregation(const Checked& rule) {
  rule.each("clusterRoleSelectors", [](const Checked& selector, size_t) {
    size_t before = selector.errors()->causes().size();
    check_label_selector(selector);
    if (selector.errors()->causes().size() > before) selector.invalid("", "is no valid selector");
  });
}

// User and Group names are free; those of service accounts are names of objects.
void check_subject(const Checked& subject, bool namespaced) {
  std::string_view kind = subject.text("kind");
  if (kind == "ServiceAccount") {
    if (!subject.text("name").empty()) subject.match("name", validation::check_dns1123_subdomain);
    subject.one_of("apiGroup", {""});
    if (!namespaced && subject.text("namespace").empty()) subject.required("namespace");
  } else if (kind == "User" || kind == "Group") {
    subject.one_of("apiGroup", {kRoleGroup});
  } else {
    subject.one_of("kind", {"Group", "ServiceAccount", "User"});
  }
}

void check_role_ref(const Checked& ref, bool namespaced) {
  ref.one_of("apiGroup", {kRoleGroup});
  ref.one_of("kind", namespaced ? std::vector<std::string>{"ClusterRole", "Role"}
                                : std::vector<std::string>{"ClusterRole"});
}

class PolicyRole : public KindBehaviour {
 public:
  std::string check_name(std::string_view name) const override { return check_path_segment(name); }
  void validate(const json::object*, const json::object& object,
                FieldErrors* errors) const override {
    bool namespaced = has(object_in(object, "metadata"), "namespace");
    Checked role(object, "", errors);
    role.each("rules", [&](const Checked& rule, size_t) { check_policy_rule(rule, namespaced); });
    check_aggregation(role.at("aggregationRule"));
  }
};

class PolicyBinding : public KindBehaviour {
 public:
  std::string check_name(std::string_view name) const override { return check_path_segment(name); }
  void default_before(json::object& object) const override {
    for (json::value& v : make_array(object, "subjects")) {
      json::object* subject = v.if_object();
      if (subject == nullptr) continue;
      std::string_view kind = text_in(*subject, "kind");
      if (text_in(*subject, "apiGroup").empty() && (kind == "User" || kind == "Group"))
        (*subject)["apiGroup"] = kRoleGroup;
    }
  }
  void validate(const json::object*, const json::object& object,
                FieldErrors* errors) const override {
    bool namespaced = has(object_in(object, "metadata"), "namespace");
    Checked binding(object, "", errors);
    binding.each("subjects",
                 [&](const Checked& subject, size_t) { check_subject(subject, namespaced); });
    check_role_ref(binding.at("roleRef"), namespaced);
  }
};

class PolicyClusterRole final : public PolicyRole {};
class PolicyClusterBinding final : public PolicyBinding {};

}  // namespace

KUBUS_KIND("rbac.authorization.k8s.io", ClusterRole, PolicyClusterRole);
KUBUS_KIND("rbac.authorization.k8s.io", ClusterRoleBinding, PolicyClusterBinding);
KUBUS_KIND("rbac.authorization.k8s.io", Role, PolicyRole);
KUBUS_KIND("rbac.authorization.k8s.io", RoleBinding, PolicyBinding);

}  // namespace kubus::store::kinds
