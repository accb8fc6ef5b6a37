// The open event streams. Each reads its next page once its client has taken the last one, so the
// store keeps what a slow client hasn't read. Live events on the bus only wake the streams: what a
// client gets was always read in its name. Loop thread only.
#pragma once

#include <memory>
#include <set>

#include "services/gateway/history/parameters.h"
#include "services/gateway/history/pool.h"

namespace kubus::gateway::history {

// Answers that are personal, and that browsers must not take for HTML.
Headers private_headers();

class EventStreams {
 public:
  EventStreams(bus::Ports ports, kit::Client& client, Post post, int64_t exported_ns);
  ~EventStreams();

  void start(std::shared_ptr<Exchange> exchange, const Arguments& arguments);
  // Ends all streams regularly. Their clients can resume.
  void end_all();

 private:
  class Stream;
  void drop(const std::shared_ptr<Stream>& stream);

  bus::Ports ports_;
  kit::Client& client_;
  bool exported_;
  Admission admission_;
  Pool pool_;
  std::set<std::shared_ptr<Stream>> streams_;
  std::unique_ptr<bus::Subscription> live_;  // while there are streams
};

}  // namespace kubus::gateway::history
