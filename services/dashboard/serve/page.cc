#include "services/dashboard/serve/page.h"

#include <fmt/format.h>
#include <zlib.h>

#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>

#include "schemas/lib/base/check.h"
#include "schemas/lib/base/hex.h"
#include "schemas/lib/base/strings.h"
#include "services/dashboard/serve/sites.h"

// Files in the format of gzip; see CMakeLists.txt.
extern "C" const uint8_t kubus_index_html_begin[], kubus_index_html_end[], kubus_app_js_begin[],
    kubus_app_js_end[], kubus_app_css_begin[], kubus_app_css_end[];

namespace kubus::dashboard {
namespace {

constexpr int kOk = 200, kFound = 302, kNotModified = 304, kNotFound = 404, kNotAllowed = 405;

http::Headers page_headers() {
  return {{"Content-Security-Policy",
           "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; "
           "img-src 'self' data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"},
          {"X-Content-Type-Options", "nosniff"},
          {"Referrer-Policy", "no-referrer"},
          {"Cross-Origin-Opener-Policy", "same-origin"},
          {"Cross-Origin-Resource-Policy", "same-origin"},
          {"Cache-Control", "no-cache"}};
}

bool accepts_gzip(const http::HttpRequest& request) {
  std::string list = to_lower(request.header("accept-encoding"));
  std::erase(list, ' ');
  for (const std::string& coding : split(list, ',')) {
    if (coding == "gzip") return true;
    constexpr std::string_view kWeighted = "gzip;q=";
    if (coding.starts_with(kWeighted))
      return coding.find_first_not_of("0.", kWeighted.size()) != std::string::npos;
  }
  return false;
}

std::string gunzip(ByteView compressed) {
  constexpr int kGzipFormat = 16;
  size_t size = 0;  // the last four bytes, little-endian
  for (size_t i = 1; i <= 4; ++i) size = size << 8 | compressed[compressed.size() - i];
  std::string out(size, '\0');
  z_stream stream{};
  stream.next_in = const_cast<uint8_t*>(compressed.data());
  stream.avail_in = static_cast<uInt>(compressed.size());
  stream.next_out = reinterpret_cast<uint8_t*>(out.data());
  stream.avail_out = static_cast<uInt>(out.size());
  KUBUS_CHECK(inflateInit2(&stream, MAX_WBITS + kGzipFormat) == Z_OK);
  KUBUS_CHECK(inflate(&stream, Z_FINISH) == Z_STREAM_END);
  inflateEnd(&stream);
  return out;
}

void answer_file(http::Exchange& exchange, std::string_view type, ByteView compressed) {
  constexpr size_t kTrailerBytes = 8;  // the content's checksum and size
  bool gzip = accepts_gzip(exchange.request());
  std::string tag =
      fmt::format("\"{}{}\"", to_hex(compressed.last(kTrailerBytes)), gzip ? "-gzip" : "");
  http::Headers headers = page_headers();
  headers.emplace_back("ETag", tag);
  headers.emplace_back("Vary", "Accept-Encoding");
  if (exchange.request().header("if-none-match").find(tag) != std::string::npos)
    return exchange.respond(kNotModified, "", "", std::move(headers));
  if (gzip) headers.emplace_back("Content-Encoding", "gzip");
  exchange.respond(kOk, fmt::format("{}; charset=utf-8", type),
                   gzip ? std::string(as_text(compressed)) : gunzip(compressed),
                   std::move(headers));
}

}  // namespace

bool is_for_page(const http::HttpRequest& request) {
  if (!request.segments.empty()) return request.segments.front() == "ui";
  return request.method == "GET" && request.header("accept").starts_with("text/html") &&
         !is_forwarded(request);
}

void answer_page(http::Exchange& exchange, const PageSession& session) {
  const http::HttpRequest& r = exchange.request();
  http::Headers headers = page_headers();
  if (r.method != "GET" && r.method != "HEAD") {
    headers.emplace_back("Allow", "GET, HEAD");
    return exchange.respond(kNotAllowed, "text/plain", "method not allowed\n", std::move(headers));
  }
  if (r.segments.empty() || r.target == "/ui" || r.target.starts_with("/ui?")) {
    std::string_view query(std::ranges::find(r.target, '?'), r.target.end());
    headers.emplace_back("Location", fmt::format("/ui/{}", query));
    return exchange.respond(kFound, "", "", std::move(headers));
  }
  if (r.path == kSessionPath) {
    boost::json::object body{
        {"mode", session.mode}, {"name", session.name}, {"namespace", session.ns}};
    // A proxy that adds credentials, as `kubectl proxy` does, lets a browser open Pods' pages. They
    // run in the proxy's origin, and could use a stored session.
    bool has_credentials = !r.peer.user.empty() || !r.header("authorization").empty();
    if (session.mode == "gateway" && is_forwarded(r) && has_credentials)
      body["sharedOrigin"] = true;
    return exchange.respond(kOk, "application/json", boost::json::serialize(body),
                            std::move(headers));
  }
  if (r.path == "/ui/assets/app.js")
    return answer_file(exchange, "text/javascript", {&kubus_app_js_begin[0], &kubus_app_js_end[0]});
  if (r.path == "/ui/assets/app.css")
    return answer_file(exchange, "text/css", {&kubus_app_css_begin[0], &kubus_app_css_end[0]});
  if (r.path.starts_with("/ui/assets/"))
    return exchange.respond(kNotFound, "text/plain", "404 page not found\n", std::move(headers));
  answer_file(exchange, "text/html", {&kubus_index_html_begin[0], &kubus_index_html_end[0]});
}

}  // namespace kubus::dashboard
