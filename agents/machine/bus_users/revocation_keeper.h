// Keeps pki/revoked.json and the cluster's Revocations equal, by adding to either what only the
// other has. So a restore of an older backup loses none. Loop thread only.
#pragma once

#include <functional>
#include <memory>

#include "agents/machine/state/disk.h"
#include "agents/machine/state/layout.h"
#include "bus/kit/informer.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::machine {

class RevocationKeeper {
 public:
  // Calls `on_written` after each change of the file: the administrator's certificate may be in it.
  // Callbacks of `client` must not run after this object's destruction.
  RevocationKeeper(bus::Ports ports, kit::Client& client, Disk& disk, Layout layout,
                   std::function<void()> on_written);

 private:
  void reconcile_after(bus::Duration delay);
  Status reconcile();

  bus::Ports ports_;
  kit::Client& client_;
  Disk& disk_;
  Layout layout_;
  std::function<void()> on_written_;
  kit::Informer stored_;
  std::unique_ptr<bus::Timer> timer_;
  bool creating_ = false;
  Lifetime lifetime_;
};

}  // namespace kubus::machine
