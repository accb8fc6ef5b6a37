#include "services/common/kinds/storage/provisioning.h"

#include <boost/json/array.hpp>

#include "schemas/core/v1/persistentvolume_generated.h"
#include "schemas/core/v1/volume_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/storage/v1/storage_generated.h"
#include "services/common/kinds/storage/directories.h"
#include "services/common/kinds/storage/pool_room.h"
#include "services/common/kinds/storage/pools.h"
#include "services/common/kinds/storage/standbys.h"
#include "services/common/kinds/storage/storage.h"

namespace kubus::storage {
namespace {

namespace json = boost::json;

json::object reference_to(const Object& claim) {
  return {{"apiVersion", "v1"},
          {"kind", "PersistentVolumeClaim"},
          {"namespace", claim.ns()},
          {"name", claim.name()},
          {"uid", claim.uid()}};
}

}  // namespace

std::string refusal_of(const Object& claim, const std::string& provisioner, bool is_clone) {
  const auto* spec = claim.as<core::v1::PersistentVolumeClaim>()->spec();
  if (!spec) return "the claim has no spec";
  if (text_of(spec->volume_mode()) == "Block")
    return provisioner + " has no block devices; use volumeMode Filesystem";
  const bool is_restored = claim.annotation(kClonedFrom) == claim.uid();
  if (!is_clone && !is_restored && (spec->data_source() || spec->data_source_ref()))
    return provisioner +
           " can't fill a volume from a dataSource; only a StorageClass with snapshots clones "
           "claims, VolumeSnapshots and LocalSnapshots";
  if (spec->selector())
    return "a claim with a selector needs an existing volume; " + provisioner + " creates none";
  return "";
}

std::string new_volume_name(const Object& claim) {
  return "pvc-" + std::string(claim.uid());
}

json::object volume_for(const Object& claim, const Object& storage_class,
                        std::string_view finalizer) {
  std::string policy = string_of(storage_class.as<v1::StorageClass>()->reclaim_policy());
  auto modes = strings_of(claim.as<core::v1::PersistentVolumeClaim>()->spec()->access_modes());
  json::object meta{{"name", new_volume_name(claim)},
                    {"annotations", {{kProvisionedBy, provisioner_of(storage_class)}}},
                    {"finalizers", json::array{kVolumeProtection, finalizer}}};
  json::object spec{{"capacity", {{"storage", requested(claim).str()}}},
                    {"accessModes", json::array(modes.begin(), modes.end())},
                    {"claimRef", reference_to(claim)},
                    {"persistentVolumeReclaimPolicy", policy.empty() ? "Delete" : policy},
                    {"storageClassName", storage_class.name()},
                    {"volumeMode", "Filesystem"}};
  return {{"metadata", std::move(meta)}, {"spec", std::move(spec)}};
}

json::object moved_volume(const Object& volume, const Object& node, bool adopt) {
  json::object out = codec::to_value(volume.kind(), volume.bytes()).as_object();
  out.erase("status");
  json::object& meta = make_object(out, "metadata");
  for (const char* key : {"uid", "resourceVersion", "creationTimestamp", "managedFields"})
    meta.erase(key);
  bool own = adopt || volume.annotation(kProvisionedBy) == kLocalProvisioner;
  if (adopt) make_object(meta, "annotations")[kProvisionedBy] = kLocalProvisioner;
  if (own || volume.label(kHostname)) make_object(meta, "labels")[kHostname] = node.name();
  if (own) make_object(meta, "annotations")[kDirectoryCreated] = "yes";
  json::object& spec = make_object(out, "spec");
  spec["nodeAffinity"] = affinity_to(node);
  if (auto directory = node.annotation(kVolumesDirectory); own && directory)
    make_object(spec, "local")["path"] = std::string(*directory).append("/").append(volume.name());
  if (is_pooled(volume)) {
    for (std::string_view key :
         {kClonedFrom, kRiskAnnotation, standbys::kNameOnVolume, standbys::kNodeOnVolume})
      make_object(meta, "annotations").erase(key);
    if (!adopt || pool_bytes(node) > 0)
      make_object(spec, "local")["path"] = pool_path(node, volume.name());
  }
  return out;
}

}  // namespace kubus::storage
