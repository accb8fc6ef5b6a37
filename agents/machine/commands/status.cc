#include <time.h>

#include <boost/json.hpp>
#include <cstdio>

#include "agents/machine/interface/commands.h"
#include "agents/machine/interface/local_cluster.h"
#include "agents/machine/join/membership.h"
#include "agents/machine/members/health.h"
#include "agents/machine/rotation/steps.h"
#include "agents/machine/setup/certificates.h"
#include "agents/machine/setup/private_network.h"
#include "agents/machine/state/config.h"
#include "agents/machine/state/ranges.h"
#include "agents/machine/state/trial.h"
#include "agents/machine/supervisor/supervisor.h"
#include "schemas/bus/store_disk.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/host/os/files.h"
#include "services/common/host/pki/ca_hash.h"

namespace kubus::machine::commands {
namespace verb_status {
namespace {

void print_component(const ChildState& c) {
  std::printf("  %-12s %-8s pid %-7d restarts %d%s%s\n", c.name.c_str(),
              c.pid != 0 ? "running" : "down", c.pid, c.restarts,
              c.last_end.empty() ? "" : ", last end: ", c.last_end.c_str());
}

// A store that refuses all writes can't record that in an annotation.
bool print_refusal_note(Session& session) {
  auto store = session.get({&schema::builtin_kind("", "componentstatuses"), "", "etcd-0"});
  if (!store) return false;
  boost::json::value health = codec::to_value(store->kind(), store->bytes());
  for (const boost::json::value& condition : array_in(health, "conditions")) {
    std::string error = string_in(condition, "error");
    if (error.empty()) continue;
    std::printf("  note       all writes are refused: %s\n", error.c_str());
    return true;
  }
  return false;
}

void print_disk_note(Session& session) {
  if (print_refusal_note(session)) return;
  auto ns = session.get({&schema::builtin_kind("", "namespaces"), "", "kube-system"});
  auto disk = ns ? ns->annotation(wire::kStoreDiskAnnotation) : std::nullopt;
  if (!disk) return;
  std::printf("  note       the store's disk is nearly full, so %s; free some space\n",
              *disk == wire::kStoreDiskFull ? "it accepts only deletes" : "the history gives way");
}

// Prints which history can be read. Its size includes present objects, so it can exceed the limit.
// Prints nothing if the store doesn't answer soon.
void print_history(const Layout& layout) {
  constexpr std::chrono::seconds kTimeout{2};
  constexpr double kMebi = 1024.0 * 1024.0;
  auto session = Session::open(layout);
  auto stats = session ? request_stats(**session, "store", {"0"}, kTimeout) : session.error();
  if (!stats || stats->empty()) return;
  const boost::json::value& store = stats->begin()->second;
  std::printf("  history    revisions %.0f to %.0f, %.0f MiB on disk (--keep-mib %.0f)\n",
              usage::number_in(store, "compacted") + 1, usage::number_in(store, "revision"),
              usage::number_in(store, "past_bytes") / kMebi,
              usage::number_in(store, "past_bytes_most") / kMebi);
  if (double from = usage::number_in(store, "old_changes_from"); from > 0) {
    std::printf("             old changes from revision %.0f on, %.1f MiB on disk\n", from,
                usage::number_in(store, "old_changes_bytes") / kMebi);
  }
  std::string shown;
  for (const auto& [kind, time] : object_in(store, "values_kept"))
    shown += (shown.empty() ? "" : ", ") + std::string(kind) + " " + time.as_string().c_str();
  if (!shown.empty())
    std::printf("             values of past versions: %s (--keep-kind)\n", shown.c_str());
  print_disk_note(**session);
}

Status print_components(const Layout& layout) {
  std::vector<ChildState> all = read_children(layout.status());
  if (all.empty()) return Error(Code::kInternal, layout.status() + " is missing or malformed");
  bool all_up = true;
  for (const ChildState& c : all) {
    print_component(c);
    all_up = all_up && c.pid != 0;
  }
  if (!all_up)
    return Error(Code::kUnavailable,
                 "some components are down; see their logs in " + layout.logs());
  return {};
}

void print_notes(const Layout& layout, pid_t supervisor) {
  auto print = [](const std::string& text) {
    if (!text.empty()) std::printf("  note       %s\n", text.c_str());
  };
  if (runs_replaced_program(supervisor))
    print(
        "Kubus was replaced after the cluster's start; `kubus up --restart` runs the new programs");
  print(note_on_certificates(layout, ::time(nullptr)));
  for (const Finding& open : open_rotations(layout)) print(open.what + "; " + open.remedy);
}

// Prints the authority that ends the gateway's chain. During a rotation that isn't the first one.
void print_authority(const Layout& layout) {
  std::string all = read_or_empty(layout.pki("ca.crt"));
  std::string chain = read_or_empty(layout.pki("gateway.crt"));
  std::string last = chain.substr(std::min(chain.rfind("-----BEGIN"), chain.size()));
  bool ends_chain = !last.empty() && all.find(last) != std::string::npos;
  std::printf("  authority  %s   for `kubus login --ca-hash`\n",
              pki::ca_hash(ends_chain ? last : all).c_str());
}

// kUnavailable: there is no majority.
Status print_members(const Layout& layout) {
  auto machines = read_machine_list(layout);
  if (!machines) return machines.error();
  auto session = Session::open(layout);
  if (!session) return session.error();
  Roster roster((*session)->host().ports(), (*session)->client().subjects());
  (*session)->run_until([&] { return roster.complete(); });
  const char* label = "members";
  for (const std::string& line : member_table(roster, *machines))
    std::printf("  %-10s %s\n", std::exchange(label, ""), line.c_str());
  for (const auto& findings : {member_problems(roster), member_risks(roster)}) {
    for (const Finding& f : findings)
      std::printf("  note       %s; %s\n", f.what.c_str(), f.remedy.c_str());
  }
  return roster.leader() ? Status() : Error(Code::kUnavailable, "the store has no majority");
}

Status run(const Command& call) {
  Layout layout = layout_of(call.options.text("state"));
  auto config = read_config(layout);
  if (!config) return config.error();
  pid_t pid = lock_owner(layout.lock());
  auto plane = read_control_plane(layout);
  if (!plane) return plane.error();
  Status member = config->joined() ? check_membership(layout, *config, ::time(nullptr))
                                   : check_not_removed(layout);
  if (pid == 0 && !member) return member;
  if (pid == 0)
    return Error(Code::kUnavailable,
                 "the cluster in " + layout.dir + " is not running; " +
                     (is_trial(layout) ? "it was a trial" : "`kubus up` starts it"));
  std::printf("cluster %s in %s, supervised by process %d\n", config->name.c_str(),
              layout.dir.c_str(), pid);
  if (std::string added = machine::read_added_ranges(layout); !added.empty())
    std::printf("  Pod ranges %s,%s\n", config->pod_cidr.c_str(), added.c_str());
  if (uses_wireguard(*config) && !config->node.empty())
    std::printf("  network    WireGuard on UDP port %d%s\n", config->wireguard_port,
                config->behind_nat ? ", behind NAT" : "");
  if (config->joined()) {
    std::printf("  API        https://%s\n", config->server.c_str());
    Status running = print_components(layout);
    if (member) member = check_authority(layout, *config);
    return member ? running : member;
  }
  std::printf("  API        https://%s:%d   kubeconfig %s\n", config->listen.c_str(),
              config->api_port, layout.kubeconfig().c_str());
  if (config->address != config->listen)
    std::printf("             https://%s:%d   for Pods and other machines\n",
                config->address.c_str(), config->api_port);
  if (*plane && !(*plane)->api_address.empty())
    std::printf("             https://%s:%d   at the machine that leads\n",
                (*plane)->api_address.c_str(), config->api_port);
  print_authority(layout);
  std::printf("  bus        nats://%s:%d   credentials %s\n", config->listen.c_str(),
              config->bus_port, layout.credentials("admin").c_str());
  print_history(layout);
  Status majority = *plane ? print_members(layout) : Status();
  print_notes(layout, pid);
  Status running = print_components(layout);
  return running ? majority : running;
}

}  // namespace
}  // namespace verb_status

Status run_status(const Command& call) {
  return verb_status::run(call);
}

}  // namespace kubus::machine::commands
