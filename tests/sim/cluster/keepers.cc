#include "tests/sim/cluster/keepers.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <filesystem>

#include "agents/machine/bus_users/keeper.h"
#include "agents/machine/join/keeper.h"
#include "agents/machine/members/keeper.h"
#include "agents/machine/setup/bus_config.h"
#include "agents/machine/upgrade/order.h"
#include "schemas/lib/base/check.h"
#include "tests/sim/cluster/members.h"

namespace kubus::sim {
namespace {

machine::ControlPlane plane_of(const KeptMachine& m) {
  return {.member = m.name, .route_port = 4226, .api_address = "192.0.2.254", .peer_password = "p"};
}

machine::PlaneMachine entry_of(const KeptMachine& m) {
  return machine::own_machine(m.config, plane_of(m));
}

struct UsersProgram {
  UsersProgram(bus::Ports ports, kit::ClientOptions options, KeptMachine& m,
               std::function<void()> on_written)
      : client(ports, std::move(options)),
        keeper(ports, client, m.disk, m.layout, std::move(on_written)) {}
  kit::Client client;
  machine::UserKeeper keeper;
};

// A connection to one server: it delivers messages only while `open` returns true.
class PeerBus final : public bus::Bus {
 public:
  PeerBus(bus::Bus& all, std::function<bool()> open) : all_(all), open_(std::move(open)) {}
  std::unique_ptr<bus::Subscription> subscribe(const bus::Pattern& pattern, Handler f) override {
    return all_.subscribe(pattern, [this, f](bus::Message message) {
      if (open_()) f(std::move(message));
    });
  }
  std::unique_ptr<bus::Subscription> watch_state(StateHandler f) override {
    return all_.watch_state(std::move(f));
  }
  // The user "peer" only listens.
  bool publish(const bus::Subject&, ByteView, const bus::Subject*) override { return false; }
  bool connected() const override { return all_.connected() && open_(); }
  size_t max_payload() const override { return all_.max_payload(); }

