#include "agents/proxy/free_ports.h"

#include <algorithm>
#include <boost/json/object.hpp>
#include <utility>

#include "bus/kit/reports.h"
#include "schemas/core/v1/pod_generated.h"
#include "services/common/kinds/pods/pods.h"

namespace kubus::proxy {
namespace {

constexpr std::chrono::seconds kCheckPortsEvery{1};
// A program that restarts keeps its port.
constexpr std::chrono::seconds kPortStaysUsed{30};
// A controller that has just started knows no report.
constexpr int kChecksPerReport = 3;

std::vector<balancing::Port> host_ports_of(const Object& pod) {
  std::vector<balancing::Port> out;
  const auto* spec = pod && !pods::is_finished(pod) ? pod.as<core::v1::Pod>()->spec() : nullptr;
  if (spec == nullptr) return out;
  for (const auto* containers : {spec->containers(), spec->init_containers()}) {
    if (containers == nullptr) continue;
    for (const auto* container : *containers) {
      if (container->ports() == nullptr) continue;
      for (const auto* port : *container->ports()) {
        if (int number = port->host_port().value_or(0); number > 0)
          out.push_back({number, port->protocol() != nullptr ? port->protocol()->str() : "TCP"});
      }
    }
  }
  return out;
}

}  // namespace

FreePorts::FreePorts(bus::Ports ports, kit::Client& client, std::string node, MachinePorts machine,
                     std::function<void(const std::string&)> changed)
    : ports_(ports),
      client_(client),
      node_(std::move(node)),
      machine_(std::move(machine)),
      changed_(std::move(changed)),
      pods_(ports, client,
            {.kind = &schema::builtin_kind("", "pods"),
             .field_selector = "spec.nodeName=" + node_,
             .node = node_}) {
  pods_.on_change([this](const kit::Informer::Change& c) {
    std::vector<balancing::Port> before = host_ports_of(c.before), now = host_ports_of(c.now);
    if (before == now) return;
    for (const balancing::Port& port : before) {
      if (auto at = host_ports_.find(port); at != host_ports_.end()) host_ports_.erase(at);
    }
    host_ports_.insert(now.begin(), now.end());
    check_all();
  });
  pods_.on_synced([this] { report_soon(); });
}

void FreePorts::set_addresses(std::vector<std::string> addresses) {
  if (addresses == addresses_) return;
  addresses_ = std::move(addresses);
  if (idle()) return;
  read_listeners();
  for (const auto& [key, request] : requests_) changed_(key);
  report_soon();
}

std::vector<std::string> FreePorts::update(const std::string& key, const Object& service) {
  if (!balancing::is_balancer(service) || !balancing::has_condition(service)) {
    requests_.erase(key);
    return {};
  }
  if (!std::exchange(follows_pods_, true)) pods_.start();
  if (!check_timer_) {
    read_listeners();
    check_timer_ = ports_.clock.after(kCheckPortsEvery, [this] { on_timeout(); });
  }
  Request now{service, obstacle_of(service)};
  Request before = std::exchange(requests_[key], now);
  if (!before.service || before.obstacle != now.obstacle ||
      balancing::request_of(before.service) != balancing::request_of(service))
    report_soon();
  return now.obstacle.empty() ? addresses_ : std::vector<std::string>();
}

void FreePorts::on_timeout() {
  if (idle()) return check_timer_.reset();
  check_timer_ = ports_.clock.after(kCheckPortsEvery, [this] { on_timeout(); });
  read_listeners();
  check_all();
  turns_ = (turns_ + 1) % kChecksPerReport;
  if (turns_ == 0) report_soon();
}

void FreePorts::read_listeners() {
  if (!machine_.listeners) return;
  bus::Instant now = ports_.clock.now();
  for (const sockets::Listener& l : machine_.listeners()) {
    if (l.address.number == 0 || std::ranges::count(addresses_, ip::text_of(l.address)) > 0)
      listened_[{l.port, l.protocol}] = now;
  }
  std::erase_if(listened_, [&](const auto& port) { return now - port.second > kPortStaysUsed; });
}

void FreePorts::check_all() {
  for (auto& [key, request] : requests_) {
    std::string now = obstacle_of(request.service);
    if (std::exchange(request.obstacle, now) == now) continue;
    changed_(key);
    report_soon();
  }
}

std::string FreePorts::obstacle_of(const Object& service) const {
  for (const balancing::Port& port : balancing::ports_of(service)) {
    bool tcp = port.protocol == "TCP";
    if (tcp && machine_.of_ingress.contains(port.number))
      return "the Ingress has port " + port.text() +
             " (`kubus up --restart --ingress off` frees it)";
    if (tcp && machine_.of_kubus.contains(port.number)) return "Kubus has port " + port.text();
    if (host_ports_.contains(port)) return "a Pod has the hostPort " + port.text();
    if (listened_.contains(port)) return "a program of the machine has port " + port.text();
  }
  if (!machine_.restricts_clients && balancing::restricts_clients(service))
    return "the proxy mode doesn't support loadBalancerSourceRanges";
  return "";
}

void FreePorts::report_soon() {
  if (report_timer_) return;
  report_timer_ = ports_.clock.after({}, [this] {
    report_timer_.reset();
    if (!pods_.synced() || addresses_.empty() || idle()) return;
    boost::json::object report;
    boost::json::object& obstacles = report["obstacles"].emplace_object();
    for (const auto& [key, request] : requests_)
      obstacles[balancing::request_of(request.service)] = request.obstacle;
    ports_.bus.publish(client_.subjects().heartbeat("balancer", node_),
                       kit::encode_report(kit::Report::kBalancerHeartbeat, report));
  });
}

}  // namespace kubus::proxy
