// What a cluster records of its last restore, as annotations of the namespace kube-system. The
// store writes the first two with the first change of a restored or recovered state. Pure.
#pragma once

#include <cstdint>

#include "schemas/lib/base/numbers.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/object.h"

namespace kubus::backups {

inline constexpr const char* kRestoredAt = "kubus.io/restored-at";  // RFC 3339
// The last revision from before the restore.
inline constexpr const char* kRestoredRevision = "kubus.io/restored-revision";
// The backup from which files of claims were last restored, and when.
inline constexpr const char* kFilesRestoredFrom = "kubus.io/files-restored-from";
inline constexpr const char* kFilesRestoredAt = "kubus.io/files-restored-at";

inline ObjectKey system_namespace() {
  return {&schema::builtin_kind("", "namespaces"), "", "kube-system"};
}

// Returns Unix seconds; 0 if `system` is empty or has no such annotation.
inline int64_t restored_at(const Object& system, const char* annotation = kRestoredAt) {
  return system ? codec::parse_time(system.annotation(annotation).value_or("")).value_or(0) : 0;
}

inline uint64_t restored_revision(const Object& system) {
  return leading_integer<uint64_t>(system.annotation(kRestoredRevision).value_or(""));
}

}  // namespace kubus::backups
