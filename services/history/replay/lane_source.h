// Reads the history of a lane from the store, or from a replay that answers in its place.
#pragma once

#include <memory>

#include "bus/kit/client.h"
#include "schemas/lib/base/lifetime.h"
#include "services/history/replay/player.h"

namespace kubus::replay {

// Like kit::events_after_request, for readers of the history: it continues across restores, where
// followers get kExpired.
// A lane with only a namespace, or "*" for all, is filtered: it has the events of all kinds that
// the reader may watch. No kit::Feed can follow it.
wire::RequestT history_request(const bus::LaneId& lane, Revision after);
// Returns the events up to `to` in the answer to such a request. The page may be empty although
// more follow.
Result<Source::Page> page_of(const kit::Answer& answer, const schema::Registry& kinds,
                             Revision after, Revision to);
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
  Lifetime lifetime_;
};

}  // namespace kubus::replay
