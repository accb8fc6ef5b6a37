#include "agents/ingress/config/files.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "agents/ingress/config/choices.h"
#include "agents/ingress/config/closed_connections.h"
#include "agents/ingress/config/guards.h"
#include "agents/ingress/config/handling.h"
#include "agents/ingress/config/health.h"
#include "agents/ingress/config/test_socket.h"
#include "agents/ingress/requests/report.h"
#include "schemas/lib/base/bytes.h"
#include "schemas/lib/base/hex.h"
#include "services/common/host/secrets/sha256.h"
#include "services/common/kinds/acme/names.h"

namespace kubus::ingress {
namespace {

// Names of backends from objects contain ':'.
constexpr const char* kRedirectBackend = "https";
constexpr const char* kAnyHost = "*";
constexpr const char* kPathsOf = "@";
constexpr const char* kNormalizedPathsOf = "@!";
// As much as nginx takes by default; and room for the headers that haproxy adds.
constexpr uint64_t kDefaultHeaderBytes = 32 << 10, kAddedHeaderBytes = 2 << 10;
constexpr int kMaxProxies = 4;  // in a row
constexpr std::chrono::seconds kResponseTimeout(60);

constexpr const char* kGlobal = R"(  maxconn 20000
  no strict-limits
  hard-stop-after 30m
  ssl-default-bind-options ssl-min-ver TLSv1.2
)";

// Without retry-on for answers that don't come: haproxy copies a buffer for each request then.
constexpr const char* kDefaults = R"(defaults
  mode http
  timeout connect 5s
  timeout http-request 10s
  timeout http-keep-alive 60s
  timeout client 60s
  timeout server {}s
  timeout queue 5s
  timeout tunnel 1h
  balance roundrobin
  retries 3
  option redispatch 1
  option idle-close-on-response
)";

constexpr const char* kLastBackends = R"(backend none
  http-request set-var-fmt(txn.backend) =%[req.fhdr(host,1),host_only,lower,rtrim(.),bytes(0,253),url_enc]
  http-request return status 404 content-type text/plain string "no Ingress or HTTPRoute has this host and path\n"
backend broken
  http-request return status 500 content-type text/plain string "the HTTPRoute names no valid backend\n"
backend closed
  http-request return status 500 content-type text/plain string "this path has a protection that can't be enforced\n"
)";

// A ring passes many lines in one write, and never makes a request wait.
constexpr const char* kRing = R"(ring requests
  format raw
  maxlen {}
  size 2097152
  timeout connect 5s
  timeout server 24d
  server agent unix@{}/{}
)";
constexpr const char* kReporting = R"(  log ring@requests len {} format raw local0
  option dontlognull
  log-format "{}"
)";

std::string encode_host(const std::string& host) {
  return host.empty() ? kAnyHost : encode(host, ".-*", "%");
}

std::string digest_of(std::string_view text) {
  return to_hex(secrets::sha256(as_bytes(text)), HexCase::kUpper);
}

struct Frontend {
  uint16_t port = 0;
  bool tls = false, for_ingresses = false;
};

class Renderer {
 public:
  Renderer(const Model& model, const Settings& settings) : model_(model), settings_(settings) {}

  Files run(const Slots& slots) {
    std::string text = global();
    // With a user, haproxy's root is the empty directory.
    text += fmt::format(kRing, kMaxReportBytes, settings_.user.empty() ? kEmptyDirectory : ".",
                        kReportSocket);
    text += fmt::format(kDefaults, kResponseTimeout.count());
    text += frontends();
    text += kLastBackends;
    text += kAnsweredConnections;
    text += redirect();
    text += render_guard_sections(model_);
    Slots blank;
    for (const auto& [backend, servers] : slots) blank[backend].resize(servers.size());
    out_.id = digest_of(text + backends(blank));
    out_.texts[kMainFile] =
        "# Written by kubus-ingress; changes are overwritten.\nglobal\n  description " + out_.id +
        "\n" + text + backends(slots);
    return std::move(out_);
  }

