#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/stat.h>

#include <filesystem>

#include "agents/machine/backups/ledger.h"
#include "agents/machine/backups/schedule.h"
#include "agents/machine/commands/cluster/pool_option.h"
#include "agents/machine/commands/doctor/checks.h"
#include "agents/machine/containerd/containerd.h"
#include "agents/machine/containerd/oci_runtimes.h"
#include "agents/machine/join/membership.h"
#include "agents/machine/rotation/steps.h"
#include "agents/machine/setup/certificates.h"
#include "agents/machine/setup/signing_keys.h"
#include "agents/machine/setup/system_checks.h"
#include "agents/machine/state/control_plane.h"
#include "agents/machine/state/trial.h"
#include "agents/machine/supervisor/supervisor.h"
#include "agents/machine/upgrade/order.h"
#include "bus/host/host.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/host/node/disk_records.h"
#include "services/common/host/node/pool/lease_ends.h"
#include "services/common/host/node/pool/pool.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/mounts.h"
#include "services/common/host/os/programs.h"
#include "services/common/host/pki/pki.h"
#include "services/common/host/system/distribution.h"

namespace kubus::machine::commands {
namespace {

Finding finding_of_stopped(const std::string& name, pid_t pid) {
  return {fmt::format("{} doesn't answer: its process is stopped", name),
          fmt::format("`kill -CONT {}`", pid)};
}

void check_process(const ChildState& c, const Layout& layout, Check* check) {
  constexpr int kManyRestarts = 5;
  if (is_stopped(c.pid)) {
    check->problems.push_back(finding_of_stopped(c.name, c.pid));
    check->store_is_silent |=
        c.name == "nats-server" || (c.name == "store" && !is_replicated(layout));
    return;
  }
  if (!c.has_failed() && c.restarts < kManyRestarts) return;
  std::string state =
      c.has_failed() ? " is down" : " was restarted " + std::to_string(c.restarts) + " times";
  check->problems.push_back(
      {c.name + state + "; its last end: " + c.last_end,
       "read " + layout.logs() + "/" + c.name + ".log; after the repair, `kubus up --restart`"});
}

Check check_processes(const Layout& layout, const ClusterConfig& config) {
  Check out{"processes"};
  pid_t supervisor = lock_owner(layout.lock());
  if (supervisor == 0) {
    out.problems = check_machine(config, layout);
    Status member = check_not_removed(layout);
    out.problems.push_back(
        {"the cluster is not running", member ? "`kubus up`" : member.error().message});
    return out;
  }
  if (is_stopped(supervisor)) out.problems.push_back(finding_of_stopped("supervisor", supervisor));
  if (runs_replaced_program(supervisor))
    out.problems.push_back(
        {"Kubus was replaced after the cluster's start", "`kubus up --restart`"});
  std::vector<ChildState> all = read_children(layout.status());
  for (const ChildState& c : all) check_process(c, layout, &out);
  out.summary = std::to_string(all.size()) + " running";
  if (all.empty()) {
    out.problems.push_back({layout.status() + " is missing or malformed",
                            "read " + layout.logs() + "/supervisor.log"});
  }
  return out;
}

// Returns the prefix for paths: the supervisor may have a mount namespace of its own.
std::string root_of_supervisor(const Layout& layout) {
  std::string root = fmt::format("/proc/{}/root", lock_owner(layout.lock()));
  return exists(root + "/sys") ? root : "";
}

// Adds the checks "system" and, for a node with its own containerd, "runtime".
void check_own_system(const Layout& layout, const ClusterConfig& config, std::vector<Check>* out) {
  std::string root = root_of_supervisor(layout);
  SystemFindings found = check_system(config, root);
  out->push_back({.subject = "system",
                  .problems = std::move(found.obstacles),
                  .summary = os_release_value("PRETTY_NAME"),
                  .warnings = std::move(found.warnings)});
  if (config.node.empty() || !config.runtime_endpoint.empty()) return;
  agents::RuntimeFacts facts = agents::read_runtime_facts(root);
  std::string handler = agents::default_handler(layout.containerd());
  if (auto old = check_runc_version(facts.runc)) {
    if (handler == "crun") old->what += "; crun before 1.28 has similar flaws";
    out->back().warnings.push_back(*old);
  }
  std::string summary = "new Pods run with " + printable(handler);
  Status crun = agents::check_crun(facts);
  if (handler == "runc" && config.prefer_crun && !crun)
    summary += ", because " + crun.error().message;
  out->push_back({.subject = "runtime", .summary = std::move(summary)});
  if (handler == "crun" && !crun) {
    out->back().warnings.push_back({"new Pods run with crun, although " + crun.error().message,
                                    "run `kubus up --restart`, and then replace the running Pods"});
  }
}

// The store refuses writes below 128 MiB.
Check check_disk(const Layout& layout, const ClusterConfig& config) {
  constexpr uint64_t kStoreBytes = 1 << 30;
  Check out{"disk"};
  auto check = [&](const std::string& path, bool of_node, const char* remedy) {
    std::error_code code;
    auto space = std::filesystem::space(path, code);
    if (code) return;  // created at the first start
    out.summary = std::to_string(space.available >> 20) + " of " +
                  std::to_string(space.capacity >> 20) + " MiB free";
    const uint64_t percent = of_node ? least_free_percent(config, space.capacity) : 0;
    if (space.available < std::max(kStoreBytes, space.capacity / 100 * percent))
      out.problems.push_back({path + " has only " + out.summary, remedy});
  };
  if (!config.node.empty()) check(layout.kubelet(), true, "free some, or the node will evict Pods");
  if (!config.joined())
    check(layout.store(), false,
          "free some, or the store will refuse writes; --keep-mib limits its history");
  for (const auto& [mount_point, record] : agents::read_disk_records(layout.kubelet())) {
    if (is_mount_root(root_of_supervisor(layout) + mount_point)) continue;
    out.problems.push_back({"a disk with volumes isn't mounted at " + printable(mount_point),
                            "mount it; if its files aren't needed any more, `rm " + record + "`"});
  }
  if (pool::has_pool(layout.kubelet()) && lock_owner(layout.lock()) != 0 &&
      !pool::is_pool_mounted(root_of_supervisor(layout) + layout.kubelet()))
    out.problems.push_back(
        {"the pool isn't mounted", "`kubus why node/" + config.node + "` says why"});
  return out;
}

// All are renewed months earlier, if they can be.
Check check_certificates(const Layout& layout, const ClusterConfig& config, int64_t now) {
  constexpr int64_t kSoon = int64_t{90} * 24 * 3600;
  std::string remedy = config.joined()
                           ? "connect this machine to its cluster; after expiry, join again"
                           : note_on_certificates(layout, now);
  if (remedy.empty()) remedy = "`kubus up --restart` renews it, unless another CA has signed it";
  Check out{"certificates"};
  if (!config.joined()) {
    out.warnings = open_rotations(layout);
    if (Status s = check_signing_keys(layout); !s)
      out.problems.push_back({"`kubus up` would refuse the keys in pki/", s.error().message});
  }
  int64_t first = INT64_MAX;
  for (const char* name : {"ca.crt", "gateway.crt", "admin.crt", "node.crt"}) {
    auto certificate = read_file(layout.pki(name));
    if (!certificate) continue;
    int64_t end = pki::end_of(*certificate);
    first = std::min(first, end);
    out.summary = "valid until " + codec::format_time(first);
    if (int64_t start = pki::start_of(*certificate); start > now) {
      out.problems.push_back({layout.pki(name) + " isn't valid before " + codec::format_time(start),
                              std::string("check this machine's clock; if it is right, ") +
                                  (config.joined() ? "join again" : "run `kubus up --restart`")});
    }
    if (end >= now + kSoon) continue;
    std::string when = (end < now ? " expired at " : " expires at ") + codec::format_time(end);
    out.problems.push_back({layout.pki(name) + (end == 0 ? " is malformed" : when), remedy});
  }
  return out;
}

Check check_schedule(const Layout& layout, int64_t now) {
  const std::string command = "`kubus backup --to DESTINATION --every 6h`";
  auto schedule = read_backup_schedule(layout);
  if (!schedule && schedule.error().code == Code::kNotFound)
    return {"backups", {}, "none are scheduled on this machine; " + command + " does that"};
  if (!schedule) return {"backups", {{schedule.error().message, command}}};
  LastBackup last = read_last_backup(layout);
  std::string state = last.saved_at == 0 ? "no scheduled one is on record"
                                         : "last saved at " + codec::format_time(last.saved_at);
  // The first backup is due when the schedule reaches this machine, and may be as late as any.
  struct stat file {};
  if (last.saved_at == 0 && ::stat(layout.backup_schedule().c_str(), &file) == 0)
    last.saved_at = file.st_mtime - schedule->every.count();
  if (last.error.empty() && now <= overdue_at(*schedule, last)) return {"backups", {}, state};
  return {
      "backups",
      {{state + "; the next one " + (last.error.empty() ? "is overdue" : "failed: " + last.error),
        "check " + schedule->destination + ", and read " + layout.logs() + "/backups.log"}}};
}

Check check_backups(const Layout& layout, int64_t now) {
  if (is_trial(layout)) return {"backups", {}, "this is a trial, which saves none"};
  Check out = check_schedule(layout, now);
  for (const auto& [destination, ledger] : read_ledgers(layout)) {
    if (!ledger.problem.empty())
      out.problems.push_back(
          {printable(ledger.problem),
           "check the destination, take a backup, and run `kubus backup verify " + destination +
               "`"});
  }
  return out;
}

Check check_connection(const Layout& layout, const ClusterConfig& config, int64_t now) {
  if (Status s = check_membership(layout, config, now); !s)
    return {"connection", {{"this machine can't be a node any more", s.error().message}}};
  if (Status s = check_authority(layout, config); !s)
    return {"connection", {{"this machine doesn't trust the control plane", s.error().message}}};
  auto session = open_as_node(layout, config);
  auto node = session ? (*session)->get(node_key(config.node)) : session.error();
  if (node) return {"connection", {}, "to " + config.server};
  const Error& error = node.error();
  if (session && error.code == Code::kNotFound) {
    return {"connection",
            {{fmt::format("the cluster at {} has no node {}", config.server, config.node),
              "read " + layout.logs() + "/kubelet.log; join again if the node was removed"}}};
  }
  // Nodes connect to the bus, whose port isn't that of the API in `config.server`.
  auto credentials = bus::read_credentials(layout.credentials("kubelet:" + config.node));
  if (error.code == Code::kTimeout && credentials) {
    return {
        "connection",
        {{fmt::format("the control plane doesn't answer at {}",
                      fmt::join(credentials->servers, ", ")),
          "check this machine's network, that the control plane runs, and that no firewall "
          "blocks that port; if it has a new address, run `kubus up --server ADDRESS`; join again "
          "if the node was removed"}}};
  }
  return {"connection",
          {{fmt::format("can't read the node {}: {}", config.node, error.message),
            "read " + layout.logs() + "/kubelet.log; join again if the node was removed"}}};
}

}  // namespace

bool is_stopped(pid_t pid) {
  auto status = read_file(fmt::format("/proc/{}/status", pid));
  return status && (status->find("\nState:\tT") != std::string::npos ||
                    status->find("(tracing stop)") != std::string::npos);
}

std::vector<Check> check_directory(const Layout& layout, const ClusterConfig& config, int64_t now) {
  std::vector<Check> out{check_processes(layout, config)};
  check_own_system(layout, config, &out);
  out.push_back(check_disk(layout, config));
  const std::string leases = read_or_empty(pool::lease_ends_file(layout.id()));
  if (!leases.empty() && lock_owner(layout.lock()) != 0)
    out.push_back(check_fences(layout, leases, now));
  out.push_back(check_certificates(layout, config, now));
  out.push_back(config.joined() ? check_connection(layout, config, now)
                                : check_backups(layout, now));
  return out;
}

}  // namespace kubus::machine::commands
