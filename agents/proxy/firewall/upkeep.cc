#include "agents/proxy/firewall/upkeep.h"

#include <linux/magic.h>
#include <sys/vfs.h>

#include <filesystem>
#include <set>
#include <utility>

#include "agents/proxy/conntrack/resets.h"
#include "agents/proxy/firewall/kernel.h"
#include "agents/proxy/firewall/pod_nat.h"
#include "agents/proxy/nft/family.h"
#include "agents/proxy/nft/localnet.h"
#include "agents/proxy/nft/nftables.h"
#include "services/common/host/node/refusals/refused_rules.h"
#include "services/common/host/os/files.h"

namespace kubus::proxy {
namespace {

constexpr bus::Duration kUpkeepInterval = std::chrono::seconds(1);
// In checks: reading iptables-legacy starts a program, and a firewall may refuse changes for good.
constexpr int kLegacyEvery = 3, kRetryEvery = 5;

std::string pod_nat_name(const std::string& name) {
  return name + "-pods";
}

}  // namespace

// Runs on a worker thread, while the loop doesn't touch it.
class Upkeep::Check {
 public:
  explicit Check(UpkeepOptions given)
      : options(std::move(given)), had_services_(has_rules(options.mode, options.name)) {}

  void run() {
    services_lost = tables_lost = false;
    bool changed = round_ == 0 || (!status && round_ % kRetryEvery == 0);
    auto update = [&](auto& known, auto now) {
      changed |= known != now;
      known = std::move(now);
    };
    update(generation_, nftables_generation());
    if (round_++ % kLegacyEvery == 0) update(legacy_, legacy_rules());
    update(options.traffic.peers, peer_addresses(options.traffic.pods, options.tunnel));
    if (!options.traffic.bridge.empty()) update(pod_nat_, wanted_pod_nat());
    if (!changed) return;
    tables_lost = !is_localnet_guarded(options.name);
    status = tables_lost ? open_localnet(options.name) : Status();
    for (const Status& s : {write_pod_nat(), open_firewalls(options.name, options.traffic)}) {
      if (status) status = s;
    }
    if (options.mode == Mode::kNftables) return;
    bool present = has_rules(options.mode, options.name);
    services_lost = had_services_ && !present;
    had_services_ |= present;
  }

  UpkeepOptions options;
  Status status;
  Complaints refused;  // found by this check
  bool services_lost = false, tables_lost = false;

 private:
  // The CNI library keeps a file for each sandbox, from its start until its network is removed.
  std::string wanted_pod_nat() {
    namespace fs = std::filesystem;
    std::error_code code;
    auto modified = fs::last_write_time(options.cni_results, code);
    // A file is created first and written then, so they are read twice.
    if (std::exchange(results_modified_, modified) != modified) reads_left_ = 2;
    // Refused hostPorts are tried again.
    if (reads_left_ == 0 && round_ % refusals::kRefusalRepeatSeconds != 0) return pod_nat_;
    if (reads_left_ > 0) --reads_left_;
    std::set<fs::path> files;
    for (fs::directory_iterator at(options.cni_results, code), end; at != end; at.increment(code)) {
      if (at->path().filename().string().starts_with(options.traffic.bridge + "-"))
        files.insert(at->path());
    }
    std::vector<HostPort> ports;
    for (const fs::path& file : files) {
      for (HostPort& p : parse_host_ports(read_or_empty(file))) {
        // Files outlive a reboot, after which other Pods may have the addresses.
        struct statfs info {};
        if (::statfs(p.sandbox.c_str(), &info) == 0 && info.f_type == NSFS_MAGIC)
          ports.push_back(std::move(p));
      }
    }
    auto commands = [&](const std::vector<HostPort>& of) {
      return pod_nat_commands(pod_nat_name(options.name), options.traffic, of);
    };
    if (commands(ports) == written_) return written_;
    refused =
        drop_refused([&](const auto& some) { return Nftables::dry_run(commands(some)); }, &ports);
    return commands(ports);
  }

  std::string listed_pod_nat() const {
    std::string table = pod_nat_name(options.name) + "\n";
    return Nftables::list("list table ip " + table) +
           (options.traffic.pods.v6 ? Nftables::list("list table ip6 " + table) : "");
  }

  Status write_pod_nat() {
    if (pod_nat_.empty()) return {};
    if (written_ == pod_nat_ && !listed_.empty() && listed_ == listed_pod_nat()) return {};
    if (Status s = Nftables::run(pod_nat_); !s) return s;
    // These may fail, also for a family that has no table.
    for (ip::Family family : ip::kFamilies) {
      const std::string table = pod_nat_name(options.name);
      (void)Nftables::run(question_rules(family, table));
      (void)Nftables::run(early_reset_rules(family, table, options.traffic.bridge));
    }
    written_ = pod_nat_;
    listed_ = listed_pod_nat();
    return {};
  }

  int64_t round_ = 0;
  uint32_t generation_ = 0;
  std::string legacy_;
  std::filesystem::file_time_type results_modified_;
  int reads_left_ = 1;
  std::string pod_nat_, written_;  // commands
  std::string listed_;             // the kernel's text of `written_`
  bool had_services_;
};

Upkeep::Upkeep(const bus::Ports& ports, UpkeepOptions options)
    : ports_(ports), check_(std::make_shared<Check>(std::move(options))) {
  check();
}

void Upkeep::check() {
  ports_.workers.run(
      "upkeep", [check = check_] { check->run(); }, lifetime_.bind([this] {
        std::string error = check_->status ? "" : check_->status.error().message;
        if (std::exchange(reported_, error) != error && !error.empty()) ports_.log.warn(error);
        const UpkeepOptions& options = check_->options;
        for (const auto& [pod, complaint] : std::exchange(check_->refused, {})) {
          ports_.log.error("the hostPorts of " + pod.key.str() + " are left out: " + complaint);
          if (options.refused) options.refused(pod, "hostPort: " + complaint);
        }
        if (check_->services_lost && options.services_lost) options.services_lost();
        if (check_->tables_lost && options.tables_lost) options.tables_lost();
        timer_ = ports_.clock.after(kUpkeepInterval, [this] { check(); });
      }));
}

Status remove_upkept_rules(const std::string& name) {
  Status closed = close_firewalls(name), removed = Nftables::run(removal(pod_nat_name(name)));
  return closed ? removed : closed;
}

}  // namespace kubus::proxy