 private:
  std::string global() {
    std::string out = kGlobal;
    uint64_t buffer = std::max(model_.header_bytes, kDefaultHeaderBytes) + kAddedHeaderBytes;
    out += "  tune.bufsize " + std::to_string(buffer) + "\n";
    out += "  lua-load-per-thread " + add_file(kClosedConnectionScript, ".lua") + "\n";
    if (needs_script(model_))
      out += "  lua-load-per-thread " + add_file(kGuardScript, ".lua") + "\n";
    out += std::string("  stats socket unix@") + kAdminSocket +
           " mode 600 level admin expose-fd listeners\n";
    if (settings_.user.empty()) return out;
    bool number = std::isdigit(static_cast<unsigned char>(settings_.user[0])) != 0;
    return out + (number ? "  uid " : "  user ") + settings_.user +
           (number ? "\n  gid " : "\n  group ") + settings_.user + "\n  chroot " + kEmptyDirectory +
           "\n";
  }

  std::string frontends() {
    std::string out;
    auto add = [&](const std::string& name, const Frontend& f) {
      out += "frontend " + name + "\n" + binds(f.port, f.tls ? tls_options(f) : "") + kHealthRules +
             fmt::format(kReporting, kMaxReportBytes, kReportFormat) + kTestRulesBefore + trust() +
             challenges(f) + routing(f);
    };
    add("http", {settings_.http_port, false, true});
    add("https", {settings_.https_port, true, true});
    for (const auto& [port, uses_tls] : model_.listeners)
      add("port" + std::to_string(port), {port, uses_tls, false});
    return out;
  }

  // "transparent" lets haproxy listen on an address that another machine holds at the moment.
  std::string binds(uint16_t port, const std::string& options) const {
    std::string out = fmt::format("  bind {}:{}{}\n", settings_.listen_address(), port, options);
    out += fmt::format("  bind unix@{} {}\n", test_socket(port), kTestBindOptions);
    if (settings_.shared_address.empty()) return out;
    return out +
           fmt::format("  bind {}:{} transparent{}\n", settings_.shared_address, port, options);
  }

  // The first certificate of a frontend is its default. This list keeps it from claiming its names.
  std::string default_certificate(uint16_t port) {
    auto own = model_.default_certificates.find(port);
    if (own == model_.default_certificates.end()) return std::string("crt ") + kDefaultCertificate;
    return "crt-list " + add_file(add_file(own->second, ".pem") + " ingress.invalid\n", ".list");
  }

  // Behind trusted proxies, the client is the last address in X-Forwarded-For that isn't theirs.
  std::string trust() const {
    if (settings_.trusted_proxies.empty()) return "";
    std::string out = render_networks("trusted", settings_.trusted_proxies) +
                      "  http-request set-var(txn.proxied) bool(true) if trusted\n"
                      "  acl proxied var(txn.proxied) -m found\n"
                      "  acl from_https req.fhdr(x-forwarded-proto) -m str -i https\n";
    for (int i = 1; i <= kMaxProxies; ++i)
      out += "  http-request set-src req.hdr_ip(x-forwarded-for,-" + std::to_string(i) +
             ") if trusted\n";
    return out;
  }

  // Comes before all redirects and protections. A token that a route names is another client's,
  // such as cert-manager's.
  std::string challenges(const Frontend& frontend) {
    const Challenges& open = model_.challenges;
    if (frontend.tls || open.thumbprint.empty()) return "";
    std::string condition =
        fmt::format(" if {{ path {}{} }}", acme::kChallengePath, acme::kCheckToken);
    if (!open.hosts.empty()) {
      std::string hosts, foreign;
      for (const std::string& host : open.hosts) hosts += encode_host(host) + "\n";
      for (const Route& r : model_.routes) {
        if (r.path.starts_with(acme::kChallengePath)) foreign += encode_path(r.path) + "\n";
      }
      condition += fmt::format(
          " || {{ path_beg {} }} {{ path_reg {} }} !{{ path -f {} }} {{ "
          "req.fhdr(host,1),host_only,lower -m str -f {} }}",
          acme::kChallengePath, word("^/[^/]+/[^/]+/[-_A-Za-z0-9]+$"), add_file(foreign, ".list"),
          add_file(hosts, ".list"));
    }
    return fmt::format(
        "  http-request set-log-level silent{0}\n"
        "  http-request return status 200 content-type text/plain lf-string "
        "%[path,field(4,/)].{1}{0}\n",
        condition, encode(open.thumbprint, "-_", "_"));
  }

