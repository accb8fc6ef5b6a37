#include "services/common/host/pki/signers.h"

#include <algorithm>

#include "services/common/host/pki/pki.h"

namespace kubus::pki {

const SignerRules* signer_rules(std::string_view name) {
  for (const SignerRules* rules : {&kClientSigner, &kKubeletClientSigner, &kKubeletServingSigner}) {
    if (rules->name == name) return rules;
  }
  return nullptr;
}

std::string signing_problem(const SignerRules& rules, const std::vector<std::string>& usages,
                            const std::string& request_pem) {
  for (const std::string& usage : usages) {
    if (usage != rules.extended_usage && usage != "digital signature" &&
        usage != "key encipherment")
      return "the signer doesn't sign for the usage \"" + usage + "\"";
  }
  if (std::find(usages.begin(), usages.end(), rules.extended_usage) == usages.end())
    return "the usage \"" + std::string(rules.extended_usage) + "\" is required";
  auto request = read_request(request_pem);
  if (!request) return "the request " + request.error().message;
  if (!rules.for_kubelets) return "";
  if (request->organizations != std::vector<std::string>{"system:nodes"})
    return "the organization must be system:nodes";
  if (!request->common_name.starts_with("system:node:"))
    return "the common name must start with system:node:";
  size_t names = request->dns_names + request->ip_addresses;
  if (request->other_names > 0 || (names > 0) != rules.alternative_names)
    return rules.alternative_names ? "DNS names or IP addresses are required, and nothing else"
                                   : "alternative names are not allowed";
  return "";
}

}  // namespace kubus::pki
