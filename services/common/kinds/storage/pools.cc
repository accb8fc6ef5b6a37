#include "services/common/kinds/storage/pools.h"

#include <filesystem>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/storage/directories.h"
#include "services/common/kinds/storage/storage.h"

namespace kubus::storage {

bool has_snapshots(const Object& storage_class) {
  if (!storage_class || provisioner_of(storage_class) != kLocalProvisioner) return false;
  const boost::json::value value = codec::to_value(storage_class.kind(), storage_class.bytes());
  return text_in(object_in(value, "parameters"), kSnapshotsParameter) == "true";
}

bool is_pool_path(std::string_view path) {
  return path.substr(0, path.rfind('/')).ends_with("/pool/volumes");
}

bool is_pooled(const Object& volume) {
  return volume && volume.annotation(kProvisionedBy) == kLocalProvisioner &&
         is_pool_path(path_on_node(volume).native());
}

std::string pool_path(const Object& node, std::string_view volume) {
  const std::filesystem::path plain = node.annotation(kVolumesDirectory).value_or("/volumes");
  return plain.parent_path() / "pool/volumes" / volume;
}

}  // namespace kubus::storage
