#include "cli/cluster/fixed_settings.h"

#include <algorithm>
#include "agents/machine/state/ranges.h"

namespace kubus::cli {

Status check_fixed_settings(const OptionValues& options, const ClusterConfig& config) {
  if (is_dual_stack(config.pod_cidr) && options.text("proxy-mode") != "nftables")
    return Error(Code::kBadRequest, "--proxy-mode " + options.text("proxy-mode") +
                                        " doesn't support dual stack; use nftables");
  std::string changed;
  auto check = [&](const char* option, const auto& kept, const auto& requested) {
    if (!options.given(option) || kept == requested) return;
    changed += (changed.empty() ? "--" : ", --") + std::string(option);
  };
  auto check_text = [&](const char* option, const std::string& kept) {
    check(option, kept, options.text(option));
  };
  auto check_number = [&](const char* option, auto kept, int64_t least = 0) {
    check(option, static_cast<int64_t>(kept), std::max(options.number(option), least));
  };
  check_text("name", config.name);
  check("no-node", config.node.empty(), true);
  if (!options.text("node").empty()) check_text("node", config.node);
  check_text("listen", config.listen);
  check_text("pod-cidr", config.pod_cidr);
  check_text("service-cidr", config.service_cidr);
  check_text("runtime-endpoint", config.runtime_endpoint);
  check("network", config.network == "none", options.text("network") == "none");
  check_number("hollow", config.hollow);
  check_number("hollow-windows", config.hollow_windows);
  check_number("node-grace-seconds", config.node_grace_seconds, 1);
  std::string remedy = "; create another one with --state DIR";
  if (changed.empty()) {
    check("stream-events", config.stream, true);
    check_number("stream-max-bytes", config.stream_max_bytes);
    remedy = "; use `kubus stream enable`";
  }
  if (changed.empty()) return {};
  return Error(Code::kBadRequest,
               "`up` can't change " + changed + " of an existing cluster" + remedy);
}

}  // namespace kubus::cli
