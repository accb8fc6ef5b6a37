#include "agents/ingress/config/clients.h"

#include <fmt/format.h>

#include "agents/ingress/config/access_rules.h"
#include "schemas/lib/base/ip.h"
#include "schemas/lib/base/lookup.h"

namespace kubus::ingress {
namespace {

constexpr int kMaxProxies = 4;  // in a row

// A range of balancers may cover the node, whose own connections have no PROXY header. An address
// that is listed singly always counts, so a balancer can run on the node too.
std::string expect_proxy_protocol(const Settings& settings) {
  std::vector<std::string> singles, ranges;
  for (const std::string& network : settings.balancers) {
    const auto range = ip::parse_range(network);
    (range && range->first == range->last ? singles : ranges).push_back(network);
  }
  const std::string expect = "  tcp-request connection expect-proxy layer4 if ";
  std::string out;
  if (!singles.empty()) out += render_networks("balancer", singles) + expect + "balancer\n";
  if (ranges.empty()) return out;
  out += render_networks("balancers", ranges);
  out += render_networks("node", {settings.address + "/32", "127.0.0.1/32"});
  out += "  tcp-request connection set-var-fmt(sess.destination) %[dst]\n";
  out += "  acl node src,strcmp(sess.destination) eq 0\n";
  return out + expect + "balancers !node\n";
}

}  // namespace

std::string network_pattern(const std::string& network) {
  constexpr int kMappedBits = 96;
  const auto range = ip::parse_range(network);
  if (!range || range->family() == ip::Family::kV6) return network;
  return fmt::format("::ffff:{}/{}", ip::text_of(range->first), kMappedBits + ip::bits_of(*range));
}

std::string own_server_options(const Settings& settings) {
  return is_among(settings.balancers, settings.address + "/32") ? " send-proxy-v2" : "";
}

// Printing an address is expensive, so it is done once for a connection that has only one client.
std::string client_address(const Settings& settings) {
  return settings.trusted_proxies.empty() ? "%[var(sess.client)]" : "%ci";
}

std::string render_connection_rules(const Settings& settings) {
  return expect_proxy_protocol(settings) +
         "  tcp-request session set-var-fmt(sess.client) %[src]\n";
}

// Behind trusted proxies, the client is the last address in X-Forwarded-For that isn't theirs.
std::string render_trust(const Settings& settings) {
  if (settings.trusted_proxies.empty()) return "";
  std::string out = render_networks("trusted", settings.trusted_proxies) +
                    "  http-request set-var(txn.proxied) bool(true) if trusted\n"
                    "  acl proxied var(txn.proxied) -m found\n"
                    "  acl from_https req.fhdr(x-forwarded-proto) -m str -i https\n";
  for (int i = 1; i <= kMaxProxies; ++i)
    out += "  http-request set-src req.hdr_ip(x-forwarded-for,-" + std::to_string(i) +
           ") if trusted\n";
  return out;
}

// In the order that costs haproxy least: it searches all headers before each.
std::string render_forwarded_headers(const Frontend& frontend, const Settings& settings) {
  // A router may forward another port to those for Ingresses, so the Host header has the client's.
  const std::string port = frontend.for_ingresses
                               ? fmt::format("%[var(txn.host_port,{})]", frontend.usual_port())
                               : std::to_string(frontend.port);
  auto set = [&](const std::string& name, const std::string& value, bool proxies_may_set) {
    std::string line = "  http-request set-header " + name + " " + value;
    if (!proxies_may_set || settings.trusted_proxies.empty()) return line + "\n";
    return line + " unless proxied { req.fhdr(" + name + ") -m found }\n";
  };
  std::string out = set("X-Forwarded-Host", "%[req.fhdr(host,1)]", true) +
                    set("X-Forwarded-For", client_address(settings), false) +
                    set("X-Real-IP", client_address(settings), false);
  if (frontend.for_ingresses)
    out += fmt::format("  http-request set-var(txn.host_port) {0} if {{ {0} -m int 1:65535 }}\n",
                       kRequestPort);
  if (!settings.trusted_proxies.empty())
    out +=
        "  http-request set-header X-Forwarded-Port %[var(txn.host_port,443)] if proxied from_https"
        " !{ req.fhdr(x-forwarded-port) -m found }\n";
  out += set("X-Forwarded-Port", port, true) +
         set("X-Forwarded-Proto", frontend.tls ? "https" : "http", true);
  return out;
}

}  // namespace kubus::ingress
