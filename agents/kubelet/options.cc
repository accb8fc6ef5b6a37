#include "agents/kubelet/options.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>

#include "agents/kubelet/hollow_nodes.h"
#include "schemas/lib/base/duration.h"
#include "schemas/lib/base/ip.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/quantity.h"
#include "services/common/host/node/disk_limits.h"
#include "services/common/host/node/pod_network/pod_addresses.h"
#include "services/common/host/os/installation.h"
#include "services/common/host/os/small_machine.h"

namespace kubus::kubelet {
namespace {

constexpr const char* kVersion = "v1.38.0+kubus";
constexpr const char* kPauseImage = "kubus.local/pause:1";

std::string default_archive() {
  return own_installation() + "/images/pause.tar";
}

void declare_reclaim_options(kubus::Options* options) {
  options->text("eviction-hard", "THRESHOLDS",
                "Evict Pods when one of these is crossed; \"\": never", kEvictionHard);
  options->flag("disk-limits-by-size",
                "Choose the default thresholds for disk space by the disk's size, and warn before "
                "evictions");
  options->flag("memory-limit-by-size",
                "Lower the default threshold for memory to a tenth of a small machine");
  options->text("eviction-soft", "THRESHOLDS",
                "Evict Pods when one of these is crossed for its grace period", "");
  options->text("eviction-soft-grace-period", "DURATIONS",
                "The grace periods, as in memory.available=1m30s", "");
  options
      ->number("eviction-max-pod-grace-period", "SECONDS",
               "The longest that a Pod evicted by a soft threshold may take to end; negative: as "
               "long as the Pod says",
               0)
      .range(INT32_MIN, INT32_MAX);
  options->text("eviction-minimum-reclaim", "AMOUNTS",
                "How much more than its threshold must be available to end evictions, as in "
                "nodefs.available=500Mi",
                "");
  options->text(
      "eviction-pressure-transition-period", "DURATION",
      "Keep a pressure condition for so long after its threshold was crossed. If it isn't "
      "given, the time starts at 20s and doubles with each repetition",
      "5m");
  options
      ->number("image-gc-high-threshold", "PERCENT",
               "Remove unused images when their disk is used to this percentage", 85)
      .range(0, 100);
  options->number("image-gc-low-threshold", "PERCENT", "Remove them down to this percentage", 80)
      .range(0, 100);
  options->text("minimum-image-ttl-duration", "DURATION", "Keep unused images for at least so long",
                "2m");
}

void declare_keep_options(kubus::Options* options) {
  options
      ->number("keep-log-hours", "N",
               "Hours for which to keep the logs of removed containers, and usage; 0: none", 0)
      .range(0, kept::kMaxHours);
  options
      ->number("keep-log-mib", "N",
               "Maximum size in MiB of these logs, the usage, and the figures of requests", 1024)
      .range(1, INT32_MAX);
}

void declare_image_options(kubus::Options* options) {
  options->list("registry-mirror", "REGISTRY=URL",
                "A mirror that the runtime uses, so that it gets its own credentials");
  options->flag("share-private-images",
                "Let all Pods use the images on this node, also those that were pulled with "
                "another Pod's secret");
  options->text("registries-dir", "DIR",
                "containerd's hosts.toml files, which get the following host during pulls of "
                "imported images",
                "");
  options->text("imported-host-file", "FILE", "The --hosts-file of kubus-images", "");
}

void declare_node_options(kubus::Options* options) {
  options->number("max-pods", "N", "Maximum number of Pods", nodes::kUsualMaxPods)
      .range(1, nodes::kHighestMaxPods);
  options->text("system-reserved", "RESOURCE=AMOUNT,…",
                "Resources that Pods can't request: cpu, memory and ephemeral-storage", "");
  options->text("kube-reserved", "RESOURCE=AMOUNT,…", "Added to --system-reserved", "");
  options->text("node-labels", "KEY=VALUE,…", "Labels of the node", "");
  options->text("register-with-taints", "KEY[=VALUE]:EFFECT,…", "Taints of the node", "");
  options->text("allowed-unsafe-sysctls", "NAME,…",
                "Further sysctls that Pods may set in their own namespaces; NAME can end with *",
                "");
  options->flag("low-ports", "Let users other than root listen below port 1024 in a Pod's network");
}

Result<SysctlOptions> read_sysctl_options(const OptionValues& given) {
  constexpr std::array kNamespaced{"net.", "kernel.shm", "kernel.msg", "kernel.sem", "fs.mqueue."};
  SysctlOptions out{split(given.text("allowed-unsafe-sysctls"), ','), given.flag("low-ports")};
  for (std::string& name : out.allowed_unsafe) {
    std::ranges::replace(name, '/', '.');
    size_t odd = name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789._-");
    if (odd != std::string::npos && name.substr(odd) != "*")
      return Error(Code::kBadRequest, fmt::format("--allowed-unsafe-sysctls: \"{}\" is neither the "
                                                  "name of a sysctl, nor its start and a *",
                                                  name));
    if (std::ranges::none_of(kNamespaced,
                             [&](const char* start) { return name.starts_with(start); }))
      return Error(
          Code::kBadRequest,
          fmt::format("--allowed-unsafe-sysctls: \"{}\" would change the whole node; a name "
                      "must begin with one of {}",
                      name, fmt::join(kNamespaced, ", ")));
  }
  return out;
}

// Call it after node->machine is set.
Status read_node_options(const OptionValues& given, NodeOptions* node) {
  auto wrong = [](const std::string& option, const Error& error) {
    return Error(error.code, "--" + option + " " + error.message);
  };
  node->machine.max_pods = static_cast<int>(given.number("max-pods"));
  for (const char* option : {"system-reserved", "kube-reserved"}) {
    if (Status s = nodes::add_reserved(given.text(option), &node->machine.reserved); !s)
      return wrong(option, s.error());
  }
  auto labels = nodes::parse_labels(given.text("node-labels"));
  if (!labels) return wrong("node-labels", labels.error());
  auto taints = nodes::parse_taints(given.text("register-with-taints"));
  if (!taints) return wrong("register-with-taints", taints.error());
  node->labels = *std::move(labels);
  node->taints = *std::move(taints);
  return {};
}

Result<ImageOptions> read_image_options(const OptionValues& given) {
  ImageOptions out{given.list("registry-mirror"), given.flag("share-private-images"),
                   given.text("registries-dir"), given.text("imported-host-file")};
  for (const std::string& mirror : out.mirrors) {
    if (mirror.find("=http://") == std::string::npos &&
        mirror.find("=https://") == std::string::npos)
      return Error(Code::kBadRequest,
                   "--registry-mirror takes REGISTRY=URL, not \"" + mirror + "\"");
  }
  return out;
}

Result<bus::Duration> duration_in(const OptionValues& given, const char* name) {
  auto out = parse_duration(given.text(name));
  if (out) return *out;
  return Error(Code::kBadRequest, "--" + std::string(name) + " must be a duration such as 5m");
}

Result<ReclaimOptions> read_reclaim_options(const OptionValues& given, const Machine& machine) {
  ReclaimOptions out;
  out.warns_early = given.flag("disk-limits-by-size");
  const int percent = agents::eviction_percent(machine.disk_bytes);
  std::string hard = given.text("eviction-hard");
  if (!given.given("eviction-hard")) {
    constexpr int kNodePercent = 10, kImagePercent = 15;  // as in kEvictionHard
    const uint64_t memory = given.flag("memory-limit-by-size")
                                ? static_cast<uint64_t>(machine.memory_bytes)
                                : UINT64_MAX;
    hard = fmt::format(
        "memory.available<{}Mi,nodefs.available<{}%,nodefs.inodesFree<5%,imagefs.available<{}%,"
        "imagefs.inodesFree<5%,pid.available<5%",
        eviction_memory_mib(memory), out.warns_early ? percent : kNodePercent,
        out.warns_early ? percent : kImagePercent);
  }
  auto thresholds =
      parse_thresholds({hard, given.text("eviction-soft"), given.text("eviction-soft-grace-period"),
                        given.text("eviction-minimum-reclaim")});
  if (!thresholds) return thresholds.error();
  auto hold = duration_in(given, "eviction-pressure-transition-period");
  if (!hold) return hold.error();
  auto age = duration_in(given, "minimum-image-ttl-duration");
  if (!age) return age.error();
  out.thresholds = *std::move(thresholds);
  out.hold_pressure = *hold;
  if (given.given("eviction-pressure-transition-period")) out.first_hold.reset();
  out.max_pod_grace = given.number("eviction-max-pod-grace-period");
  out.min_image_age = *age;
  out.image_high = static_cast<int>(given.number("image-gc-high-threshold"));
  out.image_low = static_cast<int>(given.number("image-gc-low-threshold"));
  if (out.warns_early && !given.given("image-gc-high-threshold") &&
      !given.given("image-gc-low-threshold")) {
    out.image_high = 100 - 3 * percent;
    out.image_low = 100 - 4 * percent;
  }
  if (out.image_low >= out.image_high)
    return Error(Code::kBadRequest,
                 "--image-gc-low-threshold must be below --image-gc-high-threshold");
  return out;
}

Result<LogLimits> read_log_limits(const OptionValues& given) {
  auto size = Quantity::parse(given.text("container-log-max-size"));
  if (!size || size->units() <= 0)
    return Error(Code::kBadRequest, "--container-log-max-size must be a size such as 10Mi");
  return LogLimits{static_cast<uint64_t>(size->units()),
                   static_cast<size_t>(given.number("container-log-max-files"))};
}

}  // namespace

void declare_options(kubus::Options* options) {
  options->text("node", "NAME", "Name of the node").require();
  options
      ->number("hollow", "N",
               "For scale tests: simulate N nodes, NAME-0, NAME-1, …, without a runtime or state",
               0)
      .range(0, INT32_MAX);
  options->number("hollow-windows", "N", "The last N of them are Windows nodes", 0)
      .range(0, INT32_MAX);
  options->number("hollow-first", "N", "Leave the first N of them to another process", 0)
      .range(0, INT32_MAX);
  options->text("runtime-endpoint", "ENDPOINT",
                "CRI socket of the container runtime, unix:///path");
  options->text("state", "DIR", "Directory for the volumes and logs of Pods");
  options->text("address", "ADDRESS", "Address of the node", "127.0.0.1");
  options->text("ipv6-address", "ADDRESS", "Second address of the node, for dual stack", "");
  options
      ->number("stream-port", "PORT",
               "Port on which the node serves logs, commands, forwarded ports and "
               "HTTPS; 0: any free one",
               0)
      .range(0, UINT16_MAX);
  options->text("cert", "FILE", "Certificate for HTTPS on that port; \"\": no HTTPS", "");
  options->text("key", "FILE", "Key of that certificate", "");
  options->text("client-ca", "FILE", "CA of the certificates of clients", "");
  options->text("log-root", "DIR",
                "Keep the logs of Pods in DIR/pods, with links in DIR/containers; \"\": in --state",
                "");
  options->text("proxy-id", "ID",
                "The --id of kubus-proxy; Pods then wait until it enforces their NetworkPolicies",
                "");
  options->list("reserved-port", "PORT", "TCP port of Kubus, which no Pod gets as a hostPort");
  options->list("ingress-port", "PORT", "TCP port on which this node serves Ingresses");
  options->text("proxy-state", "DIR", "The --state of kubus-proxy", "");
  options->text("cni-conf-dir", "DIR",
                "Directory in which a network plugin writes its configuration; the node's status "
                "names it until then");
  options->text("cluster-dns", "ADDRESS",
                "DNS server for Pods with dnsPolicy ClusterFirst (default: the Service kube-dns, "
                "or the node's own if there is none)");
  options->text("cluster-domain", "DOMAIN", "DNS domain of Services and Pods", "cluster.local");
  options->text("pause-archive", "FILE",
                "Archive of the sandbox image, imported if containerd lacks it; \"\": never import",
                default_archive());
  options->flag(
      "own-runtime",
      "The runtime is Kubus' containerd: the node is Ready only after a sandbox has started");
  options->text("own-runtime-handler", "NAME", "The handler of that sandbox", "runc");
  options->flag(
      "old-crun",
      "The default handler is crun before 1.21: give runc the Pods that it would run differently");
  options->flag("trial", "Run no Pod that could reach the machine or volumes elsewhere");
  options->text("key-file", "FILE",
                "Key that encrypts the node's copies of Secrets and tokens, created if missing "
                "(default: kubelet.key beside the credentials)",
                "");
  declare_node_options(options);
  declare_reclaim_options(options);
  declare_image_options(options);
  declare_keep_options(options);
  options
      ->number("container-log-max-files", "N", "Log files to keep for each run of a container", 5)
      .range(2, INT32_MAX);
  options->text("container-log-max-size", "SIZE", "Rotate the log of a container at this size",
                "10Mi");
}

Result<ProgramOptions> read_options(const OptionValues& given) {
  ProgramOptions out;
  const std::string &state = given.text("state"), &archive = given.text("pause-archive");
  out.endpoint = given.text("runtime-endpoint");
  out.hollow = static_cast<int>(given.number("hollow"));
  out.hollow_windows = static_cast<size_t>(given.number("hollow-windows"));
  out.hollow_first = static_cast<size_t>(given.number("hollow-first"));
  out.stream_port = static_cast<uint16_t>(given.number("stream-port"));
  out.certificate_file = given.text("cert");
  out.key_file = given.text("key");
  out.client_ca_file = given.text("client-ca");
  out.kubelet.dns.server = given.text("cluster-dns");
  out.kubelet.dns.domain = given.text("cluster-domain");
  out.kubelet.node.name = given.text("node");
  out.kubelet.node.address = given.text("address");
  out.kubelet.node.ipv6_address = ip::canonical(given.text("ipv6-address"), ip::Family::kV6);
  if (out.kubelet.node.ipv6_address.empty() && !given.text("ipv6-address").empty())
    return Error(Code::kBadRequest, "--ipv6-address takes an IPv6 address");
  out.kubelet.node.version = kVersion;
  out.kubelet.node.cni_conf_dir = given.text("cni-conf-dir");
  out.kubelet.node.machine = out.hollow > 0 ? HollowOptions::hollow_machine() : read_machine(state);
  if (Status s = read_node_options(given, &out.kubelet.node); !s) return s.error();
  if (out.hollow > 0) return out;
  if (state.empty()) return Error(Code::kBadRequest, "--state is required");
  constexpr std::string_view kUnix = "unix://";
  if (out.endpoint.rfind(kUnix, 0) != 0)
    return Error(Code::kBadRequest, "--runtime-endpoint must be unix:///path");
  auto reclaim = read_reclaim_options(given, out.kubelet.node.machine);
  if (!reclaim) return reclaim.error();
  out.kubelet.reclaim = *std::move(reclaim);
  auto images = read_image_options(given);
  if (!images) return images.error();
  out.kubelet.images = *std::move(images);
  auto sysctls = read_sysctl_options(given);
  if (!sysctls) return sysctls.error();
  out.kubelet.node.allowed_sysctls = fmt::to_string(fmt::join(sysctls->allowed_unsafe, ","));
  out.kubelet.sysctls = *std::move(sysctls);
  auto logs = read_log_limits(given);
  if (!logs) return logs.error();
  out.kubelet.logs = *logs;
  out.kubelet.node.keep_hours = given.number("keep-log-hours");
  out.kubelet.keep_bytes = static_cast<uint64_t>(given.number("keep-log-mib")) << 20;
  out.kubelet.log_root = given.text("log-root");
  if (!out.kubelet.log_root.empty() && !out.kubelet.log_root.starts_with('/'))
    return Error(Code::kBadRequest, "--log-root must be an absolute path");
  out.kubelet.proxy_state_dir = given.text("proxy-state");
  if (std::string id = given.text("proxy-id"); !id.empty())
    out.kubelet.enforced_file = pod_network::enforced_pods_file(id);
  for (const std::string& port : given.list("reserved-port"))
    out.kubelet.reserved_ports.push_back(leading_integer<uint16_t>(port));
  for (const std::string& port : given.list("ingress-port"))
    out.kubelet.port_watch.of_ingress.push_back(leading_integer<uint16_t>(port));
  out.kubelet.may_mount = true;
  out.kubelet.old_crun = given.flag("old-crun");
  out.kubelet.trial = given.flag("trial");
  out.kubelet.key_file = given.text("key-file");
  out.kubelet.runtime_socket = out.endpoint.substr(kUnix.size());
  out.kubelet.state_dir = std::filesystem::absolute(state).string();
  out.kubelet.gauges = make_gauges(out.kubelet.state_dir);
  out.kubelet.node.state_dir = out.kubelet.state_dir;
  if (!archive.empty()) {
    out.kubelet.pause_image = kPauseImage;
    out.kubelet.pause_archive = archive;
    out.kubelet.tries_runtime = given.flag("own-runtime");
    out.kubelet.tried_handler = given.text("own-runtime-handler");
  }
  return out;
}

}  // namespace kubus::kubelet
