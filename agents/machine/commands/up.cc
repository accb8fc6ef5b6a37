#include <fcntl.h>
#include <sys/file.h>
#include <time.h>
#include <unistd.h>

#include <cstdio>
#include <filesystem>
#include <utility>

#include "agents/machine/commands/cluster/after_restore.h"
#include "agents/machine/commands/cluster/clones.h"
#include "agents/machine/commands/cluster/foreground.h"
#include "agents/machine/commands/cluster/moved_plane.h"
#include "agents/machine/commands/cluster/node_options.h"
#include "agents/machine/commands/cluster/other_machines.h"
#include "agents/machine/commands/cluster/pod_network.h"
#include "agents/machine/commands/cluster/pool_option.h"
#include "agents/machine/commands/cluster/readiness.h"
#include "agents/machine/commands/cluster/starting.h"
#include "agents/machine/commands/cluster/visitors_address.h"
#include "agents/machine/interface/commands.h"
#include "agents/machine/join/holder.h"
#include "agents/machine/join/membership.h"
#include "agents/machine/settings/choices.h"
#include "agents/machine/setup/components.h"
#include "agents/machine/setup/dns_stand_in.h"
#include "agents/machine/setup/places.h"
#include "agents/machine/setup/prepare.h"
#include "agents/machine/setup/private_network.h"
#include "agents/machine/setup/queue_server.h"
#include "agents/machine/setup/signing_keys.h"
#include "agents/machine/state/authentication.h"
#include "agents/machine/state/control_plane.h"
#include "agents/machine/state/defaults.h"
#include "agents/machine/state/option_warnings.h"
#include "agents/machine/state/passwords.h"
#include "agents/machine/state/settings.h"
#include "agents/machine/state/trial.h"
#include "agents/machine/supervisor/supervisor.h"
#include "agents/machine/supervisor/systemd.h"
#include "schemas/lib/base/words.h"
#include "services/common/host/node/stop_request.h"
#include "services/common/host/os/addresses.h"
#include "services/common/host/os/files.h"
#include "services/common/kinds/settings/cluster_settings.h"

