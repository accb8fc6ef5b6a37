// Subvolumes as plain directories that are copied, for tests.
#pragma once

#include <filesystem>

#include "agents/kubelet/storage/snapshots/subvolumes.h"
#include "services/common/host/os/files.h"

namespace kubus::kubelet {

class FakeSubvolumes : public Subvolumes {
 public:
  // Is asked before each change and each sync, which fails if it returns true.
  std::function<bool()> fails = [] { return false; };

  Status create_snapshot(const std::string& subvolume, const std::string& path) override {
    if (Status s = sync(path); !s) return s;
    if (exists(path) || !exists(subvolume)) return Error(Code::kInternal, "can't create " + path);
    std::filesystem::copy(subvolume, path, std::filesystem::copy_options::recursive);
    return {};
  }
  Status create_clone(const std::string& snapshot, const std::string& path,
                      int64_t /*quota_bytes*/) override {
    return create_snapshot(snapshot, path);
  }
  Status remove(const std::string& subvolume) override {
    if (Status s = sync(subvolume); !s) return s;
    std::filesystem::remove_all(subvolume);
    return {};
  }
  Status sync(const std::string& /*pool*/) override {
    if (fails()) return Error(Code::kInternal, "the disk has failed");
    return {};
  }
  void await_deletions(const std::string& /*pool*/) override {}
  bool has_changed(const std::string& subvolume, const std::string& snapshot) override {
    for (const auto& file : std::filesystem::directory_iterator(subvolume)) {
      if (read_or_empty(file.path()) != read_or_empty(snapshot / file.path().filename()))
        return true;
    }
    return false;
  }
  Result<int64_t> referenced_bytes(const std::string& /*subvolume*/) override { return 0; }
  Result<int64_t> exclusive_bytes(const std::string& /*subvolume*/) override { return 0; }
  Result<btrfs::Space> space_of(const std::string& /*pool*/) override {
    return btrfs::Space{.total = INT64_MAX, .available = INT64_MAX};
  }
  Result<std::string> digest(const std::string& snapshot) override {
    if (!exists(snapshot)) return Error(Code::kInternal, snapshot + " is missing");
    size_t sum = 0;
    for (const auto& file : std::filesystem::directory_iterator(snapshot))
      sum += std::hash<std::string>()(file.path().filename().string() + read_or_empty(file.path()));
    return std::to_string(sum);
  }
  Status while_frozen(const std::set<std::string>& /*containers*/,
                      const std::function<Status()>& work) override {
    return work();
  }
};

}  // namespace kubus::kubelet