 private:
  bus::Bus& all_;
  std::function<bool()> open_;
};

}  // namespace

Status FallibleDisk::write(const std::string& path, std::string_view content, int mode) {
  if (writes_left == 0) return Error(Code::kInternal, "the disk is full");
  if (writes_left > 0) --writes_left;
  return Disk::write(path, content, mode);
}

Keepers::Keepers(Cluster& cluster) : cluster_(cluster) {
  first_list_.epoch = 1;
  for (MemberMachine& member : cluster.members()->machines()) add_member(member);
  for (const auto& node : cluster.machines()) add_node(node->name);
  for (auto* machines : {&plane_, &nodes_}) {
    for (KeptMachine& m : *machines) {
      KUBUS_CHECK(machine::write_machine_list(m.layout, first_list_).ok());
      for (Process* keeper : m.keepers) keeper->start();
    }
  }
}

Keepers::~Keepers() {
  for (auto* machines : {&plane_, &nodes_}) {
    for (KeptMachine& m : *machines) {
      for (Process* keeper : m.keepers) keeper->kill();
      if (m.member != nullptr) m.member->on_wiped = nullptr;
    }
  }
}

void Keepers::add_member(MemberMachine& member) {
  KeptMachine& m = plane_.emplace_back();
  m.name = member.name;
  m.member = &member;
  install(m);
  first_list_.machines.push_back(entry_of(m));
  member.on_wiped = [this, &m] { replace(m); };
  cluster_.add(m.name + "-member", [this, &m](bus::Ports ports) { return run_member(m, ports); });
  cluster_.add(m.name + "-users", [this, &m](bus::Ports ports) -> std::shared_ptr<void> {
    if (m.stopped) return nullptr;
    return std::make_shared<UsersProgram>(ports, cluster_.client_options("supervisor"), m,
                                          [this, &m] { on_signal(m, *m.keepers.back()); });
  });
  m.keepers = {&cluster_.process(m.name + "-member"), &cluster_.process(m.name + "-users")};
}

void Keepers::add_node(const std::string& name) {
  KeptMachine& m = nodes_.emplace_back();
  m.name = m.config.node = name;
  m.config.server = first_list_.machines.front().address + ":6443";
  install(m);
  std::string credentials =
      fmt::format(R"({{"servers":["{}"]}})", fmt::join(first_list_.nodes_urls(), R"(",")"));
  for (const bus::BusUser& user : bus::node_users(name, false))
    KUBUS_CHECK(write_file(m.layout.credentials(user.actor), credentials).ok());
  cluster_.add("machine-agent-" + name,
               [this, &m](bus::Ports ports) { return run_node(m, ports); });
  m.keepers = {&cluster_.process("machine-agent-" + name)};
}

// Creates an empty state directory for a machine with a new address.
void Keepers::install(KeptMachine& m) {
  m.layout.dir = cluster_.directory() + "/state-" + m.name;
  std::filesystem::remove_all(m.layout.dir);
  for (const char* folder : {"/pki", "/bus", "/credentials"})
    KUBUS_CHECK(make_directories(m.layout.dir + folder).ok());
  m.config.name = cluster_.client_options("admin").cluster.value();
  m.config.address = fmt::format("198.51.100.{}", ++addresses_);
  m.config.api_port = 6443;
  m.config.bus_port = 4222;
  m.config.nodes_port = 4223;
  m.config.link_port = 4224;
  KUBUS_CHECK(machine::write_config(m.layout, m.config).ok());
  if (m.member == nullptr) return;
  KUBUS_CHECK(machine::write_control_plane(m.layout, plane_of(m)).ok());
  KUBUS_CHECK(write_file(m.layout.pki("secrets.keys"), cluster_.keys.render()).ok());
}

// Another machine joins under the same name, and gets the list of a member.
void Keepers::replace(KeptMachine& m) {
  for (Process* keeper : m.keepers) keeper->kill();
  m.pending.clear();
  m.address_until = 0;
  m.isolated = m.stopped = false;
  install(m);
  auto sponsor = std::ranges::find_if(plane_, [&](auto& o) { return &o != &m && !o.stopped; });
  auto list = machine::read_machine_list(sponsor->layout);
  KUBUS_CHECK(list.ok() && machine::write_machine_list(m.layout, *list).ok());
  for (Process* keeper : m.keepers) keeper->start();
}

void Keepers::recover(KeptMachine& m) {
  for (Process* keeper : m.keepers) keeper->kill();
  cluster_.process(m.name).kill();
  KUBUS_CHECK(cluster_.members()->found(*m.member).ok());
  std::filesystem::remove(machine::PlaneFiles(m.layout).member_id());
  machine::MachineList alone{machine::read_machine_list(m.layout)->epoch + 1, {entry_of(m)}};
  KUBUS_CHECK(machine::write_machine_list(m.layout, alone).ok());
  cluster_.process(m.name).start();
  for (Process* keeper : m.keepers) keeper->start();
}

std::shared_ptr<void> Keepers::run_member(KeptMachine& m, bus::Ports ports) {
  if (m.stopped) return nullptr;
  auto lease = [this, &m](const std::string&, uint32_t seconds) {
    // A process that is killed releases nothing.
    if (seconds == 0 && !m.keepers.front()->runs()) return Status();
    m.address_until = cluster_.world.now_ns() + int64_t{seconds} * 1'000'000'000;
    if (seconds > 0) announced_ = &m;
    return Status();
  };
  auto stop = [this, &m] {
    m.stopped = true;
    later(m, {}, [&m] {
      for (Process* keeper : m.keepers) keeper->kill();
    });
  };
  return std::make_shared<machine::MemberKeeper>(
      ports,
      machine::MemberKeeperEdges{m.disk, lease,
                                 [this, &m](const std::string& url) { return connect(m, url); },
                                 [this, &m] { on_signal(m, *m.keepers.front()); }, stop},
      machine::MemberKeeperOptions{m.layout,
                                   m.config.name,
                                   "secret",
                                   plane_of(m),
                                   *machine::read_machine_list(m.layout),
                                   {entry_of(m)}});
}

// Certificates differ from run to run, so the node has none: keepers_test.cc tests their renewal.
std::shared_ptr<void> Keepers::run_node(KeptMachine& m, bus::Ports ports) {
  struct Program {
    std::optional<kit::Client> upgrader;
    std::optional<machine::ServerKeeper> servers;
    std::optional<machine::NodeKeeper> keeper;
  };
  auto out = std::make_shared<Program>();
  kit::ClientOptions options = cluster_.client_options("kubelet:" + m.name);
  kit::Client& upgrader = out->upgrader.emplace(ports, options);
  auto upgrade = [&upgrader, &m] {
    upgrader.merge_patch(
        machine::node_key(m.name),
        fmt::format(R"({{"metadata":{{"annotations":{{"{}":null}}}}}})", machine::kUpgradeOrder),
        {}, [](const Result<Object>&) {});
    return Status();
  };
  out->servers.emplace(ports, upgrader.subjects(), m.disk, m.layout);
  out->keeper.emplace(ports, machine::NodeKeeperEdges{m.disk, upgrade},
                      machine::NodeKeeperOptions{options, m.layout, m.name});
  return out;
}

std::shared_ptr<bus::Bus> Keepers::connect(KeptMachine& m, const std::string& url) {
  return std::make_shared<PeerBus>(cluster_.outside(m.name + "-peer").ports().bus, [this, &m, url] {
    auto serves = [&](const KeptMachine& o) {
      return entry_of(o).nodes_url() == url && !o.isolated && !o.stopped;
    };
    return std::ranges::any_of(plane_, serves) && !m.keepers.front()->host()->paused();
  });
}

// What the supervisor does on SIGHUP.
void Keepers::on_signal(KeptMachine& m, Process& sender) {
  if (std::exchange(m.crashes_at_signal, false)) {
    later(m, {}, [&sender] { sender.kill(); });
    return later(m, std::chrono::seconds(1), [&sender] { sender.start(); });
  }
  KUBUS_CHECK(machine::write_bus_config(m.config, m.layout).ok());
  m.isolated = exists(machine::PlaneFiles(m.layout).isolated());
}

void Keepers::later(KeptMachine& m, bus::Duration delay, std::function<void()> f) {
  m.pending.push_back(cluster_.outside("supervisors").ports().clock.after(delay, std::move(f)));
}

KeptMachine& Keepers::of(const MemberMachine& member) {
  return *std::ranges::find(plane_, &member, &KeptMachine::member);
}

std::vector<const KeptMachine*> Keepers::holders() const {
  std::vector<const KeptMachine*> out;
  for (const KeptMachine& m : plane_) {
    if (m.address_until > cluster_.world.now_ns()) out.push_back(&m);
  }
  return out;
}

}  // namespace kubus::sim
