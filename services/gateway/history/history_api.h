// The history over HTTPS: every path below /history. See docs/history-api.md. Loop thread only.
#pragma once

#include <memory>

#include "services/gateway/history/event_streams.h"
#include "services/gateway/history/pool.h"

namespace kubus::gateway::history {

struct Route;

class HistoryApi {
 public:
  HistoryApi(bus::Ports ports, kit::Client& client, const Post& post);

  // Answers an authenticated client, now or later. Never blocks.
  void answer(std::shared_ptr<Exchange> exchange);
  void end_streams() { streams_.end_all(); }

 private:
  void ask(std::shared_ptr<Exchange> exchange, const Route& route, Arguments arguments);

  bus::Ports ports_;
  Admission admission_;
  Pool pool_;
  EventStreams streams_;
};

}  // namespace kubus::gateway::history
