#include "services/cloud/nfs/client.h"

#include <nfsc/libnfs.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <memory>
#include <sstream>

namespace kubus::cloud {
namespace {

constexpr int kNfsTimeoutMs = 10'000, kOpenToAll = 0777, kMaxNfsDepth = 3;

using NfsConnection = std::unique_ptr<nfs_context, void (*)(nfs_context*)>;

// Returns the number with which the option's value begins; 0 if it isn't set.
int mount_option(const NfsExport& place, const std::string& name) {
  int out = 0;
  for (const std::string& several : place.mount_options) {
    std::istringstream in(several);
    for (std::string option; std::getline(in, option, ',');) {
      if (option.starts_with(name + "=")) out = std::atoi(option.c_str() + name.size() + 1);
    }
  }
  return out;
}

Result<NfsConnection> connect_with(int version, const NfsExport& place) {
  NfsConnection nfs(nfs_init_context(), nfs_destroy_context);
  // libnfs takes ports only as arguments of a URL.
  std::string settings =
      "nfs://server/path?autoreconnect=0&dircache=0&auto-traverse-mounts=0&version=" +
      std::to_string(version) + "&nfsport=" + std::to_string(mount_option(place, "port")) +
      "&mountport=" + std::to_string(mount_option(place, "mountport"));
  nfs_url* url = nfs ? nfs_parse_url_dir(nfs.get(), settings.c_str()) : nullptr;
  if (!url) return Error(Code::kInternal, "libnfs rejects " + settings);
  nfs_destroy_url(url);
  nfs_set_timeout(nfs.get(), kNfsTimeoutMs);
  int result = nfs_mount(nfs.get(), place.server.c_str(), place.path.c_str());
  if (result == 0) return nfs;
  const char* why = nfs_get_error(nfs.get());
  return Error(Code::kUnavailable, why && *why ? why : std::strerror(-result));
}

Result<NfsConnection> connect_to(const NfsExport& place) {
  int chosen = std::max(mount_option(place, "nfsvers"), mount_option(place, "vers"));
  std::string failures;
  for (int version : {4, 3}) {
    if (chosen != 0 && (chosen == 3) != (version == 3)) continue;
    auto nfs = connect_with(version, place);
    if (nfs) return nfs;
    failures += "; NFS " + std::to_string(version) + ": " + nfs.error().message;
  }
  return Error(Code::kUnavailable, "can't reach " + place.server + ":" + place.path + failures);
}

// `result`: 0 or a negative errno, as from the functions of libnfs.
Status nfs_status(int result, const std::string& doing, const NfsExport& place) {
  if (result == 0) return {};
  if (result == -EINTR) result = -ETIMEDOUT;  // as libnfs reports it
  bool denied = result == -EACCES || result == -EPERM;
  return Error(Code::kInternal, "can't " + doing + " in " + place.server + ":" + place.path + ": " +
                                    std::strerror(-result) +
                                    (denied ? "; export it with no_root_squash" : ""));
}

// Unlinks the file or link at `path`; appends a directory to `directories` instead.
int unlink_or_append(nfs_context* nfs, const std::string& path,
                     std::vector<std::string>* directories) {
  nfs_stat_64 facts{};
  if (int result = nfs_lstat64(nfs, path.c_str(), &facts)) return result == -ENOENT ? 0 : result;
  if (!S_ISDIR(facts.nfs_mode)) return nfs_unlink(nfs, path.c_str());
  if (std::ranges::count(path, '/') <= kMaxNfsDepth) {
    directories->push_back(path);
    return 0;
  }
  // Servers of NFS 4 limit the components of a path, so a deep directory moves to the top.
  directories->push_back(directories->front() + "/.deleted-" + std::to_string(facts.nfs_ino));
  return nfs_rename(nfs, path.c_str(), directories->back().c_str());
}

// Without recursion, because Pods decide the depth.
int delete_tree(nfs_context* nfs, const std::string& root) {
  std::vector<std::string> directories;
  int result = unlink_or_append(nfs, root, &directories);
  for (size_t i = 0; result == 0 && i < directories.size(); ++i) {
    nfsdir* listing = nullptr;
    if (int failed = nfs_opendir(nfs, directories[i].c_str(), &listing)) return failed;
    while (const nfsdirent* entry = result == 0 ? nfs_readdir(nfs, listing) : nullptr) {
      std::string name = entry->name;
      if (name != "." && name != "..")
        result = unlink_or_append(nfs, directories[i] + "/" + name, &directories);
    }
    nfs_closedir(nfs, listing);
  }
  for (; result == 0 && !directories.empty(); directories.pop_back())
    result = nfs_rmdir(nfs, directories.back().c_str());
  return result;
}

}  // namespace

Status create_nfs_directory(const NfsExport& place, const std::string& name) {
  auto nfs = connect_to(place);
  if (!nfs) return nfs.error();
  int result = nfs_mkdir2(nfs->get(), ("/" + name).c_str(), kOpenToAll);
  return nfs_status(result == -EEXIST ? 0 : result, "create " + name, place);
}

Status delete_nfs_directory(const NfsExport& place, const std::string& name) {
  auto nfs = connect_to(place);
  if (!nfs) return nfs.error();
  return nfs_status(delete_tree(nfs->get(), "/" + name), "delete " + name, place);
}

}  // namespace kubus::cloud
