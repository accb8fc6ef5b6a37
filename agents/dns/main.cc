#include <unistd.h>

#include <cstdio>

#include "agents/dns/dns.h"
#include "agents/dns/forward/responder.h"
#include "agents/dns/net/server.h"
#include "agents/dns/net/sockets.h"
#include "bus/host/program.h"
#include "bus/kit/background.h"
#include "schemas/lib/base/numbers.h"
#include "services/common/host/interface/addresses.h"
#include "services/common/host/node/containers/docker_resolver.h"
#include "services/common/host/node/pod_network/dns_ports.h"
#include "services/common/host/node/stop_request.h"
#include "services/common/host/node/synced_kept_file.h"
#include "services/common/host/os/files.h"

namespace {

using namespace kubus;

constexpr uintmax_t kMaxKept = 1 << 30;
constexpr bus::Duration kStandInCheck = std::chrono::milliseconds(20);
constexpr bus::Duration kStandInPatience = std::chrono::seconds(3);
constexpr unsigned kStandInStartSeconds = 10;  // the restart waits for it

// Answers on one address at a time, which this machine has for as long.
class Front {
 public:
  Front(bus::Host& host, dns::Responder& responder, dns::SocketUpstream& upstream,
        std::string interface, uint16_t port, const std::string& kubelet_state)
      : host_(host),
        responder_(responder),
        upstream_(upstream),
        interface_(std::move(interface)),
        docker_clients_(
            kubelet_state.empty() ? "" : kubelet_state + containers::kDockerClientsDirectory),
        port_(port) {}

  Status move_to(const std::string& address) {
    server_.reset();
    former_server_.reset();
    if (address.empty()) return agents::hold_addresses(interface_, {});
    if (Status s = agents::hold_addresses(interface_, {address}); !s) return s;
    upstream_.leave_out(address);
    auto server = open(address, port_);
    if (!server) return server.error();
    server_ = *std::move(server);
    if (former_port_ == port_) return {};
    if (auto former = open(address, former_port_)) former_server_ = *std::move(former);
    return {};
  }

  // The process whose sockets this one shares, if it has the ports.
  void set_holder(pid_t holder) { holder_ = holder; }
  bool answers() const { return server_ != nullptr; }

  // The proxy's rules lead to the port of the last start until it has heard from the store too.
  void set_former_port(uint16_t port) {
    former_port_ = port;
    former_server_.reset();
  }

 private:
  Result<std::unique_ptr<dns::Server>> open(const std::string& address, uint16_t port) {
    return dns::Server::open(host_.loop(), responder_, address, port, docker_clients_, holder_);
  }

