// The provisioner kubus.io/nfs: a directory for each volume, in the export that the StorageClass
// names. Loop thread only.
#pragma once

#include <memory>

#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"
#include "services/cloud/volumes/provisioner.h"

namespace kubus::cloud {

class NfsVolumes final : public Provisioner {
 public:
  explicit NfsVolumes(bus::Workers& workers) : workers_(workers) {}

  void create(const Object& claim, const Object& storage_class, Created done) override;
  void remove(const Object& volume, std::function<void(Status)> done) override;

 private:
  void run(const char* lane, std::function<Status()> job, std::function<void(Status)> done);

  bus::Workers& workers_;
  Lifetime lifetime_;
};

}  // namespace kubus::cloud