  // Whether a request must not get past the backend, or out of its rewritten path, by another
  // spelling of a path such as //admin, /%61dmin or /x/../admin.
  bool needs_normal_paths(const std::string& backend) const {
    if (auto choice = model_.choices.find(backend); choice != model_.choices.end()) {
      return std::ranges::any_of(choice->second, [&](const Option& o) {
        return needs_normal_paths(o.backend) ||
               std::ranges::count(o.conditions, Condition::Kind::kPlainPath, &Condition::kind) > 0;
      });
    }
    auto found = model_.handling.find(backend);
    if (found == model_.handling.end()) return backend == kClosedBackend;
    const Guards& g = found->second.guards;
    return found->second.rewrite || g.external || !g.users.empty() || !g.allowed.empty() ||
           !g.denied.empty();
  }

  // The value of txn.backend. With trusted proxies, the request decides between the redirect before
  // the '+' and the backend after it.
  template <class RouteOrOption>
  std::string target(const Frontend& frontend, const RouteOrOption& to) const {
    std::string rule = to.rule == 0 ? "" : fmt::format("{}{:x}", kRuleMark, to.rule);
    std::string backend = proxy_name(to.backend) + rule;
    if (!to.https_only || frontend.tls) return backend;
    return kRedirectBackend + rule + (settings_.trusted_proxies.empty() ? "" : "+" + backend);
  }

  std::string choose_redirect(const Frontend& frontend) const {
    if (frontend.tls || settings_.trusted_proxies.empty()) return "";
    const std::string set = "  http-request set-var(txn.backend) var(txn.backend),field(";
    return set + "-1,+) if proxied from_https\n" + set + "1,+)\n";
  }

  // What the requests for one host lead to, as lines of maps.
  struct Paths {
    std::string exact, prefix;
    std::string for_all;  // the backend, if it doesn't depend on the path
    bool normalized = false;
    const char* marker() const { return normalized ? kNormalizedPathsOf : kPathsOf; }
  };

  // Chooses the backend by the headers that the client sent, and sets its own. Most hosts have one
  // backend, which the map of hosts names. For the others it has the host with kPathsOf before it,
  // whose paths are in further maps.
  std::string routing(const Frontend& frontend) {
    std::map<std::string, Paths> hosts;
    std::map<std::string, std::vector<Option>> choices;
    std::vector<const Route*> routes;
    bool normalizes = false;
    for (const Route& r : model_.routes) {
      if (r.port != frontend.port && (r.port != 0 || !frontend.for_ingresses)) continue;
      routes.push_back(&r);
      if (auto choice = model_.choices.find(r.backend); choice != model_.choices.end())
        choices.insert(*choice);
      if (needs_normal_paths(r.backend)) hosts[encode_host(r.host)].normalized = normalizes = true;
    }
    for (const Route* r : routes) add_route(*r, target(frontend, *r), &hosts[encode_host(r->host)]);
    std::string exact, prefix;
    std::map<std::string, std::string> targets;
    for (const auto& [host, paths] : hosts) {
      targets[host] = paths.for_all.empty() ? paths.marker() + host : paths.for_all;
      if (!paths.for_all.empty()) continue;
      exact += paths.exact;
      prefix += paths.prefix;
    }
    std::vector<std::string> lookups = find_host(targets);
    std::string further = find_path(exact, prefix, normalizes);
    further += render_choices(choices, [&](const Option& o) { return target(frontend, o); });
    further += choose_redirect(frontend);
    std::string out, otherwise;
    for (const std::string& lookup : lookups) {
      out += "  http-request set-var(txn.backend) " + lookup + otherwise + "\n";
      otherwise = " unless { var(txn.backend) -m found }";
    }
    return out + further + kTestRulesAfter + headers(frontend) +
           fmt::format("  use_backend %[var(txn.backend),field(1,{})]\n", kRuleMark);
  }

