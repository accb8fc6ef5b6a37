#include "services/store/write/image_use.h"

#include <fmt/format.h>

#include "schemas/lib/base/json_fields.h"
#include "services/common/kinds/images/uses.h"
#include "services/store/auth/roles.h"
#include "services/store/kinds/kinds.h"

namespace kubus::store {
namespace {

bool may_pull_from(Scope& s, std::string_view owner, std::string_view ns,
                   std::string_view account) {
  const std::string user = fmt::format("system:serviceaccount:{}:{}", ns, account),
                    group = fmt::format("system:serviceaccounts:{}", ns);
  return s.env.roles.allows({user, {"system:authenticated", "system:serviceaccounts", group}},
                            {"get", "kubus.io", "pushedimages", "content", owner}, s.view());
}

}  // namespace

Step check_image_use(Scope& s, Draft* draft) {
  if (draft->kind->builtin_resource() != "pods" || s.writes_status()) return {};
  const json::object& spec = kubus::object_in(draft->now, "spec");
  auto before = pushed::fields_with_host(kubus::object_in(draft->old, "spec"));
  for (const auto& [field, image] : pushed::fields_with_host(spec)) {
    // A Pod that has lost the right must still be able to lose its finalizers.
    if (before[field] == image) continue;
    auto reference = pushed::parse_reference(image);
    if (!reference) {
      validation::FieldErrors errors;
      errors.invalid("spec." + field, json::value(image),
                     fmt::format("must have the form {}/NAMESPACE/NAME:TAG", pushed::kHost));
      return errors.error(draft->kind->kind, draft->name);
    }
    std::string_view account = kubus::text_in(spec, "serviceAccountName");
    if (reference->ns == draft->ns || may_pull_from(s, reference->ns, draft->ns, account)) continue;
    return kinds::forbidden(
        *draft->kind, draft->name,
        fmt::format("spec.{}: the image {} belongs to the namespace {}, where the service account "
                    "{}:{} needs the permission to get pushedimages/content",
                    field, image, reference->ns, draft->ns, account));
  }
  return {};
}

}  // namespace kubus::store
