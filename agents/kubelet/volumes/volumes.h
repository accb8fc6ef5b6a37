// The volumes of a Pod as directories on the node, and the mounts of its containers. Changes files
// and mounts; may block briefly.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "agents/kubelet/cri/runtime.h"
#include "agents/kubelet/pods/environment.h"
#include "agents/kubelet/pods/sources.h"
#include "agents/kubelet/volumes/persistent.h"
#include "schemas/lib/base/result.h"

namespace kubus::core::v1 {
struct Volume;
}

namespace kubus::kubelet {

// Whether the volume's data outlives the Pod or is elsewhere: claims, NFS and CSI. Those are
// mounted by PersistentMounts.
bool is_persistent(const core::v1::Volume& volume);
// Null: the Pod has no volume of that name.
const core::v1::Volume* volume_named(const Object& pod, std::string_view name);
// Returns kInvalid if a container mounts a block device, or uses a file system as a device.
Status check_volume_mode(const Object& pod, const std::string& name, bool block);
// The Pod's fsGroup.
std::optional<VolumeGroup> volume_group_of(const Object& pod);

// Adds the ConfigMaps, Secrets and claims that the Pod's volumes refer to.
void volume_references(const Object& pod, std::set<RefKey>* out);

// Returns the directory of a volume that belongs to the Pod alone: `dir`/KIND/NAME as in
// Kubernetes, or `dir`/NAME if an earlier release has created it there.
std::string volume_directory(const std::string& dir, const core::v1::Volume& volume);
// Mounts the emptyDirs of an earlier release where new ones are. They can't move: one may be a
// mount point, or be named by a container that is about to start.
Status show_old_empty_dirs(const Object& pod, const std::string& dir);

// Creates the Pod's other volumes below `dir` or updates those that exist; all files of a volume
// change at once. Returns the path of each volume by name. kInvalid: an unsupported kind of volume;
// kNotFound: a source or key is missing; kUnavailable: a token is
// neither cached nor in the volume. `secrets_in_memory`: new volumes with Secrets or tokens are a
// tmpfs. Image volumes must exist already. `state_dir`: see on_node().
Result<std::map<std::string, std::string>> prepare_volumes(
    const Object& pod, const std::string& dir, const PodFacts& facts, const Lookup& lookup,
    const TokenLookup& tokens, bool secrets_in_memory = false, const std::string& state_dir = "",
    const PemSources& pem = {});

// Returns the paths of the Pod's hostPath volumes on the node. Uses no file.
std::vector<std::string> host_paths_of(const Object& pod, const std::string& state_dir);
// Creates them where their type says so. kInvalid: one has another type. May block for good.
Status prepare_host_paths(const Object& pod, const std::string& state_dir);

// Returns the errors of prepare_volumes() that follow from objects alone. Uses no file.
Status check_volume_sources(const Object& pod, const PodFacts& facts, const Lookup& lookup);

// Returns the mounts of one container; volumes with generated content are read-only. kInvalid: a
// subPath leads out of its volume; one that doesn't exist becomes a directory like the volume's
// own. A path "" stands for a volume without files. `environment`: the variables that subPathExpr
// may refer to. It leaves the files of hostPath and persistent volumes to prepare_mounts().
Result<std::vector<Mount>> mounts_of(const Object& pod, const core::v1::Container& container,
                                     const std::map<std::string, std::string>& paths,
                                     const Environment& environment);

// Appends the container's volumeDevices.
void add_volume_devices(const Object& pod, const core::v1::Container& container,
                        const std::map<std::string, std::string>& paths, std::vector<Device>* out);

// Completes a container's mounts for the runtime. Call it for the `foreign` mounts first, which may
// block for good, and then for the others. `dir`: that of the Pod's volumes.
Status prepare_mounts(std::vector<Mount>* mounts, bool foreign, const std::string& dir,
                      const std::string& container);

// Creates the mount points that lie in read-only volumes below `dir`: the runtime can't.
Status create_mount_points(const std::vector<Mount>& mounts, const std::string& dir,
                           bool foreign = false);

// Whether the Pod has volumes with generated content, which may change while it runs.
bool follows_sources(const Object& pod);

// Unmounts and removes `dir` and everything below it without following symbolic links. A mount that
// stays is an error, and keeps its files. Directories of hostPath volumes are elsewhere.
Status remove_volumes(const std::string& dir);

}  // namespace kubus::kubelet
