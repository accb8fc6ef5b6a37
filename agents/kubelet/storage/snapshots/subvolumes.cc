#include "agents/kubelet/storage/snapshots/subvolumes.h"

#include "agents/kubelet/storage/snapshots/freezer.h"

namespace kubus::kubelet {
namespace {

class BtrfsSubvolumes final : public Subvolumes {
 public:
  explicit BtrfsSubvolumes(const std::string& state_dir) : freezer_(state_dir + "/frozen") {}

  Status create_snapshot(const std::string& subvolume, const std::string& path) override {
    if (Status s = btrfs::check_not_nested(subvolume); !s) return s;
    return btrfs::create_snapshot(subvolume, path);
  }
  Status create_clone(const std::string& snapshot, const std::string& path,
                      int64_t quota_bytes) override {
    return btrfs::create_clone(snapshot, path, quota_bytes);
  }
  Status create_folder(const std::string& path) override { return btrfs::create_folder(path); }
  Status remove(const std::string& subvolume) override {
    return btrfs::delete_subvolume(subvolume);
  }
  Status sync(const std::string& pool) override { return btrfs::sync(pool); }
  void await_deletions(const std::string& pool) override { btrfs::await_deletions(pool); }
  bool has_changed(const std::string& subvolume, const std::string& snapshot) override {
    return btrfs::has_changed(subvolume, snapshot);
  }
  Result<int64_t> referenced_bytes(const std::string& subvolume) override {
    return btrfs::referenced_bytes(subvolume);
  }
  Result<int64_t> exclusive_bytes(const std::string& subvolume) override {
    return btrfs::exclusive_bytes(subvolume);
  }
  Result<btrfs::Space> space_of(const std::string& pool) override { return btrfs::space_of(pool); }
  Result<std::string> digest(const std::string& snapshot) override {
    return btrfs::digest(snapshot);
  }
  Status while_frozen(const std::set<std::string>& containers,
                      const std::function<Status()>& work) override {
    return freezer_.while_frozen(containers, work);
  }

 private:
  Freezer freezer_;
};

}  // namespace

std::shared_ptr<Subvolumes> make_btrfs_subvolumes(const std::string& state_dir) {
  return std::make_shared<BtrfsSubvolumes>(state_dir);
}

}  // namespace kubus::kubelet
