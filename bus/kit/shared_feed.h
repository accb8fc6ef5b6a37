// A follower of a lane. Those of one client and lane share a Feed: each event is received and
// verified once, and a reconnect costs one request. Loop thread only.
#pragma once

#include <memory>

#include "bus/kit/feed.h"

namespace kubus::kit {

struct SharedLane;

class SharedFeed {
 public:
  // As Feed. `after` must be the revision of a recent read: the Feed goes back to it, and if it has
  // expired, all followers of the lane expire. An expired follower gets no more calls.
  SharedFeed(bus::Ports ports, Client& client, const bus::LaneId& lane, Revision after,
             Feed::OnEvent on_event, Feed::OnExpired on_expired, Feed::OnCurrent on_current);
  SharedFeed(const SharedFeed&) = delete;

  Revision position() const { return follower_->position; }

  struct Follower {
    Revision position;
    Feed::OnEvent on_event;
    Feed::OnExpired on_expired;
    Feed::OnCurrent on_current;
    bool expired = false;
  };

 private:
  std::shared_ptr<Follower> follower_;
  std::shared_ptr<SharedLane> lane_;
};

}  // namespace kubus::kit
