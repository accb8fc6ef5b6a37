#include "agents/ingress/config/frontends.h"

#include <fmt/format.h>

#include <set>

#include "agents/ingress/config/access_rules.h"
#include "agents/ingress/config/clients.h"
#include "agents/ingress/config/handshakes.h"
#include "agents/ingress/config/health.h"
#include "agents/ingress/config/logins.h"
#include "agents/ingress/config/lookups.h"
#include "agents/ingress/config/test_socket.h"
#include "agents/ingress/requests/report.h"
#include "schemas/lib/base/ip.h"
#include "services/common/kinds/acme/names.h"

namespace kubus::ingress {
namespace {

constexpr const char* kReporting = R"(  log ring@requests len {} format raw local0
  option dontlognull
  log-format "{}"
)";

std::vector<Frontend> frontends_of(const Model& model, const Settings& settings) {
  std::vector<Frontend> out{{model, "http", settings.http_port, false, true},
                            {model, "https", settings.https_port, true, true}};
  for (const auto& [port, uses_tls] : model.listeners)
    out.push_back({model, fmt::format("port{}", port), port, uses_tls});
  for (const auto& [address, entrance] : model.own_addresses) {
    // A second socket at such an address would get a share of all sites' visitors.
    if (address == settings.address || address == settings.shared_address) continue;
    if (ip::parse_address(address).value_or(ip::Address()).number == 0) continue;
    for (const auto& [port, uses_tls] : entrance.listeners)
      out.push_back(
          {entrance, fmt::format("own-{}-{}", address, port), port, uses_tls, false, address});
  }
  return out;
}

// "transparent" lets haproxy listen on an address that this machine doesn't hold.
std::string render_binds(const Frontend& frontend, const Settings& settings,
                         const std::string& tls_options, const std::string& threads) {
  std::string out;
  auto add = [&](const std::string& address, const std::string& options) {
    out +=
        "  bind " + ip::with_port(address, frontend.port) + options + tls_options + threads + "\n";
  };
  if (frontend.own_address.empty()) {
    add(settings.listen_address(), "");
    if (!settings.shared_address.empty()) add(settings.shared_address, " transparent");
    if (settings.ipv6) add("::", fmt::format(" {} v6only", kOptionalBind));
  } else {
    add(frontend.own_address, fmt::format(" {} transparent", kOptionalBind));
  }
  return out + fmt::format("  bind unix@{} {}{}\n",
                           test_socket(frontend.port, frontend.own_address), kTestBindOptions,
                           threads);
}

// Comes before all redirects and protections. A token that a route names is another client's,
// such as cert-manager's.
std::string answer_challenges(const Challenges& open, const Frontend& frontend, Files* files) {
  if (open.thumbprint.empty()) return "";
  std::string condition =
      fmt::format(" if {{ path {}{} }}", acme::kChallengePath, acme::kCheckToken);
  if (!open.hosts.empty()) {
    std::string hosts, foreign;
    for (const std::string& host : open.hosts) hosts += encode_host(host) + "\n";
    for (const Route& r : frontend.entrance.routes) {
      if (r.path.starts_with(acme::kChallengePath)) foreign += encode_path(r.path) + "\n";
    }
    condition += fmt::format(
        " || {{ path_beg {} }} {{ path_reg {} }} !{{ path -f {} }} {{ "
        "req.fhdr(host,1),host_only,lower -m str -f {} }}",
        acme::kChallengePath, word("^/[^/]+/[^/]+/[-_A-Za-z0-9]+$"), files->add(foreign, ".list"),
        files->add(hosts, ".list"));
  }
  return fmt::format(
      "  http-request set-log-level silent{0}\n"
      "  http-request return status 200 content-type text/plain lf-string "
      "%[path,field(4,/)].{1}{0}\n",
      condition, encode(open.thumbprint, "-_", "_"));
}

// Sets txn.port for redirects: the port as clients have to write it. A router may forward another
// port to those for Ingresses, so only the Host header has the client's.
std::string note_port(const Frontend& frontend) {
  if (frontend.for_ingresses)
    return fmt::format(
        "  http-request set-var-fmt(txn.port) :%[{0}] if {{ {0} -m int 1:65535 }} "
        "!{{ {0} -m int {1} }}\n",
        kRequestPort, frontend.usual_port());
  if (frontend.port == frontend.usual_port()) return "";
  return fmt::format("  http-request set-var(txn.port) str(:{})\n", frontend.port);
}

// Sets txn.open for the backends. Before version 2.9, haproxy has no figure for all frontends.
std::string count_connections(const Model& model, const Frontend& frontend) {
  std::set<std::string> others{"http", "https"};
  if (has_external_auth(model)) others.insert("auth");
  others.erase(frontend.name);
  std::string out = "  http-request set-var(txn.open) fe_conn\n";
  for (const std::string& name : others)
    out += fmt::format("  http-request set-var(txn.open) fe_conn({}),add(txn.open)\n", name);
  return out;
}

}  // namespace

std::string encode_host(const std::string& host) {
  return host.empty() ? kAnyHost : encode(host, ".-*", "%");
}

std::string render_frontends(const Model& model, const Settings& settings, Files* files) {
  const std::string report = fmt::format(kReportFormat, client_address(settings));
  std::string out;
  for (const Frontend& frontend : frontends_of(model, settings)) {
    const FrontendTls tls = render_handshakes(model, frontend, files);
    out += "frontend " + frontend.name + "\n" +
           render_binds(frontend, settings, tls.bind_options, serving_threads(model, settings));
    out += fmt::format(kReporting, kMaxReportBytes, report);
    out += render_connection_rules(settings) + tls.rules + kTestRulesBefore + kHealthRules;
    out += render_trust(settings) + answer_challenges(model.challenges, frontend, files);
    out += render_lookups(model, frontend, settings, files) + kTestRulesAfter;
    out += render_forwarded_headers(frontend, settings);
    if (!model.handling.empty()) out += note_port(frontend);
    out += count_connections(model, frontend);
    out += fmt::format("  use_backend %[var(txn.backend),field(1,{})]\n", kRuleMark);
  }
  return out;
}

}  // namespace kubus::ingress
