#include <boost/json/parse.hpp>
#include <cstdio>
#include <filesystem>

#include "agents/machine/commands/cluster/foreground.h"
#include "agents/machine/commands/cluster/moved_plane.h"
#include "agents/machine/commands/cluster/node_options.h"
#include "agents/machine/commands/cluster/pool_option.h"
#include "agents/machine/commands/cluster/stale_copies.h"
#include "agents/machine/commands/cluster/starting.h"
#include "agents/machine/commands/doctor/wireguard.h"
#include "agents/machine/interface/commands.h"
#include "agents/machine/join/holder.h"
#include "agents/machine/join/joining.h"
#include "agents/machine/join/plane_token.h"
#include "agents/machine/setup/components.h"
#include "agents/machine/setup/leftovers.h"
#include "agents/machine/setup/prepare.h"
#include "agents/machine/setup/private_network.h"
#include "agents/machine/state/control_plane.h"
#include "agents/machine/state/defaults.h"
#include "agents/machine/state/option_warnings.h"
#include "agents/machine/state/settings.h"
#include "agents/machine/supervisor/environment.h"
#include "agents/machine/supervisor/supervisor.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/token/join.h"
#include "services/common/host/node/pod_network/wireguard.h"
#include "services/common/host/os/addresses.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"

namespace kubus::machine::commands {
namespace verb_join {
namespace {

// A machine that was removed from a cluster can join again, or join another one.
Status check_new(const Layout& layout) {
  auto config = read_config(layout);
  if (!config) return config.error().code == Code::kNotFound ? Status() : Status(config.error());
  if (config->joined()) return {};
  auto members = read_machine_list(layout);
  if (!members) return members.error();
  bool only_copy = members->machines.size() == 1 && members->machines[0].address == config->address;
  if (is_replicated(layout) && !only_copy) {
    pid_t supervisor = lock_owner(layout.lock());
    if (supervisor == 0) return {};
    if (!check_not_removed(layout)) return stop_supervisor(supervisor);
    return Error(Code::kConflict, "this machine is part of a control plane; remove it there first");
  }
  return Error(Code::kConflict,
               layout.dir + " has a cluster of its own; choose another directory with --state");
}

// The new Node may get another range for its Pods, and the old one may belong to another machine.
Status end_previous_node(const Layout& layout) {
  auto previous = read_config(layout);
  if (!previous) return {};
  if (Status s = stop_supervisor(lock_owner(layout.lock())); !s) return s;
  if (Status s = stop_node(*previous, layout); !s) return s;
  for (const std::string& network : {layout.containerd() + "/cni", layout.network()}) {
    std::error_code code;
    std::filesystem::remove_all(network, code);
    if (code) return Error(Code::kInternal, "cannot remove " + network + ": " + code.message());
  }
  if (Status s = drop_cached_volumes(layout); !s) return s;
  return remove_refusal(layout);
}

// nullopt: the cluster's view of this machine decides.
Result<std::optional<bool>> requested_nat(const Command& call) {
  auto given = text_given(call, "behind-nat");
  if (given && given != "on" && given != "off")
    return Error(Code::kBadRequest, "--behind-nat must be on or off");
  bool reachable = call.options.flag("control-plane") || text_given(call, "ingress") == "on";
  if (given == "on" && reachable)
    return Error(Code::kBadRequest, "--behind-nat on excludes --control-plane and --ingress on");
  if (given || call.options.flag("control-plane")) return std::optional(given == "on");
  return std::optional<bool>();
}

Status prepare_wireguard(const Layout& layout, ClusterConfig* config) {
  if (!uses_wireguard(*config)) return {};
  if (Status s = hold_tunnel_address(*config, layout); !s) return s;
  if (Status s = choose_wireguard_port(layout, config); !s) return s;
  std::printf("  network    WireGuard on UDP port %d\n", config->wireguard_port);
  if (config->behind_nat) {
    std::printf("             behind NAT: its address is %s, and it serves no Ingresses\n",
                config->address.c_str());
  }
  return {};
}

// Returns whether the previous node serves Ingresses. Its ports are in use until it ends.
bool inherit_ingress(const Command& call, const Layout& layout, ClusterConfig* config) {
  auto previous = read_config(layout);
  if (!previous || !previous->ingress) return false;
  config->ingress = true;
  config->ingress_http_port = previous->ingress_http_port;
  config->ingress_https_port = previous->ingress_https_port;
  if (!requested_ingress(call).all_addresses && !previous->ingress_on_all_addresses)
    config->ingress_on_all_addresses = false;
  if (!call.options.given("ingress-ipv6")) config->ingress_ipv6 = previous->ingress_ipv6;
  if (!call.options.given("ingress-proxy-protocol"))
    config->ingress_proxy_protocol = previous->ingress_proxy_protocol;
  if (!call.options.given("ingress-trusted-proxies"))
    config->ingress_trusted_proxies = previous->ingress_trusted_proxies;
  return true;
}

Result<ClusterConfig> config_of(const Command& call, const ClusterAddress& server) {
  ClusterConfig out;
  out.node = host_name();
  out.fixed_address = call.options.given("address");
  set_defaults_of_new_node(&out);
  out.address = address_towards(server.host);
  if (auto applied = apply_options(call.options, &out); !applied) return applied.error();
  print_option_warnings({}, out);
  if (Status s = check_kubelet_args(out, layout_of(call.options.text("state"))); !s)
    return s.error();
  if (Status s = check_node_name(out.node); !s) return s.error();
  if (Status s = check_settings(out); !s) return s.error();
  if (out.address.empty())
    return Error(Code::kUnavailable, "this machine has no route to " + server.host);
  if (free_port(out.address, 0) == 0) {
    return Error(Code::kBadRequest, "cannot listen on " + out.address +
                                        "; --address takes an IPv4 address of this machine");
  }
  return out;
}

// A member behind NAT would get a vote, although the others can't connect to it.
Status check_not_behind_nat(JoinRequest request, const SharedFiles& files,
                            const ClusterConfig& config) {
  boost::system::error_code code;
  boost::json::value theirs = boost::json::parse(files.at("config.json"), code);
  if (text_in(theirs, "network") != pod_network::kWireguardNetwork) return {};
  request.behind_nat.reset();
  auto behind_nat = machine::is_behind_nat(request, config);
  if (!behind_nat) return behind_nat.error();
  if (!*behind_nat) return {};
  return Error(Code::kConflict,
               "the cluster sees this machine at another address, and a machine behind NAT can't "
               "join the control plane. If the others do reach it at " +
                   config.address + ", add `--behind-nat off`");
}

// Empty unless the machine joins the control plane. Changes nothing.
Result<SharedFiles> shared_files(const Command& call, const JoinRequest& request,
                                 const ClusterConfig& config) {
  if (call.options.flag("control-plane") == call.options.text("key").empty())
    return Error(Code::kBadRequest, "--control-plane and --key must be given together");
  if (!call.options.flag("control-plane")) return SharedFiles();
  uint16_t port = request.server.port;
  if (free_port(config.listen, config.address, port) != port) {
    return Error(Code::kConflict, "port " + std::to_string(port) +
                                      " is in use; the API needs it on each control-plane machine");
  }
  auto files = fetch_shared_files(request, call.options.text("key"));
  if (!files || text_given(call, "behind-nat")) return files;
  if (Status s = check_not_behind_nat(request, *files, config); !s) return s.error();
  return files;
}

// Returns a warning, or "".
Result<std::string> take_places(const SharedFiles& files, const Layout& layout,
                                ClusterConfig* config, Claims* claims) {
  if (files.empty()) return keep_places({}, config, claims);
  uint16_t nodes_port = std::exchange(config->bus_port, ClusterConfig().bus_port);
  if (Status s = install_shared_files(files, layout, config); !s) return s.error();
  auto warning = keep_places({.bus_port = 0}, config, claims);
  if (!warning) return warning;
  if (Status s = accept_machines(nodes_port, config, claims); !s) return s.error();
  if (Status s = choose_queues_port(config, claims); !s) return s.error();
  return warning;
}

// A container repeats its command at each start, when the token may have expired.
bool has_joined(const Layout& layout) {
  auto config = read_config(layout);
  return config && (config->joined() || is_replicated(layout)) && check_not_removed(layout);
}

// Whether this machine is a node of the cluster at `server`, which has left its former address.
bool has_lost_its_server(const Layout& layout, const ClusterAddress& server) {
  auto config = read_config(layout);
  return config && config->joined() && config->server != server.str() &&
         check_own_api(layout, server.str()) && !check_own_api(layout, config->server);
}

Error start_joined(const Command& call, const Layout& layout, const ClusterAddress& server) {
  std::printf("  note       this machine has joined before, and keeps its cluster and settings\n");
  std::vector<std::string> up{find_program("kubus"),
                              "up",
                              "--state",
                              layout.dir,
                              "--wait",
                              std::to_string(call.options.number("wait"))};
  if (has_lost_its_server(layout, server)) up.insert(up.end(), {"--server", server.str()});
  return exec_program(up);
}

Status run(const Command& call) {
  prepare_own_process();
  if (call.words.size() != 1)
    return Error(Code::kBadRequest, "usage: kubus join ADDRESS --token … --ca-hash …");
  auto server = parse_cluster_address(call.words[0]);
  if (!server) return server.error();
  if (!token::parse_join_token(call.options.text("token")))
    return Error(Code::kBadRequest, "--token has the form abc123.0123456789abcdef");
  Layout layout = layout_of(call.options.text("state"));
  if (call.options.flag("foreground") && has_joined(layout))
    return start_joined(call, layout, *server);
  if (Status s = check_new(layout); !s) return s;
  auto config = config_of(call, *server);
  if (!config) return config.error();
  Claims claims;
  RequestedIngress ingress = requested_ingress(call);
  bool inherited = ingress.on.value_or(true) && inherit_ingress(call, layout, &*config);
  auto note = inherited ? std::string() : choose_ingress(ingress, &*config, &claims);
  if (!note) return note.error();
  if (!note->empty()) std::printf("  note       %s\n", note->c_str());
  if (Status s = check_ready(*config, layout); !s) return s;
  auto behind_nat = requested_nat(call);
  if (!behind_nat) return behind_nat.error();
  JoinRequest request{*server, call.options.text("token"), call.options.text("ca-hash"),
                      *behind_nat};
  auto files = shared_files(call, request, *config);
  if (!files) return files.error();
  if (Status s = take_pool_option(call, *config, layout); !s) return s;
  if (Status s = join_cluster(request, layout, &*config); !s) {
    // Its node still exists.
    const bool follows = s.error().code == Code::kConflict && has_lost_its_server(layout, *server);
    return follows ? start_joined(call, layout, *server) : s;
  }
  if (Status s = end_previous_node(layout); !s) return s;
  std::printf("node %s of the cluster %s\n", config->node.c_str(), config->name.c_str());
  if (Status s = prepare_wireguard(layout, &*config); !s) return s;
  std::fflush(stdout);
  inherited &= !config->behind_nat;
  std::string taken = inherited ? keep_ingress(ingress, &*config, &claims) : "";
  if (!taken.empty()) std::printf("  note       %s\n", taken.c_str());
  auto shared = take_places(*files, layout, &*config, &claims);
  if (!shared) return shared.error();
  if (!shared->empty()) std::printf("  note       %s\n", shared->c_str());
  if (Status s = choose_stream_port(&*config, &claims); !s) return s;
  if (Status s = prepare(*config, layout, ::time(nullptr)); !s) return s;
  // Again, now that the cluster's address families are known.
  if (Status s = check_ready(*config, layout); !s) return s;
  auto seconds = static_cast<int>(call.options.number("wait"));
  // A machine of the control plane reaches the store only once it runs.
  bool checked = config->joined() && set_stale_copies_aside(layout, *config);
  Status started = start_prepared(*config, layout, seconds);
  if (Status s = checked || !started ? Status() : set_stale_copies_aside(layout, *config); !s)
    std::fprintf(stderr, "Warning: stale copies of volumes weren't set aside: %s\n",
                 s.error().message.c_str());
  if (started && seconds > 0 && uses_wireguard(*config)) await_tunnel(layout, *config);
  return started;
}

}  // namespace
}  // namespace verb_join

Status run_join(const Command& call) {
  return start_and_stay(call, verb_join::run);
}

}  // namespace kubus::machine::commands
