#include "agents/proxy/pod_fence.h"

#include <fmt/format.h>

#include <cstdio>

#include "agents/proxy/conntrack/flows.h"
#include "agents/proxy/conntrack/resets.h"
#include "agents/proxy/nft/family.h"
#include "bus/kit/background.h"
#include "services/common/host/node/pod_network/pod_addresses.h"
#include "services/common/host/os/files.h"
#include "services/common/kinds/policy/fenced_pods.h"

namespace kubus::proxy {
namespace {

constexpr const char* kFenceSuffix = "-fence";
constexpr int kResetRounds = 3;  // a client ignores a prompt that closely follows another

// After the translation of addresses, and before policies and firewalls. IPVS uses the hook output.
// The mark is for early_reset_rules().
std::string fence_commands(const std::string& table, const std::set<ip::Address>& addresses) {
  std::string out = removal(table);
  for (const ip::Address& address : addresses) {
    for (std::string_view hook : {"forward", "output"}) {
      out += fmt::format(R"(add table {0} {1}
add chain {0} {1} {2} {{ type filter hook {2} priority -90; }}
add rule {0} {1} {2} {0} daddr {3} meta l4proto tcp ct mark set {4}
add rule {0} {1} {2} {0} daddr {3} meta l4proto tcp reject with tcp reset
add rule {0} {1} {2} {0} daddr {3} reject
)",
                         nft_family(address.family), table, hook, ip::text_of(address), kDeadMark);
    }
  }
  return out;
}

Status withhold_from_new_pods(const std::string& cluster_id, const std::set<ip::Address>& fenced) {
  const std::string file = pod_network::fenced_pods_file(cluster_id);
  if (fenced.empty()) {
    std::remove(file.c_str());
    return {};
  }
  pod_network::AddressedPods list;
  list["fenced"].addresses.assign(fenced.begin(), fenced.end());
  return write_atomically(file, pod_network::encode_addressed_pods(list), {.mode = kSecretMode});
}

}  // namespace

PodFence::PodFence(bus::Host& host, Options options)
    : ports_(host.ports()),
      options_(std::move(options)),
      client_(ports_, options_.client),
      sets_(ports_, client_,
            {.kind = &schema::builtin_kind("kubus.io", "addresssets"),
             .ns = policy::kFencedNamespace}),
      nftables_(ports_.workers),
      writer_(ports_, nftables_,
              {.what = "the rules of fenced Pods",
               .commands = [this](bool whole) { return next_commands(whole); },
               .written = [this](bool) { reset_clients(kResetRounds); },
               .keep = {}}) {
  if (Status s = nftables_.watch(host.loop(), options_.services_table + kFenceSuffix); !s)
    ports_.log.warn(s.error().message);
  sets_.on_change([this](const kit::Informer::Change&) { writer_.arm(); });
  sets_.on_synced([this] { writer_.arm(); });
  sets_.start();
}

std::string PodFence::next_commands(bool whole) {
  if (!sets_.synced()) return "";
  const std::set<ip::Address> before = std::exchange(addresses_, {});
  for (const auto& [key, set] : sets_.all()) {
    const policy::FencedPod pod = policy::read_fenced_set(set).value_or(policy::FencedPod());
    // An operator's Pod may keep running, so it must pass its kubelet's probes.
    if (pod.is_of_operator && pod.node == options_.node) continue;
    for (const ip::Address& address : pod.addresses) {
      if (options_.pods.contains(ip::Range{address, address})) addresses_.insert(address);
    }
  }
  if (addresses_ == before && !whole) return "";
  if (Status s = withhold_from_new_pods(options_.cluster_id, addresses_); !s)
    ports_.log.warn(s.error().message);
  return fence_commands(options_.services_table + kFenceSuffix, addresses_);
}

void PodFence::reset_clients(int rounds) {
  if (rounds == 0 || addresses_.empty()) return;
  kit::run_in_background(ports_, "conntrack",
                         [servers = addresses_] { return reset_clients_of(servers); });
  timer_ =
      ports_.clock.after(std::chrono::seconds(1), [this, rounds] { reset_clients(rounds - 1); });
}

Status PodFence::remove(const std::string& services_table, const std::string& cluster_id) {
  std::remove(pod_network::fenced_pods_file(cluster_id).c_str());
  return Nftables::run(removal(services_table + kFenceSuffix));
}

}  // namespace kubus::proxy
