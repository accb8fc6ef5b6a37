#include "agents/kubelet/calls/peer_names.h"

#include <algorithm>
#include <tuple>

#include "schemas/core/v1/service_generated.h"
#include "schemas/discovery/v1/discovery_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/ip.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/requests/figures.h"

namespace kubus::kubelet {

PeerNames::Entries PeerNames::entries_of(const Object& object) {
  Entries out;
  if (!object) return out;
  const std::string name(object.name());
  auto add = [&](const auto* addresses, const Entry& entry) {
    for (const std::string& text : strings_of(addresses)) {
      if (auto address = ip::parse_address(text)) out[{ip::text_of(*address), name}] = entry;
    }
  };
  if (object.kind().builtin_resource() == "services") {
    if (const auto* spec = object.as<core::v1::Service>()->spec()) add(spec->cluster_ips(), {name});
    return out;
  }
  const auto* slice = object.as<discovery::v1::EndpointSlice>();
  Entry entry{std::string(object.label("kubernetes.io/service-name").value_or(""))};
  if (entry.service.empty()) return out;
  entry.is_headless = object.label("service.kubernetes.io/headless").has_value();
  for (const auto* port : Elements(slice->ports())) entry.ports.push_back(port->port().value_or(0));
  for (const auto* endpoint : Elements(slice->endpoints())) {
    const auto* pod = endpoint->target_ref();
    // The other ports of a machine, such as the one behind default/kubernetes, have other owners.
    entry.any_port = pod != nullptr || entry.ports.empty();
    entry.names_pod = pod != nullptr && text_of(pod->name()).starts_with(entry.service);
    add(endpoint->addresses(), entry);
  }
  return out;
}

void PeerNames::update(const Object& before, const Object& after, int64_t now) {
  for (const auto& [key, entry] : entries_of(before)) entries_[key].gone_at = now;
  for (auto& [key, entry] : entries_of(after)) entries_[key] = std::move(entry);
}

std::string PeerNames::find(const std::string& address, uint16_t port, bool has_failed,
                            int64_t now) {
  auto has_port = [port](const Entry& e) { return std::ranges::count(e.ports, port) > 0; };
  // The lowest wins. Only a headless Service leads callers to the addresses of its endpoints.
  auto rank = [&](const Entry& e) {
    return std::tuple(e.gone_at.has_value(), !e.is_headless, !has_port(e), !e.names_pod,
                      std::string_view(e.service));
  };
  Entry* best = nullptr;
  for (auto at = entries_.lower_bound({address, ""});
       at != entries_.end() && at->first.first == address; ++at) {
    Entry& entry = at->second;
    if (!entry.any_port && !has_port(entry)) continue;
    if (best == nullptr || rank(entry) < rank(*best)) best = &entry;
  }
  if (best == nullptr) return "";
  if (best->gone_at && has_failed) best->gone_at = now;
  return best->service;
}

void PeerNames::drop_expired(int64_t now) {
  std::erase_if(entries_, [now](const auto& entry) {
    return now - entry.second.gone_at.value_or(now) > requests::kRecentSeconds;
  });
}

}  // namespace kubus::kubelet
