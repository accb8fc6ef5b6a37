#include "agents/kubelet/storage/standbys/leases/kernel_leases.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <nftables/libnftables.h>
#include <sched.h>
#include <unistd.h>

#include <cstdio>
#include <filesystem>

#include "agents/kubelet/volumes/open_file.h"
#include "bus/host/library_lock.h"
#include "bus/ports/lanes.h"
#include "schemas/lib/base/lifetime.h"
#include "services/common/host/node/pool/pool_layout.h"
#include "services/common/host/os/files.h"

namespace kubus::kubelet {
namespace {

constexpr const char* kLiftFence = "add table inet kubus-lease\ndelete table inet kubus-lease\n";
// The elements expire by the monotonic clock. The wall clock also ends the lease of a machine that
// was suspended, and of a command that was delayed.
constexpr const char* kSetFence = R"(table inet kubus-lease {{
  set lease {{ type nf_proto; flags timeout; elements = {{ ipv4 timeout {0}ms, ipv6 timeout {0}ms }}; }}
  chain input {{ type filter hook input priority -400; policy drop; {1}; }}
  chain output {{ type filter hook output priority -400; policy drop; {1}; }}
}}
)";

std::string fence_commands(const std::optional<pool::LeaseEnd>& end, bus::Instant now) {
  using namespace std::chrono;
  if (!end) return kLiftFence;
  const int64_t left = duration_cast<milliseconds>(end->at - now).count();
  const std::string rule = fmt::format("meta nfproto @lease meta time < {} accept",
                                       duration_cast<seconds>(nanoseconds(end->wall_ns)).count());
  // The kernel rounds down to its tick, and a timeout of no tick never expires.
  constexpr int64_t kLongestTickMs = 10;
  return kLiftFence + fmt::format(kSetFence, std::max(left, kLongestTickMs), rule);
}

Status run_nftables(const std::string& commands) {
  const auto lock = bus::lock_library<nft_ctx>();
  const std::unique_ptr<nft_ctx, decltype(&nft_ctx_free)> nft(nft_ctx_new(NFT_CTX_DEFAULT),
                                                              nft_ctx_free);
  nft_ctx_buffer_error(nft.get());
  if (nft_run_cmd_from_buffer(nft.get(), commands.c_str()) == 0) return {};
  const std::string_view error = nft_ctx_get_error_buffer(nft.get());
  return Error(Code::kInvalid, fmt::format("nftables: {}", error.substr(0, error.find('\n'))));
}

// The calling thread enters the network at that path meanwhile.
Status run_nftables_in(const std::string& path, const std::string& commands) {
  constexpr const char* kOwnNetwork = "/proc/self/ns/net";  // of the main thread
  if (std::error_code code; std::filesystem::equivalent(path, kOwnNetwork, code))
    return Error(Code::kInvalid, "the sandbox has the machine's network");
  const OpenFile own(::open(kOwnNetwork, O_RDONLY | O_CLOEXEC));
  const OpenFile network(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!own || !network || ::setns(network.fd(), CLONE_NEWNET) != 0)
    return errno_error("can't enter " + path);
  const Status out = run_nftables(commands);
  return ::setns(own.fd(), CLONE_NEWNET) == 0 ? out : errno_error("can't leave " + path);
}

Status write_probe(const std::string& state_dir) {
  const pool::PoolLayout pool(state_dir);
  if (!exists(pool.volumes())) return Error(Code::kUnavailable, "the pool isn't mounted");
  const std::string path = pool.root() + "/probe";
  const int file = ::open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC | O_DSYNC, kSecretMode);
  const bool works =
      (file >= 0 && write_all(file, "probe\n")) || errno == ENOSPC || errno == EDQUOT;
  const Status out = works ? Status() : errno_error("the pool has failed: writing " + path);
  if (file >= 0) ::close(file);
  return out;
}

class KernelLeases final : public LeaseEdge {
 public:
  KernelLeases(bus::Ports ports, Runtime& runtime, std::string state_dir, std::string file)
      : ports_(ports),
        runtime_(runtime),
        state_dir_(std::move(state_dir)),
        file_(std::move(file)) {}

  // The paths are kept, so that a renewal doesn't need the runtime.
  void fence(const std::string& sandbox, std::optional<pool::LeaseEnd> end, Done done) override {
    if (networks_.contains(sandbox)) return apply(networks_.at(sandbox), end, done);
    std::erase_if(networks_, [](const auto& one) { return !exists(one.second); });
    runtime_.sandbox_network(
        sandbox, lifetime_.bind([this, sandbox, end, done](const Result<std::string>& path) {
          if (!path) return done(path.error());
          if (path->empty() && !end) return done({});
          if (path->empty())
            return done(Error(Code::kInvalid, "the runtime names no network of the sandbox"));
          apply(networks_[sandbox] = *path, end, done);
        }));
  }

  pool::LeaseEnds recall() const override { return pool::decode_lease_ends(read_or_empty(file_)); }

  Status remember(const pool::LeaseEnds& ends) override {
    if (!ends.empty()) return write_atomically(file_, pool::encode_lease_ends(ends));
    return std::remove(file_.c_str()) == 0 || errno == ENOENT ? Status() : errno_error(file_);
  }

  void probe_pool(Done done) override {
    run("probes of the pool", std::bind_front(write_probe, state_dir_), std::move(done));
  }

 private:
  void apply(const std::string& network, std::optional<pool::LeaseEnd> end, Done done) {
    auto job = [network, lifts = !end, commands = fence_commands(end, ports_.clock.now())] {
      return lifts && !exists(network) ? Status() : run_nftables_in(network, commands);
    };
    run("fences", job, std::move(done));
  }

  // Each lane has its own thread, so no work on a slow disk delays a fence.
  void run(std::string_view lane, std::function<Status()> job, Done done) {
    auto status = std::make_shared<Status>();
    ports_.workers.run(
        bus::hanging_lane(lane), [status, job = std::move(job)] { *status = job(); },
        lifetime_.bind([status, done = std::move(done)] { done(*status); }));
  }

  bus::Ports ports_;
  Runtime& runtime_;
  std::string state_dir_, file_;
  std::map<std::string, std::string> networks_;  // paths, by sandbox
  Lifetime lifetime_;
};

}  // namespace

std::shared_ptr<LeaseEdge> make_kernel_leases(bus::Ports ports, Runtime& runtime,
                                              std::string state_dir, std::string file) {
  return std::make_shared<KernelLeases>(ports, runtime, std::move(state_dir), std::move(file));
}

}  // namespace kubus::kubelet
