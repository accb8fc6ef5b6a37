#include "services/store/auth/certificates.h"

#include <algorithm>
#include <functional>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/networking/v1/networking_generated.h"
#include "services/common/kinds/nginx/annotations.h"

namespace kubus::store {
namespace {

// Whether an object of the kind passes the filter. `ns`: nullopt for all.
bool exists(const schema::KindInfo& kind, std::optional<std::string> ns, const View& view,
            const std::function<bool(const Object&)>& filter) {
  ListQuery query{.kind = &kind, .ns = std::move(ns), .limit = 1, .filter = [&](const Stored& s) {
                    return filter(s.object(kind));
                  }};
  ListPage page;
  do {
    if (!view.list(query, &page)) return false;
    query.token = page.token;
  } while (page.items.empty() && !page.token.empty());
  return !page.items.empty();
}

// Reads objects as JSON: under a definition, their typed fields can be missing.
class SecretUsers {
 public:
  SecretUsers(std::string_view ns, std::string_view name, const View& view)
      : ns_(ns), name_(name), place_(ns_ + "/" + name_), view_(view) {}

  bool exist() const {
    const schema::KindInfo& ingresses = schema::builtin_kind("networking.k8s.io", "ingresses");
    auto by = [this](auto member) { return std::bind_front(member, this); };
    auto settings_refer = [this](const Object& settings) {
      return settings.field("spec.ingressDefaultCertificate") == place_;
    };
    return exists(ingresses, ns_, view_, by(&SecretUsers::ingress_refers)) ||
           exists(kind("gateways"), std::nullopt, view_, by(&SecretUsers::gateway_refers)) ||
           exists(kind("backendtlspolicies"), ns_, view_, by(&SecretUsers::policy_refers)) ||
           exists(schema::builtin_kind("kubus.io", "clustersettings"), std::nullopt, view_,
                  settings_refer) ||
           exists(ingresses, std::nullopt, view_, by(&SecretUsers::ingress_trusts));
  }

 private:
  // With the number that it has in this cluster.
  const schema::KindInfo& kind(std::string_view resource) const {
    return *view_.kinds().ever_by_resource("gateway.networking.k8s.io", resource);
  }

  static boost::json::value spec(const Object& object) {
    return codec::part_to_value(object.kind(), object.bytes(), "spec");
  }

  bool is_named(const boost::json::value& reference, const Object& user) const {
    std::string_view ns = text_in(reference, "namespace"), kind = text_in(reference, "kind");
    return (ns.empty() ? user.ns() : ns) == ns_ && text_in(reference, "name") == name_ &&
           (kind.empty() || kind == "Secret");
  }

  bool is_among(const boost::json::array& references, const Object& user) const {
    return std::ranges::any_of(references, [&](const auto& one) { return is_named(one, user); });
  }

  bool is_authority_in(JsonFields holder, std::string_view field, const Object& user) const {
    return is_among(array_in(object_in(holder, field), "caCertificateRefs"), user);
  }

  bool is_open_to(const Object& user) const {
    auto is_user = [&](const boost::json::value& from) {
      return text_in(from, "group") == user.kind().group &&
             text_in(from, "kind") == user.kind().kind && text_in(from, "namespace") == user.ns();
    };
    auto is_secret = [&](const boost::json::value& to) {
      return text_in(to, "group").empty() && text_in(to, "kind") == "Secret" &&
             (text_in(to, "name").empty() || text_in(to, "name") == name_);
    };
    auto permits = [&](const Object& grant) {
      const boost::json::value granted = spec(grant);
      return std::ranges::any_of(array_in(granted, "from"), is_user) &&
             std::ranges::any_of(array_in(granted, "to"), is_secret);
    };
    return user.ns() == ns_ || exists(kind("referencegrants"), ns_, view_, permits);
  }

  bool ingress_refers(const Object& ingress) const {
    auto passwords = ingress.annotation(nginx::kAuthSecret);
    if (passwords && nginx::password_secret(*passwords, ns_) == name_) return true;
    const auto* typed = ingress.as<networking::v1::Ingress>()->spec();
    return typed && has_any(typed->tls(), [&](const networking::v1::IngressTLS* tls) {
             return text_of(tls->secret_name()) == name_;
           });
  }

  bool ingress_trusts(const Object& ingress) const {
    auto named = ingress.annotation(nginx::kAuthoritySecret);
    return named && nginx::authority_secret(*named, ingress.ns()) == place_ && is_open_to(ingress);
  }

  bool gateway_refers(const Object& gateway) const {
    const boost::json::value whole = spec(gateway);
    const auto &tls = object_in(whole, "tls"), &frontend = object_in(tls, "frontend");
    bool named = is_named(value_in(object_in(tls, "backend"), "clientCertificateRef"), gateway) ||
                 is_authority_in(object_in(frontend, "default"), "validation", gateway);
    for (const auto& port : array_in(frontend, "perPort"))
      named |= is_authority_in(object_in(port, "tls"), "validation", gateway);
    for (const auto& listener : array_in(whole, "listeners")) {
      named |= is_among(array_in(object_in(listener, "tls"), "certificateRefs"), gateway);
      named |= is_authority_in(object_in(listener, "tls"), "frontendValidation", gateway);
    }
    return named && is_open_to(gateway);
  }

  bool policy_refers(const Object& policy) const {
    const boost::json::value whole = spec(policy);
    return is_authority_in(whole, "validation", policy);
  }

  std::string ns_, name_, place_;
  const View& view_;
};

}  // namespace

bool is_certificate(std::string_view ns, std::string_view name, const View& view) {
  return SecretUsers(ns, name, view).exist();
}

}  // namespace kubus::store
