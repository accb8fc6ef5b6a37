// The programs in the containers of the judge of alerts. They share no code with the diagnosis.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "agents/kubelet/fake/fake_runtime.h"
#include "tests/sim/alerts/record.h"

namespace kubus::sim::alerts {

enum class Fault : uint8_t {
  kNone,
  kHangs,       // it fails its probe; a scheduled run never ends
  kOneHangs,    // only in one container
  kExits,       // two seconds after each start
  kAnswers500,  // it passes its probe
};

struct Program {
  int replicas = 0;       // that people want; 0: it isn't installed, or is stopped
  int start_seconds = 2;  // until it passes its probe
  // What the web program does while its database is away.
  Fault without_db = Fault::kNone;
  Fault fault = Fault::kNone;
  std::string hanging_container = {};  // for kOneHangs
  int serving = 0;                     // containers, in the last second
  bool last_run_failed = false;
};
using Programs = std::array<Program, kNightly + 1>;

// Returns the fault that the program shows now, which may be that of its database.
Fault present_fault(const Programs& programs, Subject subject);

// The containers of one machine. A container has the name of its program.
class Containers final : public kubelet::FakeRuntime {
 public:
  // Both must outlive it.
  Containers(bus::Clock& clock, Programs& programs);

  // Lets each running container act, and adds those that serve to `serving`.
  void run_second(std::array<int, kSubjects>* serving);
  // Ends a container that serves. Returns false if there is none.
  bool crash(Subject subject);
  // Returns for how many seconds the oldest scheduled run has been going on.
  int64_t age_of_oldest_run() const;

  void exec(const std::string& id, const std::vector<std::string>& command, int64_t timeout_seconds,
            Done<kubelet::ExecResult> done) override;

 private:
  int64_t age_of(const kubelet::ContainerStatus& container) const;
  bool is_ready(const kubelet::ContainerStatus& container) const;
  void exit(const std::string& id, int code);
  void act_as_run(const kubelet::ContainerStatus& container);

  bus::Clock& clock_;
  Programs& programs_;
};

}  // namespace kubus::sim::alerts
