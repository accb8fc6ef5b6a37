#include "services/acme/demands.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/validation/validation.h"
#include "services/common/kinds/acme/names.h"
#include "services/common/kinds/acme/tls_entries.h"
#include "services/common/kinds/hosts/claims.h"

namespace kubus::acme {

namespace {

bool is_accepted(const Object& route) {
  const boost::json::value status = codec::part_to_value(route.kind(), route.bytes(), "status");
  for (const auto& parent : array_in(status, "parents")) {
    for (const auto& condition : array_in(parent, "conditions")) {
      if (text_in(condition, "type") == "Accepted" && text_in(condition, "status") == "True")
        return true;
    }
  }
  return false;
}

}  // namespace

void Demands::add(const Object& object) {
  constexpr size_t kMaxHosts = 100;  // in a certificate of Let's Encrypt
  if (!object.kind().builtin_name().ends_with("Route") || is_accepted(object)) add_server(object);
  if (!requests_certificates(object)) return;
  std::vector<TlsEntry> entries = tls_entries_of(object);
  if (entries.empty())
    entries.push_back(
        {object.kind().builtin_name() == "Ingress" ? "spec.tls" : "spec.listeners", {}});
  for (const TlsEntry& entry : entries) {
    bool named = entry.secret.ns == object.ns() &&
                 validation::check_dns1123_subdomain(entry.secret.name).empty();
    // A Gateway may use another namespace's Secret beside those that it requests.
    if (!named && entry.secret.ns != object.ns() && entries.size() > 1) continue;
    Demand& demand = demands_[named ? entry.secret : object.key()];
    demand.requesters.insert(object.key());
    demand.hosts.insert(entry.hosts.begin(), entry.hosts.end());
    auto refuse_if = [&](bool wrong, const char* why) {
      if (wrong && !demand.refusal) demand.refusal = {fault::kInvalid, entry.field + why};
    };
    refuse_if(!named, " must name a Secret of this namespace");
    refuse_if(entry.hosts.empty(), " must name a host");
    refuse_if(demand.hosts.size() > kMaxHosts, " has more than 100 hosts for one Secret");
    refuse_if(object.annotation("cert-manager.io/issuer") ||
                  object.annotation("cert-manager.io/cluster-issuer"),
              " is also requested from cert-manager; remove one of the annotations");
    for (const std::string& host : entry.hosts) {
      if (!demand.refusal) demand.refusal = check_host(host, entry.field);
    }
  }
}

Failure Demands::check_host(const std::string& host, const std::string& field) const {
  if (host.starts_with('*'))
    return {fault::kInvalid,
            field + " has a wildcard, which needs cert-manager and a DNS challenge"};
  if (!validation::check_dns1123_subdomain(host).empty())
    return {fault::kInvalid, field + " has a host that isn't a DNS name"};
  auto allows = [&](const std::string& domain) { return ("." + host).ends_with("." + domain); };
  if (std::ranges::any_of(domains_, allows)) return {};
  return {fault::kNotAllowed,
          fmt::format("{} isn't in the allowed domains: {}", host, fmt::join(domains_, ", "))};
}

void Demands::add_server(const Object& object) {
  const boost::json::value spec = codec::part_to_value(object.kind(), object.bytes(), "spec");
  Server server{std::string(object.ns()), object.kind().builtin_name() == "Ingress"};
  for (const auto& parent : array_in(spec, "parentRefs")) {
    std::string ns = string_in(parent, "namespace");
    server.parents.push_back({&schema::builtin_kind(object.kind().group, "gateways"),
                              ns.empty() ? server.ns : ns, string_in(parent, "name")});
  }
  const std::map<std::string, std::string> lenders = hosts::lenders_of(object);
  auto serves = [&](std::string_view host) {
    server.lender = value_or_empty(lenders, to_lower(host));
    servers_.emplace(to_lower(host), server);
  };
  for (const auto& rule : array_in(spec, "rules")) serves(text_in(rule, "host"));
  for (const auto& listener : array_in(spec, "listeners")) serves(text_in(listener, "hostname"));
  for (const auto& host : array_in(spec, "hostnames")) serves(host.as_string());
  for (const auto& tls : array_in(spec, "tls")) {
    for (const auto& host : array_in(tls, "hosts")) {
      // A wildcard certificate routes nothing.
      if (!host.as_string().starts_with('*')) serves(host.as_string());
    }
  }
}

std::set<std::string> Demands::namespaces_serving(const std::string& host,
                                                  const std::set<ObjectKey>& gateways) const {
  std::set<std::string> out;
  auto is_given = [&](const ObjectKey& parent) { return gateways.contains(parent); };
  std::string_view rest = host;
  for (int replaced = 0; !rest.empty(); ++replaced, take_until(&rest, '.')) {
    auto [at, end] = servers_.equal_range((replaced == 0 ? "" : "*.") + std::string(rest));
    for (; at != end; ++at) {
      const Server& server = at->second;
      if (!gateways.empty() && server.lender == gateways.begin()->ns) continue;
      if ((replaced <= 1 || !server.is_ingress) && std::ranges::none_of(server.parents, is_given))
        out.insert(server.ns);
    }
  }
  return out;
}

}  // namespace kubus::acme
