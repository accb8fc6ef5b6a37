// While there are guests: offers them the DNS of the living nodes, and reports on each guest's Node
// what its Pods can't reach. Loop thread only.
#include <algorithm>

#include "bus/kit/reconciler.h"
#include "schemas/core/v1/node_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/host/interface/machine_watch.h"
#include "services/common/host/node/endpoints.h"
#include "services/common/host/node/pod_network/added_ranges.h"
#include "services/common/host/node/pod_network/dns_ports.h"
#include "services/common/host/node/pod_network/guest_network.h"
#include "services/common/host/node/pod_network/node_route.h"
#include "services/common/host/node/pod_range.h"
#include "services/common/kinds/guests/guests.h"
#include "services/common/kinds/nodes/control_plane.h"
#include "services/controllers/controller.h"
#include "services/controllers/nodelifecycle/plan.h"
#include "services/controllers/values.h"
#include "services/history/diagnosis/checks.h"

namespace kubus::controllers::guestnetwork {
namespace {

namespace json = boost::json;

constexpr const char* kServiceLabel = "kubernetes.io/service-name";

bool is_of_dns(const Object& slice) {
  return slice && slice.ns() == "kube-system" && slice.label(kServiceLabel) == "kube-dns";
}

// Simulated nodes report no networks.
bool serves_dns(const Object& node) {
  return !guests::is_guest(node) && node.annotation(pod_network::kNetworksAnnotation) &&
         !node.annotation(pod_network::kGuestObstacleAnnotation) &&
         nodelifecycle::condition_of(node, "Ready") == "True" &&
         !nodelifecycle::is_unreachable(node) && !nodelifecycle::is_leaving(node);
}

json::object slice_with(const json::array& endpoints) {
  json::object labels{{kServiceLabel, "kube-dns"},
                      {"endpointslice.kubernetes.io/managed-by", "guests.kubus.io"}};
  json::object udp{{"name", "dns"}, {"protocol", "UDP"}, {"port", pod_network::kOwnDnsPort}};
  json::object tcp{{"name", "dns-tcp"}, {"protocol", "TCP"}, {"port", pod_network::kOwnDnsPort}};
  return {{"metadata", json::object{{"name", pod_network::kGuestDnsSlice}, {"labels", labels}}},
          {"addressType", "IPv4"},
          {"endpoints", endpoints},
          {"ports", json::array{udp, tcp}}};
}

class GuestNetwork : public Controller {
 public:
  explicit GuestNetwork(Shared& shared)
      : clock_(shared.ports.clock),
        nodes_(shared.informers.of("", "nodes")),
        invitations_(shared.informers.of("kubus.io", "guestnodes")),
        slices_(shared.informers.of("discovery.k8s.io", "endpointslices")),
        reconciler_(shared.ports, shared.client, {.name = "guestnetwork"},
                    {&nodes_, &invitations_, &slices_},
                    [this](kit::Pass& pass) { reconcile(pass); }) {
    nodes_.on_change([this](const kit::Informer::Change& c) {
      has_guests_ |= c.now && guests::is_guest(c.now);
      if (has_guests_) reconciler_.add("all", revision_of(c));
    });
    slices_.on_change([this](const kit::Informer::Change& c) {
      if (is_of_dns(c.now) || is_of_dns(c.before)) reconciler_.add("all", revision_of(c));
    });
  }
  void set_fence(std::optional<kit::Fence> fence) override { reconciler_.set_fence(fence); }

