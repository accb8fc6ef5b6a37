#include "services/controllers/nodelifecycle/heartbeats.h"

#include <algorithm>

namespace kubus::controllers::nodelifecycle {
namespace {

constexpr std::chrono::seconds kZoneInterval{1}, kNormalInterval{10}, kSlowInterval{100};
// From this share of unhealthy nodes a zone counts as unhealthy; from that size it is large.
constexpr size_t kUnhealthyPercent = 55, kFewNodes = 2, kLargeZone = 50;

}  // namespace

void Heartbeats::put(std::string_view node, std::string zone, bool reports_ready,
                     bus::Instant now) {
  auto [at, fresh] = nodes_.try_emplace(std::string(node));
  if (fresh) at->second.first = now;
  at->second.zone = std::move(zone);
  at->second.reports_ready = reports_ready;
}

void Heartbeats::erase(std::string_view node) {
  nodes_.erase(std::string(node));
}

void Heartbeats::heard(std::string_view node, bus::Instant now) {
  auto at = nodes_.find(std::string(node));
  if (at != nodes_.end()) at->second.heard = now;
}

bus::Instant Heartbeats::last_heard(const Node& node) const {
  return std::max({node.first, *since_, node.heard.value_or(node.first)});
}

Presence Heartbeats::presence(std::string_view name, bus::Instant now) const {
  auto at = nodes_.find(std::string(name));
  if (at == nodes_.end() || !since_) return Presence::kUnknown;
  const Node& node = at->second;
  if (now - last_heard(node) >= grace_) return Presence::kSilent;
  return node.heard && *node.heard >= *since_ ? Presence::kHeard : Presence::kUnknown;
}

bus::Duration Heartbeats::until_silent(std::string_view name, bus::Instant now) const {
  auto at = nodes_.find(std::string(name));
  if (at == nodes_.end() || !since_) return grace_;
  return std::max(bus::Duration(0), grace_ - (now - last_heard(at->second)));
}

void Heartbeats::update_zones(bus::Instant now) {
  if (zones_updated_ && now - *zones_updated_ < kZoneInterval) return;
  zones_updated_ = now;
  zones_.clear();
  for (const auto& [name, node] : nodes_) {
    Zone& zone = zones_[node.zone];
    ++zone.nodes;
    bool overdue = since_ && now - last_heard(node) >= grace_ / 2;
    if (overdue || !node.reports_ready) ++zone.bad;
  }
}

EvictionRate Heartbeats::eviction_rate(std::string_view name, bus::Instant now) {
  update_zones(now);
  bool all = std::all_of(zones_.begin(), zones_.end(),
                         [](const auto& z) { return z.second.bad == z.second.nodes; });
  if (all) return EvictionRate::kCancel;
  auto at = zones_.find(zone(name));
  if (at == zones_.end()) return EvictionRate::kNone;
  const Zone& z = at->second;
  // If a whole zone is lost while another is healthy, its Pods are evicted at the normal rate.
  bool mostly_unhealthy =
      z.bad < z.nodes && z.bad > kFewNodes && z.bad * 100 >= z.nodes * kUnhealthyPercent;
  if (!mostly_unhealthy) return EvictionRate::kNormal;
  return z.nodes > kLargeZone ? EvictionRate::kSlow : EvictionRate::kNone;
}

const std::string& Heartbeats::zone(std::string_view node) const {
  static const std::string kNone;
  auto at = nodes_.find(std::string(node));
  return at == nodes_.end() ? kNone : at->second.zone;
}

std::optional<bus::Duration> EvictionLimiter::take(const std::string& zone,
                                                   EvictionRate eviction_rate, bus::Instant now) {
  if (eviction_rate == EvictionRate::kNone || eviction_rate == EvictionRate::kCancel)
    return kNormalInterval;
  bus::Duration interval = eviction_rate == EvictionRate::kNormal ? kNormalInterval : kSlowInterval;
  auto last = last_.find(zone);
  if (last != last_.end() && now - last->second < interval) return interval - (now - last->second);
  last_[zone] = now;
  return std::nullopt;
}

}  // namespace kubus::controllers::nodelifecycle
