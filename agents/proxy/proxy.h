// Makes Services reachable on this node: follows Services and EndpointSlices, and keeps the
// kernel's rules up to date. While the bus is unavailable, they only change to avoid dead machines.
// Loop thread only.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "agents/proxy/conntrack/stale.h"
#include "agents/proxy/dataplane.h"
#include "agents/proxy/free_ports.h"
#include "agents/proxy/refused/report.h"
#include "agents/proxy/rule_writer.h"
#include "agents/proxy/steering.h"
#include "bus/kit/client.h"
#include "bus/kit/informer.h"
#include "bus/ports/ports.h"
#include "services/common/host/interface/machine_watch.h"
#include "services/common/host/node/service_watch.h"

namespace kubus::proxy {

struct ProxyOptions {
  kit::ClientOptions client;
  std::string node;
  bool dual_stack = false;  // the Ruleset takes IPv6 frontends, too
  // Called with all rules some seconds after they changed, to keep them for a start without a bus.
  // May be empty.
  std::function<void(std::string rules)> keep;
  // Called after all rules were written, also because another program had changed them. May be
  // empty.
  std::function<void()> written;
  // Called with a Service after its health checks or its number of local endpoints changed. May be
  // empty.
  std::function<void(const std::string& service, const HealthCheck& check)> health;
  // Called with the UDP frontends that lost an endpoint or got their first one, after the kernel
  // has the new rules; and with such TCP frontends one to two seconds later. May be empty.
  std::function<void(std::vector<Frontend> changed)> end_flows;
  // Called to write the kept rules if the kernel loses them before the Services are known. May be
  // empty.
  std::function<void()> restore = {};
  MachinePorts machine = {};
  int dns_port = pod_network::kDnsPort;  // see Place
  std::vector<ip::Range> internal = {};  // see Place
  // Called together with `keep`. May be empty.
  std::function<void(FrontendsByService)> keep_frontends = {};
  // Those of an earlier run, to avoid dead machines before the Services are known.
  FrontendsByService kept = {};
};

class Proxy {
 public:
  Proxy(bus::Ports ports, Ruleset& rules, Dataplane& dataplane, ProxyOptions options);
  Proxy(const Proxy&) = delete;
  const RuleWriterStats& stats() const { return writer_.stats(); }
  // Whether the kernel has the rules of all Services.
  bool healthy() const { return writer_.known(); }
  // Writes all rules again, because another program has removed some.
  void on_rules_lost() { writer_.on_foreign_change(); }
  // Sends no new connections to these machines while a Service has endpoints elsewhere.
  void on_silence(const agents::Silence& silence);
  // Writes the Event for an object whose rules another part of the program can't apply.
  void report_refused(const RefusedObject& about, const std::string& complaint) {
    report_refusal(clock_, client_, options_.node, about, complaint);
  }

 private:
  void mark(const std::string& service);
  void on_node(const kit::Informer::Change& change);
  std::string next_commands(bool whole);
  void update(const std::string& service);
  void set_rules(const std::string& service);
  void avoid(const std::set<ip::Range>& machines);
  std::vector<Object> all_services() const;
  std::string commands_for(const std::function<bool(const std::string&)>& includes,
                           const std::set<ip::Range>& avoided) const;
  void keep() const;
  void update_health(const std::string& service, const HealthCheck& now);
  void update_flows(const std::string& service, std::vector<Frontend> now);
  void update_attempts(const std::string& service, std::vector<Frontend> now);
  void on_attempts_timeout();
  void on_written(bool whole);

  Ruleset& rules_;
  ProxyOptions options_;
  kit::Client client_;
  agents::ServiceWatch services_;
  kit::Informer node_;  // this node's object
  bool is_stopping_ = false;
  Place here_;
  FreePorts free_ports_;
  std::set<std::string> dirty_;
  FrontendsByService frontends_;  // also those of refused Services, and endpoints on dead machines
  agents::Silence silence_;
  std::set<ip::Range> avoided_;
  bool uses_kept_ = false;  // `rules_` has all of `frontends_`, although the Services aren't known
  std::map<std::string, HealthCheck> health_;         // by Service
  std::map<std::string, std::vector<Frontend>> udp_;  // by Service
  std::map<SocketAddress, Frontend> stale_;
  std::map<std::string, std::vector<Frontend>> tcp_;  // by Service
  // Services whose TCP endpoints changed since the timer last fired, and in the period before.
  std::set<std::string> changed_lately_, changed_before_;
  bus::Clock& clock_;
  std::unique_ptr<bus::Timer> attempts_timer_;
  RuleWriter writer_;
};

}  // namespace kubus::proxy
