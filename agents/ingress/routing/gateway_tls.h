// The certificates and authorities that Gateways and BackendTLSPolicies name. Pure.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "agents/ingress/routing/findings.h"
#include "agents/ingress/routing/gateways.h"
#include "schemas/gateway/v1/gateway_generated.h"

namespace kubus::ingress {

// The objects that one Gateway or policy names. Invalid ones yield an empty result.
class TlsReferences {
 public:
  TlsReferences(const Object& from, const Sources& sources, const std::vector<Object>& grants)
      : from_(from), sources_(sources), grants_(grants) {}

  // `invalid`: the reason to report for a Secret that can't be used.
  TlsSecret certificate(const gateway::v1::SecretObjectReference& ref, const char* invalid);
  // These return the certificates of all valid references as PEM.
  std::string authorities(const gateway::v1::FrontendTLSValidation& validation);
  std::string authorities(const gateway::v1::BackendTLSValidation& validation);

  void refuse(const char* reason, std::string message);
  // The condition ResolvedRefs, which reports the first refusal.
  const Finding& resolved() const { return resolved_; }

 private:
  template <class Ref>
  std::string authority(const Ref& ref, const std::string& ns, const char* invalid_kind);

  const Object& from_;
  const Sources& sources_;
  const std::vector<Object>& grants_;
  Finding resolved_{"ResolvedRefs", true, "ResolvedRefs"};
};

// Returns how the listener checks client certificates; null: it requests none.
const gateway::v1::FrontendTLSValidation* client_validation_of(
    const Object& gateway, const gateway::v1::Listener& listener);
bool admits_all_clients(const gateway::v1::FrontendTLSValidation& validation);

// Returns the certificate that the Gateway presents to backends, or null.
const gateway::v1::SecretObjectReference* backend_certificate_of(const Object& gateway);

// What must be read before the objects can be routed.
struct TlsNeeds {
  std::set<std::string> secrets;  // NAMESPACE/NAME
  bool config_maps = false;
};
TlsNeeds tls_needs_of(const GatewayObjects& objects);

}  // namespace kubus::ingress
