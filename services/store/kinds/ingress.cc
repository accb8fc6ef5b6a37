// Ingress and IngressClass: backends, paths, and the default class.
#include <array>

#include "services/store/kinds/default_class.h"
#include "services/store/kinds/kinds.h"
#include "services/store/kinds/object_reference.h"

namespace kubus::store::kinds {
namespace {

constexpr std::string_view kClassAnnotation = "kubernetes.io/ingress.class";
constexpr size_t kMaxController = 250;
constexpr int64_t kMaxPort = 65535;

// A DNS name, or one with '*' as its first part.
std::string check_host(std::string_view host) {
  if (host.find('*') == host.npos) return validation::check_dns1123_subdomain(host);
  std::string wrong = host.starts_with("*.") ? "" : "must have '*' as the whole first part only";
  return wrong.empty() ? validation::check_dns1123_subdomain(host.substr(2)) : wrong;
}

void check_port(const Checked& backend, const Checked& port) {
  bool named = !port.text("name").empty(), numbered = port.number("number") != 0;
  if (named && numbered) {
    backend.invalid("", "must not have both a port name and a port number");
  } else if (named) {
    port.match("name", validation::check_port_name);
  } else if (!numbered) {
    backend.required("", "a port name or number is needed");
  } else if (port.number("number") < 1 || port.number("number") > kMaxPort) {
    port.invalid("number", "must be between 1 and 65535");
  }
}

void check_backend(const Checked& backend) {
  bool service = backend.has("service"), resource = backend.has("resource");
  if (service == resource) return backend.invalid("", "must have either a service or a resource");
  if (resource) return check_object_reference(backend.at("resource"));
  const Checked own = backend.at("service");
  if (!own.text("name").empty()) own.match("name", validation::check_dns1035_label);
  check_port(backend, own.at("port"));
}

std::string wrong_path(std::string_view path) {
  if (!path.starts_with("/")) return "must be an absolute path";
  for (std::string_view part : {"//", "/./", "/../", "%2f", "%2F"}) {
    if (path.find(part) != path.npos) return "must not contain '" + std::string(part) + "'";
  }
  bool dots = path.ends_with("/..") || path.ends_with("/.");
  return dots ? "must not end with '/.' or '/..'" : "";
}

void check_http_path(const Checked& path) {
  if (!path.has("pathType")) return path.required("pathType");
  std::string_view type = path.text("pathType"), text = path.text("path");
  if (type == "Exact" || type == "Prefix") {
    path.match("path", wrong_path);
  } else if (type == "ImplementationSpecific" && !text.empty() && !text.starts_with("/")) {
    path.invalid("path", "must be an absolute path");
  }
  check_backend(path.at("backend"));
}

void check_ingress_rule(const Checked& rule) {
  std::string_view host = rule.text("host");
  if (!host.empty() && validation::check_ip(host).empty()) {
    rule.invalid("host", "must be a DNS name, not an IP address");
  } else if (!host.empty()) {
    rule.match("host", check_host);
  }
  const Checked http = rule.at("http");
  http.each("paths", [](const Checked& path, size_t) { check_http_path(path); });
}

class Ingress final : public KindBehaviour {
 public:
  bool has_generation() const override { return true; }

  Status admit(Context& ctx, json::object& object) const override {
    json::object& spec = make_object(object, "spec");
    const json::object& annotations = object_in(object_in(object, "metadata"), "annotations");
    if (has(spec, "ingressClassName") || has(annotations, kClassAnnotation)) return {};
    std::optional<Object> found =
        default_class(ctx.lookup, schema::builtin_kind("networking.k8s.io", "ingressclasses"),
                      {"ingressclass.kubernetes.io/is-default-class"});
    if (found) spec["ingressClassName"] = found->name();
    return {};
  }

