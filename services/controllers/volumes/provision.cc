#include "services/controllers/volumes/provision.h"

#include <boost/json/array.hpp>
#include <map>

#include "schemas/core/v1/node_generated.h"
#include "schemas/core/v1/persistentvolume_generated.h"
#include "schemas/core/v1/volume_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/storage/v1/storage_generated.h"
#include "services/common/pods/os.h"

namespace kubus::controllers::volumes {
namespace {

namespace json = boost::json;

// Of nodes without a disk, as in tests of scale.
constexpr std::string_view kDefaultDirectory = "/var/lib/kubus/volumes";

bool accepts_volumes(const Object& node) {
  if (node.label(pods::kOsLabel) == pods::kWindows) return false;
  const auto& n = *node.as<core::v1::Node>();
  if (node.terminating() || (n.spec() && n.spec()->unschedulable().value_or(false))) return false;
  if (!n.status() || !n.status()->conditions()) return false;
  for (const auto* c : *n.status()->conditions()) {
    if (text_of(c->type()) == "Ready") return text_of(c->status()) == "True";
  }
  return false;
}

json::array texts(const std::vector<std::string>& list) {
  return json::array(list.begin(), list.end());
}

json::object affinity_to(const std::string& hostname) {
  json::object requirement{
      {"key", storage::kHostname}, {"operator", "In"}, {"values", json::array{hostname}}};
  json::object term{{"matchExpressions", json::array{std::move(requirement)}}};
  return {{"required", {{"nodeSelectorTerms", json::array{std::move(term)}}}}};
}

json::object reference_to(const Object& claim) {
  return {{"apiVersion", "v1"},
          {"kind", "PersistentVolumeClaim"},
          {"namespace", claim.ns()},
          {"name", claim.name()},
          {"uid", claim.uid()}};
}

}  // namespace

std::string refusal_of(const Object& claim) {
  const auto* spec = claim.as<core::v1::PersistentVolumeClaim>()->spec();
  std::string provisioner(storage::kLocalProvisioner);
  if (!spec) return "the claim has no spec";
  if (text_of(spec->volume_mode()) == "Block")
    return provisioner + " has no block devices; use volumeMode Filesystem";
  if (spec->data_source() || spec->data_source_ref())
    return provisioner + " can't fill a volume from a dataSource";
  if (spec->selector())
    return "a claim with a selector needs an existing volume; " + provisioner + " creates none";
  return "";
}

Object choose_node(const Object& storage_class, const storage::Objects& nodes,
                   const storage::Objects& volumes) {
  std::map<std::string, size_t> count;
  for (const auto& [key, volume] : volumes)
    ++count[std::string(volume.label(storage::kHostname).value_or(""))];
  Object best;
  size_t fewest = SIZE_MAX;
  for (const auto& [key, node] : nodes) {
    auto label = [&node = node](std::string_view name) { return node.label(name); };
    size_t here = count[key.second];
    if (here >= fewest || !accepts_volumes(node)) continue;
    if (!storage::allows(storage_class, {key.second, label})) continue;
    fewest = here;
    best = node;
  }
  return best;
}

json::object new_volume(const Object& claim, const Object& storage_class, const Object& node) {
  std::string name = "pvc-" + std::string(claim.uid()), host(node.name());
  std::string directory(node.annotation(storage::kVolumesDirectory).value_or(kDefaultDirectory));
  const auto* c = storage_class.as<kubus::storage::v1::StorageClass>();
  std::string policy = string_of(c->reclaim_policy());
  json::object meta{
      {"name", name},
      {"labels", {{storage::kHostname, host}}},
      {"annotations", {{storage::kProvisionedBy, storage::kLocalProvisioner}}},
      {"finalizers", json::array{storage::kVolumeProtection, storage::kDirectoryFinalizer}}};
  const auto* spec = claim.as<core::v1::PersistentVolumeClaim>()->spec();
  json::object volume{
      {"capacity", {{"storage", storage::requested(claim).str()}}},
      {"accessModes", texts(strings_of(spec->access_modes()))},
      {"claimRef", reference_to(claim)},
      {"persistentVolumeReclaimPolicy", policy.empty() ? "Delete" : policy},
      {"storageClassName", storage_class.name()},
      {"volumeMode", "Filesystem"},
      {"local", {{"path", directory + "/" + name}}},
      {"nodeAffinity",
       affinity_to(std::string(node.label(storage::kHostname).value_or(node.name())))}};
  return {{"metadata", std::move(meta)}, {"spec", std::move(volume)}};
}

}  // namespace kubus::controllers::volumes
