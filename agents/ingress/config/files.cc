#include "agents/ingress/config/files.h"

#include <fmt/format.h>

#include <algorithm>

#include "agents/ingress/config/access_rules.h"
#include "agents/ingress/config/closed_connections.h"
#include "agents/ingress/config/frontends.h"
#include "agents/ingress/config/handling.h"
#include "agents/ingress/config/handshakes.h"
#include "agents/ingress/config/logins.h"
#include "agents/ingress/config/test_socket.h"
#include "agents/ingress/requests/report.h"
#include "schemas/lib/base/bytes.h"
#include "schemas/lib/base/hex.h"
#include "services/common/host/secrets/sha256.h"

namespace kubus::ingress {
namespace {

// As much as nginx takes by default; and room for the headers that haproxy adds.
constexpr uint64_t kDefaultHeaderBytes = 32 << 10, kAddedHeaderBytes = 2 << 10;
constexpr std::chrono::seconds kResponseTimeout(60);

// No configuration uses haproxy's own HTTP client. If that verified certificates, each check and
// reload would load all CAs of the node, which takes longer than the rest of a usual one.
constexpr const char* kGlobal = R"(  maxconn {}
  httpclient.ssl.verify none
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

class Renderer {
 public:
  Renderer(const Model& model, const Settings& settings) : model_(model), settings_(settings) {}

  Files run(const Slots& slots) {
    std::string text = global();
    // With a user, haproxy's root is the empty directory.
    text += fmt::format(kRing, kMaxReportBytes, settings_.user.empty() ? kEmptyDirectory : ".",
                        kReportSocket);
    text += fmt::format(kDefaults, kResponseTimeout.count());
    text += render_frontends(model_, settings_, &out_);
    text += kLastBackends;
    text += kAnsweredConnections;
    text += redirect();
    text += render_access_sections(model_, settings_);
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
    std::string out = fmt::format(kGlobal, settings_.connections) + render_session_cache(model_);
    uint64_t buffer = std::max(model_.header_bytes, kDefaultHeaderBytes) + kAddedHeaderBytes;
    out += "  tune.bufsize " + std::to_string(buffer) + "\n";
    out += "  lua-load-per-thread " + out_.add(kClosedConnectionScript, ".lua") + "\n";
    if (needs_script(model_))
      out += "  lua-load-per-thread " + out_.add(kAccessScript, ".lua") + "\n";
    out += std::string("  stats socket unix@") + kAdminSocket +
           " mode 600 level admin expose-fd listeners" + serving_threads(model_, settings_) + "\n";
    if (has_logins(model_)) out += fmt::format("  nbthread {}\n", settings_.threads + 1);
    if (settings_.user.empty()) return out;
    bool number = std::isdigit(static_cast<unsigned char>(settings_.user[0])) != 0;
    return out + (number ? "  uid " : "  user ") + settings_.user +
           (number ? "\n  gid " : "\n  group ") + settings_.user + "\n  chroot " + kEmptyDirectory +
           "\n";
  }

  // A visitor who reaches an unusual port without naming it is behind a router that forwards port
  // 80. That router then forwards port 443 too.
  std::string redirect() const {
    constexpr const char* kRule =
        "  http-request redirect code 308 location "
        "https://%[req.hdr(host),host_only]{}%[pathq]{}\n";
    std::string out = fmt::format("backend {}\n", kRedirectBackend);
    if (settings_.https_port == 443) return out + fmt::format(kRule, "", "");
    if (settings_.http_port != 80)
      out += fmt::format(kRule, "", fmt::format(" if {{ {} -m int 0 80 }}", kRequestPort));
    return out + fmt::format(kRule, fmt::format(":{}", settings_.https_port), "");
  }

  std::string verified_servers(const BackendTls& tls, nginx::Protocol protocol) {
    std::string out =
        fmt::format("  default-server ssl verify required sni str({0}) verifyhost {0} ",
                    encode(tls.host, ".-", "_"));
    if (tls.authority.empty()) {
      out += "ca-file " + word(settings_.system_authorities);
    } else {
      out += authority_options(tls.authority, &out_);
    }
    if (!tls.client.empty()) out += " crt " + out_.add(tls.client, ".pem");
    if (protocol == nginx::Protocol::kHttp2 || protocol == nginx::Protocol::kHttp2OverTls)
      out += " alpn h2";
    return out + "\n";
  }

  // A backend that hangs must leave the last connections to the other sites.
  std::string yield_connections() const {
    const int part = settings_.connections / 20;
    return fmt::format("{} if {{ be_conn gt {} }} {{ var(txn.open) -m int gt {} }}\n",
                       kRefuseAndClose, part, settings_.connections - part);
  }

  std::string backends(const Slots& slots) {
    std::map<std::string, std::string> handling;
    std::map<std::string, std::optional<std::chrono::milliseconds>> timeouts;
    for (const auto& [backend, how] : model_.handling) {
      if (how.tls) handling[proxy_name(backend)] = verified_servers(*how.tls, how.protocol);
      handling[proxy_name(backend)] += render_handling(how, settings_);
      timeouts[proxy_name(backend)] = how.timeout;
    }
    std::string out;
    for (const auto& [backend, servers] : slots) {
      const std::chrono::milliseconds timeout = timeouts[backend].value_or(kResponseTimeout);
      out += "backend " + backend + "\n" + yield_connections() +
             render_closed_connections(timeout) + handling[backend];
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

  const Model& model_;
  const Settings& settings_;
  Files out_;
};

}  // namespace

std::string digest_of(std::string_view text) {
  return to_hex(secrets::sha256(as_bytes(text)), HexCase::kUpper);
}

std::string Files::add(std::string text, const char* ending) {
  std::string name = digest_of(text) + ending;
  texts[name] = std::move(text);
  return name;
}

Files render(const Model& model, const Slots& slots, const Settings& settings) {
  return Renderer(model, settings).run(slots);
}

}  // namespace kubus::ingress
