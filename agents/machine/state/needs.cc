#include "agents/machine/state/needs.h"

#include "services/common/host/os/files.h"

namespace kubus::machine {
namespace {

constexpr const char *kNeedsFile = "/bus/needs", *kNeedsQueues = "queues\n",
                     *kNeedsVolumes = "volumes\n", *kNeedsSubscriptions = "subscriptions\n",
                     *kNeedsBalancers = "balancers\n", *kNeedsNodeAddresses = "node-addresses\n";

}  // namespace

Needs read_needs(const Layout& layout) {
  auto text = read_file(layout.dir + kNeedsFile);
  auto has = [&](const char* line) { return text && text->find(line) != std::string::npos; };
  return {.queues = has(kNeedsQueues),
          .volumes = has(kNeedsVolumes),
          .subscriptions = has(kNeedsSubscriptions),
          .balancers = has(kNeedsBalancers),
          .node_addresses = has(kNeedsNodeAddresses)};
}

Status write_needs(const Layout& layout, const Needs& needs, Disk& disk) {
  std::string text =
      std::string(needs.queues ? kNeedsQueues : "") + (needs.volumes ? kNeedsVolumes : "") +
      (needs.subscriptions ? kNeedsSubscriptions : "") + (needs.balancers ? kNeedsBalancers : "") +
      (needs.node_addresses ? kNeedsNodeAddresses : "");
  return disk.write(layout.dir + kNeedsFile, text, kSecretMode);
}

}  // namespace kubus::machine
