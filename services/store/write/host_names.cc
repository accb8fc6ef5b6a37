#include "services/store/write/host_names.h"

#include <fmt/format.h>

#include <algorithm>

#include "schemas/lib/base/lookup.h"
#include "schemas/lib/builtin_view.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/confinement/confinement.h"
#include "services/common/kinds/hosts/owners.h"
#include "services/common/kinds/settings/cluster_settings.h"
#include "services/store/write/stages.h"

namespace kubus::store {
namespace host_names {
namespace {

using hosts::Claim;
using Lenders = std::map<std::string, std::string>;

constexpr std::string_view kGatewayApi = "gateway.networking.k8s.io";

std::vector<Object> all_of(const Scope& s, std::string_view group, std::string_view resource) {
  const schema::KindInfo* kind = s.view().kinds().ever_by_resource(group, resource);
  std::vector<Object> out = kind ? s.env.lookups.all(s.view(), *kind) : std::vector<Object>();
  std::ranges::transform(out, out.begin(), builtin_view);
  std::erase_if(out, [](const Object& object) { return !object; });
  return out;
}

// Returns the metadata and spec in the built-in table; empty if a definition's fields don't fit.
Object typed(const Draft& draft, const json::value& object) {
  if (object.is_null()) return {};
  const schema::KindInfo& kind = schema::builtin_kind(draft.kind->group, draft.kind->resource);
  const json::object metadata{
      {"namespace", draft.ns},
      {"annotations", object_in(object_in(object, "metadata"), "annotations")}};
  auto bytes = codec::from_value(
      kind, json::object{{"metadata", metadata}, {"spec", object_in(object, "spec")}}, nullptr);
  return bytes ? Object::trusted(kind, Payload(*std::move(bytes))) : Object();
}

class Classes {
 public:
  explicit Classes(const Scope& s)
      : ingress_(all_of(s, "networking.k8s.io", "ingressclasses")),
        gateway_(all_of(s, kGatewayApi, "gatewayclasses")) {}

  // All routes count. Otherwise an old one could take a host when its Gateway appears.
  bool counts(const Object& object) const {
    if (object.kind().builtin_name() == "Ingress") return hosts::is_own_ingress(object, ingress_);
    return object.kind().builtin_name() != "Gateway" ||
           std::ranges::any_of(gateway_, [&](const Object& one) {
             const json::value spec = codec::part_to_value(one.kind(), one.bytes(), "spec");
             return one.name() == object.field("spec.gatewayClassName") &&
                    text_in(spec, "controllerName") == "kubus.io/ingress";
           });
  }

