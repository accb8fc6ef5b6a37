// How pods/proxy and services/proxy translate requests and answers. Pure.
#pragma once

#include <string>
#include <string_view>

#include "services/gateway/http/http.h"

namespace kubus::gateway {

// The parts of a proxied request's URL, percent-encoded as the client sent them.
struct ProxyUrl {
  std::string host;    // the gateway's
  std::string prefix;  // "/api/v1/namespaces/NS/pods/NAME/proxy"
  std::string path;    // "", or it begins with a slash
  std::string query;   // "", or it begins with "?"
};
ProxyUrl proxy_url(const HttpRequest& request);

bool wants_upgrade(const HttpRequest& request);

// Returns the request for the Pod, without its body and without the client's credentials.
std::string proxied_head(const HttpRequest& request, const ProxyUrl& url);

// The same for an aggregated server. `identity` replaces the client's headers X-Remote-*.
std::string aggregated_head(const HttpRequest& request, const ProxyUrl& url, std::string_view host,
                            const Headers& identity);

// Returns the headers for the client: without those of the Pod's connection and the body's length,
// and with a rewritten Location. Names must be in lower case.
Headers proxied_headers(const Headers& headers, const ProxyUrl& url);

// Puts the prefix before each absolute path in the links of a page.
std::string rewrite_links(std::string_view html, const ProxyUrl& url);

}  // namespace kubus::gateway
