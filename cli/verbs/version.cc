#include <fmt/format.h>
#include <sys/time.h>
#include <unistd.h>

#include <boost/json/parse.hpp>
#include <csignal>
#include <iostream>
#include <set>

#include "agents/machine/interface/local_cluster.h"
#include "cli/command/commit.h"
#include "cli/command/remote.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/options/program.h"
#include "services/common/host/os/files.h"
#include "services/common/net/remote/gateway_bus.h"

namespace kubus::cli::verb_version {
namespace {

// Supervisors and gateways of this release don't report it.
constexpr const char* kUnreportedRelease = "0.1.0";
constexpr const char *kPlane = "control plane", *kNode = "node";

// Prints each row at once, so that it is there if a later request times out.
class MachineTable {
 public:
  // Ignores a machine that has a row already.
  void add(const std::string& name, const char* role, std::string_view release) {
    if (names_.empty()) std::cout << "\n" << line("MACHINE", "ROLE", "VERSION");
    if (!names_.insert(name).second) return;
    std::cout << line(name, role, release.empty() ? kUnreportedRelease : release) << std::flush;
  }

 private:
  static std::string line(std::string_view name, const char* role, std::string_view release) {
    return fmt::format("{:<24} {:<14} {}\n", printable(name), role, printable(release));
  }

  std::set<std::string> names_;
};

OnRelease rows_of(MachineTable* table) {
  return [table](const std::string& name, bool is_node, std::string_view release) {
    table->add(name, is_node ? kNode : kPlane, release);
  };
}

Status show_local(const Invocation& call) {
  MachineTable table;
  return machine_releases(layout_of(call.options.text("state")), rows_of(&table));
}

Status show_remote(const Invocation& call) {
  auto session = open_remote_session(call.remote);
  if (!session) return session.error();
  auto& gateway = dynamic_cast<remote::GatewayBus&>((*session)->host().ports().bus);
  MachineTable table;
  table.add(call.remote->context.server, kPlane, gateway.release());
  Status nodes = node_releases(**session, rows_of(&table));
  return nodes || nodes.error().code == Code::kForbidden ? Status() : nodes;
}

// The part that needs a cluster is a verb of its own, because even choosing the cluster can fail.
const Verb& machines_part() {
  static const Verb kPart{
      .name = "version",
      .run = [](const Invocation& call) { return (call.remote ? show_remote : show_local)(call); },
      .scope = VerbScope::kAnywhere};
  return kPart;
}

// A signal also ends the waits that no loop controls, such as the lookup of a name.
void succeed_after(bus::Duration timeout) {
  (void)std::signal(SIGALRM, [](int) {
    constexpr std::string_view kNote = "Warning: versions of machines are missing: timed out\n";
    [[maybe_unused]] ssize_t written = ::write(STDERR_FILENO, kNote.data(), kNote.size());
    ::_exit(0);
  });
  auto seconds = std::chrono::floor<std::chrono::seconds>(timeout);
  auto rest = std::chrono::floor<std::chrono::microseconds>(timeout - seconds);
  itimerval timer{.it_value = {seconds.count(), rest.count()}};
  ::setitimer(ITIMER_REAL, &timer, nullptr);
}

void declare(Options* options) {
  add_cluster_options(machines_part(), options);
  options->flag("client", "Print only the first line");
  add_timeout_option(options, "3s");
}

Status run(const Invocation& call) {
  auto timeout = timeout_of(call);
  if (!timeout) return timeout.error();
  (void)std::signal(SIGPIPE, SIG_IGN);  // scripts read only the first line
  std::cout << "kubus " << version() << "\n";
  if (call.options.flag("client")) return {};
  std::cout << "commit " << built_commit << "\n" << std::flush;
  if (*timeout) succeed_after(**timeout);
  Status shown = run_on_cluster(machines_part(), {}, call.options, &call.exit_code);
  if (!shown)
    std::cerr << "Warning: versions of machines are missing: " << shown.error().message << "\n";
  return {};
}

}  // namespace

extern const Verb kVerb{
    .name = "version",
    .group = VerbGroup::kCluster,
    .summary = "Print the version of this program and of the cluster's machines",
    .usage = {"version [options]"},
    .details =
        "The first line has this program's version, the second its commit. The versions that the "
        "machines run follow; a node that is down has the one that it reported last. With a "
        "kubeconfig, the control plane has one row, for the machine that answers, and nodes are "
        "shown if you may list NodeCredentials. The command also succeeds if no cluster answers.",
    .examples = {{"kubus version"}, {"kubus version --client"}},
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_version
