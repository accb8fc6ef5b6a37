// Sends a remote CLI the events of one lane. Events on the bus only trigger reads: every event that
// the client gets was read from the store on behalf of its user, at the client's pace. For
// a filtered lane it only reports that there are such events, and the client reads them.
#pragma once

#include <memory>
#include <vector>

#include "schemas/lib/base/lifetime.h"
#include "services/gateway/remote/peer.h"

namespace kubus::gateway {

class LaneRelay {
 public:
  LaneRelay(const RemotePeer& peer, uint32_t number, bus::LaneId lane);
  LaneRelay(const LaneRelay&) = delete;

  // Continues after the client had no room.
  void resume();

 private:
  static constexpr Revision kUnknown{UINT64_MAX};

  bool is_filtered() const { return lane_.resource.empty() && !lane_.ns.empty(); }
  void subscribe();
  void on_change();
  void read();
  void read_after(bus::Duration delay);
  void on_answer(const Result<kit::Answer>& answer);
  void on_error(const Error& error);
  void begin_at(Revision revision);

  const RemotePeer& peer_;
  uint32_t number_;
  bus::LaneId lane_;
  Revision position_ = kUnknown;
  bool changed_ = false, reading_ = false, stalled_ = false;
  std::vector<std::unique_ptr<bus::Subscription>> events_;
  std::unique_ptr<bus::Timer> timer_;
  Lifetime lifetime_;
};

}  // namespace kubus::gateway
