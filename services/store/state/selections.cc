#include "services/store/state/selections.h"

#include <array>

#include "bus/selections.h"
#include "schemas/core/v1/config_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/node/pod_network/dns_slices.h"
#include "services/common/host/node/pod_network/node_route.h"

namespace kubus::store {
namespace {

bool concerns_dns(const Object& before, const Object& now) {
  return (now && pod_network::is_dns_slice(now)) || (before && pod_network::is_dns_slice(before));
}

bool concerns_routes(const Object& before, const Object& now) {
  return !before || !now || !pod_network::same_route(before, now);
}

// Returns null if there is no ConfigMap, or it lacks the key.
const meta::v1::StringEntry* authority_entry(const Object& config_map,
                                             std::string_view key = "ca.crt") {
  if (!config_map) return nullptr;
  for (const auto* entry : Elements(config_map.as<core::v1::ConfigMap>()->data())) {
    if (text_of(entry->key()) == key) return entry;
  }
  return nullptr;
}

bool concerns_authorities(const Object& before, const Object& now) {
  return authority_entry(before) != nullptr || authority_entry(now) != nullptr;
}

// Annotations are dropped too: kubectl keeps a copy of all keys in one.
Object authority_part_of(const Object& config_map) {
  flatbuffers::FlatBufferBuilder b;
  std::vector<flatbuffers::Offset<meta::v1::StringEntry>> entries;
  for (const char* kept : {"ca.crl", "ca.crt"}) {  // sorted
    const auto* entry = authority_entry(config_map, kept);
    if (entry == nullptr) continue;
    auto key = b.CreateString(entry->key()), value = b.CreateString(entry->value());
    entries.push_back(meta::v1::CreateStringEntry(b, key, value));
  }
  auto data = b.CreateVector(entries);
  auto name = b.CreateString(config_map.name()), ns = b.CreateString(config_map.ns()),
       uid = b.CreateString(config_map.uid());
  meta::v1::ObjectMetaBuilder identity(b);
  identity.add_name(name);
  identity.add_namespace_(ns);
  identity.add_uid(uid);
  identity.add_resource_version(config_map.revision().value());
  auto metadata = identity.Finish();
  auto start = b.StartTable();
  b.AddOffset(core::v1::ConfigMap::VT_METADATA, metadata);
  b.AddOffset(core::v1::ConfigMap::VT_DATA, data);
  b.Finish(flatbuffers::Offset<void>(b.EndTable(start)));
  return Object::trusted(config_map.kind(), Payload::copy_of({b.GetBufferPointer(), b.GetSize()}));
}

constexpr std::array kSelectionRules = {
    SelectionRule{bus::kDnsSelection, "discovery.k8s.io", "endpointslices", concerns_dns},
    SelectionRule{bus::kNetworkSelection, "", "nodes", concerns_routes, pod_network::route_part_of,
                  "network"},
    SelectionRule{bus::kAuthoritiesSelection, "", "configmaps", concerns_authorities,
                  authority_part_of, "ingress"},
};

}  // namespace

const SelectionRule* selection_of(std::string_view group, std::string_view resource) {
  for (const SelectionRule& rule : kSelectionRules) {
    if (rule.resource == resource && rule.group == group) return &rule;
  }
  return nullptr;
}

bool lists_authorities(std::string_view actor, const schema::KindInfo& kind) {
  return actor.starts_with("ingress:") && kind.builtin_resource() == "configmaps";
}

void slim_items(std::string_view actor, const schema::KindInfo& kind, std::vector<Payload>* items) {
  const SelectionRule* rule = selection_of(kind.group, kind.resource);
  if (rule == nullptr || rule->slim == nullptr || rule->reader != actor.substr(0, actor.find(':')))
    return;
  std::erase_if(*items, [&](const Payload& item) {
    return !rule->contains({}, Object::trusted(kind, item));
  });
  for (Payload& item : *items) item = rule->slim(Object::trusted(kind, item)).payload();
}

}  // namespace kubus::store
