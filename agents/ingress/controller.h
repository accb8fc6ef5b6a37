// Keeps haproxy up to date with the Ingresses and Gateways of this controller's classes, and
// reports their addresses and what keeps them from being served. haproxy runs only while there are
// such objects; it stays as it is while the bus is unavailable. Loop thread only.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "agents/ingress/config/dataplane.h"
#include "agents/ingress/gateway_watch.h"
#include "agents/ingress/quarantine.h"
#include "agents/ingress/secrets.h"
#include "agents/ingress/serving_nodes.h"
#include "agents/ingress/test_requests/ways.h"
#include "bus/kit/client.h"
#include "bus/kit/informer.h"
#include "bus/kit/reconciler.h"
#include "bus/kit/recorder.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"
#include "services/common/host/node/service_watch.h"

namespace kubus::ingress {

struct ControllerOptions {
  kit::ClientOptions client;
  std::string node;
  Settings settings;  // its shared address counts until the ClusterSettings are known
  std::function<void(Targets)> on_targets = {};  // gets them before haproxy does
  std::string exclusions = {};                   // the text of kExclusionsFile
};

class Controller {
 public:
  Controller(bus::Ports ports, Dataplane& dataplane, ControllerOptions options);
  Controller(const Controller&) = delete;

  // Whether the routes are known, and haproxy serves them if there are any.
  bool is_ready() const;
  // The result is valid during this turn of the loop. Without routes, the first call starts to
  // follow the Services. Returns nullopt until they are known.
  std::optional<Served> served();

 private:
  void follow_settings();
  bool has_listed() const;
  void on_settings(const kit::Informer::Change& change);
  void publish_shared_address();
  void resume();
  void on_resumed(Result<Running> running);
  void on_objects();
  void follow_services();
  void arm(bus::Duration delay = {});
  void on_turn();
  bool checks_ports();
  void on_busy_ports(Result<std::set<uint16_t>> at_node);
  Quarantine::SharedInputs present_inputs() const;
  void serve_present(const Quarantine::SharedInputs& inputs);
  void serve_earlier(const Inputs& inputs);
  void apply(Routing routing, std::function<void(const Running&, const Status&)> done);
  void on_applied(const Running& now, const Status& status);
  void retry(const Error& error);
  void report_status(kit::Pass& pass);
  void report_problems();
  void report_default_certificate();
  bool has_no_proxy() const;
  void report_no_proxy(Findings findings);
  void report_targets(Rules rules);
  std::string status_patch_of(const Object& ingress) const;

  bus::Ports ports_;
  Dataplane& dataplane_;
  ControllerOptions options_;
  kit::Client client_;
  kit::Informer classes_, ingresses_, cluster_settings_;
  ServingNodes nodes_;
  GatewayWatch gateways_;
  Secrets secrets_;
  Quarantine quarantine_;
  kit::Reconciler status_;
  kit::Recorder recorder_;
  std::unique_ptr<agents::ServiceWatch> services_;  // from the first served object on

  // From the ClusterSettings.
  bool are_settings_forbidden_ = false;
  bool extends_annotations_ = false;
  bool has_external_cloud_ = false;
  std::vector<ip::Range> load_balancer_range_;
  std::string default_certificate_;  // a Secret, as NAMESPACE/NAME
  std::string certificate_trouble_;  // why it can't be used; reported once

  std::map<std::string, Object> served_;  // by NAMESPACE/NAME
  std::vector<Object> claimants_;         // these, the Gateways and their routes
  std::set<std::string> used_services_;
  std::set<Problem> problems_, reported_;
  NodePorts node_ports_;
  std::set<uint16_t> checked_ports_;  // those in node_ports_.busy, and free ones
  Running running_;
  std::shared_ptr<const Model> model_ = std::make_shared<Model>();  // the last that haproxy took
  bool known_ = false;  // `running_` is what haproxy runs
  bool saved_ = false;  // the files on the disk are those of `running_`
  bool busy_ = false;
  bool is_reloading_ = false;
  bus::Instant handover_ends_;  // until then the worker from before a reload may accept requests
  int failures_in_a_row_ = 0;
  std::string trouble_;  // the last failure; logged once
  std::unique_ptr<bus::Timer> timer_, report_timer_, port_timer_, settings_timer_;
  Lifetime lifetime_;
};

}  // namespace kubus::ingress
