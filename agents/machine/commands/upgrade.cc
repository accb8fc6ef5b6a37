#include <algorithm>
#include <cstdio>

#include "agents/machine/commands/cluster/readiness.h"
#include "agents/machine/interface/commands.h"
#include "agents/machine/join/membership.h"
#include "agents/machine/members/health.h"
#include "agents/machine/session/waiting.h"
#include "agents/machine/state/revoked.h"
#include "agents/machine/supervisor/supervisor.h"
#include "agents/machine/upgrade/order.h"
#include "agents/machine/upgrade/programs.h"
#include "agents/machine/upgrade/restart.h"
#include "bus/kit/informer.h"
#include "schemas/lib/base/architecture.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/options/program.h"
#include "schemas/lib/token/machine.h"
#include "services/common/kinds/guests/guests.h"
#include "services/common/net/http/http.h"

namespace kubus::machine::commands {
namespace verb_upgrade {
namespace {

struct Machine {
  std::string name, release, digest;
  bool member = false;  // of the control plane
};

void show(const std::string& machine, const std::string& text) {
  std::printf("  %-14s %s\n", machine.c_str(), text.c_str());
  std::fflush(stdout);
}

Result<std::vector<Machine>> joined_machines(Session& session, const ClusterConfig& config) {
  std::vector<Machine> out;
  if (config.nodes_port == 0) return out;  // the store may be older than NodeCredentials
  auto page = session.list_all(*credential_key("").kind, "", "", "");
  if (!page) return page.error();
  for (const Object& o : page->items) {
    out.push_back({std::string(o.name()),
                   std::string(o.annotation(token::kReleaseAnnotation).value_or("")),
                   std::string(o.annotation(token::kProgramsAnnotation).value_or(""))});
  }
  return out;
}

// Blocks until no member is silent or behind: then the store keeps its majority through a restart.
Status await_members(Session& session, const Roster& roster) {
  constexpr auto kPatience = std::chrono::seconds(10);
  auto reported = [&](const ListedMember& m) { return roster.machine(m.name) != nullptr; };
  auto healthy = [&] {
    return member_problems(roster).empty() && std::ranges::all_of(roster.listed(), reported);
  };
  Deadline deadline(session, kPatience);
  session.run_until([&] { return healthy() || deadline.passed(); });
  if (healthy()) return {};
  std::vector<Finding> problems = member_problems(roster);
  return Error(Code::kUnavailable, problems.empty()
                                       ? "a machine of the control plane doesn't report"
                                       : problems[0].what + "; " + problems[0].remedy);
}

// Puts the control plane's other machines first, as they report themselves.
Status add_members(Session& session, std::vector<Machine>* all) {
  auto plane = read_control_plane(session.layout());
  if (!plane || !*plane) return plane ? Status() : Status(plane.error());
  Roster roster(session.host().ports(), session.client().subjects());
  if (Status s = await_members(session, roster); !s) return s;
  for (const ListedMember& member : roster.listed()) {
    std::erase_if(*all, [&](const Machine& m) { return m.name == member.name; });
    const MachineStatus* status = roster.machine(member.name);
    if (status != nullptr && member.name != (*plane)->member)
      all->insert(all->begin(), {member.name, status->release, status->programs, true});
  }
  return {};
}

// Returns the control plane's machines and the named ones in that order, or all.
Result<std::vector<Machine>> select_machines(const std::vector<Machine>& all,
                                             const std::vector<std::string>& names,
                                             const std::string& first) {
  if (names.empty()) return all;
  std::vector<Machine> out;
  std::ranges::copy_if(all, std::back_inserter(out), &Machine::member);
  for (const std::string& name : names) {
    if (name == first || std::ranges::count(out, name, &Machine::name) > 0) continue;
    auto found = std::ranges::find(all, name, &Machine::name);
    if (found == all.end()) return Error(Code::kNotFound, "no machine has joined as " + name);
    out.push_back(*found);
  }
  return out;
}

Status upgrade_first(Session& session, const std::vector<Machine>& others, bool dry_run) {
  constexpr const char* kName = "control plane";
  // An upgrade that stopped halfway must not be continued from a member that it hasn't reached.
  for (const Machine& m : others) {
    if (!m.member || !token::is_later_release(m.release, version())) continue;
    return Error(Code::kConflict, "nothing was changed, because " + m.name + " runs Kubus " +
                                      m.release + " already; run `kubus upgrade` there");
  }
  if (runs_own_installation(session.layout())) {
    show(kName, "up to date");
    return {};
  }
  for (const Machine& m : others) {
    std::string why = token::check_release(m.release, version());
    if (why.empty()) continue;
    return Error(Code::kConflict, "nothing was changed, because of node " + m.name + ": " + why +
                                      "; choose a release that works with all nodes");
  }
  if (!dry_run) {
    Status s = restart_components(session, own_installation(), runs_as_service(session.layout()));
    if (!s) return Error(s.error().code, "stopped at the control plane: " + s.error().message);
  }
  show(kName, dry_run ? "would be upgraded" : "upgraded");
  return {};
}

// Serves this machine's programs to the cluster's nodes while the session's loop runs.
Result<std::unique_ptr<http::HttpServer>> offer(Session& session, const std::string& address,
                                                const UpgradeOrder& order) {
  const Layout& layout = session.layout();
  auto packed = pack_programs(own_installation(), layout);
  if (!packed) return packed.error();
  auto answer = [layout, path = kProgramsPath + order.digest,
                 archive = *std::move(packed)](const std::shared_ptr<http::Exchange>& exchange) {
    const http::HttpRequest& request = exchange->request();
    if (!is_among(request.peer.groups, "system:nodes") ||
        is_among(request.peer.groups, guests::kGroup))
      return exchange->respond(403, "text/plain", "only nodes can fetch the programs\n");
    auto revoked = machine::read_revocations(layout);
    auto certificate = revocations::certificate_in(request.peer.user, request.peer.extra);
    if (!revoked || !certificate || revoked->covers(*certificate)) {
      return exchange->respond(401, "text/plain",
                               revoked ? revocations::kRefusal : revoked.error().message);
    }
    if (request.path != path) return exchange->respond(404, "text/plain", "no such programs\n");
    exchange->respond(200, "application/x-tar", archive);
  };
  auto server = std::make_unique<http::HttpServer>(
      session.host().loop(), session.host().ports().log,
      http::HttpOptions{.addresses = {address},
                        .port = order.port,
                        .certificate_file = layout.pki("node.crt"),
                        .key_file = layout.pki("node.key"),
                        .client_ca_file = layout.pki("ca.crt")},
      std::move(answer));
  if (Status s = server->start(); !s)
    return Error(s.error().code, s.error().message + "; choose another port with --port");
  return server;
}

// The new agents report their digest by themselves, which shows that they reach the cluster.
// await_object() wouldn't see it: events of NodeCredentials have no content.
Status await_report(Session& session, const std::string& name, const std::string& digest,
                    const Deadline& deadline) {
  kit::Informer credentials(
      session.host().ports(), session.client(),
      {.kind = credential_key(name).kind, .field_selector = "metadata.name=" + name});
  credentials.start();
  auto reported = [&] {
    Object own = credentials.find("", name);
    return own && own.annotation(token::kProgramsAnnotation) == digest;
  };
  session.run_until([&] { return reported() || deadline.passed(); });
  return reported() ? Status() : Error(Code::kTimeout, "it doesn't report the new programs");
}

Status await_member(Session& session, const std::string& name, const std::string& digest,
                    const Deadline& deadline) {
  Roster roster(session.host().ports(), session.client().subjects());
  auto reported = [&] {
    const MachineStatus* status = roster.machine(name);
    return status != nullptr && status->programs == digest;
  };
  session.run_until([&] { return reported() || deadline.passed(); });
  if (!reported()) return Error(Code::kTimeout, "it doesn't report the new programs");
  return await_members(session, roster);
}

Status upgrade_joined(Session& session, const Machine& machine, const UpgradeOrder& order,
                      const Deadline& deadline) {
  const std::string& name = machine.name;
  auto node = session.get(node_key(name));
  if (!node) return node.error();
  if (!is_ready_node(*node))
    return Error(Code::kUnavailable, "it isn't Ready; to leave it out, name the other nodes");
  if (Status s = annotate_upgrade(session, name, order.str(), ""); !s) return s;
  std::string error;
  Status finished = await_object(session, node_key(name), deadline, [&](const Object& now) {
    error = now ? now.annotation(kUpgradeError).value_or("") : "it was removed";
    return !now || !now.annotation(kUpgradeOrder);
  });
  if (!finished) {
    if (!session.interrupted()) (void)annotate_upgrade(session, name, "", "");
    return Error(Code::kTimeout, finished.error().message + "; see logs/upgrade.log there");
  }
  if (!error.empty()) return Error(Code::kUnavailable, error);
  return (machine.member ? await_member : await_report)(session, name, order.digest, deadline);
}

// Returns "" if it is this program's, or unknown.
std::string other_architecture(Session& session, const Machine& machine) {
  auto node = session.get(node_key(machine.name));
  auto label = node ? node->label("kubernetes.io/arch") : std::nullopt;
  return label && *label != kArchitecture ? std::string(*label) : "";
}

Status upgrade_others(Session& session, const Command& call, const std::string& address,
                      const std::vector<Machine>& machines) {
  auto digest = digest_of_programs(own_installation());
  if (!digest) return digest.error();
  std::unique_ptr<http::HttpServer> server;
  std::string left_out;
  bool waits_for_member = false;
  for (const Machine& m : machines) {
    if (waits_for_member && !m.member) break;  // no node may be ahead of the control plane
    if (std::string other = other_architecture(session, m); !other.empty()) {
      bool current = m.release == version();
      show(m.name, current ? "has this release for " + other
                           : "needs the archive for " + other + "; it has " + m.release);
      if (!current) left_out += " " + m.name;
      waits_for_member |= !current && m.member && !call.options.flag("dry-run");
      continue;
    }
    if (m.digest == *digest || call.options.flag("dry-run")) {
      show(m.name, m.digest == *digest ? "up to date" : "would be upgraded from " + m.release);
      continue;
    }
    if (!server) {
      auto port = static_cast<uint16_t>(call.options.number("port"));
      auto started = offer(session, address, {port, *digest});
      if (!started) return started.error();
      server = *std::move(started);
    }
    Deadline deadline(session, *timeout_in(call.options));
    if (Status s = upgrade_joined(session, m, {server->port(), *digest}, deadline); !s)
      return Error(s.error().code, "stopped at node " + m.name + ": " + s.error().message);
    show(m.name, "upgraded from " + m.release);
  }
  if (left_out.empty() || call.options.flag("dry-run")) return {};
  return Error(Code::kUnavailable,
               "these programs don't run on another architecture; install the archive on:" +
                   left_out + "; then run this again");
}

Status run(const Command& call) {
  if (auto timeout = timeout_in(call.options); !timeout) return timeout.error();
  auto opened = open_session(call);
  if (!opened) return opened.error();
  Session& session = **opened;
  auto config = read_config(session.layout());
  if (!config) return config.error();
  if (Status s = take_lock(upgrade_lock(session.layout())); !s)
    return s.error().code != Code::kConflict ? s
                                             : Error(Code::kConflict, "another upgrade is running");
  auto all = joined_machines(session, *config);
  if (!all) return all.error();
  if (Status s = add_members(session, &*all); !s) return s;
  for (const std::string& name : call.words) {
    if (auto node = session.get(node_key(name)); node && guests::is_guest(*node))
      return Error(Code::kBadRequest, name + " is a guest; upgrade its kubelet on that machine");
  }
  auto selected = select_machines(*all, call.words, config->node);
  if (!selected) return selected.error();
  std::printf("Kubus %s in %s\n", version(), own_installation().c_str());
  std::fflush(stdout);
  if (Status s = upgrade_first(session, *all, call.options.flag("dry-run")); !s) return s;
  if (is_replicated(session.layout())) {
    Roster roster(session.host().ports(), session.client().subjects());
    if (Status s = await_members(session, roster); !s) return s;
  }
  return upgrade_others(session, call, config->address, *selected);
}

}  // namespace
}  // namespace verb_upgrade

Status run_upgrade(const Command& call) {
  return verb_upgrade::run(call);
}

}  // namespace kubus::machine::commands
