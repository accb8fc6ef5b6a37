// The findings of routes and Gateways: Kubus can't serve them, or their requests fail.
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/problems/v1/problems_generated.h"
#include "services/common/kinds/acme/tls_entries.h"
#include "services/common/kinds/requests/names.h"
#include "services/common/kinds/requests/refusals.h"
#include "services/history/diagnosis/checks.h"
#include "services/history/diagnosis/indexes.h"

namespace kubus::diagnosis {
namespace {

using boost::json::value;

constexpr std::string_view kOwnController = "kubus.io/ingress";

Verdict not_served(View& view, const Object& route, int64_t since, std::string message) {
  if (!view.moment().lasted(since, kOrderSeconds)) return {};
  Finding out =
      finding_of(route, Reason::kNotServed, "Kubus can't serve it, or a part of it", since);
  out.message = std::move(message);
  return out;
}

Verdict check_ingress_status(View& view, const Object& ingress, const value& whole) {
  for (const value& address :
       array_in(object_in(object_in(whole, "status"), "loadBalancer"), "ingress")) {
    for (const value& port : array_in(address, "ports")) {
      std::string_view reason = text_in(port, "error");
      if (!reason.starts_with(requests::kRefusalPrefix)) continue;
      reason.remove_prefix(requests::kRefusalPrefix.size());
      // Annotations that are only ignored have Events with the same reason.
      auto warning = latest_warning(view, ingress, reason, "refuses");
      if (!warning) warning = latest_warning(view, ingress, reason);
      return not_served(view, ingress, last_write_of(ingress),
                        warning ? warning->message : std::string(reason));
    }
  }
  return {};
}

// Most readers may not read classes. They look only if the route has a Problem.
bool looks_at_classes(View& view, const Object& route) {
  if (dynamic_cast<Indexes*>(&view) != nullptr) return true;
  Object problem = view.find(problem_key(route.key())).value_or(Object());
  return problem && problem.field("spec.reason") == name_of(Reason::kNotServed);
}

Verdict lacks(View& view, const Object& route, const ObjectKey& missing) {
  Verdict out =
      not_served(view, route, last_write_of(route),
                 fmt::format("{} \"{}\" doesn't exist", missing.kind->kind, missing.name));
  if (out) out->missing = missing;
  return out;
}

Verdict check_class(View& view, const Object& ingress, const value& whole) {
  ObjectKey key{&schema::builtin_kind(ingress.kind().group, "ingressclasses"), "",
                string_in(object_in(whole, "spec"), "ingressClassName")};
  if (key.name.empty() || !looks_at_classes(view, ingress)) {
    bool own = key.name.empty() || key.name == requests::kOwnClass;
    return own ? check_ingress_status(view, ingress, whole) : Verdict();
  }
  auto found = view.find(key);
  // The status may be from the time before another controller took over.
  if (found && *found &&
      text_in(object_in(codec::to_value(*key.kind, found->bytes()), "spec"), "controller") !=
          kOwnController)
    return {};
  if (Verdict out = check_ingress_status(view, ingress, whole); out || (found && *found))
    return out;
  return lacks(view, ingress, key);
}

Verdict check_conditions(View& view, const Object& route, const value& holder,
                         std::string_view only = "") {
  for (const value& condition : array_in(holder, "conditions")) {
    std::string_view type = text_in(condition, "type");
    if (text_in(condition, "status") != (type == "PartiallyInvalid" ? "True" : "False") ||
        (!only.empty() && type != only))
      continue;
    int64_t since = codec::parse_time(text_in(condition, "lastTransitionTime")).value_or(0);
    return not_served(view, route, std::max(since, creation_of(route)),
                      string_in(condition, "message"));
  }
  return {};
}

std::optional<ObjectKey> gateway_named(const value& reference, const Object& route) {
  if (std::string_view kind = text_in(reference, "kind"); !kind.empty() && kind != "Gateway")
    return std::nullopt;
  std::string_view ns = text_in(reference, "namespace");
  return ObjectKey{&schema::builtin_kind(route.kind().group, "gateways"),
                   std::string(ns.empty() ? route.ns() : ns), string_in(reference, "name")};
}

Verdict check_listeners(View& view, const Object& route, const value& reference) {
  auto key = gateway_named(reference, route);
  auto gateway = key ? view.find(*key) : std::nullopt;
  if (!gateway || !*gateway) return {};
  value whole = codec::to_value(gateway->kind(), gateway->bytes());
  const value* status = &value_in(whole, "status");
  for (const value& listener : array_in(status, "listeners")) {
    if (text_in(listener, "name") == text_in(reference, "sectionName")) status = &listener;
  }
  Verdict out = check_conditions(view, route, *status, "Programmed");
  // The listener waits for its first certificate. If that fails, the Gateway has the Problem.
  if (out && acme::requests_certificates(*gateway) &&
      out->message.find(fmt::format("there is no Secret {}/", key->ns)) != std::string::npos)
    return {};
  if (out) out->related = key;
  return out;
}

Verdict check_parents(View& view, const Object& route, const value& whole) {
  for (const value& parent : array_in(object_in(whole, "status"), "parents")) {
    if (text_in(parent, "controllerName") != kOwnController) continue;
    if (Verdict out = check_conditions(view, route, parent)) return out;
    if (Verdict out = check_listeners(view, route, value_in(parent, "parentRef"))) return out;
  }
  for (const value& reference : array_in(object_in(whole, "spec"), "parentRefs")) {
    auto key = gateway_named(reference, route);
    auto gateway = key ? view.find(*key) : std::nullopt;
    if (!gateway) continue;
    if (!*gateway) return lacks(view, route, *key);
    ObjectKey its_class{
        &schema::builtin_kind(route.kind().group, "gatewayclasses"), "",
        string_in(codec::part_to_value(*key->kind, gateway->bytes(), "spec"), "gatewayClassName")};
    if (looks_at_classes(view, route) && !view.find(its_class).value_or(Object()))
      return lacks(view, route, its_class);
  }
  return {};
}

Verdict check_certificates_of_parents(View& view, const Object& route) {
  value spec = codec::part_to_value(route.kind(), route.bytes(), "spec");
  for (const value& reference : array_in(spec, "parentRefs")) {
    auto key = gateway_named(reference, route);
    Object gateway = key ? view.find(*key).value_or(Object()) : Object();
    Verdict cause = gateway ? check_acme(view, gateway) : Verdict();
    if (!cause) continue;
    Finding out =
        finding_of(route, cause->reason, "A certificate of its Gateway fails", cause->start);
    out.related = key;
    out.consequence = true;
    return out;
  }
  return {};
}

// The status doesn't name its controller, so only Kubus's own class, reasons and words count.
Verdict check_gateway(View& view, const Object& gateway) {
  value status = codec::part_to_value(gateway.kind(), gateway.bytes(), "status");
  const bool is_own = gateway.field("spec.gatewayClassName") == requests::kOwnClass;
  for (const value& condition : array_in(status, "conditions")) {
    if (text_in(condition, "reason") != "AddressNotAssigned") continue;
    // The Event shows that Kubus has failed to assign one.
    if (!latest_warning(view, gateway, "AddressNotAssigned")) continue;
    if (Verdict out = check_conditions(view, gateway, status, "Programmed")) return out;
  }
  for (const value& listener : array_in(status, "listeners")) {
    for (const value& condition : array_in(listener, "conditions")) {
      std::string_view reason = text_in(condition, "reason");
      std::string_view message = text_in(condition, "message");
      if (reason != requests::kRefusedByProxy && reason != requests::kUnsupportedProtection &&
          (!is_own || reason != "NoValidCACertificate") &&
          (reason != "InvalidCertificateRef" || !message.starts_with(requests::kAboutSecret)))
        continue;
      if (Verdict out = check_conditions(view, gateway, listener, text_in(condition, "type")))
        return out;
    }
  }
  if (Verdict conflict = check_ports_of_site(view, gateway)) return conflict;
  return check_acme(view, gateway);
}

Verdict check_ancestors(View& view, const Object& policy) {
  value status = codec::part_to_value(policy.kind(), policy.bytes(), "status");
  for (const value& ancestor : array_in(status, "ancestors")) {
    if (text_in(ancestor, "controllerName") != kOwnController) continue;
    if (Verdict out = check_conditions(view, policy, ancestor)) return out;
  }
  return {};
}

Verdict check_host_conflict(View& view, const Object& route) {
  const value status = codec::part_to_value(route.kind(), route.bytes(), "status");
  std::optional<std::string> message;
  for (const value& address : array_in(object_in(status, "loadBalancer"), "ingress")) {
    for (const value& port : array_in(address, "ports")) {
      if (text_in(port, "error") != requests::kHostConflictError) continue;
      message = latest_warning(view, route, requests::kHostConflict).value_or(Warning()).message;
    }
  }
  for (const value& parent : array_in(status, "parents")) {
    for (const value& condition : array_in(parent, "conditions")) {
      if (text_in(condition, "type") == requests::kHostConflict)
        message = string_in(condition, "message");
    }
  }
  if (!message) return {};
  Finding out = finding_of(route, Reason::kHostConflict, "It serves a host of another namespace",
                           last_write_of(route));
  out.message = *std::move(message);
  return out;
}

// No state has figures of requests. For all but the controller, its Problem is their record.
std::optional<BadRequests> bad_requests_of(View& view, const Object& route) {
  if (auto* indexes = dynamic_cast<Indexes*>(&view)) return indexes->bad_requests(route);
  auto problem = view.find(problem_key(route.key()));
  return problem ? bad_requests_in(*problem, route) : std::nullopt;
}

}  // namespace

std::optional<BadRequests> bad_requests_in(const Object& problem, const Object& route) {
  const auto* spec = problem ? spec_of(problem) : nullptr;
  if (!spec || !spec->subject() || text_of(spec->subject()->uid()) != route.uid())
    return std::nullopt;
  for (size_t i = 0; i < kRequestReasons.size(); ++i) {
    if (text_of(spec->reason()) == name_of(kRequestReasons[i]))
      return BadRequests{i, spec->start().value_or(0)};
  }
  return std::nullopt;
}

Verdict check_route(View& view, const Object& route, bool consequences) {
  static constexpr const char* kImpacts[] = {"Too many of its requests fail",
                                             "Pages that used to answer no longer do",
                                             "Too many of its requests are slow"};
  constexpr int64_t kUnrelatedSeconds = 60;
  if (route.kind().builtin_name() == "Gateway") return check_gateway(view, route);
  if (route.kind().builtin_name() == "BackendTLSPolicy") return check_ancestors(view, route);
  bool is_ingress = route.kind().builtin_name() == "Ingress";
  Verdict found = is_ingress ? check_ingress(view, route, consequences) : Verdict();
  bool refuses = found && found->reason == Reason::kNoBackends;
  // A route that isn't served fails whatever its backends do.
  if (!refuses || found->consequence) {
    value whole = codec::to_value(route.kind(), route.bytes());
    Verdict refusal =
        is_ingress ? check_class(view, route, whole) : check_parents(view, route, whole);
    if (!refusal && is_ingress) refusal = check_ports_of_site(view, route);
    refuses |= refusal.has_value();
    if (refusal) found = refusal;
  }
  // A failing renewal is the cause of an expiry.
  if (!found || found->reason == Reason::kCertificateExpiring ||
      found->reason == Reason::kCertificateExpired) {
    if (Verdict failure = check_acme(view, route)) found = failure;
  }
  if (!found && !is_ingress && consequences) found = check_certificates_of_parents(view, route);
  if (!found) found = check_host_conflict(view, route);
  // One path that has long been refused must not hide an outage of the others.
  auto bad = bad_requests_of(view, route);
  if (!bad || (refuses && (found->consequence ||
                           bad->start < start_of(view, route, *found) + kUnrelatedSeconds)))
    return found;
  Finding out = finding_of(route, kRequestReasons[bad->signal], kImpacts[bad->signal], bad->start);
  if (refuses) out.message = found->message;
  return out;
}

}  // namespace kubus::diagnosis