  bus::Host& host_;
  dns::Responder& responder_;
  dns::SocketUpstream& upstream_;
  std::string interface_, docker_clients_;
  uint16_t port_, former_port_ = port_;
  pid_t holder_ = 0;
  std::unique_ptr<dns::Server> server_, former_server_;
};

void keep(const bus::Ports& ports, const std::string& path, dns::Kept kept) {
  kit::run_in_background(ports, "keep", [=, kept = std::move(kept)] {
    return agents::write_synced_kept_file(path, dns::to_text(kept));
  });
}

// Runs until the agent has decided whether to answer, which stops the loop. It then reports by a
// line of output that it answers, and runs until the next agent has removed its file.
int stand_in(bus::Host& host, const Front& front, const std::string& file) {
  host.run();
  if (!front.answers() || !write_atomically(file, std::to_string(::getpid()))) return 1;
  std::puts("answering");
  std::fflush(stdout);
  ::alarm(0);
  std::unique_ptr<bus::Timer> timer;
  std::function<void()> check = [&] {
    if (!exists(file)) return host.stop();
    timer = host.ports().clock.after(kStandInCheck, check);
  };
  check();
  return host.run();
}

// Runs until a signal ends it. The next agent starts from the files, so they get the last changes.
int run_agent(bus::Host& host, dns::Dns& dns, const std::string& state) {
  agents::MachineWatch machines(
      host.ports(), {.changed = std::bind_front(&dns::Dns::on_silence, &dns), .directory = state});
  host.on_terminate([&] {
    dns.keep_now();
    host.ports().workers.run(
        "keep", [] {}, [&] { host.stop(); });
  });
  return host.run();
}

int serve(const bus::HostProgram& program) {
  const OptionValues& given = program.values();
  const bus::Credentials& credentials = program.credentials();
  const auto replaced = static_cast<pid_t>(given.number("stand-in-for"));
  if (replaced != 0) ::alarm(kStandInStartSeconds);
  std::string path = given.text("state") + "/names";
  bus::Host host(program.host_options());
  dns::Zone zone(given.text("cluster-domain"));
  dns::Answers answers(zone);
  dns::SocketUpstream upstream(host.loop(), "/etc/resolv.conf");
  dns::Forwarder forwarder(host.ports(), upstream);
  dns::Resolver resolver(answers, forwarder);
  dns::Responder responder(resolver);
  const auto port = static_cast<uint16_t>(given.number("port"));
  Front front(host, responder, upstream, given.text("interface"), port,
              given.text("kubelet-state"));
  auto text = agents::read_kept_file(path, kMaxKept);
  auto kept = text ? dns::from_text(*text) : std::nullopt;
  const std::string port_file = given.text("state") + "/port";
  auto former_port = leading_integer<uint16_t>(read_or_empty(port_file), pod_network::kDnsPort);
  bool port_changes = former_port != port;
  if (kept) front.set_former_port(former_port);
  const std::string stand_in_file = given.text("state") + pod_network::kDnsStandInFile;
  front.set_holder(replaced != 0 ? replaced : leading_integer<pid_t>(read_or_empty(stand_in_file)));
  dns::Dns dns(
      host.ports(), zone,
      {.client = {.cluster = ClusterName(credentials.cluster), .actor = Actor(credentials.actor)},
       .kept = kept ? *std::move(kept) : dns::Kept(),
       .serve =
           [&](const std::string& address) {
             Status moved = front.move_to(address);
             if (moved && replaced == 0) ::unlink(stand_in_file.c_str());
             return moved;
           },
       .keep =
           [&](dns::Kept now) {
             if (replaced != 0) return;  // the files have one writer
             // The Pods that a shutdown stops run again after the boot, so the copy keeps them.
             std::string kubelet = given.text("kubelet-state");
             if (kubelet.empty() || !read_stop_request(kubelet))
               keep(host.ports(), path, std::move(now));
             if (!std::exchange(port_changes, false)) return;
             front.set_former_port(port);
             kit::run_in_background(host.ports(), "keep",
                                    [=] { return write_file(port_file, std::to_string(port)); });
           },
       .forward = std::bind_front(&dns::Forwarder::set_zones, &forwarder),
       .all_ports = given.flag("all-ports"),
       .patience = replaced != 0 ? kStandInPatience : bus::Duration::zero(),
       .started =
           [&] {
             if (replaced != 0) host.stop();
           }});
  if (replaced != 0) return stand_in(host, front, stand_in_file);
  return run_agent(host, dns, given.text("state"));
}

}  // namespace

int main(int argc, char** argv) {
  bus::HostProgram program("kubus-dns", "Answers the DNS questions of Pods on this node");
  program.credentials_are_optional();
  program.options.text("state", "DIR", "Directory for the names, which are kept across restarts");
  program.options.text("kubelet-state", "DIR", "The --state of kubus-kubelet", "");
  program.options
      .text("interface", "NAME",
            "Network interface for the address of the Service kube-dns; created if necessary")
      .require();
  program.options.text("cluster-domain", "DOMAIN", "DNS domain of Services and Pods",
                       "cluster.local");
  program.options
      .number("port", "PORT", "Port at that address; see kubus-proxy --dns-port",
              pod_network::kDnsPort)
      .range(1, UINT16_MAX);
  program.options.flag("all-ports",
                       "The proxy forwards all ports, so follow kubus.io/address-from");
  program.options.number("stand-in-for", "PID",
                         "Answer on this agent's sockets, until the next agent has them", 0);
  program.options.flag("remove", "Remove the interface, then exit");
  if (auto end = program.parse(argc, argv)) return *end;
  if (program.values().flag("remove")) {
    Status s = agents::hold_addresses(program.values().text("interface"), {});
    return s ? 0 : program.fail(s.error());
  }
  for (const char* name : {"credentials", "state"}) {
    if (!program.values().has(name))
      return program.fail(Error(Code::kBadRequest, std::string("--") + name + " is required"), 2);
  }
  return serve(program);
}
