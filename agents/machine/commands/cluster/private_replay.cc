#include "agents/machine/interface/private_replay.h"

#include <poll.h>
#include <stdlib.h>
#include <unistd.h>

#include <boost/asio/io_context.hpp>
#include <boost/json/serialize.hpp>
#include <charconv>

#include "agents/machine/bus_users/credentials.h"
#include "agents/machine/setup/bus_config.h"
#include "agents/machine/setup/components.h"
#include "agents/machine/setup/prepare.h"
#include "agents/machine/state/known_users.h"
#include "agents/machine/state/passwords.h"
#include "agents/machine/supervisor/supervisor.h"
#include "bus/host/loop_clock.h"
#include "bus/subjects.h"
#include "services/common/host/os/addresses.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"
#include "services/history/records/file/file.h"

namespace kubus::machine::commands {
namespace {

constexpr const char* kLoopback = "127.0.0.1";
constexpr const char* kProgramUser = "program";
constexpr int kMaxPolls = 500, kPollEveryMs = 20;
constexpr int kMaxNames = 10;

// The wall clock in seconds, for certificates.
int64_t now_seconds() {
  boost::asio::io_context loop;
  return bus::LoopClock(loop).wall_seconds();
}

Status set_api(const std::string& api, ClusterConfig* config) {
  size_t colon = api.rfind(':');
  uint16_t port = 0;
  const char* end = api.data() + api.size();
  bool good = colon != std::string::npos && colon + 1 < api.size() &&
              std::from_chars(api.data() + colon + 1, end, port).ptr == end;
  if (!good) return Error(Code::kBadRequest, "--serve takes ADDRESS:PORT, not \"" + api + "\"");
  config->address = api.substr(0, colon);
  config->api_port = free_port(config->listen, config->address, port);
  if (config->api_port == 0 || (port != 0 && config->api_port != port))
    return Error(Code::kBadRequest, "--serve: cannot listen on " + api);
  return {};
}

// The error has the last words of the program.
Status await_listener(ChildProcess& program, const std::string& address, uint16_t port) {
  for (int poll = 0; poll < kMaxPolls && program.runs(); ++poll) {
    if (listens(address, port)) return {};
    ::poll(nullptr, 0, kPollEveryMs);
  }
  return Error(Code::kUnavailable, program.last_error());
}

}  // namespace

Result<std::unique_ptr<PrivateReplay>> PrivateReplay::start(const PrivateReplayOptions& options) {
  std::unique_ptr<PrivateReplay> out(new PrivateReplay());
  if (!options.file.empty()) {
    auto file = archive::FileReader::open(options.file);
    if (!file) return file.error();
    out->time_ns_ = (*file)->header().time_ns;
  }
  ClusterConfig& c = out->config_;
  c.name = bus::Subjects::replay(options.name).value();
  c.listen = c.address = kLoopback;
  if (!options.api.empty()) {
    if (Status s = set_api(options.api, &c); !s) return s.error();
  }
  if (Status s = out->make_directory(); !s) return s.error();
  if (Status s = out->prepare(options); !s) return s.error();
  if (Status s = out->run(options); !s) return s.error();
  return out;
}

Status PrivateReplay::prepare(const PrivateReplayOptions& options) {
  if (!options.credentials.empty()) {
    for (const std::string& dir : {layout_.logs(), layout_.store()}) {
      if (Status s = make_directories(dir); !s) return s;
    }
    return {};
  }
  config_.bus_port = free_port(kLoopback, 0);
  if (Status s = prepare_replay(config_, layout_, now_seconds(), !options.api.empty()); !s)
    return s;
  if (Status s = add_program_user(options.may); !s) return s;
  return take_lock(layout_.lock());
}

std::string PrivateReplay::program_credentials() const {
  return layout_.credentials(kProgramUser);
}

Status PrivateReplay::add_program_user(const std::vector<std::string>& may) {
  if (may.empty()) return {};
  std::string password = random_password();
  auto hash = bcrypt_hash(password);
  if (!hash) return hash.error();
  if (Status s = write_known_users(layout_, {{kProgramUser, *hash, may}}); !s) return s;
  if (Status s = write_bus_config(config_, layout_); !s) return s;
  auto credentials = credentials_of(config_, kProgramUser, password, may, "");
  return write_file(program_credentials(), boost::json::serialize(credentials), kSecretMode);
}

Status PrivateReplay::make_directory() {
  const char* base = ::getenv("TMPDIR");
  std::string stem = std::string(base && *base ? base : "/tmp") + "/kubus-replay-" +
                     std::to_string(::getpid()) + "-";
  // An existing directory belongs to another process.
  for (int i = 0;; ++i) {
    layout_ = layout_of(stem + std::to_string(i));
    auto directory = TemporaryDirectory::create(layout_.dir);
    if (!directory && i < kMaxNames) continue;
    if (!directory) return directory.error();
    directory_ = *std::move(directory);
    return {};
  }
}

Result<ChildProcess*> PrivateReplay::add(const std::vector<std::string>& argv,
                                         const std::string& log) {
  auto child = ChildProcess::start(argv, layout_.logs() + "/" + log + ".log");
  if (!child) return child.error();
  children_.push_back(*std::move(child));
  return children_.back().get();
}

Status PrivateReplay::run(const PrivateReplayOptions& options) {
  std::string file = options.file, credentials = options.credentials;
  if (options.fetch) {
    file = layout_.dir + "/archive";
    if (Status s = options.fetch(file); !s) return s;
  }
  if (credentials.empty()) {
    credentials = layout_.credentials("replay");
    auto bus = add({find_program("nats-server"), "-c", layout_.bus_config()}, "nats-server");
    if (!bus) return bus.error();
    if (Status s = await_listener(**bus, kLoopback, config_.bus_port); !s)
      return Error(
          s.error().code,
          "the replay's bus can't be reached; is the loopback interface up? Its last output: " +
              s.error().message);
  }
  std::vector<std::string> argv{find_program("kubus-replay"),
                                "--credentials",
                                credentials,
                                "--name",
                                options.name,
                                "--file",
                                file,
                                "--work",
                                layout_.store()};
  argv.insert(argv.end(), options.range.begin(), options.range.end());
  for (const std::string& right : options.may) argv.push_back("--may=" + right);
  if (options.standing) argv.emplace_back("--standing");
  auto replay = add(argv, "replay");
  if (!replay) return replay.error();
  auto ready = (*replay)->line();
  if (!ready) return Error(Code::kBadRequest, ready.error().message);
  return options.api.empty() ? Status() : run_gateway(options);
}

Status PrivateReplay::run_gateway(const PrivateReplayOptions& options) {
  std::vector<std::string> argv = gateway_of(config_, layout_).argv;
  if (options.standing) argv.insert(argv.end(), {"--exported-at", std::to_string(time_ns_)});
  auto gateway = add(argv, "gateway");
  if (!gateway) return gateway.error();
  if (Status s = await_listener(**gateway, config_.listen, config_.api_port); !s)
    return Error(s.error().code, "the gateway doesn't listen: " + s.error().message);
  return {};
}

ChildProcess* PrivateReplay::ended() {
  for (const auto& child : children_) {
    if (!child->runs()) return child.get();
  }
  return nullptr;
}

}  // namespace kubus::machine::commands
