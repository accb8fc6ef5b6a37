// Finds dead machines within seconds: the kubelet's heartbeats stop, and the kernel stops answering
// probes that it answered before. In doubt the verdict waits until the node is NotReady: if many
// machines fail together, or if this process has never heard of the kubelet. Loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "bus/node_heartbeat.h"
#include "bus/ports/ports.h"
#include "services/controllers/nodelifecycle/prober.h"

namespace kubus::controllers::nodelifecycle {

enum class Reach : uint8_t {
  kUndecided,  // the Node stays as it is
  kReachable,  // and the status of its Pods isn't from before a reboot
  kUnreachable,
};

class Reachability {
 public:
  // What a Node says.
  struct Facts {
    ProbeTarget target = {};
    bool marked = false;    // as unreachable
    bool given_up = false;  // it was silent for the grace period: only a heartbeat brings it back
    bool in_tunnel_range = false;  // as the address of a machine behind NAT is
    bool is_real = false;          // a kubelet of Kubus has registered it, on a machine
  };
  using OnVerdict = std::function<void(const std::string& node)>;

  // `prober` must outlive it. Does nothing until set_listening(true).
  Reachability(bus::Ports ports, Prober& prober, OnVerdict on_verdict);

  // Whether heartbeats can arrive. Each call drops all verdicts.
  void set_listening(bool listening);
  void put(std::string_view node, Facts facts);
  void erase(std::string_view node);
  void heard(std::string_view node, bus::NodeHeartbeat heartbeat);
  Reach verdict(std::string_view node) const;
  // Whether its heartbeat is overdue. A kubelet that is starting is heard, and still unreachable.
  bool is_silent(std::string_view node) const;
  // Whether its kubelet ended before the machine fell silent, as at a shutdown.
  bool has_stopped(std::string_view node) const;
  // Whether it is unreachable, and this process has probed it in vain for longer than a short cut
  // lasts, while most other machines answered. `on_verdict` is called when that begins.
  bool stays_away(std::string_view node) const;

 private:
  // One probe with its repetitions.
  struct Round {
    std::unique_ptr<Probe> probe;
    bool after_silence = false;  // otherwise it only tests whether the machine answers probes
    bus::Instant began;
    int ticks = 0;
    bus::Instant sent = began;  // the last probe
    bool is_prolonged = false;
  };
  struct Machine {
    std::string name;
    Facts facts;
    Reach verdict = Reach::kUndecided;
    bool has_kubelet = false;  // a heartbeat has arrived
    bool fast = false;         // the last one was of a kubelet that sends one each second
    bool starting = false;     // it may have rebooted
    bool answers = false;      // probes get through
    bool warned = false;       // that they don't
    bool missed = false;       // it has been silent, and has missed several requests
    bool stopped = false;      // see has_stopped()
    bool away = false;         // see stays_away()
    bus::Instant heard;
    bus::Instant reached;  // by a heartbeat or an answer
    std::optional<bus::Instant> probed, open_since;
    std::optional<bus::Instant> unanswered_since;  // the start of the first round in vain
    std::optional<Round> round;

    void end_absence();
    bool out() const;
    bool silent(bus::Instant now) const;
    bool watched() const;
  };
  // Of the machines from which signs of life can be expected.
  struct Census {
    size_t all = 0, out = 0;
    size_t unconfirmed = 0, missed = 0;  // of those in service
    size_t given_up = 0;                 // beside `all`
    // How many may fail at the same time before the network is the likelier cause.
    size_t limit() const;
  };

  void on_tick_timeout();
  void collect(Machine& machine, bus::Instant now);
  void on_answer(Machine& machine, ProbeResult result, bus::Instant now);
  Census take_census(bus::Instant now) const;
  void advance(Machine& machine, const Census& census, bus::Instant now);
  void end_late_round(Machine& machine, const Census& census, bus::Instant now);
  void extend_absence(Machine& machine, bool is_exception);
  void hold(bus::Instant now);
  std::optional<bus::Instant> next_probe(const Machine& machine, const Census& census) const;
  // Returns the time until the next tick.
  bus::Duration start_rounds(const Census& census, bus::Instant now);
  void decide(Machine& machine, Reach verdict);

  bus::Ports ports_;
  Prober& prober_;
  OnVerdict on_verdict_;
  std::vector<Machine> machines_;                    // each tick reads all of them
  std::unordered_map<std::string, size_t> numbers_;  // by name: the index in `machines_`
  bus::Instant held_until_;                          // no machine is found unreachable before
  std::unique_ptr<bus::Timer> timer_;
};

}  // namespace kubus::controllers::nodelifecycle
