#include "agents/machine/setup/queue_server.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdio>

#include "bus/nats/queue_config.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"

namespace kubus::machine {
namespace {

constexpr int kDirectoryMode = 0700;
// The first version that syncs each message to the disk.
constexpr NatsVersion kFirstThatSyncs{2, 10, 0};

}  // namespace

Status write_queue_server_config(const ClusterConfig& config, const Layout& layout,
                                 const std::string& admin_password) {
  if (Status s = make_directories(layout.queues(), kDirectoryMode); !s) return s;
  std::string accounts = layout.queues() + "/" + bus::kQueueAccountsFile;
  // A power failure can leave the file empty, and a server without accounts admits everybody.
  auto present = read_file(accounts);
  if (!present || !bus::are_queue_accounts(*present, admin_password)) {
    std::string none = bus::render_queue_accounts(admin_password, {});
    if (Status s = write_file(accounts, none, kSecretMode); !s) return s;
  }
  return write_file(
      layout.queues_config(),
      bus::render_queue_server_config(layout.queues(), config.address, config.queues_port));
}

Result<NatsVersion> nats_server_version(const std::string& program) {
  auto ended = kubus::run_program({program, "--version"});
  if (!ended) return ended.error();
  NatsVersion out{};
  size_t at = ended->output.find(" v");
  if (at == std::string::npos ||
      std::sscanf(ended->output.c_str() + at, " v%d.%d.%d", out.data(), &out[1], &out[2]) < 2)
    return Error(Code::kInvalid, program + " isn't a nats-server");
  return out;
}

std::string queue_server_program(const ClusterConfig& config) {
  return config.queues_server.empty() ? find_program("nats-server") : config.queues_server;
}

std::string queue_server_problem(const ClusterConfig& config) {
  std::string program = queue_server_program(config);
  std::string remedy = "; `kubus up --restart --queues-server FILE` uses another nats-server";
  auto version = nats_server_version(program);
  if (!version) return version.error().message + remedy;
  if (*version >= kFirstThatSyncs) return "";
  return fmt::format("queues need nats-server 2.10 or later, but {} is {}{}", program,
                     fmt::join(*version, "."), remedy);
}

}  // namespace kubus::machine
