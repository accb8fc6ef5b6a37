// Fetches the manifests that -f names by a URL.
#pragma once

#include <string>

#include "schemas/lib/base/result.h"

namespace kubus::cli {

bool is_manifest_url(const std::string& path);

// Returns the URL for messages: without its user and its query, which can hold credentials.
std::string url_without_credentials(const std::string& url);

// Blocks for up to a minute, and returns up to `max_bytes` of the body. Trusts the system's
// authorities, uses the environment's proxy, and follows redirects, except from HTTPS to HTTP. Any
// final status but 200 is an error. Messages don't contain the URL.
Result<std::string> fetch_manifests(std::string url, size_t max_bytes);

}  // namespace kubus::cli
