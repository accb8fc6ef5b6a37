#include "agents/ingress/visitors/upkeep.h"

#include <unistd.h>

#include <algorithm>

#include "agents/ingress/config/health.h"
#include "agents/ingress/haproxy/control.h"
#include "agents/ingress/haproxy/probes.h"
#include "agents/ingress/haproxy/socket.h"
#include "agents/ingress/visitors/keepalived.h"
#include "agents/ingress/visitors/silent_pods.h"
#include "services/common/host/os/files.h"

namespace kubus::ingress::visitors {
namespace {

// TCP repeats a lost first packet after a second.
constexpr std::chrono::milliseconds kProbeTime{1150}, kRound{1200};
// haproxy may miss one question while it reloads.
constexpr int kMaxUnanswered = 1;
// Until a shutdown counts as abandoned, and a load balancer as gone.
constexpr int kLeavingRounds = std::chrono::minutes(5) / kRound;
constexpr int kCheckedRounds = std::chrono::minutes(1) / kRound;

}  // namespace

// Blocks; one caller at a time.
class Upkeep::Rounds {
 public:
  explicit Rounds(Folder folder) : folder_(std::move(folder)) {}

  void run(const std::string& address) {
    auto servers = ask_haproxy("show servers state");
    unanswered_ = servers ? 0 : std::min(unanswered_, kMaxUnanswered) + 1;
    Status saved = save(address), offered;
    // While the machine leaves, keepalived belongs to that command.
    if (!follow_leaving()) offered = offer(address);
    outcome = offered ? saved : offered;
    if (!servers) return;
    note_checks();
    avoid_silent_pods(parse_pod_servers(*servers));
  }

  Status outcome;  // about the address

 private:
  Result<std::string> ask_haproxy(const std::string& commands) const {
    return ask(folder_.haproxy, kAdminSocket, commands);
  }

  Status save(const std::string& address) const {
    if (read_or_empty(folder_.address()) == address) return {};
    if (Status s = make_durable_directory(folder_.haproxy); !s) return s;
    if (Status s = make_durable_directory(folder_.path()); !s) return s;
    if (Status s = write_file(folder_.address(), address); !s) return s;
    return sync_directory(folder_.path());
  }

  // Returns whether the machine leaves. Each round tells haproxy, which forgets it at a reload.
  bool follow_leaving() {
    if (leaving_rounds_ >= kLeavingRounds) ::unlink(folder_.leaving().c_str());
    const std::string process = read_or_empty(folder_.leaving());
    const bool leaves = !process.empty() && exists("/proc/" + process);
    if (!leaves && !process.empty()) ::unlink(folder_.leaving().c_str());
    if (leaves || leaving_rounds_ > 0) (void)ask_haproxy(leaves ? kSetLeaving : kSetStaying);
    leaving_rounds_ = leaves ? leaving_rounds_ + 1 : 0;
    return leaves;
  }

  Status offer(const std::string& address) const {
    auto shared = ip::parse_address(address);
    if (shared && unanswered_ > 0 && unanswered_ <= kMaxUnanswered) return outcome;
    auto serves = [&](const Endpoint& e) { return e.address == address || e.address == "0.0.0.0"; };
    if (shared && unanswered_ == 0 && std::ranges::any_of(folder_.listeners(), serves))
      return run_keepalived(folder_, *shared, Control(folder_.haproxy, 0).pid());
    stop_keepalived(folder_);
    return {};
  }

  void note_checks() {
    auto last = ask_haproxy(kGetLastCheck);
    if (last && last->find(kLastCheck) != last->npos && *last != last_check_) {
      last_check_ = *last;
      unchecked_rounds_ = 0;
      if (!exists(folder_.checked()) && make_directories(folder_.path()))
        (void)write_in_place(folder_.checked(), "");
    } else if (unchecked_rounds_ < kCheckedRounds && ++unchecked_rounds_ == kCheckedRounds) {
      ::unlink(folder_.checked().c_str());
    }
  }

  void avoid_silent_pods(const PodServers& before) {
    pods_.record(silent_among(pods_.choose(before), kProbeTime));
    if (pods_.commands_for(before).empty()) return;
    // The servers may have got other endpoints meanwhile.
    auto now = ask_haproxy("show servers state");
    if (!now) return;
    for (const std::string& command : pods_.commands_for(parse_pod_servers(*now))) {
      if (!ask_haproxy(command)) return;
    }
  }

  Folder folder_;
  SilentPods pods_;
  int unanswered_ = 0;
  // A new agent ends a shutdown that its predecessor saw, also one before a boot.
  int leaving_rounds_ = kLeavingRounds;
  int unchecked_rounds_ = 0;
  std::string last_check_;
};

Upkeep::Upkeep(bus::Ports ports, const Folder& folder)
    : ports_(ports),
      address_(ip::canonical(read_or_empty(folder.address()), ip::Family::kV4)),
      rounds_(std::make_shared<Rounds>(folder)) {
  begin_round();
}

void Upkeep::begin_round() {
  const bus::Instant next = ports_.clock.now() + kRound;
  ports_.workers.run(
      "visitors", [rounds = rounds_, address = address_] { rounds->run(address); },
      lifetime_.bind([this, next] {
        std::string trouble = rounds_->outcome ? "" : rounds_->outcome.error().message;
        if (std::exchange(trouble_, trouble) != trouble && !trouble.empty())
          ports_.log.warn("this machine can't hold the visitors' address: " + trouble);
        timer_ = ports_.clock.after(std::max<bus::Duration>(next - ports_.clock.now(), {}),
                                    [this] { begin_round(); });
      }));
}

}  // namespace kubus::ingress::visitors