 private:
  std::vector<Object> ingress_, gateway_;
};

hosts::Owners owners_in(const Scope& s, const Object& settings, const Classes& classes) {
  std::vector<Object> objects = all_of(s, "networking.k8s.io", "ingresses");
  for (const char* resource : {"gateways", "httproutes", "grpcroutes"})
    std::ranges::move(all_of(s, kGatewayApi, resource), std::back_inserter(objects));
  std::erase_if(objects, [&](const Object& object) { return !classes.counts(object); });
  const std::vector<Object> leases = s.env.lookups.in(
      s.view(), schema::builtin_kind("coordination.k8s.io", "leases"), "kube-system");
  return {settings, acme::reserved_hosts(leases, objects), objects};
}

// `old` may be empty.
std::vector<Claim> added_claims(const Object& old, const Object& now, const Classes& classes) {
  std::set<std::pair<std::string, Claim::Kind>> known;
  if (old && classes.counts(old)) {
    for (const Claim& claim : hosts::claims_of(old)) known.emplace(claim.host, claim.kind);
  }
  std::vector<Claim> out = classes.counts(now) ? hosts::claims_of(now) : std::vector<Claim>();
  std::erase_if(out, [&](const Claim& c) { return !known.emplace(c.host, c.kind).second; });
  return out;
}

// cert-manager answers a challenge in the namespace of the certificate, but could do so anywhere.
bool may_solve_in(const Scope& s, const Draft& draft, std::string_view ns) {
  const Attributes access{"create", draft.kind->group, draft.kind->resource, "", ns};
  return has_all_rights(s) ||
         (s.caller.identity &&
          s.env.roles.allows(subject_of(*s.caller.identity), access, s.view()));
}

// Its wildcard would keep the other namespaces of that domain from their next sites.
Status check_wildcard(const Scope& s, const Draft& draft, const hosts::Owners& owners,
                      const Claim& claim) {
  constexpr auto kRule = confinement::Rule::kAddresses;
  const std::string other = owners.other_below(claim.host, draft.ns);
  if (other.empty()) return {};
  const ObjectKey ns{&schema::builtin_kind("", "namespaces"), "", std::string(draft.ns)};
  if (!confinement::binds(s.env.lookups.get(s.view(), ns).value_or(Object()), kRule)) return {};
  return kinds::forbidden(
      *draft.kind, draft.name,
      fmt::format(
          "{}: the namespace {} is confined, and {} has a site below {}. Write whole names. {}",
          claim.field, draft.ns, other, claim.host, confinement::how_to_lift(draft.ns, kRule)));
}

void note_lenders(const Object& now, Lenders lenders, Draft* draft) {
  std::string text;
  for (const Claim& claim : hosts::claims_of(now)) {
    if (auto entry = lenders.extract(claim.host))
      text += fmt::format("{}{}={}", text.empty() ? "" : ",", claim.host, entry.mapped());
  }
  if (text == now.annotation(hosts::kBorrowed).value_or("")) return;
  json::object& all = make_object(make_object(draft->now.get_object(), "metadata"), "annotations");
  text.empty() ? void(all.erase(hosts::kBorrowed)) : void(all[hosts::kBorrowed] = text);
}

}  // namespace
}  // namespace host_names

Step check_host_names(Scope& s, Draft* draft) {
  using namespace host_names;  // NOLINT(google-build-using-namespace)
  const std::string_view group = draft->kind->group, resource = draft->kind->resource;
  const bool has_hosts =
      group == kGatewayApi
          ? resource == "gateways" || resource == "httproutes" || resource == "grpcroutes"
          : draft->kind->builtin_resource() == "ingresses";
  if (!has_hosts || s.writes_status()) return {};
  const Object old = typed(*draft, draft->old), now = typed(*draft, draft->now);
  const Object cluster = s.env.lookups.get(s.view(), settings::key()).value_or(Object());
  if (!now || !cluster) return {};
  const bool is_exclusive = flag_in(settings::spec_of(cluster), "exclusiveHosts");
  // A writer can only add to them, as an exported manifest does. That gives it no right.
  Lenders lenders = old ? hosts::lenders_of(old) : Lenders();
  lenders.merge(hosts::lenders_of(now));
  const Classes classes(s);
  const std::vector<Claim> added = added_claims(old, now, classes);
  const hosts::Owners owners = added.empty() ? hosts::Owners() : owners_in(s, cluster, classes);
  for (const Claim& claim : added) {
    if (Status st = check_wildcard(s, *draft, owners, claim); !st) return st;
    const hosts::Owners::Verdict verdict = owners.judge(claim, now);
    if (verdict.is_borrowed) lenders[claim.host] = verdict.owner;
    if (verdict.is_admitted ||
        (claim.kind == Claim::Kind::kChallenge && may_solve_in(s, *draft, verdict.owner)))
      continue;
    std::string why = fmt::format("{}: {}", claim.field, owners.refusal(claim.host, draft->ns));
    if (is_exclusive) return kinds::forbidden(*draft->kind, draft->name, why);
    s.out->warnings.push_back(std::move(why));
    break;
  }
  if (is_exclusive) note_lenders(now, std::move(lenders), draft);
  return {};
}

}  // namespace kubus::store
