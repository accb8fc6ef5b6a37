#include "agents/ingress/config/lookups.h"

#include <fmt/format.h>

#include <algorithm>

#include "agents/ingress/config/choices.h"
#include "agents/ingress/config/handling.h"
#include "agents/ingress/requests/report.h"

namespace kubus::ingress {
namespace {

constexpr const char* kPathsOf = "@";
constexpr const char* kNormalizedPathsOf = "@!";

class Lookups {
 public:
  Lookups(const Model& model, const Settings& settings, Files* files)
      : model_(model), settings_(settings), files_(files) {}

  // Most hosts have one backend, which the map of hosts names. For the others it has the host with
  // kPathsOf before it, whose paths are in further maps.
  std::string run(const Frontend& frontend) {
    std::map<std::string, Paths> hosts;
    std::map<std::string, std::vector<Option>> choices;
    std::vector<const Route*> routes;
    bool normalizes = false;
    for (const Route& r : frontend.entrance.routes) {
      if (!frontend.serves(r.port)) continue;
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
    return out + further;
  }

 private:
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
           !g.denied.empty() || g.client || has_path_conditions(found->second);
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
    const std::string map = files_->add(names, ".map");
    std::vector<std::string> lookups{"map_str(" + map};
    if (has_stars) lookups.push_back("regsub(^[^.]+,*),map_str(" + map);
    if (!endings.empty()) {
      std::stable_sort(
          endings.begin(), endings.end(),
          [](const std::string& a, const std::string& b) { return a.size() > b.size(); });
      std::string ending_map;
      for (const std::string& e : endings) ending_map += e + " " + targets.at(e) + "\n";
      lookups.push_back("map_end(" + files_->add(ending_map, ".map"));
    }
    auto any = targets.find(kAnyHost);
    lookups.back() += "," + (any == targets.end() ? kNoBackend : any->second);
    for (std::string& lookup : lookups) lookup = fmt::format("{},{})", kRequestHost, lookup);
    return lookups;
  }

  std::string find_path(const std::string& exact, const std::string& prefix, bool normalizes) {
    if (exact.empty() && prefix.empty()) return "";
    const std::string condition = std::string(" if { var(txn.backend) -m beg ") + kPathsOf + " }\n";
    const std::string find =
        "  http-request set-var(txn.backend) var(txn.backend),concat(,txn.path";
    std::string out = "  http-request set-var(txn.path) path" + condition;
    if (normalizes) out += normalize();
    if (!exact.empty()) out += find + "),map_str(" + files_->add(exact, ".map") + ")" + condition;
    return out + find + ",/),map_beg(" + files_->add(prefix, ".map") + "," + kNoBackend + ")" +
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

  const Model& model_;
  const Settings& settings_;
  Files* files_;
};

}  // namespace

std::string render_lookups(const Model& model, const Frontend& frontend, const Settings& settings,
                           Files* files) {
  return Lookups(model, settings, files).run(frontend);
}

}  // namespace kubus::ingress
