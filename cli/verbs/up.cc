#include <fcntl.h>
#include <sys/file.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <utility>

#include "agents/machine/join/membership.h"
#include "agents/machine/setup/places.h"
#include "agents/machine/setup/prepare.h"
#include "agents/machine/setup/queue_server.h"
#include "agents/machine/state/cloud_settings.h"
#include "agents/machine/state/control_plane.h"
#include "agents/machine/state/history_limits.h"
#include "agents/machine/supervisor/supervisor.h"
#include "cli/cluster/fixed_settings.h"
#include "cli/cluster/node_options.h"
#include "cli/cluster/readiness.h"
#include "cli/cluster/starting.h"
#include "cli/command/verb.h"
#include "schemas/lib/base/duration.h"
#include "schemas/lib/base/strings.h"
#include "services/common/history/retention.h"
#include "services/common/os/addresses.h"

namespace kubus::cli::verb_up {
namespace {

constexpr uint16_t kBusPort = 4222;
constexpr uint16_t kApiPort = 6443;
constexpr const char* kHollowPodCidr = "10.128.0.0/9";  // a /24 for each of thousands of nodes
constexpr int kStartTries = 3;

void declare_network(Options* options) {
  options->text("listen", "ADDRESS", "Address on which the API and the bus listen", "127.0.0.1");
  options->text("address", "ADDRESS",
                "IPv4 address of this node, on which the API listens too, for Pods and other "
                "machines (default: the source address of the default route)");
  options
      ->number("api-port", "PORT",
               "Port of the API. A new cluster takes the next free port if this one is in use; an "
               "existing cluster keeps its port unless you give another",
               kApiPort)
      .range(0, UINT16_MAX);
  options->number("bus-port", "PORT", "Port of the bus, chosen in the same way", kBusPort)
      .range(0, UINT16_MAX);
  options
      ->number("nodes-port", "PORT",
               "Port on which other machines connect to the bus, with TLS (default: chosen by "
               "`kubus token create`)")
      .range(1, UINT16_MAX);
  options->text(
      "pod-cidr", "CIDR",
      "Addresses for Pods, IPV4 or IPV4,IPV6; by default another range if this one is in use",
      "10.244.0.0/16");
  options->text("service-cidr", "CIDR",
                "Addresses for Services, of the same families; by default another range if this "
                "one is in use",
                "10.96.0.0/16");
}

void declare_history(Options* options) {
  options->number("keep-hours", "N", "Hours of history to keep (default 24)").range(0, INT64_MAX);
  options
      ->number("keep-revisions", "N",
               "Newest revisions to keep, whatever their age (default 1000000)")
      .range(0, INT64_MAX);
  options
      ->number("keep-mib", "N",
               "Maximum size of the history in MiB, whatever its age (default 4096)")
      .range(0, INT64_MAX);
  options->list("keep-kind", "KIND=TIME",
                "Shorter time for which to keep the values of one kind's past versions, such as "
                "pods=6h; can be repeated. Who changed what and when is kept as long as the other "
                "history");
}

void declare(Options* options) {
  options->text("name", "NAME", "Name of the cluster, part of every subject on the bus", "default");
  options->flag("no-node", "Start a control plane only: this machine runs no Pods");
  options->flag("schedulable",
                "Let this machine's node take new Pods even when the cluster has other nodes");
  declare_network(options);
  declare_node_options(options);
  declare_cloud_settings(options);
  options
      ->number("hollow", "N",
               "Number of simulated nodes, hollow-0, hollow-1, …, for scale tests. This machine "
               "then runs no Pods unless --node names it",
               0)
      .range(0, kMaxHollow);
  options->number("hollow-windows", "N", "The last N of the simulated nodes are Windows nodes", 0)
      .range(0, kMaxHollow);
  options
      ->number("node-grace-seconds", "N",
               "Seconds without a heartbeat after which a node counts as lost", 40)
      .range(0, UINT16_MAX);
  options->text("queues-server", "FILE",
                "nats-server 2.10 or later for Queues (default: nats-server on PATH)");
  options->flag("stream-events",
                "Keep a JetStream stream of all events for durable consumers; see `kubus stream`");
  options
      ->number("stream-max-bytes", "N",
               "Maximum size of that stream, which then drops its oldest events; 0: no limit", 0)
      .range(0, INT64_MAX);
  declare_history(options);
  options->flag("restart",
                "Restart the components of a running cluster, for example after an upgrade; its "
                "Pods keep running");
  declare_wait_option(options);
}

uint16_t port_of(const Invocation& call, const char* option) {
  return static_cast<uint16_t>(call.options.number(option));
}

void note(const std::string& text) {
  if (!text.empty()) std::printf("  note       %s\n", text.c_str());
}

// Keeps the saved address as long as this machine has it. At boot it may come late, so it is only
// replaced by another real address, and never if other machines depend on it.
Status choose_address(const Invocation& call, ClusterConfig* c) {
  auto requested = text_given(call, "address");
  if (requested) c->address = *requested;
  if (!c->address.empty() && free_port(c->address, 0) != 0) return {};
  if (requested) {
    return Error(Code::kBadRequest, "cannot listen on " + *requested +
                                        "; --address takes an IPv4 address of this machine");
  }
  std::string saved = std::exchange(c->address, primary_address());
  if (!saved.empty() && (c->address.empty() || c->nodes_port != 0)) {
    return Error(Code::kUnavailable, "this machine doesn't have the cluster's address " + saved +
                                         "; run `kubus up` again when the network is up, or "
                                         "choose another address with --address");
  }
  if (!saved.empty()) note("this machine no longer has " + saved + "; using " + c->address);
  if (!c->address.empty()) return {};
  c->address = c->listen;
  std::printf(
      "  note       this machine has no default route, so the node's address is %s and Pods\n"
      "             can't reach the API; use --address to choose another address\n",
      c->address.c_str());
  return {};
}

// The program as this command names it, else the present one.
std::string queues_server(const Invocation& call, const ClusterConfig& config) {
  auto requested = text_given(call, "queues-server");
  if (!requested) return config.queues_server;
  return requested->empty() ? "" : std::filesystem::absolute(*requested).string();
}

Status check_queues_server(const Invocation& call) {
  ClusterConfig c;
  c.queues_server = queues_server(call, c);
  std::string problem = c.queues_server.empty() ? "" : queue_server_problem(c);
  return problem.empty() ? Status() : Error(Code::kBadRequest, problem);
}

Status choose_queues_server(const Invocation& call, ClusterConfig* c, Claims* claims) {
  if (c->joined()) return {};
  c->queues_server = queues_server(call, *c);
  return choose_queues_port(c, claims);
}

// The limits of this cluster with those that the command line gives.
Result<HistoryLimits> requested_limits(const Invocation& call, const Layout& layout) {
  auto kept = read_history_limits(layout);
  if (!kept) return kept.error();
  auto take = [&](const char* option, std::optional<uint64_t>* to) {
    if (call.options.has(option)) *to = static_cast<uint64_t>(call.options.number(option));
  };
  take("keep-hours", &kept->hours);
  take("keep-revisions", &kept->revisions);
  take("keep-mib", &kept->mib);
  for (const std::string& text : call.options.list("keep-kind")) {
    auto kind = archive::parse_kind_kept(text, call.kinds);
    if (!kind) return Error(kind.error().code, "--keep-kind " + kind.error().message);
    kept->kinds[kind->kind->qualified_resource()] = duration_text(kind->time);
  }
  return kept;
}

Status choose_kept(const Invocation& call, const Layout& layout) {
  auto kept = requested_limits(call, layout);
  return kept ? write_history_limits(layout, *kept) : Status(kept.error());
}

// Names the options that change a running cluster only with --restart.
Status report_pending(const Invocation& call, const Layout& layout, const ClusterConfig& config) {
  auto now = read_history_limits(layout), next = requested_limits(call, layout);
  if (!now || !next) return now ? next.error() : now.error();
  std::string pending;
  auto add = [&](const char* option, bool changes) {
    if (changes) pending += (pending.empty() ? "" : ", ") + std::string(option);
  };
  add("--keep-hours", now->hours != next->hours);
  add("--keep-revisions", now->revisions != next->revisions);
  add("--keep-mib", now->mib != next->mib);
  add("--keep-kind", now->kinds != next->kinds);
  add("--kubelet-arg",
      call.options.given("kubelet-arg") && call.options.list("kubelet-arg") != config.kubelet_args);
  add("--proxy-mode",
      text_given(call, "proxy-mode").value_or(config.proxy_mode) != config.proxy_mode);
  add("--queues-server", queues_server(call, config) != config.queues_server);
  add("--schedulable", call.options.flag("schedulable") && !config.schedulable);
  add("--network", text_given(call, "network").value_or(config.network) != config.network);
  add("--address", text_given(call, "address").value_or(config.address) != config.address);
  RequestedIngress ingress = requested_ingress(call);
  add("--ingress", ingress.on.value_or(config.ingress) != config.ingress);
  add("--ingress-trusted-proxies",
      text_given(call, "ingress-trusted-proxies").value_or(config.ingress_trusted_proxies) !=
          config.ingress_trusted_proxies);
  add("--ingress-http-port",
      ingress.http_port.value_or(config.ingress_http_port) != config.ingress_http_port);
  add("--ingress-https-port",
      ingress.https_port.value_or(config.ingress_https_port) != config.ingress_https_port);
  auto cloud_now = read_cloud_settings(layout),
       cloud_next = requested_cloud_settings(call.options, config, layout);
  if (!cloud_now || !cloud_next) return cloud_now ? cloud_next.error() : cloud_now.error();
  add("--load-balancer-range", cloud_now->load_balancer_range != cloud_next->load_balancer_range);
  add("--cloud-provider", cloud_now->provider != cloud_next->provider);
  if (!pending.empty())
    std::printf("  note       add --restart to apply %s to the running cluster\n", pending.c_str());
  return {};
}

Result<ClusterConfig> new_config(const Invocation& call, Claims* claims) {
  ClusterConfig c;
  const auto& o = call.options;
  c.name = o.text("name");
  if (c.name == "replay" || c.name.starts_with("replay."))
    return Error(Code::kBadRequest, "--name: \"replay\" is reserved for replays");
  c.listen = o.text("listen");
  c.node_grace_seconds =
      static_cast<uint16_t>(std::max<int64_t>(o.number("node-grace-seconds"), 1));
  if (Status s = take_node_options(call, &c); !s) return s.error();
  c.schedulable = o.flag("schedulable");
  c.stream = o.flag("stream-events");
  c.stream_max_bytes = static_cast<uint64_t>(o.number("stream-max-bytes"));
  c.hollow = static_cast<int>(o.number("hollow"));
  c.hollow_windows = static_cast<int>(o.number("hollow-windows"));
  if (c.hollow_windows > c.hollow)
    return Error(Code::kBadRequest, "--hollow-windows can't be more than --hollow");
  if (c.hollow > 0) c.pod_cidr = kHollowPodCidr;
  if (!o.flag("no-node") && (c.hollow == 0 || !o.text("node").empty()))
    c.node = o.text("node").empty() ? host_name() : o.text("node");
  if (Status s = choose_address(call, &c); !s) return s.error();
  uint16_t api_port = port_of(call, "api-port"), bus_port = port_of(call, "bus-port");
  RequestedPlaces requested{.bus_port = bus_port,
                            .api_port = api_port,
                            .pod_cidr = text_given(call, "pod-cidr"),
                            .service_cidr = text_given(call, "service-cidr")};
  if (Status s = choose_places(requested, &c, claims); !s) return s.error();
  if (api_port != 0 && c.api_port != api_port)
    std::printf("  note       port %d is in use; the API takes %d\n", api_port, c.api_port);
  if (bus_port != 0 && c.bus_port != bus_port)
    std::printf("  note       port %d is in use; the bus takes %d\n", bus_port, c.bus_port);
  if (Status s = choose_queues_server(call, &c, claims); !s) return s.error();
  if (call.options.given("nodes-port")) {
    if (Status s = accept_machines(port_of(call, "nodes-port"), &c, claims); !s) return s.error();
  }
  if (!c.node.empty()) {
    if (Status s = choose_stream_port(&c, claims); !s) return s.error();
  }
  if (Status s = check_ingress(call, !c.node.empty()); !s) return s.error();
  auto ingress = choose_ingress(requested_ingress(call), &c, claims);
  if (!ingress) return ingress.error();
  if (!ingress->empty()) note(*ingress + "; `kubus up --ingress on --restart` changes that");
  return c;
}

RequestedPlaces requested_ports(const Invocation& call) {
  return {.bus_port = port_given(call, "bus-port"),
          .api_port = port_given(call, "api-port"),
          .nodes_port = port_given(call, "nodes-port")};
}

Result<ClusterConfig> present_config(const Invocation& call, ClusterConfig c, Claims* claims) {
  c.proxy_mode = text_given(call, "proxy-mode").value_or(c.proxy_mode);
  c.network = text_given(call, "network").value_or(c.network);
  if (Status s = choose_address(call, &c); !s) return s.error();
  if (call.options.given("schedulable")) c.schedulable = call.options.flag("schedulable");
  if (auto proxies = text_given(call, "ingress-trusted-proxies"))
    c.ingress_trusted_proxies = *proxies;
  if (call.options.given("kubelet-arg")) c.kubelet_args = call.options.list("kubelet-arg");
  auto warning = keep_places(requested_ports(call), &c, claims);
  if (!warning) return warning.error();
  note(*warning);
  if (Status s = choose_queues_server(call, &c, claims); !s) return s.error();
  note(keep_ingress(requested_ingress(call), &c, claims));
  return c;
}

bool needs_restart(const Invocation& call, const ClusterConfig& config) {
  RequestedPlaces ports = requested_ports(call);
  return call.options.flag("restart") ||
         (ports.bus_port.value_or(0) != 0 && *ports.bus_port != config.bus_port) ||
         (ports.api_port.value_or(0) != 0 && *ports.api_port != config.api_port);
}

// Lets one `up` at a time work on a state directory.
class DirectoryLock {
 public:
  explicit DirectoryLock(const std::string& directory) : directory_(directory) {
    std::error_code code;
    std::filesystem::create_directories(directory, code);
    fd_ = ::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd_ >= 0) ::flock(fd_, LOCK_EX);
  }
  ~DirectoryLock() {
    ::rmdir(directory_.c_str());  // succeeds if no cluster was created
    if (fd_ >= 0) ::close(fd_);
  }
  DirectoryLock(const DirectoryLock&) = delete;

