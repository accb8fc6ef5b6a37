#include "agents/ingress/controller.h"

#include <algorithm>

#include "agents/ingress/routing/ingress_status.h"
#include "bus/list_failure.h"
#include "bus/metrics/metrics.h"
#include "schemas/lib/base/backoff.h"
#include "schemas/lib/base/ip.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/object_meta.h"
#include "services/common/kinds/acme/tls_entries.h"
#include "services/common/kinds/nginx/annotations.h"
#include "services/common/kinds/nodes/cloud_controller.h"
#include "services/common/kinds/requests/names.h"
#include "services/common/kinds/settings/cluster_settings.h"

namespace kubus::ingress {
namespace {

constexpr std::string_view kGroup = "networking.k8s.io";
constexpr bus::Duration kFirstRetry = std::chrono::milliseconds(200);
constexpr bus::Duration kMaxRetry = 128 * kFirstRetry;
// Changes of endpoints wait for the next attempt too.
constexpr bus::Duration kMaxRetryWhileServing = 16 * kFirstRetry;
constexpr bus::Duration kCheckPortsAgain = std::chrono::seconds(30);
// No machine has it (RFC 7600), so only programs that listen on all addresses use its ports.
constexpr const char* kUnusedAddress = "192.0.0.8";
// A manifest may create an Ingress before its Service: that isn't worth an Event.
constexpr bus::Duration kReportAfter = std::chrono::seconds(3);

void report_failures(int in_a_row) {
  metrics::gauge(bus::kFailingRulesMetric, bus::kFailingRulesHelp,
                 {{"what", "the routes of haproxy"}})
      .Set(in_a_row >= bus::kFailuresReported);
}

}  // namespace

Controller::Controller(bus::Ports ports, Dataplane& dataplane, ControllerOptions options)
    : ports_(ports),
      dataplane_(dataplane),
      options_(std::move(options)),
      client_(ports, options_.client),
      classes_(ports, client_, {.kind = &schema::builtin_kind(kGroup, "ingressclasses")}),
      ingresses_(ports, client_, {.kind = &schema::builtin_kind(kGroup, "ingresses")}),
      cluster_settings_(ports, client_, {.kind = settings::key().kind}),
      nodes_(ports, client_, options_.node, options_.settings.address, [this] { arm(); }),
      gateways_(ports, client_, nodes_.addresses(), [this] { on_objects(); }),
      secrets_(ports, client_, [this] { arm(); }),
      quarantine_(ports, dataplane, options_.settings, [this] { arm(); }),
      status_(ports, client_, {.name = "ingress"}, {&ingresses_},
              [this](kit::Pass& pass) { report_status(pass); }),
      recorder_(ports, client_, {.component = "kubus-ingress", .host = options_.node}),
      node_ports_{options_.settings.address,
                  options_.settings.http_port,
                  options_.settings.https_port,
                  {}} {
  for (kit::Informer* informer : {&classes_, &ingresses_}) {
    informer->on_change([this](const kit::Informer::Change&) { on_objects(); });
    informer->on_synced([this] { on_objects(); });
    informer->start();
  }
  dataplane_.on_end([this] {
    ports_.log.error("haproxy has ended; starting it again");
    known_ = false;
    resume();
  });
  cluster_settings_.on_change(std::bind_front(&Controller::on_settings, this));
  cluster_settings_.on_synced([this] { on_objects(); });
  publish_shared_address();
  quarantine_.restore(parse_exclusions(options_.exclusions));
  follow_settings();
  resume();
}

// A store of 0.3.0 refuses this agent, and an informer would make it unhealthy during the upgrade.
void Controller::follow_settings() {
  client_.get(settings::key(), lifetime_.bind([this](const Result<Object>& answer) {
    if (answer || answer.error().code == Code::kNotFound) return cluster_settings_.start();
    const bool is_forbidden = answer.error().code == Code::kForbidden;
    settings_timer_ = ports_.clock.after(std::chrono::seconds(is_forbidden ? 5 : 1),
                                         [this] { follow_settings(); });
    if (is_forbidden && !std::exchange(are_settings_forbidden_, true)) on_objects();
  }));
}

bool Controller::has_listed() const {
  return classes_.synced() && ingresses_.synced() && gateways_.synced() &&
         (cluster_settings_.synced() || are_settings_forbidden_);
}

void Controller::on_settings(const kit::Informer::Change& change) {
  if (!change.now) return;
  const boost::json::object spec = settings::spec_of(change.now);
  const std::string address = ip::canonical(text_in(spec, "ingressAddress"), ip::Family::kV4);
  options_.settings.shared_address = address;
  has_external_cloud_ = text_in(spec, "cloudProvider") == cloud_controller::kProvider;
  publish_shared_address();
  extends_annotations_ = flag_in(spec, "ingressExtendedAnnotations");
  default_certificate_ = text_in(spec, "ingressDefaultCertificate");
  load_balancer_range_ =
      ip::parse_range_list(text_in(spec, "loadBalancerRange")).value_or(std::vector<ip::Range>());
  on_objects();
}

void Controller::publish_shared_address() {
  const bool has_no_cloud =
      (cluster_settings_.synced() || are_settings_forbidden_) && !has_external_cloud_;
  if (!options_.settings.shared_address.empty() || has_no_cloud)
    return nodes_.set_shared(options_.settings.shared_address);
  if (!has_external_cloud_ || !services_ || !services_->synced()) return;
  const Object service = services_->find(std::string(cloud_controller::kIngressService));
  nodes_.set_shared(balancer_address(service));
}

void Controller::resume() {
  if (std::exchange(busy_, true)) return;
  dataplane_.resume([this](Result<Running> running) { on_resumed(std::move(running)); });
}

void Controller::on_resumed(Result<Running> running) {
  busy_ = false;
  if (!running) return retry(running.error());
  known_ = true;
  saved_ = false;
  running_ = *std::move(running);
  nodes_.set_serving(!running_.id.empty());
  arm();
}

// Finds the Ingresses and Gateways to serve, and requests what they refer to.
void Controller::on_objects() {
  if (!has_listed()) return;
  std::vector<Object> classes;
  for (const auto& [key, object] : classes_.all()) classes.push_back(object);
  std::set<std::string> secrets = gateways_.secrets();
  served_.clear();
  claimants_ = gateways_.objects().gateways;
  for (const auto& [key, ingress] : ingresses_.all()) {
    if (!hosts::is_own_ingress(ingress, classes)) continue;
    if (needs_grants(ingress)) gateways_.follow_grants();
    if (ingress.annotation(nginx::kAuthUrl)) {
      gateways_.follow_namespaces();
      gateways_.follow_grants();
    }
    for (std::string& name : secrets_of(ingress, gateways_.objects().grants))
      secrets.insert(std::move(name));
    served_.emplace(namespaced_name(ingress), ingress);
    claimants_.push_back(ingress);
  }
  std::ranges::copy(gateways_.objects().routes, std::back_inserter(claimants_));
  // Even the first configuration must respect the reserved hosts.
  if (std::ranges::any_of(claimants_, acme::requests_certificates)) nodes_.follow();
  if (!default_certificate_.empty()) secrets.insert(default_certificate_);
  secrets_.request(secrets);
  if (!served_.empty() || !gateways_.objects().gateways.empty()) follow_services();
  arm();
}

void Controller::follow_services() {
  if (services_) return;
  services_ = std::make_unique<agents::ServiceWatch>(ports_, client_);
  services_->on_change([this](const std::string& service) {
    if (used_services_.contains(service) || service == cloud_controller::kIngressService) arm();
  });
  services_->on_synced([this] { arm(); });
  services_->start();
}

bool Controller::is_ready() const {
  if (!has_listed()) return false;
  return (served_.empty() && gateways_.objects().gateways.empty()) ||
         (saved_ && !running_.id.empty());
}

std::optional<Served> Controller::served() {
  follow_services();
  if (!services_->synced()) return std::nullopt;
  auto find = [this](std::string_view resource, const std::string& key) -> Object {
    if (resource == "services") return services_->find(key);
    if (resource == "ingresses") return value_or_empty(served_, key);
    for (const Object& route : gateways_.objects().routes) {
      if (route.kind().resource == resource && namespaced_name(route) == key) return route;
    }
    return {};
  };
  return Served{*model_, options_.settings, find,
                [this](const std::string& key) { return services_->slices_of(key); },
                is_reloading_ || ports_.clock.now() < handover_ends_};
}

void Controller::arm(bus::Duration delay) {
  if (!timer_) timer_ = ports_.clock.after(delay, [this] { on_turn(); });
}

// Changes that arrive while haproxy takes others are applied together.
void Controller::on_turn() {
  timer_.reset();
  if (busy_ || !has_listed()) return;
  if (!known_) return resume();
  if (served_.empty() && gateways_.objects().gateways.empty()) {
    gateways_.report({});
    problems_.clear();
    reported_.clear();
    quarantine_.clear();
    if (running_.id.empty()) return;
    used_services_.clear();
    report_targets({});
    busy_ = true;
    return dataplane_.stop([this](const Status& s) { on_applied({}, s); });
  }
  publish_shared_address();
  gateways_.find_own_addresses(load_balancer_range_);
  if (!gateways_.synced() || !services_->synced() || !secrets_.complete() || nodes_.is_listing() ||
      checks_ports())
    return;
  const Quarantine::SharedInputs present = present_inputs(), chosen = quarantine_.choose(present);
  if (chosen == present) return serve_present(present);
  if (chosen) serve_earlier(*chosen);
}

Quarantine::SharedInputs Controller::present_inputs() const {
  auto out = std::make_shared<Inputs>();
  for (const auto& [key, ingress] : served_) out->ingresses.push_back(ingress);
  out->gateways = gateways_.objects();
  out->ports = node_ports_;
  out->service = [this](const std::string& key) { return services_->find(key); };
  out->slices = [this](const std::string& key) { return services_->slices_of(key); };
  out->secrets = secrets_.all();
  out->authorities = gateways_.authorities();
  out->extends_annotations = extends_annotations_;
  out->default_certificate = default_certificate_;
  out->hosts =
      HostRights::of(cluster_settings_.find("", settings::key().name), nodes_.leases(), claimants_);
  return out;
}

void Controller::serve_present(const Quarantine::SharedInputs& inputs) {
  Findings findings;
  Routing routing = route_all(*inputs, quarantine_.exclusions(), &findings);
  problems_ = std::move(routing.problems);
  report_default_certificate();
  if (problems_ != reported_ && !report_timer_)
    report_timer_ = ports_.clock.after(kReportAfter, [this] { report_problems(); });
  apply(std::move(routing),
        [this, inputs, findings = std::move(findings)](const Running& now, const Status& s) {
          if (s) gateways_.report(findings);
          s ? quarantine_.on_accepted(inputs) : quarantine_.on_failed(inputs);
          on_applied(now, s);
          if (!s && running_.id.empty()) report_no_proxy(findings);
        });
}

// No status reports these objects, and their success doesn't end a series of failures.
void Controller::serve_earlier(const Inputs& inputs) {
  apply(route_all(inputs, quarantine_.exclusions(), nullptr),
        [this](const Running& now, const Status& s) {
          bool waited = std::exchange(busy_, false);
          if (!s) return retry(s.error());
          running_ = now;
          nodes_.set_serving(true);
          if (waited || !quarantine_.is_searching()) arm();
        });
}

void Controller::apply(Routing routing, std::function<void(const Running&, const Status&)> done) {
  used_services_ = std::move(routing.services);
  report_targets(routing.model.rules);
  routing.model.challenges = nodes_.challenges();
  Plan plan = make_plan(running_, routing.model, options_.settings);
  if (!quarantine_.exclusions().empty())
    plan.files.texts[kExclusionsFile] = format_exclusions(quarantine_.exclusions());
  auto finish = [this, next = Running{plan.files.id, plan.slots},
                 model = std::make_shared<Model>(std::move(routing.model)),
                 done = std::move(done)](const Status& s) {
    constexpr std::chrono::seconds kHandover{1};
    if (std::exchange(is_reloading_, false)) handover_ends_ = ports_.clock.now() + kHandover;
    saved_ = s.ok();
    if (s) {
      model_ = model;
      nodes_.confirm(model->challenges);
    }
    done(next, s);
  };
  if (saved_ && !plan.reload && plan.commands.empty()) return finish({});
  busy_ = true;
  is_reloading_ = plan.reload;
  dataplane_.apply(std::move(plan), std::move(finish));
}

// One port that another program uses would keep haproxy from starting. Returns whether the answer
// is still to come.
bool Controller::checks_ports() {
  std::set<uint16_t> wanted = further_ports(gateways_.objects().gateways, node_ports_);
  if (wanted == checked_ports_) return false;
  busy_ = true;
  checked_ports_ = wanted;
  dataplane_.find_busy(options_.settings.listen_address(), wanted,
                       std::bind_front(&Controller::on_busy_ports, this));
  return true;
}

void Controller::on_busy_ports(Result<std::set<uint16_t>> at_node) {
  auto finish = [this](Result<std::set<uint16_t>> everywhere) {
    busy_ = false;
    if (!everywhere) return retry(everywhere.error());
    node_ports_.busy_everywhere = *std::move(everywhere);
    arm();
  };
  if (at_node) node_ports_.busy = *at_node;
  if (!at_node || at_node->empty()) return finish(std::move(at_node));
  port_timer_ = ports_.clock.after(kCheckPortsAgain, [this] {
    checked_ports_.clear();
    arm();
  });
  dataplane_.find_busy(kUnusedAddress, *at_node, finish);
}

void Controller::on_applied(const Running& now, const Status& status) {
  bool waited = std::exchange(busy_, false);
  if (!status) return retry(status.error());
  running_ = now;
  nodes_.set_serving(!running_.id.empty());
  trouble_.clear();
  failures_in_a_row_ = 0;
  report_failures(0);
  for (const auto& [key, ingress] : served_) {
    if (!status_patch_of(ingress).empty()) status_.add(key);
  }
  if (waited) arm();
}

void Controller::retry(const Error& error) {
  if (error.message != trouble_) ports_.log.error(error.message);
  trouble_ = error.message;
  known_ = false;
  checked_ports_.clear();  // another program may have taken one
  timer_.reset();
  arm(backoff_delay(kFirstRetry, running_.id.empty() ? kMaxRetry : kMaxRetryWhileServing,
                    failures_in_a_row_++));
  report_failures(failures_in_a_row_);
}

bool Controller::has_no_proxy() const {
  return failures_in_a_row_ >= bus::kFailuresReported && nodes_.none_serves();
}

// Without haproxy there are no figures either, so only the routes' status can show the outage.
void Controller::report_no_proxy(Findings findings) {
  nodes_.withdraw();
  if (!has_no_proxy()) return;
  for (auto* routes : {&findings.routes, &findings.grpc_routes}) {
    for (auto& [route, parents] : *routes) {
      for (ParentFindings& parent : parents)
        parent.conditions = {{"Accepted", false, kNoProxyReason, kNoProxyMessage}};
    }
  }
  gateways_.report(std::move(findings));
  for (const auto& [key, ingress] : served_) {
    if (status_patch_of(ingress).empty()) continue;
    recorder_.warning(ingress, kNoProxyReason,
                      "haproxy doesn't start on node/" + options_.node + ": " + trouble_);
    status_.add(key);
  }
}

void Controller::report_targets(Rules rules) {
  if (!options_.on_targets) return;
  Targets targets{std::move(rules)};
  for (const std::string& service : used_services_)
    targets.add_service(service, services_->slices_of(service));
  Object own_class = classes_.find("", requests::kOwnClass);
  targets.logs_access = own_class && own_class.annotation(requests::kAccessLogAnnotation) == "on";
  options_.on_targets(std::move(targets));
}

std::string Controller::status_patch_of(const Object& ingress) const {
  if (has_no_proxy()) return no_proxy_status_patch(ingress, options_.settings.http_port);
  return ingress_status_patch(ingress, nodes_.addresses(), problems_, options_.settings.http_port);
}

void Controller::report_status(kit::Pass& pass) {
  auto ingress = served_.find(pass.key());
  if (ingress == served_.end()) return;
  const Object& object = ingress->second;
  std::string patch = status_patch_of(object);
  // Other nodes write the same list.
  if (!patch.empty())
    pass.merge_patch(object.key(), std::move(patch), "status", object.uid(), object.revision());
}

void Controller::report_default_certificate() {
  const Suspect secret{Suspect::Kind::kSecret, default_certificate_};
  std::string trouble = value_or_empty(secrets_.all(), default_certificate_).tls.message;
  if (quarantine_.exclusions().contains(secret)) trouble = secret.refusal();
  if (std::exchange(certificate_trouble_, trouble) == trouble || trouble.empty()) return;
  const std::string message = "cannot use the default certificate: " + trouble;
  ports_.log.warn(message);
  if (Object object = cluster_settings_.find("", settings::key().name))
    recorder_.warning(object, "InvalidDefaultCertificate", message);
}

void Controller::report_problems() {
  report_timer_.reset();
  // All nodes find the same problems. The first one reports them; the next takes over if it's gone.
  const Addresses& nodes = nodes_.addresses();
  if (!nodes.serving.empty() && *nodes.serving.begin() != nodes.own) return;
  for (const Problem& p : problems_) {
    auto ingress = served_.find(p.ingress);
    if (!reported_.contains(p) && ingress != served_.end())
      recorder_.warning(ingress->second, p.reason, p.message);
  }
  reported_ = problems_;
}

}  // namespace kubus::ingress