  static void add_route(const Route& r, const std::string& backend, Paths* to) {
    bool is_exact = r.match == PathMatch::kExact;
    bool is_first = to->exact.empty() && to->prefix.empty();
    to->for_all = is_first && !is_exact && !to->normalized && r.path == "/" ? backend : "";
    std::string path = to->normalized ? normalize_path(r.path) : encode_path(r.path);
    // Each request's path gets a slash, too, so that /a doesn't match /ab.
    if (!is_exact && !path.ends_with('/')) path += '/';
    (is_exact ? to->exact : to->prefix) +=
        to->marker() + encode_host(r.host) + path + " " + backend + "\n";
  }

  // Returns expressions to try in order for the host whose routes count: by its name, with '*' for
  // its first part, by its longest ending, and that for all others.
  std::vector<std::string> find_host(const std::map<std::string, std::string>& targets) {
    std::string names;
    std::vector<std::string> endings;
    bool has_stars = false;
    for (const auto& [host, target] : targets) {
      if (host == kAnyHost) continue;
      if (host.starts_with('.')) {
        endings.push_back(host);
        continue;
      }
      has_stars |= host.starts_with('*');
      names += host + " " + target + "\n";
    }
    const std::string map = add_file(names, ".map");
    std::vector<std::string> lookups{"map_str(" + map};
    if (has_stars) lookups.push_back("regsub(^[^.]+,*),map_str(" + map);
    if (!endings.empty()) {
      std::stable_sort(
          endings.begin(), endings.end(),
          [](const std::string& a, const std::string& b) { return a.size() > b.size(); });
      std::string ending_map;
      for (const std::string& e : endings) ending_map += e + " " + targets.at(e) + "\n";
      lookups.push_back("map_end(" + add_file(ending_map, ".map"));
    }
    auto any = targets.find(kAnyHost);
    lookups.back() += "," + (any == targets.end() ? kNoBackend : any->second);
    for (std::string& lookup : lookups)
      lookup = "req.fhdr(host,1),host_only,lower,rtrim(.)," + lookup + ")";
    return lookups;
  }

  std::string find_path(const std::string& exact, const std::string& prefix, bool normalizes) {
    if (exact.empty() && prefix.empty()) return "";
    const std::string condition = std::string(" if { var(txn.backend) -m beg ") + kPathsOf + " }\n";
    const std::string find =
        "  http-request set-var(txn.backend) var(txn.backend),concat(,txn.path";
    std::string out = "  http-request set-var(txn.path) path" + condition;
    if (normalizes) out += normalize();
    if (!exact.empty()) out += find + "),map_str(" + add_file(exact, ".map") + ")" + condition;
    return out + find + ",/),map_beg(" + add_file(prefix, ".map") + "," + kNoBackend + ")" +
           condition;
  }

  // Sets txn.plain to the decoded path, and txn.path as normalize_path() would. The backend gets
  // the path as the client sent it. Backends differ in how they read dots, so these are refused.
  static std::string normalize() {
    const std::string deny = "  http-request deny deny_status 400 if normalized ";
    return std::string("  acl normalized var(txn.backend) -m beg ") + kNormalizedPathsOf +
           "\n  http-request set-var(txn.plain) path,url_dec,regsub(/+,/,g) if normalized\n" +
           deny + "!{ var(txn.plain) -m beg / }\n" + deny + "{ path -m sub %00 }\n" + deny +
           "{ var(txn.plain) -m reg " + word(R"([/\\]\.\.?([/\\;]|$))") + " }\n" +
           "  http-request set-var(txn.path) var(txn.plain),url_enc,regsub(%2F,/,g) if "
           "normalized\n";
  }

