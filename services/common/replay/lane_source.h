// Reads the history of a lane from the store, or from a replay that answers in its place.
#pragma once

#include <memory>

#include "bus/kit/client.h"
#include "services/common/replay/player.h"

namespace kubus::replay {

// Like kit::events_after_request, for readers of the history: it continues across restores, where
// followers get kExpired.
wire::RequestT history_request(const bus::LaneId& lane, Revision after);
// A request whose outcome has the last revision at that time.
wire::RequestT revision_at_request(int64_t time_ns);

class LaneSource : public Source {
 public:
  LaneSource(kit::Client& client, bus::LaneId lane) : client_(client), lane_(std::move(lane)) {}

  void read(Revision after, Revision to, std::function<void(Result<Page>)> done) override;
  void revision_at(int64_t time_ns, std::function<void(Result<Revision>)> done) override;

 private:
  kit::Client& client_;
  bus::LaneId lane_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace kubus::replay
