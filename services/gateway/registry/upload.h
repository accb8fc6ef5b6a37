// Passes the body of a request to an upload on a node, one piece at a time, so the node's disk
// holds the client back. Loop thread only.
#pragma once

#include "services/gateway/http/http.h"
#include "services/gateway/registry/image_servers.h"

namespace kubus::gateway::registry {

struct UploadJob {
  std::string node, target;             // the target has a query
  std::string first_query, last_query;  // appended for the first piece, and for the last
  // Decides about the announced size of the body, and then about its size so far.
  std::function<Status(int64_t bytes)> admit;
  // Runs once, with the reply to the last piece.
  std::function<void(const ImageServers::Reply&)> done;
};

// Cancels the upload if the client goes away, or sends nothing for two minutes.
void pass_body(bus::Clock& clock, ImageServers& servers, Exchange& exchange, UploadJob job);

}  // namespace kubus::gateway::registry
