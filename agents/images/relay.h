// Fetches a manifest or blob from other nodes for a client of this one, as it arrives. When a node
// fails or falls silent, another one continues where it stopped.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "agents/images/range.h"
#include "bus/ports/ports.h"
#include "services/common/net/http/download.h"
#include "services/common/net/http/http.h"

namespace kubus::images {

struct RelayJob {
  std::vector<std::string> servers;  // in the order in which they are tried
  std::string target;                // path and query, the same on each
  Range range;
  bool manifest = false;       // small, and sent with its length and type
  http::Headers headers;       // of the answer
  std::function<void()> done;  // the client has got all of it
};

// Answers 404 if no server has it.
void relay(http::Downloader& downloader, bus::Log& log, std::shared_ptr<http::Exchange> exchange,
           RelayJob job);

}  // namespace kubus::images
