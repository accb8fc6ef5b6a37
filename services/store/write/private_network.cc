#include "services/store/write/private_network.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "bus/actors.h"
#include "schemas/access/v1/access_generated.h"
#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/token/join.h"
#include "schemas/lib/token/machine.h"
#include "services/common/host/node/pod_network/added_ranges.h"
#include "services/common/host/node/pod_network/guest_network.h"
#include "services/common/host/node/pod_network/wireguard.h"
#include "services/common/kinds/guests/guests.h"
#include "services/common/kinds/settings/cluster_settings.h"
#include "services/store/allocator/allocator.h"
#include "services/store/allocator/each_object.h"
#include "services/store/auth/node_restriction.h"
#include "services/store/intake/incoming.h"
#include "services/store/kinds/kinds.h"
#include "services/store/operation/input.h"
#include "services/store/write/stages.h"

namespace kubus::store {
namespace private_network {
namespace {

constexpr const char* kControlPlaneRole = "node-role.kubernetes.io/control-plane";

const schema::KindInfo& nodes() {
  return schema::builtin_kind("", "nodes");
}

const schema::KindInfo& credentials() {
  return schema::builtin_kind("kubus.io", "nodecredentials");
}

Object find(const Scope& s, const schema::KindInfo& kind, std::string_view ns,
            std::string_view name) {
  Stored stored = s.find(kind, ns, name);
  return stored ? stored.object(kind) : Object();
}

const json::object& annotations_in(const json::value& object) {
  return object_in(object_in(object, "metadata"), "annotations");
}

json::object reported_in(const json::value& node) {
  json::object out;
  for (const auto& [key, value] : annotations_in(node)) {
    if (pod_network::is_wireguard_annotation(key)) out[key] = value;
  }
  return out;
}

std::string_view address_in(const Object& credential) {
  const auto* spec = credential.as<access::v1::NodeCredential>()->spec();
  return spec != nullptr ? kubus::text_of(spec->address()) : std::string_view();
}

bool uses_wireguard(const Scope& s) {
  Object cluster = find(s, schema::builtin_kind("", "namespaces"), "", "kube-system");
  return cluster &&
         cluster.annotation(pod_network::kPodNetworkAnnotation) == pod_network::kWireguardNetwork;
}

bool is_network_agent(const Scope& s) {
  return s.caller.identity == nullptr && s.caller.actor.starts_with("network:");
}

// Whether the request patches nothing but the annotations of a network agent.
bool is_wireguard_report(const Scope& s) {
  if (!s.subresource.empty() || s.op.verb() != wire::Verb::Patch ||
      s.op.patch_type() != wire::PatchType::Merge)
    return false;
  auto patch = patch_in(s, nullptr);
  if (!patch) return false;
  json::object only;
  make_object(only, "metadata")["annotations"] = reported_in(*patch);
  return *patch == json::value(std::move(only));
}

// A machine has written the text, which an administrator's terminal shows.
std::string lack_in(std::string_view support) {
  constexpr size_t kMaxLength = 200;
  if (support == pod_network::kHasWireguard) return "";
  if (support.empty()) return "its programs are too old";
  std::string out(support.substr(0, kMaxLength));
  std::ranges::replace_if(
      out, [](char c) { return c < ' ' || c > '~'; }, '?');
  return out;
}

std::string first_of(std::vector<std::string> items) {
  constexpr size_t kMaxItems = 20;
  if (size_t count = items.size(); count > kMaxItems) {
    items.resize(kMaxItems);
    items.push_back(fmt::format("and {} more", count - kMaxItems));
  }
  return fmt::format("{}", fmt::join(items, ", "));
}

std::string guest_names(const Scope& s) {
  std::vector<std::string> names;
  each_object(s.view(), guests::kind(), [&](const Object& one) { names.emplace_back(one.name()); });
  return first_of(std::move(names));
}

bool turns_guests_on(const json::value& settings) {
  return flag_in(object_in(settings, "spec"), "guests");
}

// Each of the following functions returns why the write is refused; "" if it isn't.

std::string wrong_with_guest(const Scope& s, const Draft& draft) {
  if (uses_wireguard(s)) return pod_network::kGuestsExcludeWireguard;
  if (s.env.allocator.pod_ranges().v6) return "a dual-stack cluster can't have guests";
  if (!added_pod_ranges(s.view()).empty())
    return "the cluster has added Pod ranges, and a guest's Flannel supports only one range";
  auto address = ip::parse_address(text_in(object_in(draft.now, "spec"), "address"));
  std::string wrong;
  each_object(s.view(), nodes(), [&](const Object& node) {
    if (address && wrong.empty()) wrong = pod_network::obstacle_to_guest(node, *address);
  });
  return wrong;
}

std::string wrong_with_settings(const Scope& s, const Draft& draft) {
  bool begins = turns_guests_on(draft.now) && !turns_guests_on(draft.old);
  return begins && uses_wireguard(s) ? pod_network::kGuestsExcludeWireguard : "";
}

std::string wrong_with_ranges(const Scope& s, const Draft& draft) {
  if (text_in(annotations_in(draft.now), pod_network::kAddedRangesAnnotation) ==
      text_in(annotations_in(draft.old), pod_network::kAddedRangesAnnotation))
    return "";
  std::string names = guest_names(s);
  return names.empty() ? "" : "Flannel on these guests supports only one Pod range: " + names;
}

std::string obstacle_to_wireguard(const Scope& s) {
  if (std::string names = guest_names(s); !names.empty())
    return fmt::format("{}. Remove {} with `kubus node remove`",
                       pod_network::kGuestsExcludeWireguard, names);
  Object shared = find(s, *settings::key().kind, "", settings::key().name);
  if (shared && turns_guests_on(codec::to_value(shared.kind(), shared.bytes())))
    return fmt::format("{}. Run `kubus up --restart --guests off`",
                       pod_network::kGuestsExcludeWireguard);
  std::vector<std::string> lacks;
  auto check = [&](const Object& node, const Object& credential) {
    auto support = node ? node.annotation(pod_network::kWireguardSupportAnnotation) : std::nullopt;
    if (!support && credential)
      support = credential.annotation(pod_network::kWireguardSupportAnnotation);
    std::string lack = lack_in(support.value_or(""));
    if (!lack.empty())
      lacks.push_back(fmt::format("{} ({})", (node ? node : credential).name(), lack));
  };
  each_object(s.view(), credentials(), [&](const Object& credential) {
    check(find(s, nodes(), "", credential.name()), credential);
  });
  // The first machine has no credential. Alone, it reports nothing, and runs these programs.
  each_object(s.view(), nodes(), [&](const Object& node) {
    if (s.env.members_outdated && node.label(kControlPlaneRole) &&
        !s.find(credentials(), "", node.name()))
      check(node, {});
  });
  if (lacks.empty()) return "";
  return "these machines can't use WireGuard: " + first_of(std::move(lacks)) +
         ". `kubus upgrade` installs newer programs; `kubus node remove` removes a machine";
}

std::string obstacle_to_plain(const Scope& s) {
  std::vector<std::string> names;
  each_object(s.view(), credentials(), [&](const Object& credential) {
    if (credential.annotation(pod_network::kBehindNatAnnotation))
      names.emplace_back(credential.name());
  });
  if (names.empty()) return "";
  return "these machines are behind NAT, and need WireGuard: " + first_of(std::move(names)) +
         ". Remove them with `kubus node remove` first";
}

std::string wrong_with_switch(const Scope& s, const Draft& draft) {
  const json::value& now = value_in(annotations_in(draft.now), pod_network::kPodNetworkAnnotation);
  if (now == value_in(annotations_in(draft.old), pod_network::kPodNetworkAnnotation)) return "";
  if (!has_all_rights(s)) return "only somebody with all rights can switch the Pod network";
  if (now == pod_network::kWireguardNetwork) return obstacle_to_wireguard(s);
  if (now == pod_network::kPlainNetwork) return obstacle_to_plain(s);
  return fmt::format("the annotation {} must be {} or {}; `kubus up --network` sets it",
                     pod_network::kPodNetworkAnnotation, pod_network::kWireguardNetwork,
                     pod_network::kPlainNetwork);
}

// The gateway and the controllers reach a machine behind NAT through their own node's tunnel.
bool control_plane_has_tunnels(const Scope& s) {
  Object api = find(s, schema::builtin_kind("", "endpoints"), "default", "kubernetes");
  if (api && api.annotation(token::kFirstMachineAnnotation)) return false;
  bool found = false;
  each_object(s.view(), nodes(),
              [&](const Object& node) { found |= node.label(kControlPlaneRole).has_value(); });
  return found;
}

std::string wrong_with_join(const Scope& s, Draft* draft) {
  if (s.caller.identity == nullptr ||
      token::token_of_user(kubus::text_of(s.caller.identity->user())).empty())
    return "";
  const json::object& given = annotations_in(draft->now);
  bool behind_nat = given.contains(pod_network::kBehindNatAnnotation);
  if (!uses_wireguard(s))
    return behind_nat || given.contains(pod_network::kPodNetworkAnnotation)
               ? pod_network::kUsesNoWireguard
               : "";
  if (std::string lack = lack_in(text_in(given, pod_network::kWireguardSupportAnnotation));
      !lack.empty())
    return "the cluster uses WireGuard, which this machine can't: " + lack;
  auto address = ip::parse_address(text_in(object_in(draft->now, "spec"), "address"));
  if (behind_nat && !(address && pod_network::tunnel_range().contains(*address)))
    return "the address of a machine behind NAT must be in " +
           ip::cidr_of(pod_network::tunnel_range());
  if (behind_nat && !control_plane_has_tunnels(s))
    return "it is behind NAT, where a control plane with --no-node can't reach it";
  json::object& metadata = make_object(draft->now.get_object(), "metadata");
  make_object(metadata, "annotations")[pod_network::kPodNetworkAnnotation] =
      pod_network::kWireguardNetwork;
  return "";
}

std::string wrong_with_report(const Scope& s, const Draft& draft) {
  constexpr size_t kMaxUnreachedBytes = 8192;
  if (!is_wireguard_report(s)) return "a network agent can change only its own annotations";
  json::object now = reported_in(draft.now);
  if (now.empty()) return "";
  std::string_view address = text_in(now, pod_network::kTunnelAddressAnnotation);
  pod_network::WireguardPeer peer = pod_network::parse_wireguard_peer(
      text_in(now, pod_network::kWireguardKeyAnnotation),
      text_in(now, pod_network::kWireguardPortAnnotation), address,
      text_in(now, pod_network::kLocalAddressAnnotation));
  if (peer.key.empty() ||
      text_in(now, pod_network::kUnreachedAnnotation).size() > kMaxUnreachedBytes)
    return "its WireGuard key, port, addresses or unreached nodes are malformed";
  Object credential = find(s, credentials(), "", draft.name);
  bool behind_nat = credential && credential.annotation(pod_network::kBehindNatAnnotation);
  if (address != (behind_nat ? address_in(credential) : std::string_view()))
    return "its address in the tunnel isn't the one with which it joined";
  if (text_in(annotations_in(draft.old), pod_network::kWireguardKeyAnnotation) == peer.key)
    return "";
  std::string wrong;
  each_object(s.view(), nodes(), [&](const Object& other) {
    if (other.annotation(pod_network::kWireguardKeyAnnotation) == peer.key)
      wrong = fmt::format("its WireGuard key is that of the node {}", other.name());
  });
  return wrong;
}

std::string wrong_with_addresses(const Scope& s, const Draft& draft) {
  const json::array& addresses = array_in(object_in(draft.now, "status"), "addresses");
  bool by_machine = s.caller.identity == nullptr ? !bus::node_of_agent(s.caller.actor).empty()
                                                 : !node_of_user(*s.caller.identity).empty();
  if (!by_machine || addresses == array_in(object_in(draft.old, "status"), "addresses") ||
      !uses_wireguard(s))
    return "";
  Object credential = find(s, credentials(), "", draft.name);
  for (const json::value& entry : addresses) {
    std::string_view address = text_in(entry, "address");
    if (credential && text_in(entry, "type") == "InternalIP" &&
        ip::family_of(address) == ip::Family::kV4 && address != address_in(credential))
      return "its InternalIP must be the address with which it joined";
  }
  return "";
}

std::string wrong_with_node(const Scope& s, Draft* draft) {
  if (is_network_agent(s)) return wrong_with_report(s, *draft);
  json::object reported = reported_in(draft->now);
  if (draft->before && reported != reported_in(draft->old))
    return "only its own network agent can change the annotations of its WireGuard tunnel";
  // An undo may create the Node again. Its machine then publishes what is current.
  for (const auto& entry : draft->before ? json::object() : reported)
    make_object(make_object(draft->now.get_object(), "metadata"), "annotations").erase(entry.key());
  return wrong_with_addresses(s, *draft);
}

}  // namespace
}  // namespace private_network

Step check_private_network(Scope& s, Draft* draft) {
  std::string_view resource = draft->kind->builtin_resource();
  std::string wrong;
  if (resource == "nodes") {
    wrong = private_network::wrong_with_node(s, draft);
  } else if (resource == "nodecredentials" && !draft->before) {
    wrong = private_network::wrong_with_join(s, draft);
  } else if (resource == "namespaces" && draft->name == "kube-system") {
    wrong = private_network::wrong_with_switch(s, *draft);
    if (wrong.empty()) wrong = private_network::wrong_with_ranges(s, *draft);
  } else if (resource == "guestnodes" && !draft->before) {
    wrong = private_network::wrong_with_guest(s, *draft);
  } else if (resource == "clustersettings") {
    wrong = private_network::wrong_with_settings(s, *draft);
  }
  if (wrong.empty()) return {};
  return kinds::forbidden(*draft->kind, draft->name, wrong);
}

}  // namespace kubus::store
