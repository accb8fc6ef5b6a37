#include <fmt/format.h>

#include <future>
#include <set>
#include <thread>
#include <utility>

#include "agents/machine/commands/doctor/checks.h"
#include "agents/machine/commands/doctor/probes.h"
#include "agents/machine/containerd/containerd.h"
#include "agents/machine/join/https.h"
#include "agents/machine/supervisor/supervisor.h"
#include "bus/list_failure.h"
#include "bus/nats/tickets.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/node/kubelet_address.h"
#include "services/common/host/node/pod_network/wireguard.h"
#include "services/common/kinds/acme/names.h"

namespace kubus::machine::commands {
namespace {

// A little more than the gateway waits for a component.
constexpr std::chrono::seconds kAnswerTimeout{6};

struct Question {
  std::string component, node;  // `node`: "" for this machine
  std::future<ProbeResult> result;
  uint16_t port = 0;                          // not 0: only this port was tried
  std::shared_ptr<std::string> metrics = {};  // the answer; complete once `result` is
  bool behind_nat = false;
};

// Returns the values of a gauge's only label for which it isn't 0, separated by commas.
std::string raised_labels(const std::string& metrics, const char* gauge) {
  std::string start = fmt::format("{}{{", gauge), out;
  for (const std::string& line : split(metrics, '\n')) {
    if (!line.starts_with(start) || line.ends_with(" 0")) continue;
    if (!out.empty()) out += ", ";
    size_t value = line.find('"') + 1;
    out += printable(line.substr(value, line.rfind('"') - value));
  }
  return out;
}

// Components answer requests for their metrics on their main loop, over the bus.
ProbeResult request_from_gateway(const Layout& layout, const ClusterConfig& config,
                                 const std::string& target,
                                 const std::shared_ptr<std::string>& body) {
  std::string user = config.joined() ? "node" : "admin";
  // One that is just starting is refused at once.
  auto patience = std::chrono::steady_clock::now() + std::chrono::seconds(2);
  while (true) {
    auto answer = request_https(
        {layout.pki("ca.crt"), layout.pki(user + ".crt"), layout.pki(user + ".key"),
         kAnswerTimeout},
        config.joined() ? config.server : fmt::format("{}:{}", config.address, config.api_port),
        target);
    if (answer && body) *body = std::move(answer->body);
    if (answer && answer->status < 500)
      return answer->status == 200 ? ProbeResult::kPassed : ProbeResult::kNotTried;
    if (std::chrono::steady_clock::now() > patience) return ProbeResult::kFailed;
    std::this_thread::sleep_for(std::chrono::milliseconds(200));
  }
}

std::optional<Probe> greeting_of(const std::string& component, const Layout& layout,
                                 const ClusterConfig& config) {
  auto at = [](const std::string& address, uint16_t port, const char* request = "") {
    return Probe{Probe::Kind::kGreeting, "", address, port, request};
  };
  if (component == "nats-server") return at(config.listen, config.bus_port);
  if (component == "nats-nodes") return at(config.address, config.nodes_port);
  if (component == "nats-tickets") return at(config.address, bus::ticket_port(config.nodes_port));
  if (component != "containerd") return std::nullopt;
  return at(agents::containerd_socket(layout.containerd()), 0, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
}

class Questions {
 public:
  Questions(const Layout& layout, const ClusterConfig& config) : layout_(layout), config_(config) {}

  // Skips a component that takes no requests.
  void ask(const std::string& component, const std::string& node = "") {
    static const std::set<std::string> kOfNode{"kubelet", "proxy",   "dns",
                                               "images",  "network", "ingress"},
        kOfCluster{"store", "scheduler", "controllers", "cloud", "stream", "subscriptions", "acme"};
    std::string target =
        fmt::format("/metrics?component={}", component == "acme" ? acme::kActor : component);
    if (kOfNode.contains(component)) {
      target += fmt::format("&node={}", node.empty() ? config_.node : node);
    } else if (component == "gateway") {
      target = "/livez";
    } else if (!kOfCluster.contains(component)) {
      if (auto probe = greeting_of(component, layout_, config_))
        asked_.push_back(
            {component, node, std::async(std::launch::async, run_probe, *probe, kAnswerTimeout)});
      return;
    }
    auto metrics = std::make_shared<std::string>();
    asked_.push_back(
        {component, node,
         std::async(std::launch::async, request_from_gateway, layout_, config_, target, metrics), 0,
         metrics});
  }

  // Requests go over the bus, but logs and commands need this port.
  void try_kubelet_port(const Object& node) {
    KubeletAddress to = kubelet_address(*node.as<core::v1::Node>());
    if (to.port == 0) return;
    Probe probe{Probe::Kind::kPort, "", to.address, to.port};
    asked_.push_back({"kubelet", std::string(node.name()),
                      std::async(std::launch::async, run_probe, probe, kAnswerTimeout), to.port});
    asked_.back().behind_nat = node.annotation(pod_network::kTunnelAddressAnnotation).has_value();
  }

  // Blocks until all have answered or timed out.
  void collect(Check* check) {
    std::set<std::string> without_kubelet;  // their port is closed whatever a firewall does
    for (Question& q : std::exchange(asked_, {})) {
      ProbeResult result = q.result.get();
      passed_ += result == ProbeResult::kPassed && q.port == 0 ? 1 : 0;
      for (auto [gauge, verb] : {std::pair(bus::kFailingListsMetric, "list"),
                                 std::pair(bus::kFailingRulesMetric, "apply"),
                                 std::pair(bus::kRefusedStatusesMetric, "write the status of")}) {
        std::string what = q.metrics ? raised_labels(*q.metrics, gauge) : "";
        if (what.empty()) continue;
        check->problems.push_back({fmt::format("{}{}{} can't {} {}", q.component,
                                               q.node.empty() ? "" : " on ", q.node, verb, what),
                                   fmt::format("read {}.log on its machine", q.component)});
      }
      if (result != ProbeResult::kFailed) continue;
      if (q.component == "kubelet" && q.port == 0) without_kubelet.insert(q.node);
      if (q.port != 0) {
        if (without_kubelet.contains(q.node)) continue;
        check->problems.push_back(
            {fmt::format("the port {} of {} is closed: logs and commands of its Pods fail", q.port,
                         q.node),
             q.behind_nat ? "it is behind NAT, and reached through the tunnel; see `wireguard`"
                          : "open it for this machine in that one's firewall"});
      } else if (q.node.empty()) {
        check->problems.push_back(
            {fmt::format("{} doesn't answer", q.component),
             fmt::format("read {}/{}.log; `kubus up --restart`", layout_.logs(), q.component)});
      } else {
        check->problems.push_back({fmt::format("{} on {} doesn't answer", q.component, q.node),
                                   "run `kubus doctor` on that machine"});
      }
    }
    check->summary = fmt::format("{} components answer", passed_);
  }

 private:
  const Layout& layout_;
  const ClusterConfig& config_;
  std::vector<Question> asked_;
  int passed_ = 0;
};

// check_directory() names the others.
std::set<std::string> running_components(const Layout& layout) {
  std::set<std::string> out;
  for (const ChildState& c : read_children(layout.status())) {
    if (c.pid != 0 && !is_stopped(c.pid)) out.insert(c.name);
  }
  return out;
}

}  // namespace

Check check_answers(const Layout& layout, const ClusterConfig& config, Session* session,
                    bool has_majority) {
  Check out{"answers"};
  Questions questions(layout, config);
  std::set<std::string> left = running_components(layout);
  // Requests for the others pass these, so that a failure here would be blamed on all.
  bool has_path = session != nullptr;
  for (const char* name : {"nats-server", "gateway", "store"}) {
    if (config.joined() || !has_path) break;
    has_path = left.erase(name) > 0;
    if (has_path) questions.ask(name);
    questions.collect(&out);
    has_path &= out.problems.empty();
    out.store_is_silent = !out.problems.empty() && name != std::string_view("gateway");
  }
  if (config.joined() && has_path &&
      request_from_gateway(layout, config, "/livez", nullptr) == ProbeResult::kFailed) {
    has_path = false;
    out.problems.push_back(
        {fmt::format("the API at {} doesn't answer", config.server),
         "run `kubus doctor` there, and check that no firewall blocks that port"});
  }
  for (const std::string& name : left) {
    if (has_path || greeting_of(name, layout, config)) questions.ask(name);
  }
  if (has_path && has_majority && session && !config.joined()) {
    for (const Object& node : other_working_nodes(*session, config)) {
      for (const char* name : {"kubelet", "proxy", "dns"})
        questions.ask(name, std::string(node.name()));
      questions.try_kubelet_port(node);
    }
  }
  questions.collect(&out);
  return out;
}

}  // namespace kubus::machine::commands
