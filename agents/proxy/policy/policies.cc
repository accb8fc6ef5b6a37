#include "agents/proxy/policy/policies.h"

#include <cstdio>

#include "services/common/host/node/synced_kept_file.h"
#include "services/common/host/os/files.h"

namespace kubus::proxy {
namespace {

std::string policy_table(const std::string& services_table) {
  return services_table + "-policy";
}

Status report_enforced(const std::string& file, const pod_network::AddressedPods& pods) {
  if (file.empty()) return {};
  return write_atomically(file, pod_network::encode_addressed_pods(pods), {.mode = kSecretMode});
}

// Writes the copy unless the kernel has a table, and reports the Pods that the kernel knows then.
Status restore_policies(const PoliciesOptions& options) {
  std::string table = policy_table(options.services_table);
  bool present = bool(Nftables::run("list chain ip " + table + " forward\n"));
  if (present && exists(options.enforced_file)) return {};
  std::remove(options.enforced_file.c_str());
  auto whole = agents::read_kept_file(options.state + pod_network::kKeptPoliciesFile,
                                      pod_network::kMaxKeptPoliciesBytes);
  if (!whole || !whole->starts_with(removal(table)))
    return report_enforced(options.enforced_file, {});
  if (Status s = present ? Status() : Nftables::run(*whole); !s) return s;
  return report_enforced(options.enforced_file, pods_in_copy(*whole));
}

pod_network::AddressedPods read_recorded(const std::string& kubelet_state) {
  if (kubelet_state.empty()) return {};
  return pod_network::decode_addressed_pods(
             read_or_empty(kubelet_state + pod_network::kPodAddressesFile))
      .value_or(pod_network::AddressedPods());
}

}  // namespace

Policies::Policies(bus::Host& host, const bus::Credentials& credentials,
                   const PoliciesOptions& options)
    : nftables_(host.ports().workers), copies_(host.ports(), "keep policies") {
  std::string table = policy_table(options.services_table);
  bus::Ports ports = host.ports();
  auto warn = [ports](const Status& s) {
    if (!s) ports.log.warn(s.error().message);
  };
  auto restore = [=] { warn(restore_policies(options)); };
  auto keep = [this, file = options.state + pod_network::kKeptPoliciesFile](std::string whole) {
    copies_.run(
        [file, whole = std::move(whole)] { return agents::write_synced_kept_file(file, whole); });
  };
  restore();
  warn(nftables_.watch(host.loop(), table));
  restore();  // a firewall may have removed the rules before the watch began
  enforcer_ = std::make_unique<Enforcer>(
      ports, nftables_,
      EnforcerOptions{
          .client = {.cluster = ClusterName(credentials.cluster),
                     .actor = Actor(credentials.actor)},
          .node = options.node,
          .table = table,
          .bridge = options.bridge,
          .ipv6_pods = options.ipv6_pods,
          .services = options.services,
          .ingress = options.ingress,
          .internal = options.internal,
          .keep = keep,
          .restore = restore,
          .recorded = [=] { return read_recorded(options.kubelet_state); },
          .enforced =
              [=](const auto& pods) { warn(report_enforced(options.enforced_file, pods)); }});
}

Status remove_policies(const std::string& services_table, const std::string& enforced_file) {
  std::remove(enforced_file.c_str());
  return Nftables::run(removal(policy_table(services_table)));
}

}  // namespace kubus::proxy
