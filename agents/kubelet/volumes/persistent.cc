#include "agents/kubelet/volumes/persistent.h"

#include <fmt/format.h>
#include <sys/mount.h>
#include <unistd.h>

#include <fcntl.h>
#include <filesystem>

#include "agents/kubelet/storage/pool/btrfs.h"
#include "agents/kubelet/volumes/host_path.h"
#include "agents/kubelet/volumes/known_disks.h"
#include "agents/kubelet/volumes/ownership.h"
#include "agents/kubelet/volumes/quota.h"
#include "schemas/core/v1/persistentvolume_generated.h"
#include "schemas/core/v1/volume_generated.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/base/words.h"
#include "services/common/host/node/pool/pool.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"
#include "services/common/kinds/storage/directories.h"
#include "services/common/kinds/storage/pools.h"
#include "services/common/kinds/storage/storage.h"

namespace kubus::kubelet {
namespace {

namespace fs = std::filesystem;
using Kind = PersistentSource::Kind;

Error lost_directory(const std::string& path) {
  return {Code::kInvalid,
          fmt::format(
              "its directory {0} is gone from this node: it was deleted, or the disk was "
              "replaced. Restore it with `kubus restore BACKUP --volumes`, or move a copy of it to "
              "that path. To start empty instead, run `mkdir -m 777 {0}` on the node, or "
              "delete the claim and the Pod",
              path)};
}

Status clone_snapshot(const PersistentSource& source, const std::string& path) {
  auto is_name = [](std::string_view text) {
    return consists_of_alnum_and("-_.", text) && !text.starts_with('.');
  };
  std::string_view name = *source.cloned_from;
  const std::string_view id = take_until(&name, '/');
  const std::string snapshot = pool::PoolLayout(source.state_dir).snapshots() + *source.cloned_from;
  if (is_name(id) && is_name(name) && btrfs::is_subvolume(snapshot))
    return btrfs::create_clone(snapshot, path, storage::quota_of_size(source.bytes));
  return Error(Code::kInvalid,
               "it is a clone of the snapshot " + printable(*source.cloned_from) +
                   ", which this node doesn't have; delete the claim, and clone another snapshot");
}

// The subvolume gets its name last, so that a crash leaves none without its mode or quota.
Status create_in_pool(const PersistentSource& source) {
  // An empty plain directory is an administrator's request to start empty.
  const bool starts_empty = source.created && ::rmdir(source.path.c_str()) == 0;
  if (exists(source.path))
    return Error(Code::kInvalid, source.path +
                                     " is a plain directory; replace it by a copy in a folder from "
                                     "`btrfs subvolume create`");
  if (source.created && !starts_empty) return lost_directory(source.path);
  const std::string fresh = source.path + ".kubus-creating";
  Status s = btrfs::delete_subvolume(fresh);
  if (!s) return s;
  if (source.cloned_from && !source.created) {
    s = clone_snapshot(source, fresh);
  } else {
    s = btrfs::create_subvolume(fresh, storage::quota_of_size(source.bytes));
    if (s) s = create_directory(fresh, 0777);
  }
  if (!s) return s;
  if (::rename(fresh.c_str(), source.path.c_str()) != 0)
    return errno_error("cannot create " + source.path);
  return btrfs::sync(source.path);
}

Status create_own(const PersistentSource& source) {
  if (storage::is_pool_path(source.path) && !source.fake_pool && !btrfs::is_subvolume(source.path))
    return create_in_pool(source);
  std::error_code code;
  if (!fs::exists(source.path, code)) {
    if (source.created) return lost_directory(source.path);
    if (source.cloned_from) return Error(Code::kInvalid, "only a volume in a pool can be a clone");
    if (Status s = create_directory(source.path, 0777); !s) return s;
  }
  limit_size(source.path, source.bytes);
  return {};
}

Status check_local(const PersistentSource& source) {
  std::error_code code;
  if (fs::exists(fs::path(source.path) / kRestoringName, code))
    return Error(Code::kInvalid, "the restore of " + source.path + " hasn't finished");
  if (fs::is_directory(source.path, code)) return {};
  return Error(Code::kInvalid, "the directory " + source.path + " doesn't exist on this node");
}

Status mount_nfs(const PersistentSource& source) {
  if (is_mounted(source.path)) return {};
  std::error_code code;
  fs::create_directories(source.path, code);
  std::string options = source.read_only ? "ro" : "rw";
  if (!source.options.empty()) options += "," + source.options;
  auto ended =
      run_program({"mount", "-t", "nfs", "-o", options, "--", source.exported, source.path});
  if (!ended) return ended.error();
  if (ended->succeeded()) return {};
  std::string advice = ::access("/sbin/mount.nfs", X_OK) == 0 ? "" : "; install nfs-common";
  return Error(Code::kUnavailable,
               "can't mount " + source.exported + ": " + ended->output + advice);
}

}  // namespace

std::string own_directory(const std::string& state_dir, const Object& volume) {
  const auto* spec = volume.as<core::v1::PersistentVolume>()->spec();
  return own_directory(state_dir, volume.name(),
                       spec && spec->local() ? string_of(spec->local()->path()) : "");
}

std::string own_directory(const std::string& state_dir, std::string_view name,
                          const std::string& local_path) {
  fs::path path = (fs::path(local_path) / "").lexically_normal().parent_path();
  if (storage::is_pool_path(path.native()))
    return pool::PoolLayout(state_dir).volume(path.filename());
  fs::path all = fs::path(state_dir) / "volumes", named = all / name;
  std::error_code code;
  // Earlier releases used this directory whatever the path was: it may hold the data.
  if (fs::exists(named, code) && !fs::is_empty(named, code)) return named.string();
  // The state directory may have moved. But a copy that exists elsewhere isn't the original.
  fs::path here = all / path.filename();
  if (path.parent_path().filename() == "volumes" && fs::exists(here, code) &&
      (here == named || !fs::exists(path, code) || fs::equivalent(path, here, code)))
    return here.string();
  // A backup that is restored beside its cluster names that cluster's directories.
  bool of_other_cluster = path.parent_path().filename() == "volumes" &&
                          fs::exists(path.parent_path() / "../../config.json", code);
  if (of_other_cluster) return here.string();
  if (fs::exists(path, code)) return "";
  return path.filename() == name || fs::exists(named, code) ? named.string() : "";
}

bool is_block(const Object& volume) {
  const auto* spec = volume.as<core::v1::PersistentVolume>()->spec();
  return spec && text_of(spec->volume_mode()) == "Block";
}

bool is_own(const Object& volume) {
  return volume.annotation(storage::kProvisionedBy) == storage::kLocalProvisioner;
}

Result<PersistentSource> source_of(const Object& volume, const std::string& state_dir,
                                   const std::string& mount_point) {
  PersistentSource out;
  out.state_dir = state_dir;
  if (is_own(volume)) out.path = own_directory(state_dir, volume);
  if (!out.path.empty()) {
    out.kind = Kind::kOwn;
    out.bytes = storage::capacity_of(volume).units();
    out.created = volume.annotation(storage::kDirectoryCreated).has_value();
    out.cloned_from = volume.annotation(storage::kClonedFrom);
    return out;
  }
  const auto* spec = volume.as<core::v1::PersistentVolume>()->spec();
  if (is_block(volume) && !spec->local())
    return Error(Code::kInvalid, "block devices must be volumes of the type csi or local");
  if (spec && spec->local()) {
    out.kind = is_block(volume) ? Kind::kDevice : Kind::kLocal;
    out.path = string_of(spec->local()->path());
    return out;
  }
  if (spec && spec->host_path()) {
    out.kind = Kind::kHostPath;
    out.path = string_of(spec->host_path()->path());
    out.type = string_of(spec->host_path()->type());
    return out;
  }
  if (!spec || !spec->nfs())
    return Error(Code::kInvalid,
                 "this kind of volume isn't supported; csi, nfs, local and hostPath are");
  out = source_of(*spec->nfs(), mount_point);
  for (const std::string& option : strings_of(spec->mount_options()))
    out.options += (out.options.empty() ? "" : ",") + option;
  return out;
}

PersistentSource source_of(const core::v1::NFSVolumeSource& nfs, const std::string& mount_point) {
  PersistentSource out;
  out.kind = Kind::kNfs;
  out.path = mount_point;
  out.exported = string_of(nfs.server()) + ":" + string_of(nfs.path());
  out.read_only = nfs.read_only().value_or(false);
  return out;
}

Status apply_group(const std::string& dir, const VolumeGroup& group, std::string* refusal) {
  // An empty directory may be a new one: the former was lost, or was in memory.
  std::error_code code;
  if (group.applied && !fs::is_empty(dir, code) && !code) return {};
  return give_to_group(dir, group.id, group.applied || group.only_if_root_differs, refusal);
}

Status check_disk_of(const PersistentSource& source) {
  bool is_directory = source.kind != Kind::kNfs && source.kind != Kind::kDevice;
  if (!is_directory || source.state_dir.empty() || source.fake_pool) return {};
  return check_disk_of(source.state_dir, source.path);
}

Status make_available(const PersistentSource& source, const std::optional<VolumeGroup>& group) {
  if (Status s = check_disk_of(source); !s) return s;
  if (source.kind == Kind::kNfs) return mount_nfs(source);
  if (source.kind == Kind::kDevice) {
    std::error_code code;
    if (fs::is_block_file(source.path, code)) return {};
    return Error(Code::kInvalid, source.path + " is no block device on this node");
  }
  if (source.kind == Kind::kHostPath) {
    auto path = host_path(source.path, source.type);
    return path ? Status() : Status(path.error());
  }
  Status status = source.kind == Kind::kOwn ? create_own(source) : Status();
  if (status) status = check_local(source);
  if (!status || !group) return status;
  return apply_group(source.path, *group);
}

// Never deletes recursively: if something stays mounted, its data isn't ours.
std::vector<int> unmount_persistent(const std::string& dir) {
  std::vector<int> out;
  std::error_code code;
  for (const auto& entry : fs::directory_iterator(dir, code)) {
    if (int fd = ::open(entry.path().c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC); fd >= 0)
      out.push_back(fd);
    ::umount2(entry.path().c_str(), MNT_DETACH);
    ::rmdir(entry.path().c_str());
  }
  ::rmdir(dir.c_str());
  return out;
}

}  // namespace kubus::kubelet
