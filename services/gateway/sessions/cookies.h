// The dashboard's cookies: JSON objects, encrypted with a key that only the page has. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <string>
#include <string_view>

#include "bus/ports/ports.h"
#include "schemas/lib/base/result.h"
#include "services/gateway/http/http.h"

namespace kubus::gateway {

// Browsers accept cookies with "__Host-" only over HTTPS, and only from this host.
inline constexpr std::string_view kCookiePrefix = "__Host-kubus-";
inline constexpr char kSessionKeyHeader[] = "kubus-session";

// One value, in as many cookies as its size needs.
class SealedCookie {
 public:
  // `request` must outlive this.
  SealedCookie(const HttpRequest& request, std::string_view purpose);

  // Returns an empty object if the value is missing, altered or encrypted with another key.
  boost::json::object read() const;
  // Appends the Set-Cookie headers. kTooLarge: a browser's requests would become too large.
  Status write(const boost::json::object& value, int64_t seconds, bus::Random& random,
               Headers* out) const;
  void remove(Headers* out) const { remove_from(0, out); }

 private:
  void remove_from(size_t first, Headers* out) const;

  const HttpRequest& request_;
  std::string name_;  // without the number of a part
};

// Whether the request has a key of the right form.
bool has_session_key(const HttpRequest& request);
bool has_session_cookies(const HttpRequest& request);
// Removes the key and these cookies. Other cookies stay.
void remove_session(HttpRequest* request);

}  // namespace kubus::gateway
