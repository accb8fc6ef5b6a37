// Volumes of an outside provider. Loop thread only.
#pragma once

#include "services/cloud/provider/provider.h"
#include "services/cloud/shared/shared.h"
#include "services/cloud/volumes/provisioner.h"

namespace kubus::cloud {

class ProviderVolumes final : public Provisioner {
 public:
  ProviderVolumes(Shared& shared, Provider& provider) : shared_(shared), provider_(provider) {}

  void create(const Object& claim, const Object& storage_class, Created done) override;
  void remove(const Object& volume, std::function<void(Status)> done) override;

 private:
  Shared& shared_;
  Provider& provider_;
};

}  // namespace kubus::cloud
