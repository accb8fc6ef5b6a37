#include "services/common/kinds/storage/kept.h"

#include "services/common/kinds/storage/directories.h"
#include "services/common/kinds/storage/storage.h"

namespace kubus::storage {

bool is_keepable(const Object& volume) {
  const auto* spec = volume.as<core::v1::PersistentVolume>()->spec();
  return spec != nullptr && text_of(spec->persistent_volume_reclaim_policy()) == "Delete" &&
         !volume.terminating() && volume.annotation(kProvisionedBy) == kLocalProvisioner &&
         volume.annotation(kDirectoryCreated) && !volume.annotation(kEphemeralVolume);
}

bool is_kept(const Object& volume) {
  return is_keepable(volume) && phase_of(volume) == "Released" && !claim_uid_of(volume).empty();
}

int64_t released_at(const Object& volume) {
  const auto* status = volume.as<core::v1::PersistentVolume>()->status();
  return status == nullptr ? 0 : status->last_phase_transition_time().value_or(0);
}

bool has_files_of(const Object& volume, std::string_view ns, std::string_view name) {
  return is_keepable(volume) && !claim_uid_of(volume).empty() &&
         claim_key_of(volume) == std::string(ns).append("/").append(name);
}

bool restores(const Object& claim, const Object& volume) {
  return volume_of(claim) == volume.name() && claim.annotation(kRestoresClaim) &&
         has_files_of(volume, claim.ns(), claim.name());
}

}  // namespace kubus::storage
