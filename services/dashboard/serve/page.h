// Serves the dashboard's files, which are part of the program.
#pragma once

#include <string>

#include "services/common/net/http/http.h"

namespace kubus::dashboard {

inline constexpr char kSessionPath[] = "/ui/session";

// The answer to GET /ui/session.
struct PageSession {
  std::string mode;  // "gateway", "local" or "file"
  std::string name;  // of the cluster or the file
  std::string ns;    // to show first; "": all
};

// Returns true for /ui and below, and for a browser that opens / without a proxy.
bool is_for_page(const http::HttpRequest& request);

// Answers a request for which is_for_page() holds. Needs no credentials.
void answer_page(http::Exchange& exchange, const PageSession& session);

}  // namespace kubus::dashboard
