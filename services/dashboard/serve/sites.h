// Recognizes requests that a page of another site has made a browser send.
#pragma once

#include "services/common/net/http/http.h"

namespace kubus::dashboard {

// Decides by Sec-Fetch-Site, and without it by Origin. Another port is another site.
bool is_from_other_site(const http::HttpRequest& request);

// Returns true if a proxy such as `kubectl proxy` has passed the request on. Then the browser's
// origin and the client certificate are the proxy's. A page can't add this mark to a request to
// another site, because nothing here permits that by CORS.
bool is_forwarded(const http::HttpRequest& request);

// Returns true if another site would act with the client certificate of a user's browser.
bool borrows_certificate(const http::HttpRequest& request);

// Returns true if Host is a name of the loopback address. Any other name may be one that a site
// has pointed there. Any port is accepted, for tunnels.
bool names_loopback(const http::HttpRequest& request);

}  // namespace kubus::dashboard
