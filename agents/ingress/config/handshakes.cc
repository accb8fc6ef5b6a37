#include "agents/ingress/config/handshakes.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "schemas/lib/base/lookup.h"

namespace kubus::ingress {
namespace {

// The first certificate of a bind is its default. This filter keeps it from claiming its names.
constexpr const char* kNoName = " ingress.invalid\n";
constexpr const char* kTlsOptions = " ssl crt-list {} crt-list {} alpn h2,http/1.1";
// Searches as haproxy does for a certificate: by the name, by its wildcard, and then the default.
constexpr const char* kAuthorityRules =
    R"(  tcp-request session set-var(sess.authority) ssl_fc_sni,lower,map_str({0})
  tcp-request session set-var(sess.authority,ifnotset) ssl_fc_sni,lower,regsub(^[^.]*,*),map_str({0},{1})
)";

// Returns the wildcard that TLS applies to the name.
std::string wildcard_over(const std::string& name) {
  return "*" + name.substr(std::min(name.find('.'), name.size()));
}

// Returns the hosts, written as in Route, that include this host. The most specific comes first.
std::vector<std::string> hosts_over(const std::string& host) {
  std::vector<std::string> out{host};
  if (!host.starts_with('.')) out.push_back(wildcard_over(host));
  for (size_t dot = host.find('.'); dot != host.npos; dot = host.find('.', dot + 1))
    out.push_back(host.substr(dot));
  out.emplace_back();
  return out;
}

// What a handshake demands of the client.
struct Demand {
  std::string authority;  // "": no certificate is requested
  bool is_strict = false;
  friend bool operator==(const Demand&, const Demand&) = default;
};

class Demands {
 public:
  Demands(const Model& model, const Frontend& frontend) {
    for (const Handshake& handshake : frontend.entrance.handshakes) {
      if (frontend.serves(handshake.port))
        wanted_[handshake.host].push_back({handshake.authority, handshake.is_strict});
    }
    if (wanted_.empty()) return;
    for (const Route& route : frontend.entrance.routes) {
      if (frontend.serves(route.port)) add_backend(model, route.backend, &needed_[route.host]);
    }
  }

  // Returns the hosts whose demands can differ. There are none on a port without Handshakes.
  std::set<std::string> hosts() const {
    std::set<std::string> out;
    for (const auto& [host, demands] : wanted_) out.insert(host);
    for (const auto& [host, demands] : needed_) out.insert(host);
    return out;
  }

  Demand of(const std::string& host) const {
    const std::vector<Demand> needs = needs_of(host);
    for (const std::string& wider : hosts_over(host)) {
      for (const Demand& wanted : value_or_empty(wanted_, wider)) {
        if (std::ranges::all_of(needs, [&](const Demand& need) { return need == wanted; }))
          return wanted;
        if (std::ranges::count(needs, wanted.authority, &Demand::authority) > 0)
          return {wanted.authority, false};
      }
    }
    return {};
  }

  // A wildcard of TLS covers one label, so deeper names share the default with all unknown names.
  Demand of_other_names() const {
    Demand out;
    for (const std::string& host : hosts()) {
      if (!host.empty() && !host.starts_with('.')) continue;
      const Demand demand = of(host);
      if (demand.authority.empty() && !needs_of(host).empty()) return {};
      if (out.authority.empty()) out = demand;
      if (out != demand) out.is_strict = false;
    }
    return out;
  }

 private:
  static void add_backend(const Model& model, const std::string& backend, std::vector<Demand>* to) {
    if (auto choice = model.choices.find(backend); choice != model.choices.end()) {
      for (const Option& option : choice->second) add_backend(model, option.backend, to);
    } else if (auto guard = value_or_empty(model.handling, backend).guards.client) {
      to->push_back({guard->authority,
                     guard->mode == nginx::ClientMode::kRequired && guard->error_page.empty()});
    } else if (backend != kNoBackend) {
      to->emplace_back();
    }
  }

  std::vector<Demand> needs_of(const std::string& host) const {
    for (const std::string& wider : hosts_over(host)) {
      if (needed_.contains(wider)) return needed_.at(wider);
    }
    return {};
  }

  // By host: the demands of its Handshakes, and the strictest that each of its backends allows.
  std::map<std::string, std::vector<Demand>> wanted_, needed_;
};

// Each line names its hosts, so haproxy ignores the names in the certificate.
class CertificateLists {
 public:
  CertificateLists(const Frontend& frontend, Files* files) : frontend_(frontend), files_(files) {
    default_file_ = file_of(value_or_empty(frontend.entrance.default_certificates, frontend.port));
  }