 private:
  std::string directory_;
  int fd_ = -1;
};

Status start(const Invocation& call, const Layout& layout, const ClusterConfig& config) {
  if (Status s = check_ready(config, layout); !s) return s;
  auto cloud = requested_cloud_settings(call.options, config, layout);
  if (!cloud) return cloud.error();
  std::printf("cluster %s in %s\n", config.name.c_str(), layout.dir.c_str());
  std::fflush(stdout);
  if (Status s = write_cloud_settings(layout, *cloud); !s) return s;
  if (Status s = prepare(config, layout, ::time(nullptr)); !s) return s;
  if (Status s = choose_kept(call, layout); !s) return s;
  return start_prepared(config, layout, static_cast<int>(call.options.number("wait")));
}

// A program that isn't ours may take a port before the new cluster does: then with other ports.
Status create(const Invocation& call, const Layout& layout) {
  for (int tries = 1;; ++tries) {
    Claims claims;
    auto config = new_config(call, &claims);
    if (!config) return config.error();
    Status s = start(call, layout, *config);
    if (s || s.error().code != Code::kConflict || tries == kStartTries) return s;
    std::printf("%s\ntrying other ports\n", s.error().message.c_str());
    if (Status stopped = stop_supervisor(lock_owner(layout.lock())); !stopped) return stopped;
  }
}

Status start_again(const Invocation& call, const Layout& layout, const ClusterConfig& present) {
  Claims claims;
  auto config = present_config(call, present, &claims);
  return config ? start(call, layout, *config) : Status(config.error());
}

double now_seconds() {
  timespec t{};
  ::clock_gettime(CLOCK_MONOTONIC, &t);
  return static_cast<double>(t.tv_sec) + static_cast<double>(t.tv_nsec) / 1e9;
}

Status run(const Invocation& call) {
  if (Status s = check_queues_server(call); !s) return s;
  double began = now_seconds();
  if (Status s = check_proxy_mode(call.options.text("proxy-mode")); !s)
    return Error(Code::kBadRequest, "--proxy-mode " + s.error().message);
  if (Status s = check_network(call.options.text("network")); !s)
    return Error(Code::kBadRequest, "--network " + s.error().message);
  Layout layout = layout_of(call.options.text("state"));
  DirectoryLock lock(layout.dir);
  auto config = read_config(layout);
  if (!config && config.error().code != Code::kNotFound) return config.error();
  if (config) {
    if (Status s = check_not_removed(layout); !s) return s;
    if (Status s = check_fixed_settings(call.options, *config); !s) return s;
    if (Status s = check_ingress(call, !config->node.empty()); !s) return s;
  }
  if (config && config->joined()) {
    ClusterConfig requested = *config;
    requested.address = text_given(call, "address").value_or(config->address);
    if (Status s = check_membership(layout, requested, ::time(nullptr)); !s) return s;
  }
  pid_t pid = config ? lock_owner(layout.lock()) : 0;
  if (pid != 0 && is_stopping(layout.status())) {
    if (Status s = stop_supervisor(pid); !s) return s;
    pid = 0;
  }
  if (pid != 0 && needs_restart(call, *config)) {
    if (Status s = check_new_ports(requested_ports(call), *config); !s) return s;
    if (Status s = stop_supervisor(pid); !s) return s;
  } else if (pid != 0) {
    std::printf("already running, supervised by process %d\n", pid);
    if (Status s = report_pending(call, layout, *config); !s) return s;
    Status s = wait_until_ready(layout, *config, static_cast<int>(call.options.number("wait")));
    if (s || lock_owner(layout.lock()) != 0) return s;
    std::printf("it has stopped in the meantime; starting it again\n");
  }
  Status s = config ? start_again(call, layout, *config) : create(call, layout);
  if (!s) return s;
  std::printf("ready after %.1f s\n", now_seconds() - began);
  if (!config || !config->joined())
    std::printf("  export KUBECONFIG=%s\n", layout.kubeconfig().c_str());
  return {};
}

}  // namespace

extern const Verb kVerb{
    .name = "up",
    .group = VerbGroup::kCluster,
    .summary = "Start a cluster on this machine, or start it again",
    .usage = {"up [options]"},
    .details =
        "A cluster keeps the settings that it was created with. Later, `up` can change only the "
        "ports, `--address`, `--ingress`, `--ingress-trusted-proxies`, `--proxy-mode`, `--network` "
        "between auto and vxlan, "
        "`--load-balancer-range`, `--cloud-provider`, `--queues-server`, `--kubelet-arg` and the "
        "`--keep-…` limits; "
        "add `--restart` if the cluster is running. "
        "It rejects other values for the other settings.",
    .examples = {{"kubus up"},
                 {"kubus up --state /srv/test --api-port 7443 --bus-port 5222"},
                 {"kubus up --no-node --state /tmp/control-plane"},
                 {"kubus up --restart"}},
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_up
