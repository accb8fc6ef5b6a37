// Fetches a manifest or blob from nodes for a client, as it arrives. When a node
// fails or falls silent, another one continues where it stopped.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "bus/ports/ports.h"
#include "services/common/kinds/registry/range.h"
#include "services/common/net/http/download.h"
#include "services/common/net/http/http.h"

namespace kubus::images {

// Of one answer, while its client is slow.
constexpr size_t kMaxQueuedBytes = 1 << 20;

struct RelayJob {
  std::vector<std::string> servers;  // in the order in which they are tried
  std::string target;                // path and query, the same on each
  Range range;
  bool manifest = false;        // small, and sent with its length and type
  http::Headers headers;        // of the answer
  std::function<void()> done;   // the client has got all of it
  bool reports_outage = false;  // answers 503 in place of 404 if a server has failed
};

// Answers 404 if no server has it.
void relay(http::Downloader& downloader, bus::Log& log, std::shared_ptr<http::Exchange> exchange,
           RelayJob job);

}  // namespace kubus::images
