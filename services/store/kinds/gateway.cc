// The kinds of the Gateway API: hosts, ports, matches and filters.
#include <cctype>

#include "services/store/kinds/checked.h"
#include "services/store/kinds/kinds.h"

namespace kubus::store::kinds {
namespace {

constexpr size_t kMaxListeners = 64, kMaxRouteRules = 16, kMaxRouteBackends = 16;
constexpr size_t kMaxCorsItems = 64, kMaxAuthorities = 8;

// A DNS name, or one with '*' as its first part.
std::string wrong_hostname(std::string_view name) {
  if (validation::check_ip(name).empty()) return "must be a DNS name, not an IP address";
  return validation::check_dns1123_subdomain(name.starts_with("*.") ? name.substr(2) : name);
}

void limit(const Checked& object, std::string_view list, size_t most) {
  if (object.size(list) > most)
    object.invalid(list, "must have at most " + std::to_string(most) + " items");
}

void check_backend_port(const Checked& backend) {
  bool service = backend.text("kind") == "Service" && backend.text("group").empty();
  if (service && backend.number("port") == 0) backend.required("port", "a Service needs a port");
}

bool is_alphanumeric_or(std::string_view signs, std::string_view text) {
  return std::ranges::all_of(text, [&](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 || signs.find(c) != signs.npos;
  });
}

std::string wrong_http_token(std::string_view name) {
  if (!name.empty() && is_alphanumeric_or("!#$%&'*+-.^_`|~", name)) return "";
  return "must be one name, or *";
}

std::string wrong_origin(std::string_view origin) {
  bool has_scheme = origin.starts_with("http://") || origin.starts_with("https://");
  std::string_view host = has_scheme ? origin.substr(origin.find('/') + 2) : "";
  if (origin == "*" || (!host.empty() && is_alphanumeric_or("*-.:", host))) return "";
  return "must be *, or an origin without a path such as https://*.example.com:8443";
}

class GatewayClass final : public KindBehaviour {
 public:
  bool has_generation() const override { return true; }
};

class Gateway final : public KindBehaviour {
 public:
  bool has_generation() const override { return true; }

  void validate(const json::object*, const json::object& object,
                FieldErrors* errors) const override {
    const Checked spec(object_in(object, "spec"), "spec", errors);
    limit(spec, "listeners", kMaxListeners);
    spec.each("listeners", [](const Checked& listener, size_t) {
      if (!listener.text("hostname").empty()) listener.match("hostname", wrong_hostname);
      bool encrypted = listener.text("protocol") == "HTTPS" || listener.text("protocol") == "TLS";
      if (!encrypted && listener.has("tls"))
        listener.invalid("tls", "only the protocols HTTPS and TLS have certificates");
    });
  }
};

class HTTPRoute : public KindBehaviour {
 public:
  bool has_generation() const override { return true; }

  void validate(const json::object*, const json::object& object,
                FieldErrors* errors) const override {
    const Checked spec(object_in(object, "spec"), "spec", errors);
    auto each_filter = [this](const Checked& filter, size_t) { check_filter(filter); };
    spec.match_each("hostnames", wrong_hostname);
    limit(spec, "rules", kMaxRouteRules);
    spec.each("rules", [&](const Checked& rule, size_t) {
      rule.each("matches", [this](const Checked& match, size_t) { check_match(match); });
      rule.each("filters", each_filter);
      limit(rule, "backendRefs", kMaxRouteBackends);
      rule.each("backendRefs", [&](const Checked& backend, size_t) {
        check_backend_port(backend);
        backend.each("filters", each_filter);
      });
    });
  }

 private:
  virtual void check_match(const Checked& match) const {
    const Checked path = match.at("path");
    bool regular = path.text("type") == "RegularExpression";
    if (!regular && !path.text("value").starts_with("/"))
      path.invalid("value", "must be an absolute path");
  }

  virtual void check_filter(const Checked& filter) const {
    if ((filter.text("type") == "CORS") != filter.has("cors"))
      filter.invalid("cors", "must be set for the type CORS, and for no other type");
    const Checked cors = filter.at("cors");
    limit(cors, "allowOrigins", kMaxCorsItems);
    cors.match_each("allowOrigins", wrong_origin);
    for (const char* list : {"allowMethods", "allowHeaders", "exposeHeaders"}) {
      limit(cors, list, kMaxCorsItems);
      cors.match_each(list, wrong_http_token);
    }
  }
};

class GRPCRoute final : public HTTPRoute {
  void check_match(const Checked& match) const override {
    const Checked method = match.at("method");
    if (match.has("method") && method.text("service").empty() && method.text("method").empty())
      method.required("", "a service, a method or both");
    for (const char* part : {"service", "method"}) {
      if (method.text("type") == "Exact" && !is_alphanumeric_or("._", method.text(part)))
        method.invalid(part, "must consist of letters, digits, '.' and '_'");
    }
  }

  void check_filter(const Checked& filter) const override {
    filter.one_of("type", {"ExtensionRef", "RequestHeaderModifier", "RequestMirror",
                           "ResponseHeaderModifier"});
    for (const char* field : {"cors", "requestRedirect", "urlRewrite"}) {
      if (filter.has(field)) filter.forbidden(field, "only an HTTPRoute has this filter");
    }
  }
};

class BackendTLSPolicy final : public KindBehaviour {
 public:
  bool has_generation() const override { return true; }

  void validate(const json::object*, const json::object& object,
                FieldErrors* errors) const override {
    const Checked spec(object_in(object, "spec"), "spec", errors);
    const Checked checks = spec.at("validation");
    limit(spec, "targetRefs", kMaxRouteBackends);
    limit(checks, "caCertificateRefs", kMaxAuthorities);
    checks.match("hostname", validation::check_dns1123_subdomain);
    if ((checks.size("caCertificateRefs") == 0) == checks.text("wellKnownCACertificates").empty())
      checks.invalid("", "must have either caCertificateRefs or wellKnownCACertificates");
    checks.each("subjectAltNames", [](const Checked& name, size_t) {
      if (name.text("type") == "Hostname") name.match("hostname", wrong_hostname);
      if (name.text("type") == "URI" && name.text("uri").empty()) name.required("uri");
    });
  }
};

}  // namespace

KUBUS_KIND("gateway.networking.k8s.io", GatewayClass, GatewayClass);
KUBUS_KIND("gateway.networking.k8s.io", Gateway, Gateway);
KUBUS_KIND("gateway.networking.k8s.io", HTTPRoute, HTTPRoute);
KUBUS_KIND("gateway.networking.k8s.io", GRPCRoute, GRPCRoute);
KUBUS_KIND("gateway.networking.k8s.io", BackendTLSPolicy, BackendTLSPolicy);

}  // namespace kubus::store::kinds
