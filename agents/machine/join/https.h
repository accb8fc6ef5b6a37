// One request over HTTPS, for verbs.
#pragma once

#include <string>

#include "services/common/net/http/download.h"

namespace kubus::machine {

// Sends a GET request, or POST if there is a `body`. Blocks until the answer is complete.
Result<http::ClientAnswer> request_https(const http::DownloadOptions& options,
                                         const std::string& server, const std::string& target,
                                         const http::Headers& headers = {},
                                         const std::string& body = "");

}  // namespace kubus::machine
