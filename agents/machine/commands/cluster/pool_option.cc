#include "agents/machine/commands/cluster/pool_option.h"

#include <fmt/format.h>
#include <unistd.h>

#include <filesystem>

#include "schemas/lib/base/printable.h"
#include "schemas/lib/quantity.h"
#include "services/common/host/node/disk_limits.h"
#include "services/common/host/node/pool/pool.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/mounts.h"
#include "services/common/kinds/storage/pools.h"

namespace kubus::machine::commands {

uint64_t least_free_percent(const ClusterConfig& config, uint64_t capacity) {
  constexpr uint64_t kAsKubernetes = 15;
  if (!config.disk_limits_by_size) return kAsKubernetes;
  return 2 * static_cast<uint64_t>(agents::eviction_percent(static_cast<int64_t>(capacity)));
}

namespace {

Status set_up_pool(const Command& call, const ClusterConfig& config, const Layout& layout) {
  constexpr int64_t kMebibyte = 1 << 20;
  const std::string value = call.options.text("pool"), kubelet = layout.kubelet();
  const int64_t bytes = Quantity::parse(value).value_or(Quantity()).units();
  if (!value.starts_with('/') && bytes < pool::kMinPoolBytes) {
    return Error(Code::kBadRequest,
                 fmt::format("--pool takes a size of at least {}Mi, such as 20Gi, or the absolute "
                             "path of a directory on btrfs, not \"{}\"",
                             pool::kMinPoolBytes / kMebibyte, printable(value)));
  }
  if (config.node.empty())
    return Error(Code::kBadRequest, "--pool needs a node, but this machine runs none");
  if (::geteuid() != 0) return Error(Code::kForbidden, "--pool needs root");
  Status s = make_directories(kubelet);
  if (!s) return s;
  if (value.starts_with('/')) {
    s = pool::set_up_pool_folder(kubelet, value, "kubus-pool-" + layout.id());
  } else {
    std::error_code ignored;
    uint64_t spare = least_free_percent(config, std::filesystem::space(kubelet, ignored).capacity);
    s = pool::set_up_pool_file(kubelet, bytes - bytes % kMebibyte, static_cast<int64_t>(spare));
  }
  // The start mounts it again. If the command fails before that, no mount is left behind.
  if (!exists(layout.config())) (void)unmount_below(pool::pool_mount_point(kubelet));
  if (!s) return Error(s.error().code, "--pool: " + s.error().message);
  fmt::print("  pool       {}, for claims of the StorageClass snapshots\n", printable(value));
  std::fflush(stdout);
  return {};
}

}  // namespace

Status take_pool_option(const Command& call, const ClusterConfig& config, const Layout& layout) {
  const bool chooses_sizes = call.options.given("pool-sizes");
  const std::string sizes = chooses_sizes ? call.options.text("pool-sizes") : "";
  if (chooses_sizes && sizes != storage::kSizesAreLimits && sizes != storage::kSizesAreReserved)
    return Error(Code::kBadRequest,
                 fmt::format("--pool-sizes takes {} or {}, not \"{}\"", storage::kSizesAreLimits,
                             storage::kSizesAreReserved, printable(sizes)));
  if (call.options.given("pool")) {
    if (Status s = set_up_pool(call, config, layout); !s) return s;
  }
  if (!chooses_sizes) return {};
  if (!pool::has_pool(layout.kubelet()))
    return Error(Code::kBadRequest, "--pool-sizes needs a pool; add --pool SIZE");
  return pool::set_sizes_are_limits(layout.kubelet(), sizes == storage::kSizesAreLimits);
}

}  // namespace kubus::machine::commands
