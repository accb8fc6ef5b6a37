#include "tests/sim/cluster/kernel.h"

#include "agents/kubelet/storage/standbys/leases/lease_edge.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/cluster/delays.h"

namespace kubus::sim {
namespace {

class SimLeases final : public kubelet::LeaseEdge {
 public:
  SimLeases(Cluster& cluster, Machine& machine, bus::Ports ports)
      : cluster_(cluster), machine_(machine), delays_(ports) {}

  // The kubelet can die before the change, or between the change and its result.
  void fence(const std::string& sandbox, std::optional<pool::LeaseEnd> end, Done done) override {
    delays_.add(cluster_.strikes("slow fences", 10) ? 4000 : kUsualMs, [=, this] {
      const Status status = change(sandbox, end);
      delays_.add(kUsualMs, [=] { done(status); });
    });
  }

  pool::LeaseEnds recall() const override { return machine_.fences.remembered; }
  Status remember(const pool::LeaseEnds& ends) override {
    machine_.fences.remembered = ends;
    return {};
  }

  void probe_pool(Done done) override {
    delays_.add(kUsualMs, [=, this] { end_probe(done); });
  }

 private:
  static constexpr uint64_t kUsualMs = 50;

  Status change(const std::string& sandbox, const std::optional<pool::LeaseEnd>& end) {
    if (!machine_.runtime->sandboxes().contains(sandbox))
      return Error(Code::kNotFound, "no sandbox " + sandbox);
    if (cluster_.strikes("errors of fences", 60)) return Error(Code::kInvalid, "nftables fails");
    machine_.fences.by_sandbox.erase(sandbox);
    auto write = [&cluster = cluster_] {
      if (cluster.on_containers) cluster.on_containers();
    };
    if (end) {
      const bus::Duration left = machine_.clock.true_time_of(end->at - machine_.clock.now());
      machine_.fences.by_sandbox[sandbox] = {
          *end, machine_.host.ports().clock.after(left - std::chrono::microseconds(1), write)};
    }
    cluster_.check_servers();
    return {};
  }

  void end_probe(const Done& done) {
    if (machine_.pool.health == Pool::Health::kHangs)
      return delays_.add(1000, [=, this] { end_probe(done); });
    done(machine_.pool.check_writable());
  }

  Cluster& cluster_;
  Machine& machine_;
  Delays delays_;
};

}  // namespace

struct MachineClock::Alarm : bus::Timer {
  bus::Instant due;
  std::function<void()> f;
  std::unique_ptr<bus::Timer> timer;
};

int64_t MachineClock::drift_in(int64_t true_ns) const {
  return true_ns * drift_ / std::micro::den;
}

bus::Duration MachineClock::true_time_of(bus::Duration time) const {
  return time - time * drift_ / (std::micro::den + drift_) + bus::Duration(1);
}

bus::Instant MachineClock::now() const {
  const int64_t since_boot = world_.now_ns() - booted_at_;
  return {since_boot + drift_in(since_boot)};
}

int64_t MachineClock::wall_ns() const {
  return host_.ports().clock.wall_ns() + drift_in(world_.now_ns());
}

std::unique_ptr<bus::Timer> MachineClock::after(bus::Duration delay, std::function<void()> f) {
  if (delay <= bus::Duration()) return timers_->after(delay, std::move(f));
  auto alarm = std::make_unique<Alarm>();
  alarm->due = now() + delay;
  alarm->f = std::move(f);
  arm(alarm.get());
  return alarm;
}

// The process's timer is early if time has been left out meanwhile.
void MachineClock::arm(Alarm* alarm) const {
  alarm->timer = timers_->after(true_time_of(alarm->due - now()), [this, alarm] {
    now() < alarm->due ? arm(alarm) : std::exchange(alarm->f, nullptr)();
  });
}

bool Fences::is_open(const std::string& sandbox, const bus::Clock& clock) const {
  const auto fence = by_sandbox.find(sandbox);
  return fence == by_sandbox.end() ||
         (clock.now() < fence->second.end.at && clock.wall_ns() < fence->second.end.wall_ns);
}

std::shared_ptr<kubelet::LeaseEdge> make_lease_edge(Cluster& cluster, Machine& machine,
                                                    bus::Ports ports) {
  return std::make_shared<SimLeases>(cluster, machine, ports);
}

}  // namespace kubus::sim
