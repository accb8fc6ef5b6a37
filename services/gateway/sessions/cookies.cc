#include "services/gateway/sessions/cookies.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json.hpp>
#include <vector>

#include "schemas/lib/base/hex.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/host/secrets/seal.h"
#include "services/common/host/secrets/sha256.h"

namespace kubus::gateway {
namespace {

// A browser keeps 4,096 bytes for each cookie. HTTP/2 limits a header to 64 KiB.
constexpr size_t kCookiePartBytes = 3900, kMaxCookieParts = 12;

// Returns each "NAME=VALUE".
std::vector<std::string_view> cookies_in(const HttpRequest& request) {
  std::vector<std::string_view> out;
  for (auto [at, last] = request.headers.equal_range("cookie"); at != last; ++at) {
    for (std::string_view rest = at->second; !rest.empty();) {
      if (std::string_view one = trimmed(take_until(&rest, ';')); !one.empty()) out.push_back(one);
    }
  }
  return out;
}

std::string_view cookie_part(const std::vector<std::string_view>& cookies, const std::string& name,
                             size_t number) {
  std::string start = fmt::format("{}-{}=", name, number);
  auto found = std::ranges::find_if(cookies, [&](auto c) { return c.starts_with(start); });
  return found == cookies.end() ? std::string_view() : found->substr(start.size());
}

std::pair<std::string, std::string> set_cookie(const std::string& name, size_t number,
                                               std::string_view value, int64_t seconds) {
  return {"Set-Cookie",
          fmt::format("{}-{}={}; Max-Age={}; Path=/; Secure; HttpOnly; SameSite=Strict", name,
                      number, value, seconds)};
}

secrets::Key cookie_key_of(const HttpRequest& request) {
  return secrets::key_of(secrets::sha256(as_bytes(request.header(kSessionKeyHeader))), "");
}

}  // namespace

// Clusters on different ports of a host share the browser's cookies.
SealedCookie::SealedCookie(const HttpRequest& request, std::string_view purpose)
    : request_(request) {
  constexpr size_t kMaxPortDigits = 5;
  std::string host = request.header("host");
  size_t colon = host.find_last_not_of("0123456789");
  bool has_port = colon != std::string::npos && host[colon] == ':';
  name_ = fmt::format("{}{}-{}", kCookiePrefix, purpose,
                      has_port ? host.substr(colon + 1, kMaxPortDigits) : "443");
}

// A dot marks the end, because parts of an earlier and longer value may remain.
boost::json::object SealedCookie::read() const {
  if (!has_session_key(request_)) return {};
  std::vector<std::string_view> cookies = cookies_in(request_);
  std::string text;
  for (size_t n = 0; n < kMaxCookieParts && !text.ends_with('.'); ++n)
    text += cookie_part(cookies, name_, n);
  if (!text.ends_with('.')) return {};
  text.pop_back();
  auto stored = codec::from_base64url(text);
  secrets::KeyRing ring;
  ring.add_newest(cookie_key_of(request_));
  // open() also accepts what isn't encrypted.
  auto header = stored ? secrets::header_of(*stored) : std::nullopt;
  if (!header || header->key_id != ring.newest().id) return {};
  auto plain = secrets::open(ring, {.cluster = name_}, *stored);
  if (!plain) return {};
  boost::system::error_code ignored;
  boost::json::value value = boost::json::parse(as_text(*plain), ignored);
  if (!value.is_object()) return {};
  return std::move(value.get_object());
}

Status SealedCookie::write(const boost::json::object& value, int64_t seconds, bus::Random& random,
                           Headers* out) const {
  secrets::Key key = cookie_key_of(request_);
  std::string text = codec::base64url(secrets::seal(&key, {.cluster = name_},
                                                    as_bytes(boost::json::serialize(value)),
                                                    secrets::fresh_of(random)));
  text += '.';
  if (text.size() > kCookiePartBytes * kMaxCookieParts)
    return Error(Code::kTooLarge,
                 "the tokens are too large for a browser's cookies; use `kubus ui`");
  size_t n = 0;
  for (size_t at = 0; at < text.size(); at += kCookiePartBytes)
    out->push_back(set_cookie(name_, n++, text.substr(at, kCookiePartBytes), seconds));
  remove_from(n, out);
  return {};
}

void SealedCookie::remove_from(size_t first, Headers* out) const {
  std::vector<std::string_view> cookies = cookies_in(request_);
  for (size_t n = first; n < kMaxCookieParts; ++n) {
    if (!cookie_part(cookies, name_, n).empty()) out->push_back(set_cookie(name_, n, "", 0));
  }
}

bool has_session_key(const HttpRequest& request) {
  constexpr size_t kKeyDigits = 64;
  return is_hex(request.header(kSessionKeyHeader), kKeyDigits);
}

bool has_session_cookies(const HttpRequest& request) {
  auto [first, last] = request.headers.equal_range("cookie");
  return std::any_of(first, last, [](const auto& header) {
    return header.second.find(kCookiePrefix) != std::string::npos;
  });
}

void remove_session(HttpRequest* request) {
  std::vector<std::string_view> cookies = cookies_in(*request);
  std::erase_if(cookies, [](std::string_view c) { return c.starts_with(kCookiePrefix); });
  std::string others = fmt::format("{}", fmt::join(cookies, "; "));
  request->headers.erase("cookie");
  request->headers.erase(kSessionKeyHeader);
  if (!others.empty()) request->headers.emplace("cookie", std::move(others));
}

}  // namespace kubus::gateway
