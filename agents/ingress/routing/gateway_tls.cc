#include "agents/ingress/routing/gateway_tls.h"

#include "agents/ingress/routing/grants.h"
#include "agents/ingress/routing/tls_secret.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/strings.h"

namespace kubus::ingress {
namespace {

namespace api = gateway::v1;

template <class Ref>
std::string namespace_named_by(const Ref& ref, const Object& from) {
  return ref.namespace_() ? ref.namespace_()->str() : std::string(from.ns());
}

}  // namespace

TlsSecret TlsReferences::certificate(const api::SecretObjectReference& ref, const char* invalid) {
  const std::string ns = namespace_named_by(ref, from_), name = ns + "/" + string_of(ref.name());
  if (!text_of(ref.group()).empty() || (ref.kind() && text_of(ref.kind()) != "Secret")) {
    refuse(invalid, "certificates must be in Secrets");
    return {};
  }
  if (!is_permitted({from_, "", "Secret", ns, text_of(ref.name())}, grants_)) {
    refuse("RefNotPermitted", "no ReferenceGrant permits the Secret " + name);
    return {};
  }
  TlsSecret secret = sources_.secret(name);
  if (secret.pem.empty()) refuse(invalid, secret.message);
  return secret;
}

template <class Ref>
std::string TlsReferences::authority(const Ref& ref, const std::string& ns,
                                     const char* invalid_kind) {
  const std::string kind = string_of(ref.kind()), name = ns + "/" + string_of(ref.name());
  if (!text_of(ref.group()).empty() || (kind != "ConfigMap" && kind != "Secret")) {
    refuse(invalid_kind, "certificate authorities must be in ConfigMaps or Secrets");
    return "";
  }
  if (!is_permitted({from_, "", kind, ns, text_of(ref.name())}, grants_)) {
    refuse("RefNotPermitted", "no ReferenceGrant permits the " + kind + " " + name);
    return "";
  }
  const Object object = kind == "Secret" ? sources_.passwords(name) : sources_.config_map(name);
  if (!object) {
    refuse("InvalidCACertificateRef", "there is no " + kind + " " + name + " with the key ca.crt");
    return "";
  }
  Result<std::string> pem = read_authority(object);
  if (pem) return *std::move(pem);
  refuse("InvalidCACertificateRef", "the " + kind + " " + name + ": " + pem.error().message);
  return "";
}

std::string TlsReferences::authorities(const api::FrontendTLSValidation& validation) {
  std::string out;
  for (const auto* ref : Elements(validation.ca_certificate_refs()))
    out += authority(*ref, namespace_named_by(*ref, from_), "InvalidCACertificateKind");
  if (out.empty()) refuse("InvalidCACertificateRef", "caCertificateRefs is empty");
  return out;
}

std::string TlsReferences::authorities(const api::BackendTLSValidation& validation) {
  std::string out;
  for (const auto* ref : Elements(validation.ca_certificate_refs()))
    out += authority(*ref, std::string(from_.ns()), "InvalidKind");
  return out;
}

void TlsReferences::refuse(const char* reason, std::string message) {
  if (resolved_.holds) resolved_ = {"ResolvedRefs", false, reason, std::move(message)};
}

const api::FrontendTLSValidation* client_validation_of(const Object& gateway,
                                                       const api::Listener& listener) {
  if (text_of(listener.protocol()) != "HTTPS") return nullptr;
  const auto* frontend = get(gateway.as<api::Gateway>()->spec()->tls(), &api::GatewayTLS::frontend);
  const api::TLSConfig* config = get(frontend, &api::FrontendTLS::default_);
  for (const auto* entry : Elements(get(frontend, &api::FrontendTLS::per_port))) {
    if (entry->port() == listener.port()) config = entry->tls();
  }
  const auto* of_port = get(config, &api::TLSConfig::validation);
  // Earlier releases of the API had this field. It must not weaken the port's check.
  const auto* own = get(listener.tls(), &api::ListenerTLS::frontend_validation);
  if (own && (!of_port || !admits_all_clients(*own))) return own;
  return of_port;
}

bool admits_all_clients(const api::FrontendTLSValidation& validation) {
  return text_of(validation.mode()) == "AllowInsecureFallback";
}

const api::SecretObjectReference* backend_certificate_of(const Object& gateway) {
  const auto* backend = get(gateway.as<api::Gateway>()->spec()->tls(), &api::GatewayTLS::backend);
  return get(backend, &api::GatewayBackendTLS::client_certificate_ref);
}

// Resolves all references against sources that only record the names.
TlsNeeds tls_needs_of(const GatewayObjects& objects) {
  TlsNeeds out;
  Sources recorder;
  recorder.secret = [&](const std::string& name) {
    out.secrets.insert(name);
    return TlsSecret();
  };
  recorder.passwords = [&](const std::string& name) {
    out.secrets.insert(name);
    return Object();
  };
  recorder.config_map = [&](const std::string&) {
    out.config_maps = true;
    return Object();
  };
  for (const Object& gateway : objects.gateways) {
    TlsReferences references(gateway, recorder, objects.grants);
    if (const auto* ref = backend_certificate_of(gateway)) references.certificate(*ref, "");
    for (const auto* listener : Elements(gateway.as<api::Gateway>()->spec()->listeners())) {
      for (const auto* ref : Elements(get(listener->tls(), &api::ListenerTLS::certificate_refs)))
        references.certificate(*ref, "");
      if (const auto* validation = client_validation_of(gateway, *listener))
        references.authorities(*validation);
    }
  }
  for (const Object& policy : objects.policies) {
    const auto* spec = policy.as<api::BackendTLSPolicy>()->spec();
    if (const auto* validation = get(spec, &api::BackendTLSPolicySpec::validation))
      TlsReferences(policy, recorder, objects.grants).authorities(*validation);
  }
  return out;
}

}  // namespace kubus::ingress
