#include "agents/ingress/routing/backend_policies.h"

#include <algorithm>

#include "agents/ingress/routing/endpoints.h"
#include "agents/ingress/routing/filters.h"
#include "agents/ingress/routing/gateway_tls.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/object_meta.h"

namespace kubus::ingress {
namespace {

// Returns why haproxy can't verify a certificate in this way; "": it can.
std::string check_backend_validation(const gateway::v1::BackendTLSValidation* validation) {
  if (!validation) return "the spec is malformed, or has no validation";
  const std::string_view host = text_of(validation->hostname());
  if (!is_header_name(host) || host.size() > kMaxHostBytes) return "the hostname is invalid";
  if (Elements(validation->ca_certificate_refs()).empty() &&
      text_of(validation->well_known_ca_certificates()) != "System")
    return "set caCertificateRefs, or wellKnownCACertificates: System";
  // haproxy verifies only the name that it has requested.
  const auto* names = validation->subject_alt_names();
  auto is_host = [&](const gateway::v1::SubjectAltName* name) {
    return text_of(name->type()) == "Hostname" && text_of(name->hostname()) == host;
  };
  if (!Elements(names).empty() && !has_any(names, is_host))
    return "Kubus can verify only the hostname; add it to subjectAltNames, or remove them";
  return "";
}

BackendPolicy read_backend_policy(const Object& policy, const Sources& sources) {
  const auto* validation = get(policy.as<gateway::v1::BackendTLSPolicy>()->spec(),
                               &gateway::v1::BackendTLSPolicySpec::validation);
  TlsReferences references(policy, sources, sources.grants);
  const std::string authority = validation ? references.authorities(*validation) : "";
  BackendPolicy out{.name = namespaced_name(policy), .resolved = references.resolved()};
  if (std::string wrong = check_backend_validation(validation); !wrong.empty()) {
    out.accepted = {"Accepted", false, "Invalid", wrong};
  } else if (authority.empty() && !out.resolved.holds) {
    out.accepted = {"Accepted", false, "NoValidCACertificate", out.resolved.message};
  } else {
    out.accepted = {"Accepted", true, "Accepted"};
    out.tls = BackendTls{string_of(validation->hostname()), authority};
  }
  return out;
}

}  // namespace

BackendPolicies::BackendPolicies(std::vector<Object> policies, const Sources& sources) {
  std::ranges::sort(policies, {}, [](const Object& policy) {
    return std::pair(policy.meta().creation_timestamp().value_or(0), policy.name());
  });
  for (const Object& policy : policies) {
    policies_.push_back(read_backend_policy(policy, sources));
    // Under an older definition, a malformed policy has no typed fields.
    const boost::json::value spec = codec::part_to_value(policy.kind(), policy.bytes(), "spec");
    for (const boost::json::value& ref : array_in(spec, "targetRefs")) {
      if (!text_in(ref, "group").empty() || text_in(ref, "kind") != "Service") continue;
      add_target(std::string(policy.ns()) + "/" + string_in(ref, "name"),
                 string_in(ref, "sectionName"), sources);
    }
  }
}

// Adds a target of the last policy.
void BackendPolicies::add_target(const std::string& service, const std::string& port_name,
                                 const Sources& sources) {
  const size_t own = policies_.size() - 1;
  std::vector<Target>& targets = targets_[service];
  targets.push_back({port_name, own});
  Finding& accepted = policies_[own].accepted;
  if (!accepted.holds) return;
  const size_t oldest = std::ranges::find(targets, port_name, &Target::port_name)->policy;
  const Object found = sources.service(service);
  if (oldest != own) {
    accepted = {"Accepted", false, "Conflicted",
                "the policy " + policies_[oldest].name + " applies to the Service " + service};
  } else if (found && !port_name.empty() && !find_port(found, port_name, 0)) {
    accepted = {"Accepted", false, "TargetNotFound",
                "the Service " + service + " has no port " + port_name};
  }
}

const BackendPolicy* BackendPolicies::find(const std::string& service,
                                           const std::string& port_name) const {
  const std::vector<Target> targets = value_or_empty(targets_, service);
  for (const std::string& name : {port_name, std::string()}) {
    auto target = std::ranges::find(targets, name, &Target::port_name);
    if (target != targets.end()) return &policies_[target->policy];
  }
  return nullptr;
}

void BackendPolicies::add_ancestor(const std::string& gateway,
                                   const std::set<std::string>& services, Findings* to) const {
  for (const std::string& service : services) {
    for (const Target& target : value_or_empty(targets_, service)) {
      const BackendPolicy& policy = policies_[target.policy];
      PolicyFindings& found = to->policies[policy.name];
      found.conditions = {policy.accepted, policy.resolved};
      found.gateways.insert(gateway);
    }
  }
}

}  // namespace kubus::ingress