  void validate(const json::object* before, const json::object& object,
                FieldErrors* errors) const override {
    const Checked spec(object_in(object, "spec"), "spec", errors);
    if (spec.size("rules") == 0 && !spec.has("defaultBackend"))
      spec.invalid("", "must have rules or a defaultBackend");
    if (spec.has("defaultBackend")) check_backend(spec.at("defaultBackend"));
    spec.each("rules", [](const Checked& rule, size_t) { check_ingress_rule(rule); });
    spec.each("tls", [](const Checked& tls, size_t) {
      tls.match_each("hosts", check_host);
      if (!tls.text("secretName").empty())
        tls.match("secretName", validation::check_dns1123_subdomain);
    });
    if (!spec.has("ingressClassName")) return;
    spec.match("ingressClassName", validation::check_dns1123_subdomain);
    const json::object& annotations = object_in(object_in(object, "metadata"), "annotations");
    const json::value* old = find(annotations, kClassAnnotation);
    if (before == nullptr && old != nullptr && *old != spec.value().at("ingressClassName"))
      errors->invalid(joined("annotations", kClassAnnotation), *old, "must be ingressClassName");
  }

  void validate_status(const json::object&, const json::object& after,
                       FieldErrors* errors) const override {
    const Checked status(object_in(after, "status"), "status", errors);
    const Checked balancer = status.at("loadBalancer");
    balancer.each("ingress", [](const Checked& address, size_t) {
      if (!address.text("ip").empty()) address.match("ip", validation::check_ip);
      if (address.text("hostname").empty()) return;
      address.match("hostname", validation::check_dns1123_subdomain);
      if (validation::check_ip(address.text("hostname")).empty())
        address.invalid("hostname", "must be a DNS name, not an IP address");
    });
  }

  void warn(const json::object* before, const json::object& object,
            std::vector<std::string>* warnings) const override {
    const json::object& annotations = object_in(object_in(object, "metadata"), "annotations");
    if (before == nullptr && has(annotations, kClassAnnotation) &&
        !has(object_in(object, "spec"), "ingressClassName")) {
      warnings->push_back(keyed("metadata.annotations", kClassAnnotation) +
                          ": is deprecated; use spec.ingressClassName");
    }
  }
};

// The name of a controller: a domain and a path, as in example.com/ingress.
std::string check_controller(std::string_view s) {
  size_t slash = s.find('/');
  if (slash == s.npos || slash + 1 == s.size())
    return "must be a domain and a path, as in example.com/ingress";
  std::string wrong = validation::check_dns1123_subdomain(s.substr(0, slash));
  if (!wrong.empty()) return "the domain " + wrong;
  constexpr std::string_view kPathCharacters =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/-._~%!$&'()*+,;=:";
  bool valid = s.find_first_not_of(kPathCharacters, slash) == s.npos;
  return valid ? "" : "the path has characters that URLs don't allow";
}

class IngressClass final : public KindBehaviour {
 public:
  bool has_generation() const override { return true; }

  void default_before(json::object& object) const override {
    json::object* parameters = object_at(make_object(object, "spec"), "parameters");
    if (parameters != nullptr) default_to(*parameters, "scope", "Cluster");
  }

  void validate(const json::object* before, const json::object& object,
                FieldErrors* errors) const override {
    const Checked spec(object_in(object, "spec"), "spec", errors);
    std::string_view controller = spec.text("controller");
    if (controller.size() > kMaxController)
      errors->too_long(spec.path("controller"), kMaxController);
    if (controller.empty()) {
      spec.required("controller");
    } else {
      spec.match("controller", check_controller);
    }
    if (spec.has("parameters")) check_class_parameters(spec.at("parameters"));
    if (before != nullptr && !same(object_in(*before, "spec"), spec.value(), "controller"))
      spec.invalid("controller", "field is immutable");
  }

 private:
  static void check_class_parameters(const Checked& parameters) {
    check_object_reference(parameters);
    std::string_view scope = parameters.text("scope");
    if (scope == "Namespace") {
      if (!parameters.has("namespace")) return parameters.required("namespace");
      parameters.match("namespace", validation::check_dns1123_label);
    } else if (scope != "Cluster") {
      parameters.not_supported("scope", {"Cluster", "Namespace"});
    } else if (parameters.has("namespace")) {
      parameters.forbidden("namespace", "cannot be set when the scope is Cluster");
    }
  }
};

}  // namespace

KUBUS_KIND("networking.k8s.io", Ingress, Ingress);
KUBUS_KIND("networking.k8s.io", IngressClass, IngressClass);

}  // namespace kubus::store::kinds
