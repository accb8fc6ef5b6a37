#include "services/common/kinds/hosts/owners.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>

#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/strings.h"
#include "schemas/meta/v1/meta_generated.h"

namespace kubus::hosts {
namespace {

using enum Claim::Kind;

struct StoredClaim {
  Claim claim;
  const Object* object = nullptr;
  std::string lender;
};

// Returns them by priority. A route's host belongs to its Gateway if a listener has that name.
std::vector<StoredClaim> ranked_claims(const std::vector<Object>& objects) {
  std::vector<StoredClaim> out;
  std::set<std::pair<std::string, std::string>> listeners;  // host and namespace
  for (const Object& object : objects) {
    const std::map<std::string, std::string> lenders = lenders_of(object);
    for (const Claim& claim : claims_of(object)) {
      if (claim.kind == kListener || claim.kind == kOpenListener)
        listeners.emplace(claim.host, object.ns());
      out.push_back({claim, &object, value_or_empty(lenders, claim.host)});
    }
  }
  std::erase_if(out, [&](const StoredClaim& one) {
    auto listens = [&](const std::string& ns) { return listeners.contains({one.claim.host, ns}); };
    return one.claim.kind == kRoute &&
           std::ranges::any_of(gateway_namespaces_of(*one.object), listens);
  });
  std::ranges::stable_sort(out, {}, [](const StoredClaim& one) {
    return std::tuple(!one.lender.empty(), one.object->meta().creation_timestamp().value_or(0),
                      one.object->ns());
  });
  return out;
}

}  // namespace

Owners::Owners(const Object& settings, const acme::HostOwners& reserved,
               const std::vector<Object>& objects) {
  for (const auto* note : Elements(settings ? settings.meta().annotations() : nullptr)) {
    const std::string_view key = text_of(note->key());
    if (!key.starts_with(kAssignment)) continue;
    for (std::string_view host : split_text(text_of(note->value()), ','))
      entries_.emplace(
          to_lower(trimmed(host)),
          Entry{.ns = std::string(key.substr(kAssignment.size())), .is_assigned = true});
  }
  const std::vector<StoredClaim> claims = ranked_claims(objects);
  std::set<std::pair<std::string, std::string>> borrowed;  // host and namespace
  for (const StoredClaim& one : claims) {
    if (!one.lender.empty()) borrowed.emplace(one.claim.host, one.object->ns());
  }
  for (const auto& [host, ns] : reserved) {
    if (!borrowed.contains({host, ns})) entries_.emplace(host, Entry{ns});
  }
  for (const StoredClaim& one : claims) add(one.claim, *one.object, one.lender);
}

void Owners::add(const Claim& claim, const Object& object, const std::string& lender) {
  if (claim.kind == kChallenge) {
    solvers_.emplace(claim.host, object.key());
    return;
  }
  const std::string ns(object.ns());
  Entry& entry = entries_.emplace(claim.host, Entry{ns, lender}).first->second;
  if (!lender.empty() && lender == entry.lender) entry.guests.insert(ns);
  if (entry.ns != ns) return;
  entry.kinds.insert(claim.kind);
  for (const std::string& gateway : gateway_namespaces_of(object)) entry.gateways.insert(gateway);
  for (std::string_view guest : split_text(object.annotation(kShare).value_or(""), ',')) {
    if (!trimmed(guest).empty()) entry.guests.emplace(trimmed(guest));
  }
}

bool Owners::Entry::is_open_to(std::string_view other) const {
  return other == ns || other == lender || guests.contains(other) || guests.contains("*");
}

bool Owners::admits(const std::string& host, const Object& object,
                    std::string_view gateway_ns) const {
  const auto found = entries_.find(host);
  if (found == entries_.end()) return true;
  const Entry& entry = found->second;
  return entry.is_open_to(object.ns()) ||
         (gateway_ns == entry.ns && entry.kinds.contains(kOpenListener)) ||
         (object.kind().builtin_name() == "Gateway" && entry.gateways.contains(object.ns())) ||
         solvers_.contains({host, object.key()});
}

const std::pair<const std::string, Owners::Entry>* Owners::find_covering(
    const std::string& host) const {
  if (auto exact = entries_.find(host); exact != entries_.end()) return &*exact;
  std::string_view rest = host;
  for (int labels = 1; take_until(&rest, '.'), !rest.empty(); ++labels) {
    const auto wildcard = entries_.find("*." + std::string(rest));
    if (wildcard == entries_.end()) continue;
    const std::set<Claim::Kind>& kinds = wildcard->second.kinds;
    // Such a listener exists so that other namespaces can have its names.
    if (kinds.contains(kOpenListener)) return nullptr;
    if (labels == 1 || kinds != std::set{kIngress}) return &*wildcard;
  }
  return nullptr;
}

Owners::Verdict Owners::judge(const Claim& claim, const Object& object) const {
  const auto* found = find_covering(claim.host);
  if (!found) return {};
  const auto& [name, entry] = *found;
  const std::string& first = entry.lender.empty() ? entry.ns : entry.lender;
  if (first == object.ns()) return {};
  // A name that a wildcard's owner has granted belongs to its new namespace.
  if (name != claim.host) return {first, entry.is_open_to(object.ns())};
  const bool uses_its_gateway = gateway_namespaces_of(object).contains(entry.ns);
  const bool is_admitted =
      claim.kind == kFallback || admits(name, object, uses_its_gateway ? entry.ns : "");
  return {first, is_admitted, claim.kind != kChallenge};
}

std::string Owners::refusal(const std::string& host, std::string_view ns) const {
  const auto* found = find_covering(host);
  if (!found) return "";
  const std::string what =
      host == kAnyHost ? "the requests without a matching host belong" : host + " belongs";
  std::string assigned;
  for (const auto& [name, entry] : entries_) {
    if (entry.is_assigned && entry.ns == ns) assigned += name + ",";
  }
  return fmt::format(
      "{0} to the namespace {1}{2}. Write a host of your own. To share "
      "it, {1} annotates its Ingress, Gateway or route with {4}={3}. To reassign it, an "
      "administrator runs `kubus annotate clustersettings cluster --overwrite '{5}{3}={6}'`",
      what, found->second.ns, found->first == host ? "" : ", by " + found->first, ns, kShare,
      kAssignment, assigned + host);
}

std::string Owners::other_below(const std::string& wildcard, std::string_view ns) const {
  if (!wildcard.starts_with("*.") || entries_.contains(wildcard)) return "";
  for (const auto& [name, entry] : entries_) {
    if (entry.ns != ns && name.ends_with(wildcard.substr(1))) return entry.ns;
  }
  return "";
}

acme::HostOwners Owners::certificate_owners() const {
  acme::HostOwners out;
  for (const auto& [host, entry] : entries_) {
    if (!entry.kinds.empty() && !entry.kinds.contains(kRoute) && host != kAnyHost)
      out.emplace(host, entry.ns);
  }
  return out;
}

}  // namespace kubus::hosts
