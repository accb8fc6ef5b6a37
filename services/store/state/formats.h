// The numbers of the state's formats (FORMAT.md). Each reads the ones before it.
#pragma once

#include <cstdint>

namespace kubus::store {

inline constexpr uint32_t kStateFormat = 4;
// The same tables in a replicated store: older programs would ignore its log.
inline constexpr uint32_t kReplicatedFormat = 5;
// Either of them once revisions may jump: older programs would take that for damage.
inline constexpr uint32_t kJumpFormat = 6;
// Any of them once it has records of custom kinds or other extensions: older programs can't read
// them.
inline constexpr uint32_t kKindsFormat = 7;
// Any of them once it keeps old changes, which older programs wouldn't purge, and stores renewals
// of Leases as patches, which they can't read.
inline constexpr uint32_t kOldChangesFormat = 8;
// Any of them once it has a Guard, a kind that older programs don't know.
inline constexpr uint32_t kGuardsFormat = 9;
// Any of them once it has a Revocation or a Login, which older programs wouldn't heed.
inline constexpr uint32_t kCredentialsFormat = 10;
// Any of them once it has the ClusterSettings, a PushedImage or a VolumeMove, which older programs
// don't know.
inline constexpr uint32_t kSettingsFormat = 11;
// Any of them once it has an object of the kinds from LocalSnapshot to StorageVersionMigration.
inline constexpr uint32_t kSnapshotsFormat = 12;
// Any of them once it has a Release, a StagedManifest or a StandingGuard.
inline constexpr uint32_t kReleasesFormat = 13;
inline constexpr uint32_t kNewestFormat = kReleasesFormat;

// Returns the format that records of the kind with this number need; 0: any.
constexpr uint32_t format_of_kind(uint16_t number) {
  constexpr uint16_t kFirstExtension = 170, kGuard = 191, kRevocation = 192, kLogin = 193,
                     kSettings = 194, kPushedImage = 195, kVolumeMove = 196, kLocalSnapshot = 197,
                     kStorageVersionMigration = 206, kRelease = 207, kStandingGuard = 209;
  if (number >= kRelease && number <= kStandingGuard) return kReleasesFormat;
  if (number >= kLocalSnapshot && number <= kStorageVersionMigration) return kSnapshotsFormat;
  if (number == kSettings || number == kPushedImage || number == kVolumeMove)
    return kSettingsFormat;
  if (number == kRevocation || number == kLogin) return kCredentialsFormat;
  if (number == kGuard) return kGuardsFormat;
  return number >= kFirstExtension ? kKindsFormat : 0;
}

}  // namespace kubus::store