  FrontendTls without_demands() {
    std::string list;
    for (const Certificate& c : frontend_.entrance.certificates) {
      if (!frontend_.serves(c.port)) continue;
      list += file_of(c.pem);
      for (const std::string& host : c.hosts) list += " " + encode_host(host);
      for (const std::string& host : c.exceptions) list += " !" + encode_host(host);
      list += "\n";
    }
    return {bind_options({}, list), ""};
  }

  FrontendTls with(const Demands& demands) {
    Demand others = demands.of_other_names();
    bool is_lenient = !others.authority.empty() && !others.is_strict;
    // Health checks and auth-url reach this port without a name.
    if (frontend_.for_ingresses) others.is_strict = false;
    const Names names = names_for(demands, others);
    // Without these, haproxy would prefer a wildcard's line that has a better type of key.
    std::map<std::string, std::string> exceptions;
    for (const auto& [name, entry] : names) {
      if (!name.starts_with('*')) exceptions[wildcard_over(name)] += " !" + encode_host(name);
    }
    std::string list, map;
    for (const auto& [name, entry] : names) {
      for (const std::string& file : entry.files)
        list += file + options_of(entry.demand) + " " + encode_host(name) + exceptions[name] + "\n";
      map += encode_host(name) + " " + digest_of(entry.demand.authority) + "\n";
      is_lenient |= !entry.demand.authority.empty() && !entry.demand.is_strict;
    }
    std::string options = bind_options(others, list) + " no-tls-tickets";
    // haproxy has these only for an entire port. The guards then refuse invalid certificates.
    if (is_lenient) options += " ca-ignore-err all crt-ignore-err all";
    return {options,
            fmt::format(kAuthorityRules, files_->add(map, ".map"), digest_of(others.authority))};
  }

 private:
  struct Name {
    std::vector<std::string> files;  // one for each type of key
    Demand demand;
  };
  using Names = std::map<std::string, Name>;

  // Returns the names with a certificate, and those whose wildcard or default has another demand.
  Names names_for(const Demands& demands, const Demand& others) {
    Names out;
    for (const Certificate& c : frontend_.entrance.certificates) {
      if (!frontend_.serves(c.port)) continue;
      for (const std::string& host : c.hosts) {
        out[host].files.push_back(file_of(c.pem));
        out[host].demand = demands.of(host);
      }
    }
    // Wildcards come first in this order.
    for (const std::string& host : demands.hosts()) {
      if (host.empty()) continue;
      const std::string name = host.starts_with('.') ? "*" + host : host;
      Name inherited{{default_file_}, others};
      if (auto found = out.find(wildcard_over(name)); found != out.end()) inherited = found->second;
      const Demand demand = demands.of(name);
      if (demand != inherited.demand) out.emplace(name, Name{inherited.files, demand});
    }
    return out;
  }

  std::string file_of(const std::string& pem) {
    return pem.empty() ? kDefaultCertificate : files_->add(pem, ".pem");
  }

  std::string options_of(const Demand& demand) {
    if (demand.authority.empty()) return "";
    return fmt::format(" [verify {} {}]", demand.is_strict ? "required" : "optional",
                       authority_options(demand.authority, files_));
  }

  std::string bind_options(const Demand& others, const std::string& list) {
    const std::string first = default_file_ + options_of(others) + kNoName;
    return fmt::format(kTlsOptions, files_->add(first, ".list"), files_->add(list, ".list"));
  }

  const Frontend& frontend_;
  Files* files_;
  std::string default_file_;
};

}  // namespace

FrontendTls render_handshakes(const Model& model, const Frontend& frontend, Files* files) {
  if (!frontend.tls) return {};
  const Demands demands(model, frontend);
  CertificateLists lists(frontend, files);
  return demands.hosts().empty() ? lists.without_demands() : lists.with(demands);
}

std::string render_session_cache(const Model& model) {
  bool verifies = !model.handshakes.empty();
  for (const auto& [address, entrance] : model.own_addresses)
    verifies |= !entrance.handshakes.empty();
  return verifies ? "  tune.ssl.cachesize 0\n" : "";
}

std::string authority_options(const std::string& authority, Files* files) {
  std::string out = "ca-file " + files->add(authority, ".ca");
  if (authority.find("-----BEGIN X509 CRL") != authority.npos)
    out += " crl-file " + files->add(authority, ".crl");
  return out;
}

}  // namespace kubus::ingress
