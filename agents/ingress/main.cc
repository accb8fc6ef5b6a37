#include <sched.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cstdlib>

#include "agents/ingress/controller.h"
#include "agents/ingress/haproxy/haproxy.h"
#include "agents/ingress/haproxy/main_file.h"
#include "agents/ingress/haproxy/ports.h"
#include "agents/ingress/haproxy/report_reader.h"
#include "agents/ingress/requests/counter.h"
#include "agents/ingress/requests/recall.h"
#include "agents/ingress/test_requests/tester.h"
#include "agents/ingress/visitors/keepalived.h"
#include "agents/ingress/visitors/leaving.h"
#include "agents/ingress/visitors/upkeep.h"
#include "bus/host/loop_socket.h"
#include "bus/host/program.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/haproxy_user.h"
#include "services/common/kinds/nginx/values.h"

namespace {

using namespace kubus;

Result<ingress::Settings> settings_from(const OptionValues& given) {
  ingress::Settings out{.address = given.text("address"),
                        .http_port = static_cast<uint16_t>(given.number("http-port")),
                        .https_port = static_cast<uint16_t>(given.number("https-port")),
                        .user = ::geteuid() == 0 ? haproxy_user().name : "",
                        .trusted_proxies = {},
                        .all_addresses = given.flag("all-addresses"),
                        .ipv6 = given.flag("ipv6")};
  for (const auto& [name, to] : {std::pair("trusted-proxies", &out.trusted_proxies),
                                 {"proxy-protocol", &out.balancers},
                                 {"internal", &out.internal}}) {
    if (!given.has(name)) continue;
    auto networks = nginx::parse_networks(given.text(name));
    if (!networks)
      return Error(Code::kBadRequest, std::string("--") + name + " takes addresses and networks");
    *to = *networks;
  }
  constexpr int kMaxThreads = 63;  // haproxy takes 64
  cpu_set_t usable;
  if (::sched_getaffinity(0, sizeof usable, &usable) == 0)
    out.threads = std::min(CPU_COUNT(&usable), kMaxThreads);
  // A visitor takes two descriptors. The supervisor has raised the limit as far as it may.
  constexpr rlim_t kOtherFiles = 500;
  if (rlimit files{}; ::getrlimit(RLIMIT_NOFILE, &files) == 0 && files.rlim_max > 2 * kOtherFiles) {
    out.connections =
        static_cast<int>(std::min<rlim_t>(out.connections, (files.rlim_max - kOtherFiles) / 2));
  }
  // haproxy ignores these variables. The release archive's launcher sets the second one.
  for (const char* name : {"SSL_CERT_DIR", "SSL_CERT_FILE"}) {
    const char* paths = std::getenv(name);
    if (paths != nullptr && *paths != '\0') out.system_authorities = split_text(paths, ':').front();
  }
  return out;
}

int serve(const bus::HostProgram& program) {
  const OptionValues& given = program.values();
  const bus::Credentials& credentials = program.credentials();
  Result<ingress::Settings> settings = settings_from(given);
  if (!settings) return program.fail(settings.error(), 2);
  bus::Host host(program.host_options());
  if (settings->ipv6) {
    for (uint16_t port : ingress::busy_ports("::", {settings->http_port, settings->https_port}))
      host.ports().log.warn(
          "port " + std::to_string(port) +
          " is served only on IPv4: the kernel has no IPv6, or the port is in use");
  }
  const std::string state = given.text("state");
  ingress::Haproxy haproxy(host.ports(), bus::socket_watcher(host.loop()), state);
  std::shared_ptr<requests::Appender> files;
  if (given.has("requests"))
    files = std::make_shared<requests::Appender>(
        given.text("requests"), static_cast<uint64_t>(given.number("keep-log-mib")) << 20);
  ingress::RequestCounter counter(host.ports(), ClusterName(credentials.cluster),
                                  given.text("node"), files);
  ingress::ReportReader reports(host.ports().clock, bus::socket_watcher(host.loop()),
                                [&](std::string_view lines) { counter.add(lines); });
  auto listen = [&] {
    if (Status s = reports.listen(state); !s) host.ports().log.warn(s.error().message);
  };
  // haproxy runs with these values until the store answers.
  const ingress::Listening last = ingress::read_listening(state);
  settings->shared_address = last.shared_address;
  if (!last.ports.empty()) listen();
  ingress::visitors::Upkeep upkeep(host.ports(), state, given.text("leases"));
  // Reports mean nothing until the rules are known.
  auto on_targets = [&](ingress::Targets targets) {
    counter.set_targets(std::move(targets));
    listen();
    reports.start();
    upkeep.trust_endpoints();
  };
  ingress::Controller controller(
      host.ports(), haproxy,
      {.client = {.cluster = ClusterName(credentials.cluster), .actor = Actor(credentials.actor)},
       .node = given.text("node"),
       .settings = *settings,
       .on_targets = on_targets,
       .exclusions = read_or_empty(state + "/" + ingress::kExclusionsFile)});
  const bus::Subjects subjects{ClusterName(credentials.cluster)};
  ingress::Tester tester(
      host.ports(), host.loop(), state, [&] { return controller.served(); }, counter);
  test_requests::Handle orders = test_requests::serve_orders(
      host.ports().bus, subjects, given.text("node"),
      std::bind_front(&ingress::Tester::execute, &tester), [&] { return controller.is_ready(); });
  test_requests::Handle recalls;
  if (files) {
    recalls = test_requests::serve_recalls(
        host.ports().bus, subjects,
        std::bind_front(ingress::recall_figures, host.ports(), files->dir(), given.text("node")));
  }
  return host.run();
}

}  // namespace