 private:
  void reconcile(kit::Pass& pass) {
    const bool needs_servers = !has_other_dns();
    const json::array servers = needs_servers ? dns_servers() : json::array();
    has_guests_ = false;
    for (const auto& [key, node] : nodes_.all()) {
      if (!guests::is_guest(node)) continue;
      has_guests_ = true;
      std::string obstacle = obstacle_to(node);
      if (obstacle.empty() && needs_servers && servers.empty())
        obstacle = "no node of Kubus is ready to answer its DNS questions";
      report(pass, node, obstacle);
    }
    Object slice = slices_.find("kube-system", pod_network::kGuestDnsSlice);
    if (!has_guests_ || servers.empty()) {
      if (slice) pass.remove(slice.key(), slice.uid());
    } else if (!slice) {
      pass.create(*slices_.options().kind, "kube-system", slice_with(servers));
    } else if (array_in(codec::to_value(slice.kind(), slice.bytes()), "endpoints") != servers) {
      pass.merge_patch(slice.key(), json::serialize(slice_with(servers)), "", slice.uid());
    }
  }

  // Whether kube-dns has endpoints such as CoreDNS.
  bool has_other_dns() const {
    std::vector<Object> others;
    const auto& all = slices_.all();
    for (auto at = all.lower_bound(std::pair(std::string("kube-system"), std::string()));
         at != all.end() && at->first.first == "kube-system"; ++at) {
      if (is_of_dns(at->second) && !pod_network::is_guest_dns_slice(at->second))
        others.push_back(at->second);
    }
    return !agents::endpoints_of_port(others, "dns", "UDP", ip::Family::kV4).usable().empty();
  }

  // The addresses lie in the Pod range, so no address of a machine becomes a resolver.
  json::array dns_servers() const {
    constexpr size_t kMaxServers = 16;
    json::array out;
    std::vector<std::string_view> members;
    for (const auto& [key, node] : nodes_.all()) {
      // Such a node would give up its own DNS for these endpoints.
      if (pod_network::predates_guests(node)) return {};
      if (node.label(control_plane::kRole)) members.push_back(node.name());
      auto pods = agents::pod_range_of(node, ip::Family::kV4);
      if (!pods || !serves_dns(node) || out.size() == kMaxServers) continue;
      out.push_back(
          json::object{{"addresses", json::array{ip::text_of(agents::bridge_address(*pods))}},
                       {"conditions", json::object{{"ready", true}}},
                       {"nodeName", node.name()}});
    }
    // If the only machine of the control plane dies, nobody can take it out of the slice.
    if (members.size() == 1 && out.size() > 1) {
      auto is_member = [&](const json::value& e) { return text_in(e, "nodeName") == members[0]; };
      out.erase(std::remove_if(out.begin(), out.end(), is_member), out.end());
    }
    return out;
  }

  std::string obstacle_to(const Object& guest) const {
    auto address = pod_network::internal_address_of(guest, ip::Family::kV4);
    if (!address) {
      const Object invitation = invitations_.find("", guest.name());
      if (!invitation) return "";
      return "its kubelet doesn't report the invited address " +
             invitation.field("spec.address").value_or("");
    }
    for (const auto& [key, node] : nodes_.all()) {
      if (std::string found = pod_network::obstacle_to_guest(node, *address); !found.empty())
        return found;
    }
    return "";
  }

  void report(kit::Pass& pass, const Object& guest, const std::string& obstacle) {
    const auto* known = diagnosis::condition_in(guest.as<core::v1::Node>()->status(),
                                                pod_network::kPodNetworkIncomplete, "True");
    if (obstacle == (known != nullptr ? text_of(known->message()) : "")) return;
    auto change =
        nodelifecycle::with_patch({!obstacle.empty(), "NodesChecked", obstacle, ""}, guest,
                                  pod_network::kPodNetworkIncomplete, clock_.wall_seconds());
    pass.merge_patch(guest.key(), change.status_patch, "status", guest.uid(), guest.revision());
  }

  bus::Clock& clock_;
  kit::Informer& nodes_;
  kit::Informer& invitations_;
  kit::Informer& slices_;
  kit::Reconciler reconciler_;
  bool has_guests_ = false;
};

}  // namespace

std::unique_ptr<Controller> create(Shared& shared) {
  return std::make_unique<GuestNetwork>(shared);
}

}  // namespace kubus::controllers::guestnetwork
