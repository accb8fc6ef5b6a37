#include "services/cloud/pool/announcers.h"

#include <algorithm>
#include <boost/json.hpp>

#include "bus/kit/reports.h"

namespace kubus::cloud {
namespace {

constexpr int kMissed = 4;
// The interval of nodes with addresses.
constexpr std::chrono::milliseconds kHolding{250};
// After a start or a failure of the bus, nodes need some time to connect.
constexpr bus::Duration kReconnect = std::chrono::seconds(10);
constexpr int64_t kMaxNextMs = 60'000;

std::vector<ip::Range> networks_in(std::string_view text) {
  std::string list(text);
  std::replace(list.begin(), list.end(), ' ', ',');
  return ip::parse_range_list(list).value_or(std::vector<ip::Range>());
}

}  // namespace

bool Announcers::heard(const std::string& name, std::string_view heartbeat, bus::Instant now) {
  auto report = kit::decode_report(kit::Report::kBalancerHeartbeat, as_bytes(heartbeat));
  const auto* o = report ? report->if_object() : nullptr;
  const auto* next = o ? o->if_contains("nextMs") : nullptr;
  const auto* networks = o ? o->if_contains("networks") : nullptr;
  if (!next || !next->is_int64() || !networks || !networks->is_string()) return false;
  bool fresh = !nodes_.contains(name) || silent(name, now);
  nodes_[name] = {now,
                  std::chrono::milliseconds(std::clamp<int64_t>(next->get_int64(), 1, kMaxNextMs)),
                  networks_in(networks->get_string())};
  return fresh;
}

void Announcers::expect(const std::string& name, bus::Instant now) {
  auto node = nodes_.find(name);
  if (node == nodes_.end()) return;
  node->second.heard = now;
  node->second.next = std::min<bus::Duration>(node->second.next, kHolding);
}

bool Announcers::silent(const std::string& name, bus::Instant now) const {
  auto node = nodes_.find(name);
  if (node == nodes_.end() || node->second.heard < since_) return now - since_ > kReconnect;
  return now - node->second.heard > kMissed * node->second.next;
}

bool Announcers::reaches(const std::string& name, const ip::Address& address) const {
  auto node = nodes_.find(name);
  return node != nodes_.end() &&
         std::any_of(node->second.networks.begin(), node->second.networks.end(),
                     [&](const ip::Range& r) { return r.contains(address); });
}

std::vector<std::string> Announcers::present(bus::Instant now) const {
  std::vector<std::string> out;
  for (const auto& [name, node] : nodes_) {
    if (!silent(name, now)) out.push_back(name);
  }
  return out;
}

}  // namespace kubus::cloud
