#include "services/gateway/streams/proxy_text.h"

#include <algorithm>
#include <array>
#include <set>

#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/strings.h"
#include "services/gateway/sessions/cookies.h"
#include "services/gateway/streams/protocols.h"

namespace kubus::gateway {
namespace {

constexpr std::array<std::string_view, 10> kConnectionHeaders = {
    "connection",          "content-length",   "keep-alive", "proxy-authenticate",
    "proxy-authorization", "proxy-connection", "te",         "trailer",
    "transfer-encoding",   "upgrade"};
// Compressed pages couldn't be rewritten. The others are replaced or were meant for the gateway.
constexpr std::array<std::string_view, 9> kGatewayHeaders = {
    "accept-encoding",        "authorization",   "expect",           "host",
    "sec-websocket-protocol", "x-forwarded-for", "x-forwarded-host", "x-forwarded-proto",
    "x-forwarded-uri"};
constexpr std::array<std::string_view, 14> kLinkAttributes = {
    "action", "background", "cite",     "classid",  "codebase", "data",    "formaction",
    "href",   "icon",       "longdesc", "manifest", "poster",   "profile", "src"};
constexpr std::string_view kHtmlSpace = " \t\r\n\f";

std::string comma_list(const std::vector<std::string>& items) {
  std::string out;
  for (const std::string& item : items) out.append(out.empty() ? "" : ", ").append(item);
  return out;
}

// Relative links need no change, and those to other hosts must get none.
std::string rewrite_link(std::string_view link, const ProxyUrl& url) {
  std::string_view path = link;
  for (const char* scheme : {"http://", "https://", "//"}) {
    if (!link.starts_with(scheme)) continue;
    path.remove_prefix(std::string_view(scheme).size());
    if (url.host.empty() || !path.starts_with(url.host)) return std::string(link);
    path.remove_prefix(url.host.size());
  }
  if (!path.starts_with('/')) return std::string(link);
  return (path.starts_with(url.prefix) ? "" : url.prefix) + std::string(path);
}

// Copies a page in one pass. Only the values of link attributes change.
class LinkRewriter {
 public:
  LinkRewriter(std::string_view html, const ProxyUrl& url)
      : html_(html), lower_(to_lower(html)), url_(url) {}

  std::string run() {
    while (move_to(lower_.find('<', at_))) {
      ++at_;
      if (lower_.compare(at_, 3, "!--") == 0) {
        move_to(lower_.find("-->", at_));
      } else if (peek() >= 'a' && peek() <= 'z') {
        read_tag();
      }
    }
    return std::move(out_.append(html_.substr(copied_)));
  }

 private:
  char peek() const { return at_ < lower_.size() ? lower_[at_] : '>'; }

  // Returns false at the end of the page.
  bool move_to(size_t position) {
    at_ = std::min(position, lower_.size());
    return at_ < lower_.size();
  }

  // Returns the text up to one of the characters, in lower case.
  std::string_view read_until(std::string_view ends) {
    size_t start = at_;
    move_to(lower_.find_first_of(ends, at_));
    return std::string_view(lower_).substr(start, at_ - start);
  }

  void read_tag() {
    std::string_view tag = read_until(" \t\r\n\f/>");
    while (move_to(lower_.find_first_not_of(" \t\r\n\f/", at_)) && peek() != '>') {
      std::string_view name = read_until(" \t\r\n\f/>=");
      move_to(lower_.find_first_not_of(kHtmlSpace, at_));
      if (peek() == '=') read_value(is_among(kLinkAttributes, name));
    }
    if (tag == "script" || tag == "style" || tag == "textarea")
      move_to(lower_.find("</" + std::string(tag), at_));
  }

  void read_value(bool link) {
    move_to(lower_.find_first_not_of(kHtmlSpace, at_ + 1));
    char quote = peek();
    bool quoted = quote == '"' || quote == '\'';
    if (quoted) ++at_;
    size_t start = at_;
    read_until(quoted ? std::string_view(&quote, 1) : " \t\r\n\f>");
    if (link) {
      out_.append(html_.substr(copied_, start - copied_));
      out_ += rewrite_link(html_.substr(start, at_ - start), url_);
      copied_ = at_;
    }
    if (quoted) move_to(at_ + 1);
  }

