#include "services/store/auth/provider_names.h"

#include <algorithm>
#include <string>

#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/schema/registry.h"
#include "schemas/lib/validation/validation.h"
#include "services/common/net/oidc/claims.h"

namespace kubus::store {

Status check_provider_name(const wire::Identity* identity, const View& view) {
  static const schema::KindInfo& kUsers = schema::builtin_kind("kubus.io", "users");
  if (identity == nullptr || identity->extra() == nullptr) return {};
  std::string_view name = text_of(identity->user());
  auto is_issuer = [](const wire::Extra* e) { return text_of(e->key()) == oidc::kIssuerExtra; };
  if (std::none_of(identity->extra()->begin(), identity->extra()->end(), is_issuer) ||
      name.find_first_of("@:") != std::string_view::npos ||
      !validation::check_dns1123_subdomain(name).empty() || !view.find(kUsers, "", name))
    return {};
  return Error(Code::kUnauthorized, "Unauthorized: the ID token is refused: the name \"" +
                                        std::string(name) + "\" belongs to a User of the cluster");
}

}  // namespace kubus::store
