#include "agents/ingress/config/access_rules.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "agents/ingress/config/client_certificates.h"
#include "agents/ingress/config/clients.h"
#include "agents/ingress/config/logins.h"
#include "agents/ingress/config/scripts.h"
#include "agents/ingress/config/text.h"

namespace kubus::ingress {
namespace {

// The script's requests go through a frontend on this socket, which finds their servers.
constexpr const char* kAuthSocket = "auth.sock";

// One of the three limits. A request has three sets of counters, and closed_connections uses set 2.
struct Quota {
  int number = 0;
  std::string table;
  uint64_t most = 0, seconds = 0;
  bool is_rate = true;  // otherwise, `most` requests can be open
};

std::vector<Quota> quotas_of(const Guards& guards) {
  if (!guards.limits) return {};
  const nginx::Limits& l = *guards.limits;
  const std::string name = proxy_name(guards.counters);
  std::vector<Quota> out{{0, name + ":second", l.per_second * l.burst, l.burst},
                         {1, name + ":minute", l.per_minute * l.burst, l.burst * 60},
                         {0, name + ":second", l.connections, l.burst, false}};
  std::erase_if(out, [](const Quota& q) { return q.most == 0; });
  return out;
}

std::string render_table(const Quota& q) {
  return fmt::format(
      "backend {}\n  stick-table type ipv6 size 50k expire {}s store conn_cur,gpc0_rate({}s)\n",
      q.table, 2 * q.seconds + 1, q.seconds);
}

// The script sets txn.auth_status. If it fails, the request is refused.
std::string render_external(const Guards& guards, const Settings& settings) {
  const nginx::ExternalAuth& auth = *guards.external;
  // With a user, haproxy's root is the empty directory.
  std::string socket =
      (settings.user.empty() ? kEmptyDirectory : ".") + std::string("/") + kAuthSocket;
  std::string host = auth.host + (auth.port == 0 ? "" : ":" + std::to_string(auth.port));
  std::string copied = ",";
  for (const std::string& name : auth.headers) copied += name + ",";
  auto when = [](const char* status) {
    return std::string(" if { var(txn.auth_status) -m int ") + status + " }\n";
  };
  ScriptRules rules("external");
  std::string out = "  http-request set-var-fmt(txn.auth_path) " + rules.text(auth.path) + "\n";
  std::string own_headers;
  for (const nginx::Step& header : auth.own_headers)
    own_headers += header.name + ":" + rules.text(header.text) + word("\n");
  out += "  http-request set-var-fmt(txn.auth_headers) " + own_headers + word("\n:") + "\n";
  // While the server hangs, each request holds up to three of haproxy's connections.
  out += fmt::format("{} if {{ be_conn gt {} }}\n", kRefuseAndClose, settings.connections / 4);
  out += "  http-request lua.authorize " + socket + " " + proxy_name(guards.external_backend) +
         " " + word(auth.method) + " " + word(host) + " " + word(copied) + "\n";
  if (!auth.sign_in.empty())
    out += "  http-request redirect location " + rules.text(auth.sign_in) + when("401");
  out +=
      "  http-request return status 401 content-type text/plain string \"unauthorized\\n\""
      " hdr WWW-Authenticate %[var(txn.auth_challenge)]" +
      when("401");
  out += "  http-request deny" + when("403");
  return rules.early() + out +
         "  http-request deny deny_status 500 unless { var(txn.auth_status) -m int 200:299 }\n"
         "  http-response lua.add_cookies\n";
}

}  // namespace

std::string render_networks(const std::string& name, const std::vector<std::string>& networks) {
  constexpr size_t kPerLine = 32;  // haproxy takes 64 words
  std::string out;
  for (size_t i = 0; i < networks.size(); ++i) {
    if (i % kPerLine == 0) out += "  acl " + name + " src";
    out += " " + word(network_pattern(networks[i]));
    if ((i + 1) % kPerLine == 0 || i + 1 == networks.size()) out += "\n";
  }
  return out;
}

std::string render_client_checks(const Guards& guards) {
  std::string out =
      render_networks("denied", guards.denied) + render_networks("allowed", guards.allowed);
  if (!guards.denied.empty()) out += "  http-request deny if denied\n";
  if (!guards.allowed.empty()) out += "  http-request deny unless allowed\n";
  if (guards.client) out += render_client_guard(*guards.client);
  return out;
}

// Refused requests don't count, so a client that is too fast still gets its share. One client can
// have all addresses of an IPv6 network.
std::string render_limits(const Guards& guards) {
  if (!guards.limits) return "";
  std::string out = "  acl exempt so_name -m str test\n" +
                    render_networks("exempt", guards.limits->exempt),
              counting;
  for (const Quota& q : quotas_of(guards)) {
    out += fmt::format("  http-request track-sc{} src,ipmask(32,64) table {} unless exempt\n",
                       q.number, q.table);
    out += fmt::format("  http-request deny deny_status 429 if {{ sc{}_{} {} }}\n", q.number,
                       q.is_rate ? "gpc0_rate ge" : "conn_cur gt", q.most);
    if (q.is_rate) counting += fmt::format("  http-request sc-inc-gpc0({})\n", q.number);
  }
  return out + counting;
}

std::string render_request_checks(const Guards& guards, const Settings& settings) {
  std::string out;
  if (guards.max_body_bytes > 0)
    out += "  http-request deny deny_status 413 if { req.hdr(content-length) -m int gt " +
           std::to_string(guards.max_body_bytes) + " }\n";
  if (!guards.users.empty()) out += render_login(guards, settings);
  if (guards.external) out += render_external(guards, settings);
  return out;
}

std::string render_remote(const Remote& remote, const Settings& settings) {
  // Not by number: such servers are slots.
  const std::string server = "  server remote ";
  if (remote.host.empty()) {
    uint16_t port = remote.tls ? settings.https_port : settings.http_port;
    return server + settings.address + ":" + std::to_string(port) + own_server_options(settings) +
           "\n";
  }
  // Names are resolved for each request, so that a slow one can't delay a reload.
  std::string out = remote.is_name ? "  http-request do-resolve(txn.remote,node,ipv4) str("
                                   : "  http-request set-var(txn.remote) ipv4(";
  out += word(remote.host) + ")\n";
  out += "  http-request deny deny_status 503 unless { var(txn.remote) -m found }\n";
  // An Ingress must not reach what only the node can.
  out +=
      "  http-request deny deny_status 503 if { var(txn.remote) -m ip 0.0.0.0/8 127.0.0.0/8 "
      "169.254.0.0/16 } !{ var(txn.remote) -m ip " +
      settings.address + " }\n";
  for (size_t i = 0; remote.is_confined && i < settings.internal.size(); ++i) {
    out += "  http-request deny deny_status 503 if { var(txn.remote) -m ip " +
           settings.internal[i] + " } !{ var(txn.remote) -m ip " + settings.address + " }\n";
  }
  return out + "  http-request set-dst var(txn.remote)\n" + server +
         "0.0.0.0:" + std::to_string(remote.port) +
         (remote.tls && remote.is_name ? " sni str(" + word(remote.host) + ")\n" : "\n");
}

std::string render_access_sections(const Model& model, const Settings& settings) {
  std::string out = render_login_sections(model, settings);
  bool resolves = false;
  std::set<std::string> tables;
  for (const auto& [backend, handling] : model.handling) {
    resolves |= handling.remote && handling.remote->is_name;
    for (const Quota& quota : quotas_of(handling.guards)) {
      if (tables.insert(quota.table).second) out += render_table(quota);
    }
  }
  if (resolves) out += "resolvers node\n  parse-resolv-conf\n";
  if (!has_external_auth(model)) return out;
  return out + "frontend auth\n  bind unix@" + kEmptyDirectory + "/" + kAuthSocket + " mode 666" +
         serving_threads(model, settings) + "\n  use_backend %[req.fhdr(x-kubus-auth,1)]\n";
}

bool has_external_auth(const Model& model) {
  return std::ranges::any_of(
      model.handling, [](const auto& entry) { return entry.second.guards.external.has_value(); });
}

bool needs_script(const Model& model) {
  return has_external_auth(model) || has_logins(model);
}

}  // namespace kubus::ingress