  std::string_view html_;
  std::string lower_;
  const ProxyUrl& url_;
  std::string out_;
  size_t at_ = 0, copied_ = 0;
};

// `identity`: of the user, for an aggregated server, whose connections are kept. Null for a Pod.
std::string head_for_server(const HttpRequest& request, const ProxyUrl& url, std::string_view host,
                            const Headers* identity) {
  std::string path = url.path.empty() ? "/" : url.path;
  Headers out;
  auto add = [&](std::string_view name, std::string_view value) { out.emplace_back(name, value); };
  add("Host", host);
  std::set<std::string> of_connection;
  for (const std::string& name : header_items(request, "connection"))
    of_connection.insert(to_lower(name));
  for (const auto& [name, value] : request.headers) {
    if (!is_among(kConnectionHeaders, name) && !is_among(kGatewayHeaders, name) &&
        !name.starts_with("impersonate-") && !of_connection.contains(name) &&
        (identity == nullptr || !name.starts_with("x-remote-")))
      add(name, value);
  }
  if (identity != nullptr) {
    for (const auto& [name, value] : *identity) add(name, value);
  }
  std::vector<std::string> clients = header_items(request, "x-forwarded-for");
  clients.push_back(request.address);
  add("X-Forwarded-For", comma_list(clients));
  add("X-Forwarded-Host", url.host);
  add("X-Forwarded-Proto", "https");
  add("X-Forwarded-Uri", url.prefix + path);
  if (auto protocols = offered_protocols(request); !protocols.empty())
    add("Sec-WebSocket-Protocol", comma_list(protocols));
  bool upgrade = wants_upgrade(request);
  if (upgrade) add("Upgrade", request.header("upgrade"));
  if (upgrade || identity == nullptr) add("Connection", upgrade ? "Upgrade" : "close");
  return http::request_head(request.method, path + url.query, out, request.body.size());
}

}  // namespace

ProxyUrl proxy_url(const HttpRequest& request) {
  // /api/v1/nodes/NAME/proxy, or /api/v1/namespaces/NS/RESOURCE/NAME/proxy
  int prefix_segments = request.segments.size() > 2 && request.segments[2] == "nodes" ? 5 : 7;
  std::string_view rest = request.target;
  size_t question = std::min(rest.find('?'), rest.size());
  ProxyUrl out{request.header("host"), "", "", std::string(rest.substr(question))};
  rest = rest.substr(0, question);
  for (int i = 0; i < prefix_segments; ++i) {
    rest.remove_prefix(std::min(rest.find_first_not_of('/'), rest.size()));
    size_t end = std::min(rest.find('/'), rest.size());
    out.prefix.append("/").append(rest.substr(0, end));
    rest.remove_prefix(end);
  }
  out.path = rest;
  return out;
}

bool wants_upgrade(const HttpRequest& request) {
  std::vector<std::string> options = header_items(request, "connection");
  return !request.header("upgrade").empty() &&
         std::any_of(options.begin(), options.end(),
                     [](const std::string& option) { return to_lower(option) == "upgrade"; });
}

std::string proxied_head(const HttpRequest& request, const ProxyUrl& url) {
  return head_for_server(request, url, url.host, nullptr);
}

std::string aggregated_head(const HttpRequest& request, const ProxyUrl& url, std::string_view host,
                            const Headers& identity) {
  return head_for_server(request, url, host, &identity);
}

Headers proxied_headers(const Headers& headers, const ProxyUrl& url) {
  Headers out;
  for (const auto& [name, value] : headers) {
    // A Pod must not end the dashboard's session.
    if (name == "set-cookie" && value.find(kCookiePrefix) != std::string::npos) continue;
    // A Pod's service worker must not control paths outside its own, such as /ui/.
    if (!is_among(kConnectionHeaders, name) && name != "service-worker-allowed")
      out.emplace_back(name, name == "location" ? rewrite_link(value, url) : value);
  }
  return out;
}

std::string rewrite_links(std::string_view html, const ProxyUrl& url) {
  return LinkRewriter(html, url).run();
}

}  // namespace kubus::gateway
