// Where an answer sends a GET next. Pure.
#pragma once

#include <string>
#include <string_view>

#include "services/common/net/url/url.h"

namespace kubus::targets {

inline constexpr int kMaxRedirects = 10;

inline bool is_redirect(int status) {
  return status == 301 || status == 302 || status == 303 || status == 307 || status == 308;
}

// Returns the URL that the header Location means in an answer from `from`. It isn't checked.
inline std::string redirected_url(const Url& from, std::string_view location) {
  location = location.substr(0, location.find('#'));
  if (location.starts_with("//"))
    return std::string(from.tls ? "https:" : "http:").append(location);
  if (location.starts_with('/')) return origin_of(from).append(location);
  if (location.find(':') < location.find_first_of("/?")) return std::string(location);
  std::string path = from.target.substr(0, from.target.find('?'));
  if (!location.starts_with('?')) path.resize(path.rfind('/') + 1);
  return origin_of(from).append(path).append(location);
}

}  // namespace kubus::targets
