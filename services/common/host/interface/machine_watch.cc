#include "services/common/host/interface/machine_watch.h"

#include <utility>

#include "bus/ports/lanes.h"
#include "schemas/lib/base/range_list.h"
#include "services/common/host/os/files.h"

namespace kubus::agents {
namespace {

constexpr std::chrono::milliseconds kProbeRound{1000};
constexpr size_t kProbedInTurn = 50, kMaxProbed = 250;
// In rounds, not in seconds: a pause of this process says nothing about other machines.
constexpr int kMissesOfBoot = 2, kMissesOfSilent = 3, kMissesOfDead = 5, kLastMiss = 15;
constexpr const char* kAnsweredFile = "/answering-machines";

}  // namespace

bool is_on(const std::set<ip::Range>& machines, std::string_view address) {
  auto parsed = machines.empty() ? std::nullopt : ip::parse_address(address);
  return parsed && machines.contains(ip::network_of(*parsed, ip::node_bits(parsed->family)));
}

MachineWatch::MachineWatch(bus::Ports ports, MachineWatchOptions options)
    : ports_(ports), options_(std::move(options)) {
  if (!options_.directory.empty()) {
    for (const std::string& line : read_lines(options_.directory + kAnsweredFile)) {
      if (auto range = ip::parse_range(line)) answered_.insert(*range);
    }
  }
  begin_round();
}

std::set<ip::Address> MachineWatch::next_targets() {
  size_t turns = machines_.size() / kProbedInTurn + 1, index = turn_++;
  std::set<ip::Address> out;
  for (const auto& [range, machine] : machines_) {
    bool in_turn = index++ % turns == 0;
    bool undecided = machine.misses > 0 && machine.misses <= kLastMiss && out.size() < kMaxProbed;
    if (machine.routed && (in_turn || undecided)) out.insert(bridge_address(range));
  }
  return out;
}

void MachineWatch::begin_round() {
  auto round = std::make_shared<Round>();
  bus::Instant next = ports_.clock.now() + kProbeRound;
  ports_.workers.run(
      bus::hanging_lane("probes of machines"),
      [round, targets = next_targets(), probe = options_.probe, ranges = options_.ranges] {
        round->answers = probe(targets, kProbeRound);
        round->routed = ranges();
      },
      lifetime_.bind([this, round, next] {
        end_round(*round);
        timer_ = ports_.clock.after(std::max(next - ports_.clock.now(), bus::Duration()),
                                    [this] { begin_round(); });
      }));
}

void MachineWatch::end_round(const Round& round) {
  std::set<ip::Range> doubtful;
  for (const ip::Range& range : round.routed) machines_.try_emplace(range);
  for (auto& [range, machine] : machines_) {
    machine.routed = round.routed.contains(range);
    // Without a route, as after its Node was deleted, a machine is silent.
    ProbeAnswer answer = machine.routed ? ProbeAnswer::kNotSent : ProbeAnswer::kNone;
    if (auto at = round.answers.find(bridge_address(range)); at != round.answers.end())
      answer = at->second;
    if (answer == ProbeAnswer::kPresent) {
      if (std::exchange(machine.misses, 0) >= kMissesOfBoot) doubtful.insert(range);
      unsaved_ |= answered_.insert(range).second;
    } else if (answer != ProbeAnswer::kNotSent && machine.misses <= kLastMiss) {
      ++machine.misses;
      if (answered_.contains(range) &&
          (machine.misses == kMissesOfDead || machine.misses == kLastMiss))
        doubtful.insert(range);
    }
  }
  std::erase_if(machines_,
                [](const auto& m) { return !m.second.routed && m.second.misses > kLastMiss; });
  if (std::exchange(unsaved_, false) && !options_.directory.empty()) save_answered();
  report();
  if (options_.check_connections && !doubtful.empty()) options_.check_connections(doubtful);
}

// After a failure, as on a full disk, the next round tries again.
void MachineWatch::save_answered() {
  std::string text;
  for (const ip::Range& range : answered_) text += ip::cidr_of(range) + "\n";
  auto saved = std::make_shared<bool>();
  ports_.workers.run(
      "keep",
      [saved, text, directory = options_.directory] {
        *saved = make_durable_directory(directory) && write_file(directory + kAnsweredFile, text);
      },
      lifetime_.bind([this, saved] { unsaved_ |= !*saved; }));
}

void MachineWatch::report() {
  Silence now;
  for (const auto& [range, machine] : machines_) {
    bool was_lost = silence_.lost.contains(range), silent = machine.misses >= kMissesOfSilent;
    if (silent) now.all.insert(range);
    if (silent && answered_.contains(range)) now.lost.insert(range);
    if (was_lost != now.lost.contains(range)) {
      ports_.log.info("the machine of the Pods in " + ip::cidr_of(range) +
                      (was_lost ? " answers again" : " doesn't answer"));
    }
  }
  if (now == silence_) return;
  silence_ = std::move(now);
  options_.changed(silence_);
}

}  // namespace kubus::agents
