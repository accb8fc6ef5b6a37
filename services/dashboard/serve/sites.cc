#include "services/dashboard/serve/sites.h"

#include "schemas/lib/base/strings.h"

namespace kubus::dashboard {

bool is_from_other_site(const http::HttpRequest& request) {
  if (std::string site = request.header("sec-fetch-site"); !site.empty())
    return site != "same-origin" && site != "none";
  std::string origin = to_lower(request.header("origin")), host = to_lower(request.header("host"));
  if (origin.empty()) return false;
  // Without a port, http:// is another server than https://.
  bool has_port = host.find(':') != std::string::npos && !host.ends_with(']');
  bool scheme = origin.starts_with("https://") || (has_port && origin.starts_with("http://"));
  return !scheme || origin.substr(origin.find("//") + 2) != host;
}

bool is_forwarded(const http::HttpRequest& request) {
  return !request.header("x-forwarded-for").empty();
}

bool borrows_certificate(const http::HttpRequest& request) {
  // Libraries for WebSockets invent an Origin. A page can't change the User-Agent of a WebSocket.
  bool library = !request.header("upgrade").empty() && request.header("sec-fetch-site").empty() &&
                 !request.header("user-agent").starts_with("Mozilla/");
  return !request.peer.user.empty() && is_from_other_site(request) && !library &&
         !is_forwarded(request);
}

bool names_loopback(const http::HttpRequest& request) {
  std::string host = to_lower(request.header("host"));
  if (size_t last = host.find_last_not_of("0123456789"); last != host.npos && host[last] == ':')
    host.resize(last);
  return host == "127.0.0.1" || host == "localhost" || host == "[::1]";
}

}  // namespace kubus::dashboard
