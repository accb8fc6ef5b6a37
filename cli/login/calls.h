// The requests of a login, to the provider and to the cluster. They block, and follow no redirect.
#pragma once

#include <string>

#include "services/common/net/http/download.h"
#include "services/common/net/login/protocol.h"

namespace kubus::cli {

// Returns the options of a client that trusts this authority; "": the system's.
http::DownloadOptions trusting(const std::string& authority_pem);

// Any status is an answer. kUnavailable and kTimeout name the server.
Result<http::ClientAnswer> send_call(const login::Call& call, http::DownloadOptions options,
                                     const http::Headers& headers = {});

// Sends a GET without credentials, and follows redirects to URLs with HTTPS.
Result<http::ClientAnswer> fetch_document(std::string url, const http::DownloadOptions& options);

}  // namespace kubus::cli
