#include "agents/machine/join/range_keeper.h"

#include <algorithm>
#include <boost/json.hpp>
#include <csignal>
#include <utility>

#include "agents/machine/setup/private_network.h"
#include "agents/machine/state/claims.h"
#include "agents/machine/state/ranges.h"
#include "agents/machine/supervisor/supervisor.h"
#include "schemas/lib/base/range_list.h"
#include "services/common/host/interface/interfaces.h"
#include "services/common/host/node/pod_network/added_ranges.h"
#include "services/common/host/node/pod_network/guest_network.h"
#include "services/common/host/node/pod_network/wireguard.h"

namespace kubus::machine {
namespace {

constexpr std::chrono::seconds kReadRangesAgain{2}, kCheckNetworksEvery{60};
constexpr size_t kMaxNetworks = 100;

}  // namespace

std::vector<ip::Range> other_networks(const ClusterConfig& config, const Layout& layout) {
  std::vector<ip::Range> all, out;
  for (const agents::InterfaceAddress& own : agents::interface_addresses()) {
    // The addresses of load balancers move between the nodes.
    if (own.interface != "lo" && own.interface != "lb-" + layout.id()) all.push_back(own.network);
  }
  for (const std::string& claim : claimed_ranges("0.0.0.0/0,::/0")) {
    if (auto ranges = ip::parse_networks(claim.substr(0, claim.find(' '))))
      all.insert(all.end(), ranges->begin(), ranges->end());
  }
  auto pods = ip::parse_cluster_ranges(config.pod_cidr, read_added_ranges(layout)),
       services = ip::parse_cluster_ranges(config.service_cidr);
  // A network comes before its parts.
  std::ranges::sort(all, {}, [](const ip::Range& r) { return std::pair(r.first, ip::bits_of(r)); });
  for (const ip::Range& network : all) {
    bool known = (pods && pods->contains(network)) || (services && services->contains(network)) ||
                 (!out.empty() && out.back().contains(network));
    if (!known && out.size() < kMaxNetworks) out.push_back(network);
  }
  return out;
}

Status adopt_added_ranges(const Layout& layout, const Object& cluster) {
  std::string ranges(cluster.annotation(pod_network::kAddedRangesAnnotation).value_or(""));
  if (!ip::parse_networks(ranges) || ranges == read_added_ranges(layout)) return {};
  if (Status s = write_added_ranges(layout, ranges); !s) return s;
  signal_supervisor(layout.lock(), SIGHUP);
  return {};
}

RangeKeeper::RangeKeeper(bus::Ports ports, kit::ClientOptions client, ClusterConfig config,
                         Layout layout)
    : ports_(ports),
      client_(ports, std::move(client)),
      config_(std::move(config)),
      layout_(std::move(layout)) {}

void RangeKeeper::on_node(const Object& node) {
  Object before = std::exchange(node_, node);
  if (!node) return;
  if (!before || before.uid() != node.uid()) report_networks();
  std::string announced(node.annotation(pod_network::kAddedRangesAnnotation).value_or(""));
  announced.append(" ").append(node.annotation(pod_network::kPodNetworkAnnotation).value_or(""));
  if (std::exchange(announced_, announced) != announced) read_ranges();
}

// More users may change a Node than the namespace, and the store checks only the namespace's list.
void RangeKeeper::read_ranges() {
  read_timer_.reset();
  client_.get({&schema::builtin_kind("", "namespaces"), "", "kube-system"},
              lifetime_.bind([this](const Result<Object>& cluster) {
                Status s = cluster ? adopt_added_ranges(layout_, *cluster) : cluster.error();
                if (s) s = adopt_pod_network(layout_, *cluster);
                if (s) return;
                ports_.log.warn("Pod network not updated: " + s.error().message);
                read_timer_ = ports_.clock.after(kReadRangesAgain, [this] { read_ranges(); });
              }));
}

void RangeKeeper::report_networks() {
  report_timer_ = ports_.clock.after(kCheckNetworksEvery, [this] { report_networks(); });
  std::string networks = ip::cidrs_of(other_networks(config_, layout_));
  std::string support = wireguard_support(config_), obstacle = guest_network_lack(config_);
  if (!node_ || (node_.annotation(pod_network::kNetworksAnnotation) == networks &&
                 node_.annotation(pod_network::kGuestObstacleAnnotation).value_or("") == obstacle &&
                 node_.annotation(pod_network::kWireguardSupportAnnotation) == support))
    return;
  boost::json::object annotations{{pod_network::kNetworksAnnotation, networks},
                                  {pod_network::kWireguardSupportAnnotation, support},
                                  {pod_network::kGuestObstacleAnnotation, nullptr}};
  if (!obstacle.empty()) annotations[pod_network::kGuestObstacleAnnotation] = obstacle;
  boost::json::object patch{{"metadata", {{"annotations", annotations}}}};
  client_.merge_patch(node_.key(), boost::json::serialize(patch), {.return_object = false},
                      lifetime_.bind([this](const Result<Object>& answer) {
                        if (!answer)
                          ports_.log.warn("networks not reported: " + answer.error().message);
                      }));
}

}  // namespace kubus::machine
