#include "agents/proxy/proxy.h"

#include <algorithm>
#include <utility>

#include "services/common/kinds/nodes/shutdown.h"

namespace kubus::proxy {
namespace {

void narrow_to_protocol(const std::string& protocol, std::vector<Frontend>* frontends) {
  std::erase_if(*frontends,
                [&](const Frontend& f) { return !f.protocol.empty() && f.protocol != protocol; });
  for (Frontend& f : *frontends) f.protocol = protocol;
}

}  // namespace

Proxy::Proxy(bus::Ports ports, Ruleset& rules, Dataplane& dataplane, ProxyOptions options)
    : rules_(rules),
      options_(std::move(options)),
      client_(ports, options_.client),
      services_(ports, client_),
      node_(ports, client_,
            {.kind = &schema::builtin_kind("", "nodes"),
             .field_selector = "metadata.name=" + options_.node,
             .node = options_.node}),
      here_{options_.node, "", options_.dual_stack, options_.dns_port, options_.internal},
      free_ports_(ports, client_, options_.node, options_.machine,
                  [this](const std::string& service) { mark(service); }),
      frontends_(std::move(options_.kept)),
      clock_(ports.clock),
      writer_(
          ports, dataplane,
          {.what = "the rules of Services",
           .commands = [this](bool whole) { return next_commands(whole); },
           .written = [this](bool whole) { on_written(whole); },
           .keep = options_.keep ? [this] { keep(); } : std::function<void()>(),
           .restore = options_.restore,
           .suspects = {.all = [this] { return all_services(); },
                        .trial =
                            [this](const std::set<std::string>& accepted) {
                              return commands_for(
                                  [&](const std::string& key) { return accepted.contains(key); },
                                  avoided_);
                            },
                        .changed = [this](const std::string& key) { dirty_.insert(key); },
                        .client = &client_,
                        .node = options_.node}}) {
  for (const auto& [service, frontends] : frontends_) dirty_.insert(service);
  services_.on_change([this](const std::string& service) { mark(service); });
  services_.on_synced([this] { writer_.arm(); });
  node_.on_change([this](const kit::Informer::Change& c) { on_node(c); });
  node_.on_synced([this] {
    if (!free_ports_.idle()) writer_.arm();
  });
  services_.start();
  node_.start();
}

// ---- ways in ----

void Proxy::mark(const std::string& service) {
  dirty_.insert(service);
  writer_.on_change(service);
  if (services_.synced()) writer_.arm();
}

void Proxy::on_silence(const agents::Silence& silence) {
  silence_ = silence;
  writer_.arm();
}

// Without the Node object, Services are served without regard to zones.
void Proxy::on_node(const kit::Informer::Change& change) {
  if (!change.before && !change.now) return;  // a notice
  const bool is_stopping = nodes::shutdown_of(change.now) == nodes::Shutdown::kStoppingPods;
  if (std::exchange(is_stopping_, is_stopping) && !is_stopping) writer_.request_copy();
  free_ports_.set_addresses(balancing::addresses_of(change.now));
  std::string zone(change.now ? change.now.label("topology.kubernetes.io/zone").value_or("") : "");
  if (zone == here_.zone) return;
  here_.zone = std::move(zone);
  for (const std::string& service : services_.names()) mark(service);
}

// ---- what it does ----

std::string Proxy::next_commands(bool whole) {
  // Without the store, nothing else would report a dead machine that has never answered.
  avoid(services_.synced() ? silence_.lost : silence_.all);
  if (!services_.synced() && !uses_kept_) return "";
  if (!services_.synced()) return whole ? rules_.whole() : rules_.changes();
  uses_kept_ = false;
  for (const std::string& service : std::exchange(dirty_, {})) update(service);
  // Rules without the node's addresses would interrupt their load balancers after a restart.
  if (!free_ports_.idle() && !node_.synced()) return "";
  return whole ? rules_.whole() : rules_.changes();
}

void Proxy::update(const std::string& key) {
  Object service = services_.find(key);
  ServiceRules rules;
  std::vector<std::string> own = free_ports_.update(key, service);
  if (service) rules = rules_of(service, services_.slices_of(key), here_, own);
  if (writer_.is_refused(key)) rules.health.local_endpoints = 0;
  if (options_.health) update_health(key, rules.health);
  frontends_[key] = std::move(rules.frontends);
  set_rules(key);
  if (frontends_[key].empty()) frontends_.erase(key);
}

// Nothing is forwarded to a refused Service, so its loadBalancerSourceRanges admit nobody.
void Proxy::set_rules(const std::string& service) {
  std::vector<Frontend> frontends;
  if (!writer_.is_refused(service)) frontends = avoiding(avoided_, frontends_.at(service));
  rules_.set(service, frontends);
  if (options_.end_flows) update_flows(service, std::move(frontends));
}

void Proxy::avoid(const std::set<ip::Range>& machines) {
  if (machines == avoided_) return;
  std::set<ip::Range> before = std::exchange(avoided_, machines);
  std::vector<std::string> changed;
  for (const auto& [service, frontends] : frontends_) {
    if (avoiding(before, frontends) != avoiding(avoided_, frontends)) changed.push_back(service);
  }
  // The kernel's rules may be newer than the kept ones, so they are only replaced for a reason.
  if (!changed.empty() && !services_.synced() && !std::exchange(uses_kept_, true)) {
    for (const auto& [service, frontends] : frontends_) set_rules(service);
  }
  for (const std::string& service : changed) set_rules(service);
}

std::vector<Object> Proxy::all_services() const {
  std::vector<Object> out;
  for (const auto& [key, frontends] : frontends_) {
    if (Object service = services_.find(key)) out.push_back(std::move(service));
  }
  return out;
}

// Returns the commands that write the rules of some Services.
std::string Proxy::commands_for(const std::function<bool(const std::string&)>& includes,
                                const std::set<ip::Range>& avoided) const {
  std::unique_ptr<Ruleset> rules = rules_.blank();
  for (const auto& [service, frontends] : frontends_) {
    if (includes(service)) rules->set(service, avoiding(avoided, frontends));
  }
  return rules->text();
}

// With the endpoints on dead machines, which may be alive at the next start.
void Proxy::keep() const {
  // Services avoid this machine's Pods only until it returns.
  if (is_stopping_) return;
  auto is_accepted = [this](const std::string& service) { return !writer_.is_refused(service); };
  options_.keep(avoided_.empty() ? rules_.text() : commands_for(is_accepted, {}));
  if (!options_.keep_frontends) return;
  FrontendsByService accepted = frontends_;
  std::erase_if(accepted, [&](const auto& one) { return !is_accepted(one.first); });
  options_.keep_frontends(std::move(accepted));
}

void Proxy::update_health(const std::string& service, const HealthCheck& now) {
  auto at = health_.find(service);
  if (at == health_.end() ? now.port == 0 : at->second == now) return;
  now.port > 0 ? void(health_[service] = now) : void(health_.erase(service));
  options_.health(service, now);
}

void Proxy::update_flows(const std::string& service, std::vector<Frontend> now) {
  update_attempts(service, now);
  narrow_to_protocol("udp", &now);
  std::vector<Frontend>& before = udp_[service];
  for (Frontend& f : with_stale_flows(before, now)) stale_[place_of(f)] = std::move(f);
  before = std::move(now);
  if (before.empty()) udp_.erase(service);
}

void Proxy::update_attempts(const std::string& service, std::vector<Frontend> now) {
  narrow_to_protocol("tcp", &now);
  std::vector<Frontend>& before = tcp_[service];
  if (!before.empty() && !with_stale_flows(before, now).empty()) changed_lately_.insert(service);
  before = std::move(now);
  if (before.empty()) tcp_.erase(service);
}

// The kernel remembers an unanswered attempt to connect for two minutes, and sends a client that
// uses the port again to the same endpoint. Waiting a second spares attempts that are under way.
void Proxy::on_attempts_timeout() {
  attempts_timer_.reset();
  std::vector<Frontend> due;
  for (const std::string& service : changed_before_) {
    auto at = tcp_.find(service);
    if (at != tcp_.end() && !changed_lately_.contains(service))
      due.insert(due.end(), at->second.begin(), at->second.end());
  }
  if (!due.empty()) options_.end_flows(std::move(due));
  changed_before_ = std::exchange(changed_lately_, {});
  if (!changed_before_.empty())
    attempts_timer_ = clock_.after(std::chrono::seconds(1), [this] { on_attempts_timeout(); });
}

void Proxy::on_written(bool whole) {
  if (!attempts_timer_) on_attempts_timeout();
  if (whole && options_.written) options_.written();
  if (stale_.empty()) return;
  std::vector<Frontend> changed;
  for (auto& [place, f] : std::exchange(stale_, {})) changed.push_back(std::move(f));
  options_.end_flows(std::move(changed));
}

}  // namespace kubus::proxy
