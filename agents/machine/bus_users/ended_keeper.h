// Records in pki/ended.json which credentials the cluster has deleted or replaced. The store reads
// that after a restore. Loop thread only.
#pragma once

#include <list>
#include <memory>

#include "agents/machine/state/layout.h"
#include "bus/kit/informer.h"

namespace kubus::machine {

class EndedKeeper {
 public:
  // Callbacks of `client` must not run after this object's destruction.
  EndedKeeper(bus::Ports ports, kit::Client& client, Layout layout);
  // Writes what is still outstanding.
  ~EndedKeeper();
  EndedKeeper(const EndedKeeper&) = delete;

 private:
  void record_after(bus::Duration delay);
  Status record();

  bus::Ports ports_;
  Layout layout_;
  std::list<kit::Informer> holders_;
  std::unique_ptr<bus::Timer> timer_;  // null: the file is up to date
};

// Before a restore: see EndedList::forget_present().
Status forget_present_credentials(const Layout& layout);

}  // namespace kubus::machine