  // In the order that costs haproxy least: it searches all headers before each.
  std::string headers(const Frontend& frontend) const {
    std::string port = std::to_string(frontend.port);
    auto set = [&](const std::string& name, const std::string& value, bool proxies_may_set) {
      std::string line = "  http-request set-header " + name + " " + value;
      if (!proxies_may_set || settings_.trusted_proxies.empty()) return line + "\n";
      return line + " unless proxied { req.fhdr(" + name + ") -m found }\n";
    };
    std::string out = set("X-Forwarded-Host", "%[req.fhdr(host,1)]", true) +
                      set("X-Forwarded-For", "%[src]", false) +
                      set("X-Real-IP", "%[req.fhdr(x-forwarded-for,1)]", false);
    if (!settings_.trusted_proxies.empty())
      out +=
          "  http-request set-header X-Forwarded-Port 443 if proxied from_https"
          " !{ req.fhdr(x-forwarded-port) -m found }\n";
    out += set("X-Forwarded-Port", port, true) +
           set("X-Forwarded-Proto", frontend.tls ? "https" : "http", true);
    // For redirects: as clients have to write it.
    if (!model_.handling.empty() && frontend.port != (frontend.tls ? 443 : 80))
      out += "  http-request set-var(txn.port) str(:" + port + ")\n";
    return out;
  }

  std::string redirect() const {
    std::string port =
        settings_.https_port == 443 ? "" : ":" + std::to_string(settings_.https_port);
    return std::string("backend ") + kRedirectBackend +
           "\n  http-request redirect code 308 location https://%[req.hdr(host),host_only]" + port +
           "%[pathq]\n";
  }

  // Each line names its hosts, so haproxy ignores the names in the certificate.
  std::string tls_options(const Frontend& frontend) {
    std::string list;
    for (const Certificate& c : model_.certificates) {
      if (c.port != (frontend.for_ingresses ? 0 : frontend.port)) continue;
      list += c.pem.empty() ? kDefaultCertificate : add_file(c.pem, ".pem");
      for (const std::string& host : c.hosts) list += " " + encode_host(host);
      for (const std::string& host : c.exceptions) list += " !" + encode_host(host);
      list += "\n";
    }
    return " ssl " + default_certificate(frontend.port) + " crt-list " + add_file(list, ".list") +
           " alpn h2,http/1.1";
  }

  std::string backends(const Slots& slots) const {
    std::map<std::string, std::string> handling;
    std::map<std::string, std::optional<std::chrono::milliseconds>> timeouts;
    for (const auto& [backend, how] : model_.handling) {
      handling[proxy_name(backend)] = render_handling(proxy_name(backend), how, settings_);
      timeouts[proxy_name(backend)] = how.timeout;
    }
    std::string out;
    for (const auto& [backend, servers] : slots) {
      const std::chrono::milliseconds timeout = timeouts[backend].value_or(kResponseTimeout);
      out += "backend " + backend + "\n" + render_closed_connections(timeout) + handling[backend];
      if (timeout.count() == 0 || timeout > kTestTimeout)
        out += fmt::format(kTestTimeoutRule, kTestTimeout.count());
      handling.erase(backend);
      for (size_t i = 0; i < servers.size(); ++i) {
        const Endpoint& e = servers[i];
        out += "  server " + std::to_string(i + 1) + " ";
        out +=
            e.address.empty() ? "127.0.0.1:1 disabled" : e.address + ":" + std::to_string(e.port);
        out += "\n";
      }
    }
    for (const auto& [backend, lines] : handling) out += "backend " + backend + "\n" + lines;
    return out;
  }

  std::string add_file(std::string text, const char* ending) {
    std::string name = digest_of(text) + ending;
    out_.texts[name] = std::move(text);
    return name;
  }

  const Model& model_;
  const Settings& settings_;
  Files out_;
};

}  // namespace

Files render(const Model& model, const Slots& slots, const Settings& settings) {
  return Renderer(model, settings).run(slots);
}

}  // namespace kubus::ingress
