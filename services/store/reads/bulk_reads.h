// Limits large history reads: pages of an archive, and of lanes whose follower is far behind. Such
// a page costs time that writes need, so beside many writes these reads run one after another and
// get a share of the time. Without writes they run at full speed. Loop thread only.
//
// The cost of a page is measured, from its start until its reader requests the next.
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>

#include "bus/ports/ports.h"
#include "services/store/intake/incoming.h"
#include "services/store/state/view.h"

namespace kubus::store {

class BulkReads {
 public:
  // `wake` is called when a held read may run.
  BulkReads(bus::Clock& clock, std::function<void()> wake);

  void note_writes(size_t n);
  // Returns true if it holds the request back; otherwise the caller runs it now. No read waits
  // beyond its client's patience, and followers always catch up with writers.
  bool hold(Incoming* incoming, const View& view);
  // Returns the next held read that may run.
  std::optional<Incoming> take(Revision head);

 private:
  struct Waiting {
    Incoming incoming;
    bus::Instant until;
    Revision head;  // runs once the store has reached it; UINT64_MAX: not for that reason
  };
  bool writers_busy();
  void turn_slots();
  bus::Instant free_at() const;
  void begin(const std::string& reader);
  void arm();

  bus::Clock& clock_;
  std::function<void()> wake_;
  std::list<Waiting> waiting_;
  // Writes in the present time slot and in the one before.
  int64_t slot_ = 0;
  uint64_t writes_ = 0, writes_before_ = 0;
  // The last page that was returned.
  std::string reader_;
  bus::Instant began_;
  bus::Duration cost_;
  std::unique_ptr<bus::Timer> timer_;
};

}  // namespace kubus::store
