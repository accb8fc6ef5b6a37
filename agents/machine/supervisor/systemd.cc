#include "agents/machine/supervisor/systemd.h"

#include <fmt/format.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <set>
#include <thread>

#include "agents/machine/containerd/leftovers.h"
#include "agents/machine/state/claims.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"

namespace kubus::machine {
namespace {

constexpr const char* kPackagedService = "kubus.service";
constexpr const char* kStopAtShutdown =
    "ExecStop=/bin/sh -c 'systemctl is-system-running | grep -q stopping || exit 0; "
    "exec \"$$KUBUS_PROGRAM\" down'";
constexpr const char* kHandoverDirectory = "/run/kubus";

std::string runtime_service(const Layout& layout) {
  return fmt::format("kubus-{}.service", layout.id());
}

std::string runtime_unit_file(const Layout& layout) {
  return fmt::format("/run/systemd/system/{}", runtime_service(layout));
}

std::string shutdown_service(const Layout& layout) {
  return fmt::format("kubus-{}-shutdown.service", layout.id());
}

std::string handover_file(const Layout& layout, const char* extension) {
  return fmt::format("{}/{}.{}", kHandoverDirectory, layout.id(), extension);
}

std::string unit_property(const std::string& unit, const char* name) {
  auto value = output_of_program({"systemctl", "show", "--property", name, "--value", unit});
  return value ? *value : "";
}

bool is_same_inode(const std::string& a, const std::string& b) {
  struct stat first = {}, second = {};
  return ::stat(a.c_str(), &first) == 0 && ::stat(b.c_str(), &second) == 0 &&
         first.st_dev == second.st_dev && first.st_ino == second.st_ino;
}

// A masked service has no PIDFile. That of an earlier release, or of an override, is in the
// directory.
bool is_packaged_cluster(const Layout& layout) {
  std::filesystem::path pid_file = unit_property(kPackagedService, "PIDFile");
  if (pid_file == "/run/kubus.pid") pid_file = "/root/.kubus/default/run/supervisor.pid";
  return !pid_file.empty() && is_same_inode(pid_file.parent_path(), layout.run());
}

// The service of the archive hides that of the package. The property reads "{ path=PROGRAM ; …".
std::string packaged_program() {
  std::string command = unit_property(kPackagedService, "ExecStart");
  size_t start = command.find('=') + 1;
  return command.substr(start, command.find(" ;") - start);
}

// Returns the services and scopes in the cgroups of a process.
std::set<std::string> units_of(pid_t pid) {
  std::set<std::string> out;
  for (const std::string& line : read_lines(fmt::format("/proc/{}/cgroup", pid))) {
    for (const std::filesystem::path& part : std::filesystem::path(line)) {
      if (part.extension() == ".service" || part.extension() == ".scope") out.insert(part.string());
    }
  }
  return out;
}

std::string find_controlled_service() {
  if (!exists("/run/systemd/system")) return "";
  for (const std::string& unit : units_of(::getpid())) {
    // A script around the command of our own service leads the session. Other services' scripts
    // start the cluster as a terminal does.
    if (::getppid() != 1 && !unit.starts_with("kubus")) continue;
    if (unit_property(unit, "ControlPID") == std::to_string(::getsid(0))) return unit;
  }
  return "";
}

// Returns the text as one word of a unit file. `doubled`: characters that start a substitution.
std::string unit_word(std::string_view text, std::string_view doubled) {
  std::string out = "\"";
  for (char c : text) {
    bool special = c == '"' || c == '\\' || static_cast<unsigned char>(c) < ' ';
    out += special ? fmt::format("\\x{:02x}", static_cast<int>(c))
                   : std::string(doubled.find(c) == std::string_view::npos ? 1 : 2, c);
  }
  return out + '"';
}

// Returns the name of the service, and writes it unless it is the package's.
Result<std::string> provide_service(const Layout& layout) {
  std::string program = find_program("kubus");
  if (is_same_inode(program, packaged_program()) && is_packaged_cluster(layout))
    return std::string(kPackagedService);
  std::string text = service_unit(program, layout);
  if (Status s = write_file(runtime_unit_file(layout), text); !s) return s.error();
  auto reloaded = output_of_program({"systemctl", "daemon-reload"});
  if (!reloaded) return reloaded;
  return runtime_service(layout);
}

Status save_variables(const Layout& layout) {
  if (Status s = make_directories(kHandoverDirectory, 0700); !s) return s;
  std::string text;
  for (const auto& [name, value] : without_login(own_variables()))
    text.append(name).append(1, '=').append(value).append(1, '\0');
  return write_file(handover_file(layout, "env"), text, kSecretMode);
}

// Opens the socket of the handover with bind() or connect(). Returns -1 if that fails.
int open_handover(const Layout& layout, int (*attach)(int, const sockaddr*, socklen_t)) {
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
  handover_file(layout, "sock").copy(address.sun_path, sizeof address.sun_path - 1);
  int fd = ::socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
  if (fd < 0 || attach(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0)
    return fd;
  ::close(fd);
  return -1;
}

// A message of one byte with one file descriptor.
struct DescriptorMessage {
  explicit DescriptorMessage(int fd) {
    cmsghdr* first = CMSG_FIRSTHDR(&header);
    first->cmsg_level = SOL_SOCKET;
    first->cmsg_type = SCM_RIGHTS;
    first->cmsg_len = CMSG_LEN(sizeof fd);
    std::memcpy(CMSG_DATA(first), &fd, sizeof fd);
  }
  DescriptorMessage(const DescriptorMessage&) = delete;

  char byte = 0;
  iovec data{&byte, 1};
  alignas(cmsghdr) char control[CMSG_SPACE(sizeof(int))] = {};
  msghdr header{nullptr, 0, &data, 1, control, sizeof control, 0};
};

// Returns when the listener is shut down.
void serve_claims(int listener, const std::vector<int>& claims) {
  for (int peer = 0; (peer = ::accept4(listener, nullptr, nullptr, SOCK_CLOEXEC)) >= 0;) {
    for (int claim : claims) {
      DescriptorMessage message(claim);
      ::sendmsg(peer, &message.header, MSG_NOSIGNAL);
    }
    ::close(peer);
  }
}

// `restart` also ends an attempt of the service that waits for the caller's lock.
Status restart_with_handover(const Layout& layout, const std::string& unit) {
  std::string socket = handover_file(layout, "sock");
  ::unlink(socket.c_str());
  int listener = open_handover(layout, ::bind);
  if (listener < 0 || ::listen(listener, 1) != 0)
    return Error(Code::kInternal, fmt::format("cannot listen on {}: {}", socket, strerror(errno)));
  std::thread server(serve_claims, listener, held_claims());
  // systemd refuses a service that was started too often.
  (void)output_of_program({"systemctl", "reset-failed", unit});
  auto started = output_of_program({"systemctl", "restart", unit});
  ::unlink(socket.c_str());
  ::shutdown(listener, SHUT_RDWR);
  server.join();
  ::close(listener);
  if (started) return {};
  auto log = output_of_program({"journalctl", "--quiet", "--output=cat", "--lines=8", "-u", unit});
  (void)output_of_program({"systemctl", "stop", unit});
  return Error(Code::kUnavailable, fmt::format("{}\n{}", started.error().message, log ? *log : ""));
}

}  // namespace

bool can_use_systemd() {
  if (::geteuid() != 0 || own_variables()["KUBUS_SERVICE"] == "off") return false;
  for (const char* part : {"ns/net", "ns/mnt", "ns/uts", "root"}) {
    if (!is_same_inode(fmt::format("/proc/1/{}", part), fmt::format("/proc/self/{}", part)))
      return false;
  }
  return exists("/run/systemd/system") && !find_program("systemctl").empty();
}

const std::string& controlled_service() {
  static const std::string kUnit = find_controlled_service();
  return kUnit;
}

// Follows compose/debian/kubus.service.
std::string service_unit(const std::string& program, const Layout& layout) {
  return fmt::format(R"([Unit]
Description=Kubus cluster in {0}
Wants=network-online.target
After=network-online.target

[Service]
Type=forking
PIDFile={1}
EnvironmentFile=-/etc/default/kubus
ExecStart={2} up --wait 0 --state {3}
ExecStartPost=cp {4} {1}
KillMode=process
Delegate=yes
Restart=on-failure
RestartSec=3
TasksMax=infinity
)",
                     unit_word(layout.dir, "%"), fmt::format("/run/kubus-{}.pid", layout.id()),
                     unit_word(program, "%"), unit_word(layout.dir, "%$"),
                     unit_word(layout.pid(), "%$"));
}

Result<std::string> start_service(const Layout& layout) {
  auto unit = provide_service(layout);
  Status s = unit ? save_variables(layout) : Status(unit.error());
  if (s) s = restart_with_handover(layout, *unit);
  if (s) return unit;
  return Error(
      Code::kUnavailable,
      fmt::format("systemd can't start the cluster: {}\n  With KUBUS_SERVICE=off, `kubus up` "
                  "starts it without a service",
                  s.error().message));
}

bool take_over_start(const Layout& layout) {
  int peer = controlled_service().empty() ? -1 : open_handover(layout, ::connect);
  if (peer < 0) return false;
  // The received descriptors stay open, for the supervisor.
  for (bool more = true; more;) {
    DescriptorMessage message(-1);
    more = ::recvmsg(peer, &message.header, 0) > 0;
  }
  ::close(peer);
  return true;
}

Variables service_variables(const Layout& layout) {
  Variables out = without_invocation(own_variables());
  std::ifstream in(handover_file(layout, "env"));
  for (std::string name, value; std::getline(in, name, '=') && std::getline(in, value, '\0');) {
    if (name == "PATH" || !out.contains(name)) out[name] = value;
  }
  return out;
}

// systemd stops units in the reverse order of their start, so the cluster and the network still
// run. The test of the system's state makes it harmless to stop this unit at other times. Its
// timeout covers the move, the Ingress's last requests, the grace period and the components' end.
Status protect_pods(const Layout& layout) {
  if (!can_use_systemd()) return {};
  // Shims that an earlier release started in a login stay in its scope: if that ended, logind would
  // remove the XDG_RUNTIME_DIR that they need for exec.
  std::set<std::string> units{controlled_service()};
  for (pid_t shim : agents::shims_of(layout.containerd())) units.merge(units_of(shim));
  std::string after =
      "After=network.target network-online.target nss-lookup.target remote-fs.target";
  for (const std::string& name : units) after.append(" ").append(name);
  std::string unit = shutdown_service(layout);
  (void)output_of_program({"systemctl", "stop", unit});
  auto started = output_of_program(
      {"systemd-run", "--quiet", "--no-block", "--collect", "--remain-after-exit", "--unit", unit,
       "--description=Graceful stop of Kubus' Pods at shutdown", "--service-type=oneshot",
       fmt::format("--setenv=KUBUS_STATE={}", layout.dir),
       fmt::format("--setenv=KUBUS_PROGRAM={}", find_program("kubus")), "--property", after,
       "--property=TimeoutStopSec=360", "--property", kStopAtShutdown, "/bin/true"});
  return started ? Status() : Status(started.error());
}

void end_protection(const Layout& layout) {
  if (can_use_systemd() && controlled_service().empty())
    (void)output_of_program({"systemctl", "stop", shutdown_service(layout)});
}

Status stop_services(const Layout& layout) {
  // The command of a service would wait for its own end.
  if (!can_use_systemd() || !controlled_service().empty()) return {};
  ::unlink(handover_file(layout, "env").c_str());
  std::vector<std::string> stop{"systemctl", "stop"};
  if (is_packaged_cluster(layout)) stop.emplace_back(kPackagedService);
  if (exists(runtime_unit_file(layout))) stop.push_back(runtime_service(layout));
  if (stop.size() == 2) return {};
  auto done = output_of_program(stop);
  if (done && ::unlink(runtime_unit_file(layout).c_str()) == 0)
    done = output_of_program({"systemctl", "daemon-reload"});
  return done ? Status() : Status(done.error());
}

}  // namespace kubus::machine
