#include "tests/sim/alerts/programs.h"

#include <algorithm>
#include <ratio>
#include <utility>

namespace kubus::sim::alerts {
namespace {

Subject subject_of(const kubelet::ContainerStatus& container) {
  return static_cast<Subject>(std::ranges::find(kNames, container.name, &Names::name) -
                              kNames.begin());
}

bool is_running(const kubelet::ContainerStatus& container) {
  return container.state == kubelet::ContainerState::kRunning;
}

}  // namespace

Fault present_fault(const Programs& programs, Subject subject) {
  const Program& program = programs.at(subject);
  const bool lacks_db = subject == kWeb && programs[kDb].serving == 0;
  return program.fault == Fault::kNone && lacks_db ? program.without_db : program.fault;
}

Containers::Containers(bus::Clock& clock, Programs& programs)
    : FakeRuntime(clock), clock_(clock), programs_(programs) {
  remembers(false);
  add_to_registry("app:1");
  answer_exec("fails", {.exit_code = 1});
}

int64_t Containers::age_of(const kubelet::ContainerStatus& container) const {
  return (clock_.wall_ns() - container.started_at) / std::nano::den;
}

bool Containers::is_ready(const kubelet::ContainerStatus& container) const {
  const Subject subject = subject_of(container);
  const Program& program = programs_.at(subject);
  const Fault fault = present_fault(programs_, subject);
  if (!is_running(container) || age_of(container) < program.start_seconds) return false;
  if (fault == Fault::kOneHangs) return program.hanging_container != container.id;
  return fault != Fault::kHangs && fault != Fault::kExits;
}

void Containers::exit(const std::string& id, int code) {
  finish(*find(id).value(), code, code == 0 ? "Completed" : "Error");
}

void Containers::act_as_run(const kubelet::ContainerStatus& container) {
  Program& program = programs_[kNightly];
  if (program.fault == Fault::kHangs || age_of(container) < program.start_seconds) return;
  program.last_run_failed = program.fault == Fault::kExits;
  exit(container.id, program.last_run_failed ? 1 : 0);
}

void Containers::run_second(std::array<int, kSubjects>* serving) {
  for (const auto& [id, container] : containers()) {
    if (!is_running(container)) continue;
    const Subject subject = subject_of(container);
    if (subject == kNightly) {
      act_as_run(container);
      continue;
    }
    const Fault fault = present_fault(programs_, subject);
    std::string& hanging = programs_.at(subject).hanging_container;
    if (fault == Fault::kOneHangs && hanging.empty()) hanging = id;
    if (fault == Fault::kExits && age_of(container) >= 2) exit(id, 1);
    serving->at(subject) += static_cast<int>(is_ready(container));
  }
}

bool Containers::crash(Subject subject) {
  for (const auto& [id, container] : containers()) {
    if (subject_of(container) != subject || !is_ready(container)) continue;
    exit(id, 2);
    return true;
  }
  return false;
}

int64_t Containers::age_of_oldest_run() const {
  int64_t out = 0;
  for (const auto& [id, container] : containers()) {
    if (is_running(container) && subject_of(container) == kNightly)
      out = std::max(out, age_of(container));
  }
  return out;
}

void Containers::exec(const std::string& id, const std::vector<std::string>& /*command*/,
                      int64_t timeout_seconds, Done<kubelet::ExecResult> done) {
  const bool passes = containers().contains(id) && is_ready(containers().at(id));
  FakeRuntime::exec(id, {passes ? "passes" : "fails"}, timeout_seconds, std::move(done));
}

}  // namespace kubus::sim::alerts