int main(int argc, char** argv) {
  bus::HostProgram program("kubus-ingress", "Serves Ingresses on this node, through haproxy");
  program.credentials_are_optional();
  program.options.text("state", "DIR", "Directory for haproxy's files and sockets").require();
  program.options.text("node", "NAME", "Name of this machine's Node");
  program.options.text("address", "ADDRESS", "IPv4 address of this node, on which haproxy listens");
  program.options.flag("all-addresses", "Listen on all IPv4 addresses of the machine instead");
  program.options.flag("ipv6", "Also listen on all IPv6 addresses of the machine");
  program.options.number("http-port", "PORT", "Port for HTTP", 80).range(1, UINT16_MAX);
  program.options.number("https-port", "PORT", "Port for HTTPS", 443).range(1, UINT16_MAX);
  program.options.text("trusted-proxies", "CIDR,…", "Proxies whose X-Forwarded headers count");
  program.options.text("proxy-protocol", "CIDR,…", "Load balancers that send the PROXY protocol");
  program.options.text("internal", "CIDR,…", "Networks of Pods and Services");
  program.options.text("requests", "DIR",
                       "Directory from which the kubelet serves figures and access logs");
  program.options.number("keep-log-mib", "N", "The kubelet's option of this name", 1024)
      .range(1, INT32_MAX);
  program.options.text("leases", "FILE", "File in which the kubelet lists the leases of claims",
                       "");
  program.options.flag("leave", "Send visitors to other machines, let requests finish, then exit");
  program.options.flag("remove", "Stop haproxy and keepalived, then exit");
  if (auto end = program.parse(argc, argv)) return *end;
  const std::string state = program.values().text("state");
  if (program.values().flag("leave")) {
    Status s = ingress::visitors::leave(state, ::getppid());
    return s ? 0 : program.fail(s.error());
  }
  if (program.values().flag("remove")) {
    ingress::visitors::stop_keepalived(state);
    Status s = ingress::Control(state, 0).stop();
    return s ? 0 : program.fail(s.error());
  }
  for (const char* name : {"credentials", "node", "address"}) {
    if (!program.values().has(name))
      return program.fail(Error(Code::kBadRequest, std::string("--") + name + " is required"), 2);
  }
  return serve(program);
}
