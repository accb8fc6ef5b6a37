// A Disk in memory, for the simulator and unit tests. One thread.
#pragma once

#include <functional>
#include <map>

#include "services/store/replication/disk.h"

namespace kubus::store::testing {

class MemoryDisk : public Disk {
 public:
  Result<std::vector<std::string>> list() override;
  Result<Buffer> read(const std::string& name, uint64_t offset, size_t size) override;
  Status write(const std::string& name, uint64_t offset, std::span<const ByteView> parts) override;
  Status replace(const std::string& name, ByteView content) override;
  Status remove(const std::string& name) override;
  std::string path(const std::string& name) const override { return "log/" + name; }

  // Cuts the power during the next write, of which random sectors reach the disk. That write and
  // all later ones fail, until restore_power().
  void cut_power(std::function<uint64_t()> random) { random_ = std::move(random); }
  void restore_power();

  std::map<std::string, Buffer> files;

 private:
  Error no_power();

  std::function<uint64_t()> random_;
  bool dead_ = false;
};

}  // namespace kubus::store::testing
