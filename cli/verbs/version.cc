#include <fmt/format.h>
#include <sys/time.h>
#include <unistd.h>

#include <boost/json/parse.hpp>
#include <csignal>
#include <iostream>
#include <set>

#include "agents/machine/join/membership.h"
#include "agents/machine/members/roster.h"
#include "agents/machine/supervisor/supervisor.h"
#include "cli/command/commit.h"
#include "cli/command/remote.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/options/program.h"
#include "schemas/lib/token/machine.h"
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

// Only nodes report their programs. The credential of a member has the release that it joined with.
Status add_nodes(Session& session, MachineTable* table) {
  auto page = session.list_all(*credential_key("").kind, "", "", "");
  if (!page) return page.error();
  for (const Object& o : page->items) {
    auto release = o.annotation(token::kReleaseAnnotation);
    if (release && o.annotation(token::kProgramsAnnotation))
      table->add(std::string(o.name()), kNode, *release);
  }
  return {};
}

void add_other_members(Session& session, MachineTable* table) {
  Roster roster(session.host().ports(), session.client().subjects());
  session.run_until([&] { return roster.complete(); });
  for (const ListedMember& member : roster.listed()) {
    const MachineStatus* status = roster.machine(member.name);
    table->add(member.name, kPlane, status != nullptr ? status->release : "unknown");
  }
}

Status show_local(const Invocation& call) {
  Layout layout = layout_of(call.options.text("state"));
  auto config = read_config(layout);
  if (!config) return config.error().code == Code::kNotFound ? Status() : Status(config.error());
  if (lock_owner(layout.lock()) == 0)
    return Error(Code::kUnavailable, "the cluster in " + layout.dir + " is not running");
  auto status = read_file(layout.status());
  if (!status) return status.error();
  boost::system::error_code malformed;
  boost::json::value fields = boost::json::parse(*status, malformed);
  if (malformed) return Error(Code::kInternal, layout.status() + " is malformed");
  auto plane = read_control_plane(layout);
  if (!plane) return plane.error();
  std::string name = *plane ? (*plane)->member : config->node;
  MachineTable table;
  table.add(name.empty() ? "this one" : name, config->joined() ? kNode : kPlane,
            text_in(fields, "release"));
  if (config->joined() || config->nodes_port == 0) return {};
  auto session = open_machine_session(call);
  if (!session) return session.error();
  if (*plane) add_other_members(**session, &table);
  return add_nodes(**session, &table);
}

Status show_remote(const Invocation& call) {
  auto session = open_remote_session(call.remote);
  if (!session) return session.error();
  auto& gateway = dynamic_cast<remote::GatewayBus&>((*session)->host().ports().bus);
  MachineTable table;
  table.add(call.remote->context.server, kPlane, gateway.release());
  Status nodes = add_nodes(**session, &table);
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