namespace kubus::machine::commands {
namespace verb_up {
namespace {

constexpr const char* kHollowPodCidr = "10.128.0.0/9";  // a /24 for each of thousands of nodes
constexpr int kStartTries = 3;

uint16_t port_of(const Command& call, const char* option) {
  return static_cast<uint16_t>(call.options.number(option));
}

void note(const std::string& text) {
  if (!text.empty()) std::printf("  note       %s\n", text.c_str());
}

// Keeps the saved address as long as this machine has it. At boot it may come late, so it is only
// replaced by another real address, and never if other machines depend on it.
Status choose_address(const Command& call, ClusterConfig* c) {
  auto requested = text_given(call, "address");
  if (!c->address.empty() && free_port(c->address, 0) != 0) return {};
  if (requested) {
    return Error(Code::kBadRequest, "cannot listen on " + *requested +
                                        "; --address takes an IPv4 address of this machine");
  }
  std::string saved = std::exchange(c->address, primary_address());
  // A DHCP client takes a link-local address, with a default route, until its server answers.
  bool offline = c->address.empty() || c->address.starts_with("169.254.");
  bool for_programs = exists(programs_only_file(layout_of(call.options.text("state"))));
  if (!saved.empty() && (offline || (c->nodes_port != 0 && !for_programs))) {
    return Error(Code::kUnavailable, "this machine doesn't have the cluster's address " + saved +
                                         "; run `kubus up` again when the network is up, or "
                                         "choose another address with --address");
  }
  if (!saved.empty()) note("this machine no longer has " + saved + "; using " + c->address);
  if (!saved.empty() && for_programs)
    note("change the address in `tlsServers` of programs' credentials");
  if (!c->address.empty()) return {};
  c->address = c->listen;
  std::printf(
      "  note       this machine has no default route, so the node's address is %s and Pods\n"
      "             can't reach the API; use --address to choose another address\n",
      c->address.c_str());
  return {};
}

// Sets what the options give, and returns the settings that changed.
Result<Settings> take_options(const Command& call, ClusterConfig* c) {
  ClusterConfig before = *c;
  auto changed = apply_options(call.options, c);
  machine::date_shared_settings(before, static_cast<uint64_t>(::time(nullptr)) * 1000, c);
  if (changed) print_option_warnings(before, *c);
  bool for_kubelet = false;
  for (const char* option :
       {"kubelet-arg", "max-pods", "system-reserved", "kube-reserved", "node-label", "node-taint"})
    for_kubelet |= call.options.given(option);
  if (changed && for_kubelet) {
    if (Status s = check_kubelet_args(*c, layout_of(call.options.text("state"))); !s)
      return s.error();
  }
  if (changed && c->ingress_address != before.ingress_address) {
    if (Status s = check_new_visitors_address(*c); !s) return s.error();
  }
  if (!changed || call.options.text("queues-server").empty()) return changed;
  std::string problem = queue_server_problem(*c);
  return problem.empty() ? changed : Error(Code::kBadRequest, problem);
}

Status take_backup_settings(const Layout& layout, ClusterConfig* c) {
  auto changed = take_restored_settings(layout, c);
  if (!changed) return changed.error();
  if (std::string names = option_names(*changed); !names.empty())
    note("the restored backup sets " + names);
  return {};
}

Result<ClusterConfig> new_config(const Command& call, const Layout& layout, Claims* claims) {
  ClusterConfig c;
  if (call.options.number("hollow") > 0) {
    c.pod_cidr = kHollowPodCidr;
  } else {
    c.node = host_name();
  }
  c.fixed_address = call.options.given("address");
  set_defaults_of_new_node(&c);
  if (Status s = take_backup_settings(layout, &c); !s) return s.error();
  if (auto taken = take_options(call, &c); !taken) return taken.error();
  c.nodes_port = 0;  // until accept_machines()
  if (Status s = choose_address(call, &c); !s) return s.error();
  uint16_t api_port = port_of(call, "api-port"), bus_port = port_of(call, "bus-port");
  RequestedPlaces requested{.bus_port = bus_port,
                            .api_port = api_port,
                            .pod_cidr = text_given(call, "pod-cidr"),
                            .service_cidr = text_given(call, "service-cidr")};
  if (exists(layout.restored_settings())) {  // its objects have addresses of these ranges
    requested.pod_cidr = c.pod_cidr;
    requested.service_cidr = c.service_cidr;
  }
  if (Status s = choose_places(requested, &c, claims); !s) return s.error();
  if (api_port != 0 && c.api_port != api_port)
    std::printf("  note       port %d is in use; the API takes %d\n", api_port, c.api_port);
  if (bus_port != 0 && c.bus_port != bus_port)
    std::printf("  note       port %d is in use; the bus takes %d\n", bus_port, c.bus_port);
  if (Status s = choose_queues_port(&c, claims); !s) return s.error();
  if (call.options.given("nodes-port")) {
    if (Status s = accept_machines(port_of(call, "nodes-port"), &c, claims); !s) return s.error();
  }
  if (!c.node.empty()) {
    if (Status s = choose_stream_port(&c, claims); !s) return s.error();
  }
  if (Status s = check_node_name(c.node); !s) return s.error();
  if (Status s = check_settings(c); !s) return s.error();
  auto ingress = choose_ingress(requested_ingress(call), &c, claims);
  if (!ingress) return ingress.error();
  if (!ingress->empty()) note(*ingress + "; `kubus up --ingress on --restart` changes that");
  return c;
}

RequestedPlaces requested_ports(const Command& call) {
  return {.bus_port = port_given(call, "bus-port"),
          .api_port = port_given(call, "api-port"),
          .nodes_port = port_given(call, "nodes-port")};
}

// `c`: the settings of an existing cluster, with the options.
Result<ClusterConfig> present_config(const Command& call, ClusterConfig c, Claims* claims) {
  if (Status s = choose_address(call, &c); !s) return s.error();
  // The cluster has never accepted other machines.
  uint16_t first_nodes_port = c.link_port == 0 ? std::exchange(c.nodes_port, 0) : 0;
  auto warning = keep_places(requested_ports(call), &c, claims);
  if (!warning) return warning.error();
  note(*warning);
  if (Status s = first_nodes_port != 0 ? accept_machines(first_nodes_port, &c, claims) : Status();
      !s)
    return s.error();
  if (Status s = c.joined() ? Status() : choose_queues_port(&c, claims); !s) return s.error();
  RequestedIngress ingress = requested_ingress(call);
  note(keep_ingress(ingress, &c, claims));
  // The haproxy of an Ingress that was on may still have the ports.
  auto saved = read_config(layout_of(call.options.text("state")));
  if (c.ingress && saved && !saved->ingress) note(fit_ingress_addresses(ingress, &c));
  return c;
}

bool needs_restart(const Command& call, const ClusterConfig& config) {
  RequestedPlaces ports = requested_ports(call);
  // A service takes over from a supervisor that runs outside it.
  return call.options.flag("restart") || call.options.given("server") ||
         !controlled_service().empty() ||
         (ports.bus_port.value_or(0) != 0 && *ports.bus_port != config.bus_port) ||
         (ports.api_port.value_or(0) != 0 && *ports.api_port != config.api_port);
}

// Checks what the start would check, while the cluster still runs. Chooses the address.
Status check_restart(const Command& call, const Layout& layout, const ClusterConfig& running,
                     ClusterConfig* next) {
  if (Status s = choose_address(call, next); !s) return s;
  if (Status s = check_new_ports(requested_ports(call), running, next->address); !s) return s;
  if (running.nodes_port == 0 && next->nodes_port != 0) {
    ClusterConfig trial = *next;
    Claims claims;
    if (Status s = accept_machines(next->nodes_port, &trial, &claims); !s) return s;
  }
  if (auto plane = read_control_plane(layout); !plane) return plane.error();
  if (Status s = check_against_guests(layout, running, *next); !s) return s;
  return check_ready(*next, layout);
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

int seconds_to_wait(const Command& call) {
  return static_cast<int>(call.options.number("wait"));
}

Status start(const Layout& layout, ClusterConfig config, int seconds) {
  if (Status s = check_ready(config, layout); !s) return s;
  if (auto saved = read_config(layout)) note(advice_after_move(layout, *saved, config));
  uint16_t port = config.wireguard_port;
  if (Status s = choose_wireguard_port(layout, &config); !s) return s;
  if (port != 0 && port != config.wireguard_port)
    std::printf("  note       UDP port %d is in use; WireGuard takes %d\n", port,
                config.wireguard_port);
  std::printf("cluster %s in %s\n", config.name.c_str(), layout.dir.c_str());
  std::fflush(stdout);
  if (Status s = prepare(config, layout, ::time(nullptr)); !s) return s;
  return start_prepared(config, layout, seconds);
}

// Receivers drop a CloudEvent whose source and id they have seen, and the ids are revisions. Most
// clusters have the name "default".
std::string unique_source(const std::string& name) {
  constexpr size_t kDigits = 16;
  return "/kubus/" + name + "/" + random_password().substr(0, kDigits);
}

// A program that isn't ours may take a port before the new cluster does: then with other ports.
Status create(const Command& call, const Layout& layout) {
  if (call.options.given("server"))
    return Error(Code::kBadRequest,
                 "--server is only for a node that has joined; see `kubus join`");
  auto restored = read_file(layout.restored_settings());  // each attempt uses it up
  // With a history, receivers may know its source already.
  bool has_history = exists(layout.store() + "/tables");
  for (int tries = 1;; ++tries) {
    Claims claims;
    auto config = new_config(call, layout, &claims);
    if (!config) return config.error();
    if (!has_history && config->subscription_source.empty())
      config->subscription_source = unique_source(config->name);
    // A restored cluster isn't new, and old changes would lock out the release that saved it.
    if (!has_history)
      set_defaults_of_new_cluster([&](const auto& name) { return call.options.given(name); },
                                  &*config);
    if (!call.options.given("ingress-address")) leave_visitors_to_original(layout, &*config);
    Status s = take_back_api_address(layout, &*config, &claims);
    if (s) s = take_pool_option(call, *config, layout);
    if (s) s = start(layout, *config, seconds_to_wait(call));
    if (s || s.error().code != Code::kConflict || tries == kStartTries) return s;
    std::printf("%s\ntrying other ports\n", s.error().message.c_str());
    if (Status stopped = stop_supervisor(lock_owner(layout.lock())); !stopped) return stopped;
    if (restored) s = write_file(layout.restored_settings(), *restored);
    if (restored && !s) return s;
  }
}

Status start_again(const Command& call, const Layout& layout, const ClusterConfig& present,
                   int seconds) {
  Claims claims;
  if (auto saved = read_config(layout)) {
    auto lowered = settings::lowered_limits(shared_values(*saved), shared_values(present));
    if (!lowered.empty()) std::fprintf(stderr, "Data: %s\n", settings::loss_text(lowered).c_str());
  }
  auto config = present_config(call, present, &claims);
  return config ? start(layout, *config, seconds) : Status(config.error());
}

// An interruption must not leave the machine stopped. A supervisor of an earlier release starts no
// stand-in.
Status restart(const Command& call, const Layout& layout, const ClusterConfig& present,
               pid_t supervisor) {
  start_dns_stand_in(layout);
  {
    const HeldInterruptions held;
    if (Status s = stop_supervisor(supervisor); !s) return s;
    if (Status s = start_again(call, layout, present, 0); !s) return s;
  }
  await_dns_successor(layout);
  auto started = read_config(layout);
  if (!started) return started.error();
  return wait_until_ready(layout, *started, seconds_to_wait(call));
}

double now_seconds() {
  timespec t{};
  ::clock_gettime(CLOCK_MONOTONIC, &t);
  return static_cast<double>(t.tv_sec) + static_cast<double>(t.tv_nsec) / 1e9;
}

// Returns the network to which the cluster switches once it runs, if any. For an existing
// cluster, it removes that option from `requested` and `changed`.
Result<std::optional<std::string>> take_switch(const Command& call,
                                               const Result<ClusterConfig>& present,
                                               ClusterConfig* requested, Settings* changed) {
  std::optional<std::string> out;
  if (present) {
    auto other = take_network_switch(*present, requested);
    if (!other) return other;
    out = *other;
    if (out) std::erase_if(*changed, [](const Setting* s) { return s->option == "network"; });
    if (present->joined()) return out;
  }
  // Repeating the option continues a switch.
  return text_given(call, "network") == "wireguard" ? text_given(call, "network") : out;
}

Status finish_switch(const Command& call, const Layout& layout,
                     const std::optional<std::string>& network) {
  if (!network) return {};
  return switch_network(layout, *network, static_cast<int>(call.options.number("wait")));
}

// A node that has lost its address continues with the one that leads to the control plane, unless
// another machine runs as that node.
Status follow_address(const Command& call, const Layout& layout, const ClusterConfig& saved,
                      ClusterConfig* c) {
  if (c->behind_nat) return become_holder(layout, saved, *c);
  c->fixed_address |= call.options.given("address");
  if (free_port(c->address, 0) == 0) {
    if (call.options.given("address")) return choose_address(call, c);
    if (c->fixed_address) return {};  // it may come up later than the others
    std::string now = address_towards(c->server.substr(0, c->server.rfind(':')));
    if (now.empty() || now.starts_with("169.254.")) return {};  // the network isn't up yet
    note("this machine no longer has " + c->address + "; using " + now);
    c->address = now;
  }
  bool runs = lock_owner(layout.lock()) != 0, moves = c->address != saved.address;
  if (runs && !needs_restart(call, *c)) {
    if (!moves) return {};
    return Error(Code::kConflict,
                 "add --restart to give the running node the address " + c->address);
  }
  // A refused restart must leave the node its certificate.
  if (Status s = runs && moves ? check_restart(call, layout, saved, c) : Status(); !s) return s;
  if (Status s = become_holder(layout, saved, *c); !s) return s;
  return take_address(layout, *c, ::time(nullptr));
}

// Gives a machine behind NAT its address, which the later steps bind to.
Status check_joined(const Layout& layout, const ClusterConfig& config) {
  if (Status s = check_membership(layout, config, ::time(nullptr)); !s) return s;
  if (config.behind_nat && config.ingress)
    return Error(Code::kBadRequest, "a machine behind NAT can't serve Ingresses");
  return hold_tunnel_address(config, layout);
}

// Sets `requested` to the settings of an existing cluster with the options, and returns those that
// changed.
Result<Settings> take_changes(const Command& call, const Layout& layout, ClusterConfig* config,
                              ClusterConfig* requested) {
  if (Status s = check_not_removed(layout); !s) return s.error();
  if (Status s = check_not_refused(layout, *config); !s) return s.error();
  if (Status s = take_backup_settings(layout, config); !s) return s.error();
  const auto server = text_given(call, "server");
  if (server) {
    if (Status s = follow_control_plane(layout, *server, port_given(call, "nodes-port"), config);
        !s)
      return s.error();
  }
  *requested = *config;
  auto taken = take_options(call, requested);
  if (!taken) return taken.error();
  Settings ignored = ignored_options(call.options, *config);
  if (server) std::erase_if(ignored, [](const Setting* s) { return s->option == "nodes-port"; });
  if (!ignored.empty())
    note("a node ignores " + option_names(ignored) + "; set that on the control plane");
  if (Status s = check_fixed_settings(*taken, *config, *requested); !s) return s.error();
  if (Status s = check_changed_settings(layout, *config, *requested); !s) return s.error();
  Status s = config->joined() ? follow_address(call, layout, *config, requested)
                              : check_former_address(layout, *config, *requested);
  if (s && config->joined()) s = check_joined(layout, *requested);
  return s ? taken : s.error();
}

// The line with the kubeconfig stays the last one, where scripts expect it.
void print_next_steps(const Command& call, const Layout& layout) {
  std::string state = call.options.given("state") ? " --state " + for_shell(layout.dir) : "";
  auto step = [&](const char* aim, const char* command) {
    std::printf("  %-24skubus %s%s\n", aim, command, state.c_str());
  };
  if (!call.options.flag("restart")) {
    step("to open the dashboard:", "ui");
    step("to run a Compose file:", "compose up");
    step("to run manifests:", "apply -f FILE");
    step("to work from a laptop:",
         "user create NAME --role edit -n PROJECT --create-namespace --kubeconfig FILE");
    if (auto config = read_config(layout); config && config->acme_email.empty())
      step("to get certificates:",
           "up --restart --acme-email ADDRESS --acme-agree --acme-domain DOMAIN");
    step("to add a machine:", "token create");
    std::printf("  to use kubectl or Helm:\n");
  }
  std::printf("  export KUBECONFIG=%s\n", layout.kubeconfig().c_str());
}

Status start_or_await(const Command& call, const Layout& layout) {
  double began = now_seconds();
  if (take_over_start(layout)) {
    auto prepared = read_config(layout);
    return prepared ? start_prepared(*prepared, layout, 0) : Status(prepared.error());
  }
  DirectoryLock lock(layout.dir);
  if (read_stop_request(layout.kubelet())) note("waiting for `kubus down` to finish");
  await_stop_request(layout.kubelet());
  auto config = read_config(layout);
  if (!config && config.error().code != Code::kNotFound) return config.error();
  ClusterConfig requested;
  Settings changed;
  if (config) {
    if (Status s = config->joined() ? Status() : check_signing_keys(layout); !s) return s;
    auto taken = take_changes(call, layout, &*config, &requested);
    if (!taken) return taken.error();
    changed = *taken;
    if (Status s = take_pool_option(call, requested, layout); !s) return s;
  }
  auto network = take_switch(call, config, &requested, &changed);
  if (!network) return network.error();
  pid_t pid = config ? lock_owner(layout.lock()) : 0;
  if (pid != 0 && is_stopping(layout.status())) {
    if (Status s = stop_supervisor(pid); !s) return s;
    pid = 0;
  }
  const bool restarts = pid != 0 && needs_restart(call, *config);
  if (restarts) {
    if (Status s = check_restart(call, layout, *config, &requested); !s)
      return Error(s.error().code, s.error().message + "\n  the cluster keeps running");
  } else if (pid != 0) {
    std::printf("already running, supervised by process %d\n", pid);
    if (!changed.empty())
      note("add --restart to apply " + option_names(changed) + " to the running cluster");
    Status s = wait_until_ready(layout, *config, seconds_to_wait(call));
    if (s) return finish_switch(call, layout, *network);
    if (lock_owner(layout.lock()) != 0) return s;
    std::printf("it has stopped in the meantime; starting it again\n");
  }
  Status s = restarts ? restart(call, layout, requested, pid)
             : config ? start_again(call, layout, requested, seconds_to_wait(call))
                      : create(call, layout);
  if (s) s = finish_switch(call, layout, *network);
  if (!s) return s;
  if (call.options.number("wait") != 0) note(await_shared_settings(layout));
  for (const std::string& command : taint_commands(config ? *config : requested, requested))
    note("a node can't remove or change its taints; run `" + command + "`");
  std::printf("ready after %.1f s\n", now_seconds() - began);
  if (!config || !config->joined()) print_next_steps(call, layout);
  return {};
}

Status run(const Command& call) {
  prepare_own_process();
  Layout layout = layout_of(call.options.text("state"));
  if (is_trial(layout))
    return Error(
        Code::kConflict,
        layout.dir +
            " is a trial, which starts only with `kubus restore BACKUP --trial --replace`");
  bool restored = exists(layout.restored_settings());
  Status s = restored ? keep_restored_schedule(layout) : Status();
  if (s) s = start_or_await(call, layout);
  if (!s || call.options.number("wait") == 0) return s;
  if (Status usable = call.options.given("pool") ? wait_until_pool_is_usable(layout) : Status();
      !usable)
    note("claims can't use the pool yet: " + usable.error().message);
  if (Status added = add_restored_schedule(layout); !added)
    note("the backup's schedule isn't restored, so run this again: " + added.error().message);
  if (!restored) return {};
  if (Status listed = print_restored_state(layout); !listed)
    note("the restored volumes and credentials can't be listed: " + listed.error().message);
  return {};
}

}  // namespace
}  // namespace verb_up

Status run_up(const Command& call) {
  // A reader such as `head` must not end a restart between its stop and its start.
  (void)std::signal(SIGPIPE, SIG_IGN);
  return start_and_stay(call, verb_up::run);
}

}  // namespace kubus::machine::commands
