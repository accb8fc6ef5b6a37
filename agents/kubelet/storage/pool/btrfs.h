// The kernel's operations on btrfs subvolumes. All of them block, and need root.
#pragma once

#include <cstdint>
#include <string>

#include "schemas/lib/base/result.h"

namespace kubus::kubelet::btrfs {

bool is_subvolume(const std::string& path);
// `quota_bytes` limits the extents that it refers to; 0: no limit.
Status create_subvolume(const std::string& path, int64_t quota_bytes);
Status set_quota(const std::string& subvolume, int64_t quota_bytes);
// Turns quotas on, and starts counting again if the kernel has marked them inconsistent.
Status enforce_quotas(const std::string& pool);
// Both are durable when they return. A snapshot is read-only, and a clone is writable.
Status create_snapshot(const std::string& subvolume, const std::string& path);
Status create_clone(const std::string& subvolume, const std::string& path, int64_t quota_bytes);
// Also deletes the subvolumes in it. Succeeds if it doesn't exist. The space returns later.
Status delete_subvolume(const std::string& path);
// Waits for up to a minute until the space of deleted subvolumes has returned.
void await_deletions(const std::string& pool);

// Makes all writes to the file system durable.
Status sync(const std::string& path);
// Whether files of the subvolume may differ from those of its snapshot. Call sync() first. It
// misses the writes that btrfs has replayed from its log after a power cut, so compare digests
// before you delete files.
bool has_changed(const std::string& subvolume, const std::string& snapshot);
// kInvalid names a subvolume in it, whose files a snapshot would lack.
Status check_not_nested(const std::string& subvolume);
// Creates a private folder for received snapshots, unless it exists. It is a subvolume, because
// `btrfs receive` finds no parents in the mount of a plain directory.
Status create_folder(const std::string& path);
// Fails unless it is the finished copy of the snapshot `uuid`, and was made from `parent`, if any.
Status check_received(const std::string& path, std::string_view uuid, const std::string& parent);
// Reads all files at a low priority. A snapshot and its received copy have the same result.
Result<std::string> digest(const std::string& snapshot);

// Returns the size of the extents that the subvolume or snapshot refers to.
Result<int64_t> referenced_bytes(const std::string& subvolume);
// Returns the size of those that no other subvolume refers to.
Result<int64_t> exclusive_bytes(const std::string& subvolume);
// For a subvolume that may be new, or just deleted.
inline int64_t or_zero(const Result<int64_t>& bytes) {
  return bytes ? *bytes : 0;
}
struct Space {
  int64_t total = 0, available = 0;
  int64_t pending = 0;  // of `available`: what writes since the last commit have taken
};
Result<Space> space_of(const std::string& pool);
// Returns the quota of a subvolume, and what is left of it.
Result<Space> quota_of(const std::string& subvolume);

// btrfs gives its device away in chunks, each for data or for metadata.
struct Chunks {
  int64_t device = 0, allocated = 0, free_in_data = 0, metadata = 0, used_metadata = 0;
  int64_t reserve = 0;  // of the metadata: only the kernel may use it
  bool operator==(const Chunks&) const = default;
};
Result<Chunks> chunks_of(const std::string& pool);
// Both move the contents of one chunk into others, and return whether they have found one. The
// first takes a partly empty chunk of data. The second makes the kernel allocate a new one for
// metadata.
Result<bool> free_a_chunk(const std::string& pool);
Result<bool> renew_metadata(const std::string& pool);

}  // namespace kubus::kubelet::btrfs
