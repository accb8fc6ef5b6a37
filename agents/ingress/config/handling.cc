#include "agents/ingress/config/handling.h"

#include <algorithm>

#include "agents/ingress/config/access_rules.h"
#include "agents/ingress/config/cors.h"
#include "agents/ingress/config/scripts.h"
#include "agents/ingress/config/text.h"
#include "agents/ingress/routing/pattern.h"

namespace kubus::ingress {
namespace {

constexpr std::chrono::milliseconds kMaxConnect{5000};

std::string render_headers(const char* rules, const std::vector<HeaderChange>& changes) {
  using Kind = HeaderChange::Kind;
  std::string out;
  for (const HeaderChange& c : changes) {
    out += std::string("  ") + rules;
    out += c.kind == Kind::kSet   ? " set-header "
           : c.kind == Kind::kAdd ? " add-header "
                                  : " del-header ";
    out += c.name + (c.kind == Kind::kRemove ? "" : " " + format(c.value)) + "\n";
  }
  return out;
}

std::string render_path(const PathChange& change) {
  const std::string set = "  http-request set-path ";
  std::string text = encode_path(change.text);
  if (!change.prefix) return set + format(text.starts_with('/') ? text : "/" + text) + "\n";
  // What follows the prefix begins with a slash, or is empty.
  size_t length = *change.prefix == "/" ? 0 : encode_path(*change.prefix).size();
  while (text.ends_with('/')) text.pop_back();
  std::string rest = "path,bytes(" + std::to_string(length) + ")";
  if (!text.empty()) return set + format(text) + "%[" + rest + "]\n";
  return set + "/%[" + rest + ",regsub(^/,)]\n";
}

std::string render_redirect(const Redirect& r) {
  std::string scheme = r.scheme.empty() ? "%[ssl_fc,iif(https,http)]" : r.scheme, port;
  if (r.port != 0) {
    bool usual = (r.scheme == "http" && r.port == 80) || (r.scheme == "https" && r.port == 443);
    if (!usual) port = ":" + std::to_string(r.port);
  } else if (r.scheme.empty()) {
    port = "%[var(txn.port)]";
  }
  std::string host = r.host.empty() ? "%[req.hdr(host),host_only]" : format(r.host);
  return "  http-request redirect location " + scheme + "://" + host + port + "%[pathq] code " +
         std::to_string(r.code) + "\n";
}

std::string render_rewrite(const Rewrite& rewrite) {
  std::string target = rewrite.target.starts_with('/') ? "" : "/";
  for (char c : rewrite.target) target += c == '$' ? '\\' : c;
  const std::string pattern = word(bounded(whole(rewrite.pattern)));
  // The route was chosen by the decoded path.
  std::string out = "  acl rewritable path -m reg -- " + pattern +
                    "\n  http-request deny deny_status 400 unless rewritable\n";
  bool has_query = target.find('?') != target.npos;
  if (has_query)
    out += "  http-request set-var(txn.query) query\n  http-request set-pathq %[path]\n";
  out += "  http-request replace-path " + pattern + " " + format(target) + "\n";
  if (rewrite.target.starts_with('$')) out += "  http-request replace-path ^/(/.*) \\1\n";
  if (has_query)
    out += "  http-request set-pathq %[pathq]&%[var(txn.query)] if { var(txn.query) -m found }\n";
  return out;
}

std::string render_timeouts(const Handling& h) {
  auto line = [](const char* name, std::chrono::milliseconds timeout) {
    return std::string("  timeout ") + name + " " + std::to_string(timeout.count()) + "ms\n";
  };
  std::string out = h.timeout ? line("server", *h.timeout) : "";
  if (h.timeout > std::chrono::hours(1)) out += line("tunnel", *h.timeout);
  if (h.connect_timeout) return out + line("connect", *h.connect_timeout);
  if (h.timeout && h.timeout->count() > 0)
    out += line("connect", std::min(*h.timeout, kMaxConnect));
  return out;
}

// The value is a hash of the endpoint, so it means the same on all nodes and after a reload.
std::string render_cookie(const nginx::SessionCookie& c) {
  std::string out = "  dynamic-cookie-key kubus\n  cookie " + word(c.name) +
                    " insert indirect nocache httponly dynamic" + (c.secure ? " secure" : "");
  for (const auto& [name, value] : {std::pair("Path=", c.path),
                                    {"Domain=", c.domain},
                                    {"SameSite=", c.same_site},
                                    {"Max-Age=", c.seconds > 0 ? std::to_string(c.seconds) : ""}}) {
    if (!value.empty()) out += " attr " + word(name + value);
  }
  return out + "\n";
}

std::string render_hash(const nginx::Template& key) {
  ScriptRules rules("hash");
  const std::string text = rules.text(key);
  return rules.early() + "  http-request set-var-fmt(txn.hash) " + text +
         "\n  balance hash var(txn.hash)\n  hash-type consistent\n";
}

// Like ingress-nginx, haproxy doesn't verify the certificates of backends.
const char* render_protocol(nginx::Protocol protocol) {
  switch (protocol) {
    case nginx::Protocol::kHttps:
      return "  default-server ssl verify none\n";
    case nginx::Protocol::kHttp2:
      return "  default-server proto h2\n";
    case nginx::Protocol::kHttp2OverTls:
      return "  default-server ssl verify none alpn h2\n";
    case nginx::Protocol::kHttp:
      break;
  }
  return "";
}

}  // namespace

std::string render_handling(const Handling& h, const Settings& settings) {
  std::string out = render_timeouts(h), last_changes;
  if (!h.tls) out += render_protocol(h.protocol);
  if (h.cookie) out += render_cookie(*h.cookie);
  if (!h.hash_key.empty()) out += render_hash(h.hash_key);
  out += render_client_checks(h.guards);
  if (h.cors) out += render_cors(*h.cors);
  out += render_limits(h.guards);
  for (size_t i = 0; i < h.scripts.size(); ++i) {
    const ScriptRules rules("script" + std::to_string(i), h.scripts[i]);
    out += rules.early();
    last_changes += rules.late();
  }
  out += render_request_checks(h.guards, settings);
  if (!h.app_root.empty())
    out += "  http-request redirect location " + format(h.app_root) + " if { path / }\n";
  out += render_headers("http-request", h.request);
  if (h.path) out += render_path(*h.path);
  if (h.rewrite) out += render_rewrite(*h.rewrite);
  if (!h.host.empty()) out += "  http-request set-header Host " + format(h.host) + "\n";
  out += last_changes;
  if (h.redirect) out += render_redirect(*h.redirect);
  if (h.remote) out += render_remote(*h.remote, settings);
  // Rules of the first kind apply only to the responses of servers.
  return out + render_headers(!h.redirect ? "http-response" : "http-after-response", h.response);
}

bool has_path_conditions(const Handling& handling) {
  auto is_about_path = [](const nginx::Test& t) {
    return t.subject.kind == nginx::Piece::Kind::kPath;
  };
  for (const nginx::Script& script : handling.scripts) {
    for (const nginx::Step& step : script) {
      using Kind = nginx::Step::Kind;
      const bool protects = step.kind == Kind::kAnswer || step.kind == Kind::kRedirect ||
                            step.kind == Kind::kInputHeader || step.kind == Kind::kRequestHeader;
      if (protects || std::ranges::any_of(step.tests, is_about_path)) return true;
    }
  }
  return false;
}

}  // namespace kubus::ingress
