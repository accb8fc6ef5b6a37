// An outline that begins with the present objects, for overviews while the outline of the history
// is far behind. A worker reads them from snapshots, page by page. Loop thread only.
#pragma once

#include <memory>

#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"
#include "services/history/outline/outline.h"
#include "services/store/state/state.h"

namespace kubus::store {

class PresentOutline {
 public:
  // Starts reading. Readers must not be pinned.
  PresentOutline(bus::Ports ports, State& state);
  PresentOutline(const PresentOutline&) = delete;

  // Returns null until all objects are read, and after a failure.
  outline::Outline* outline() const;
  // The revision of the objects: it answers for none before.
  Revision start() const { return start_; }
  // The revision of the store when the reading ended or failed; 0: it goes on.
  Revision ended_at() const { return ended_at_; }

  Revision position;  // its owner has added the events up to here

 private:
  struct Pages;
  void read_page();
  void on_page();

  bus::Ports ports_;
  State& state_;
  Revision start_, ended_at_;
  std::shared_ptr<Pages> pages_;  // shared with the worker
  Lifetime lifetime_;
};

}  // namespace kubus::store
