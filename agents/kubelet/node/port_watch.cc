#include "agents/kubelet/node/port_watch.h"

#include <algorithm>
#include <utility>

#include "services/common/kinds/pods/pods.h"

namespace kubus::kubelet {
namespace {

constexpr std::chrono::seconds kReadListenersEvery{5};
// A program keeps its port while it restarts, and while the machine boots.
constexpr std::chrono::seconds kProgramRestart{30}, kMachineBoot{300};
// Clients get their ports from here on, and would change the Node all the time.
constexpr int kFirstEphemeralPort = 32'768;
constexpr size_t kMaxReportedListeners = 500;

}  // namespace

PortWatch::PortWatch(bus::Clock& clock, NodeAgent& node, PortWatchOptions options,
                     std::vector<int> of_kubus)
    : clock_(clock),
      node_(node),
      options_(std::move(options)),
      of_kubus_(std::move(of_kubus)),
      end_of_boot_(clock.now() + (kMachineBoot - options_.uptime)) {
  node_.on_progress([this] {
    if (!timer_ && node_.view({}).first) refresh();
  });
}

machine_ports::Record PortWatch::refresh() {
  using machine_ports::Use;
  machine_ports::Record record = machine_ports::Record::of(node_.view({}).first);
  const bus::Instant now = clock_.now();
  if (!timer_) {
    for (const Use& use : record.listeners)
      kept_until_[use] = std::max(now + kProgramRestart, end_of_boot_);
  }
  timer_ = clock_.after(kReadListenersEvery, [this] { refresh(); });
  record.listeners.clear();
  const std::set<Use> seen_before = std::exchange(seen_, {});
  for (const sockets::Listener& l : options_.listeners()) {
    auto is_in = [&](const std::vector<int>& ports) {
      return l.protocol == "TCP" && std::ranges::count(ports, l.port) > 0;
    };
    Use use{l.port, l.protocol, l.address.number == 0 ? "" : ip::text_of(l.address),
            std::string(machine_ports::kMachine)};
    if (is_in(options_.of_ingress)) use.owner = machine_ports::kIngress;
    if (is_in(of_kubus_)) use.owner = machine_ports::kKubus;
    // Resolvers send each question from another UDP port, also from low ones.
    const bool lasts = use.protocol == "TCP" || seen_before.contains(use);
    seen_.insert(use);
    if (use.port < kFirstEphemeralPort && lasts) kept_until_[use] = now + kProgramRestart;
    record.listeners.push_back(std::move(use));
  }
  // CRI-O may open a socket to reserve a host port.
  const bool runtime_listens = node_.runtime_name() == "cri-o";
  std::erase_if(kept_until_, [&](const auto& entry) {
    return entry.second < now || std::ranges::any_of(record.holders, [&](const Use& holder) {
             return (holder.host_network || runtime_listens) && holder.overlaps(entry.first);
           });
  });
  machine_ports::Uses reported;
  for (const auto& [use, until] : kept_until_) {
    if (reported.size() < kMaxReportedListeners) reported.push_back(use);
    record.listeners.push_back(use);
  }
  node_.set_port_listeners(machine_ports::encode(reported));
  return record;
}

Status PortWatch::check(const Object& pod) {
  const machine_ports::Uses uses = machine_ports::uses_of(pod);
  // A Pod with an address has had its ports before the boot.
  if (uses.empty() || !pods::address_of(pod, ip::Family::kV4).empty() ||
      !pods::has_own_network(pod))
    return {};
  if (!node_.view({}).first)
    return Error(Code::kUnavailable, "its host ports wait for the control plane");
  const machine_ports::Record record = refresh();
  for (const machine_ports::Use& use : uses) {
    const auto owner = record.obstacle_to(use);
    if (owner && owner->ns().empty())
      return Error(Code::kConflict, machine_ports::refusal_by(*owner));
  }
  return {};
}

}  // namespace kubus::kubelet
