#include "services/common/host/node/pod_network/node_route.h"

#include <algorithm>
#include <map>

#include "schemas/core/v1/node_generated.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/node/pod_network/guest_network.h"
#include "services/common/host/node/pod_network/wireguard.h"
#include "services/common/host/node/pod_range.h"

namespace kubus::pod_network {
namespace {

using NodeBuilder = flatbuffers::FlatBufferBuilder;
using NodePart = flatbuffers::Offset<void>;
using NodeEntries = std::map<std::string_view, std::string>;

// The schemas of the API have no generated builders.
NodePart table_of(NodeBuilder& b,
                  std::initializer_list<std::pair<flatbuffers::voffset_t, NodePart>> fields) {
  auto start = b.StartTable();
  for (const auto& [field, value] : fields) b.AddOffset(field, value);
  return b.EndTable(start);
}

NodePart entries_of(NodeBuilder& b, const NodeEntries& map) {
  using meta::v1::StringEntry;
  std::vector<NodePart> entries;
  for (const auto& [key, value] : map) {
    entries.push_back(table_of(b, {{StringEntry::VT_KEY, b.CreateString(key).Union()},
                                   {StringEntry::VT_VALUE, b.CreateString(value).Union()}}));
  }
  return entries.empty() ? NodePart() : b.CreateVector(entries).Union();
}

NodePart metadata_of(NodeBuilder& b, const Object& node, const NodeEntries& notes) {
  auto name = b.CreateString(node.name().data(), node.name().size());
  NodePart annotations = entries_of(b, notes), labels;
  if (has_guest_label(node)) labels = entries_of(b, {{kGuestLabel, "true"}});
  auto start = b.StartTable();
  b.AddOffset(meta::v1::ObjectMeta::VT_LABELS, labels);
  b.AddOffset(meta::v1::ObjectMeta::VT_ANNOTATIONS, annotations);
  b.AddElement<uint64_t>(meta::v1::ObjectMeta::VT_RESOURCE_VERSION, node.revision().value());
  b.AddOffset(meta::v1::ObjectMeta::VT_NAME, name);
  return b.EndTable(start);
}

Object reduced_node(const Object& node, const NodeEntries& notes) {
  using core::v1::Node, core::v1::NodeAddress;
  NodeBuilder b(512);
  std::vector<NodePart> ranges, addresses;
  for (ip::Family family : ip::kFamilies) {
    if (auto range = agents::pod_range_of(node, family))
      ranges.push_back(b.CreateString(ip::cidr_of(*range)).Union());
    auto address = internal_address_of(node, family);
    if (!address) continue;
    addresses.push_back(
        table_of(b, {{NodeAddress::VT_TYPE, b.CreateString("InternalIP").Union()},
                     {NodeAddress::VT_ADDRESS, b.CreateString(ip::text_of(*address)).Union()}}));
  }
  NodePart spec =
      table_of(b, {{core::v1::NodeSpec::VT_POD_CIDR, ranges.empty() ? NodePart() : ranges[0]},
                   {core::v1::NodeSpec::VT_POD_CIDRS, b.CreateVector(ranges).Union()}});
  NodePart status =
      table_of(b, {{core::v1::NodeStatus::VT_ADDRESSES, b.CreateVector(addresses).Union()}});
  b.Finish(table_of(b, {{Node::VT_METADATA, metadata_of(b, node, notes)},
                        {Node::VT_SPEC, spec},
                        {Node::VT_STATUS, status}}));
  return Object::trusted(node.kind(), Payload::copy_of({b.GetBufferPointer(), b.GetSize()}));
}

}  // namespace

std::optional<ip::Address> internal_address_of(const Object& node, ip::Family family) {
  const auto* status = node.as<core::v1::Node>()->status();
  if (!status || !status->addresses()) return std::nullopt;
  for (const auto* a : *status->addresses()) {
    if (text_of(a->type()) != "InternalIP") continue;
    auto address = ip::parse_address(text_of(a->address()));
    if (address && address->family == family) return address;
  }
  return std::nullopt;
}

bool same_route(const Object& a, const Object& b) {
  if (has_guest_label(a) != has_guest_label(b)) return false;
  if (wireguard_peer_of(a) != wireguard_peer_of(b)) return false;
  return std::ranges::all_of(ip::kFamilies, [&](ip::Family family) {
    return internal_address_of(a, family) == internal_address_of(b, family) &&
           agents::pod_range_of(a, family) == agents::pod_range_of(b, family);
  });
}

Object route_part_of(const Object& node) {
  NodeEntries notes;
  for (const char* key : kPeerAnnotations) {
    if (auto value = node.annotation(key)) notes[key] = *value;
  }
  return reduced_node(node, notes);
}

Object flannel_part_of(const Object& node) {
  NodeEntries notes{{"flannel.alpha.coreos.com/backend-data", "null"},
                    {"flannel.alpha.coreos.com/backend-type", "host-gw"}};
  // Flannel notices only changes of its annotations, so these wait for the Pod range.
  auto address = internal_address_of(node, ip::Family::kV4);
  if (address && agents::pod_range_of(node, ip::Family::kV4)) {
    notes["flannel.alpha.coreos.com/kube-subnet-manager"] = "true";
    notes["flannel.alpha.coreos.com/public-ip"] = ip::text_of(*address);
  }
  return reduced_node(node, notes);
}

}  // namespace kubus::pod_network
