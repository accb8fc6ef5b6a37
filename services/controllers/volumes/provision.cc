#include "services/controllers/volumes/provision.h"

#include <algorithm>
#include <boost/json/array.hpp>
#include <map>

#include "schemas/core/v1/node_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/common/kinds/guests/guests.h"
#include "services/common/kinds/pods/os.h"
#include "services/common/kinds/storage/directories.h"
#include "services/common/kinds/storage/kept.h"
#include "services/common/kinds/storage/pools.h"
#include "services/common/kinds/storage/provisioning.h"

namespace kubus::controllers::volumes {
namespace {

namespace json = boost::json;

// Of nodes without a disk, as in tests of scale.
constexpr std::string_view kDefaultDirectory = "/var/lib/kubus/volumes";

bool accepts_volumes(const Object& node) {
  if (node.label(pods::kOsLabel) == pods::kWindows || guests::is_guest(node)) return false;
  const auto& n = *node.as<core::v1::Node>();
  if (node.terminating() || (n.spec() && n.spec()->unschedulable().value_or(false))) return false;
  if (!n.status() || !n.status()->conditions()) return false;
  for (const auto* c : *n.status()->conditions()) {
    if (text_of(c->type()) == "Ready") return text_of(c->status()) == "True";
  }
  return false;
}

bool belongs_to_pod(const Object& claim) {
  const auto* owners = claim.meta().owner_references();
  return owners != nullptr && std::any_of(owners->begin(), owners->end(), [](const auto* owner) {
           return owner->controller().value_or(false) && text_of(owner->kind()) == "Pod";
         });
}

}  // namespace

Object choose_node(const Object& storage_class, const storage::Objects& nodes,
                   const storage::Objects& volumes,
                   const std::function<bool(const Object&)>& has_room) {
  std::map<std::string, size_t> count;
  for (const auto& [key, volume] : volumes)
    ++count[std::string(volume.label(storage::kHostname).value_or(""))];
  Object best;
  size_t fewest = SIZE_MAX;
  for (const auto& [key, node] : nodes) {
    auto label = [&node = node](std::string_view name) { return node.label(name); };
    size_t here = count[key.second];
    if (here >= fewest || !accepts_volumes(node)) continue;
    if (!storage::allows(storage_class, {key.second, label}) || !has_room(node)) continue;
    fewest = here;
    best = node;
  }
  return best;
}

json::object new_volume(const Object& claim, const Object& storage_class, const Object& node) {
  std::string directory(node.annotation(storage::kVolumesDirectory).value_or(kDefaultDirectory));
  json::object out = storage::volume_for(claim, storage_class, storage::kDirectoryFinalizer);
  out["metadata"].as_object()["labels"] = json::object{{storage::kHostname, node.name()}};
  if (belongs_to_pod(claim))
    out["metadata"].at("annotations").as_object()[storage::kEphemeralVolume] = "yes";
  json::object& spec = out["spec"].as_object();
  spec["local"] = json::object{{"path", directory + "/" + storage::new_volume_name(claim)}};
  if (storage::has_snapshots(storage_class))
    spec["local"].at("path") = storage::pool_path(node, storage::new_volume_name(claim));
  spec["nodeAffinity"] = storage::affinity_to(node);
  return out;
}

json::object snapshot_class() {
  return {{"metadata", {{"name", storage::kSnapshotClass}}},
          {"provisioner", storage::kLocalProvisioner},
          {"parameters", json::object{{storage::kSnapshotsParameter, "true"}}},
          {"reclaimPolicy", "Delete"},
          {"allowVolumeExpansion", true},
          {"volumeBindingMode", "WaitForFirstConsumer"}};
}

}  // namespace kubus::controllers::volumes
