#include "services/history/explanation/onset/alibis.h"

#include "schemas/lib/base/json_fields.h"
#include "services/history/diagnosis/diagnose.h"
#include "services/history/inquiry/last_output.h"
#include "services/history/inquiry/object_reads.h"

namespace kubus::explanation {
namespace {

constexpr int64_t kStartingSeconds = 15;
constexpr int64_t kFileSeconds =
    150;  // for a node to update a mounted file, and a program to notice

// Whether the problem began in the container that had worked. One that was stopped or killed only
// made way for the first that failed.
bool began_in_witness(const Testimony& t) {
  if (t.witness == nullptr || t.witness->failed == 0 || (t.problem.aspect & kRunning) == 0)
    return false;
  std::optional<int> code = t.witness->exit_code;
  if (!code || (*code > 0 && *code < 128) || t.problem.aspect == kProbe) return true;
  return t.problem.finding.report.exit_code == code;
}

// Returns how the failing Pods compare with those that worked; "" if that shows nothing.
std::string contrast_of(const Testimony& t) {
  const diagnosis::Finding& finding = t.problem.finding;
  if ((t.problem.aspect & kRunning) == 0)
    return "The problem began with it, and such a change can cause it.";
  if (t.witness == nullptr || began_in_witness(t) || t.problem.output_lost) return "";
  if (finding.working_pod && finding.working_pod.uid() == t.witness->pod.uid())
    return "Pods that started without it keep working, and those with it fail.";
  return "The last Pod without it worked, and none with it has.";
}

// Whether the error on record was printed up to that revision already.
bool had_same_error(const Testimony& t, Revision at) {
  if (!t.clues.has_output || !t.problem.finding.pod) return false;
  auto then = inquiry::last_outputs_like(t.reader, t.problem.finding.pod, at);
  return then && !then->empty() && mentions(t.problem.clues, last_error_in(then->front().text));
}

// Whether a running container got an edited file just as its readiness probe began to fail. The Pod
// turns unready only after several tries, which dates the first failure to one period.
bool came_with_failing_probe(const Testimony& t, const Suspect& suspect) {
  constexpr int64_t kUpdateSeconds = 4;
  const auto& fields = suspect.change.fields;
  if (t.problem.aspect != kProbe || !began_in_witness(t) || !suspect.mounted || t.clues.of_peer() ||
      t.problem.finding.working_pod ||
      std::ranges::none_of(fields, [](const auto& field) { return field.before.has_value(); }))
    return false;
  const int64_t lead = (t.witness->failed_ns - suspect.change.time_ns) / kSecond;
  return std::ranges::any_of(containers_of(t.witness->pod), [&](const auto& container) {
    const boost::json::object& probe = object_in(container, "readinessProbe");
    const int64_t period = number_in(probe, "periodSeconds"),
                  tries = number_in(probe, "failureThreshold");
    return tries > 0 && lead >= (tries - 1) * period && lead <= tries * period + kUpdateSeconds;
  });
}

}  // namespace

bool was_sound(Reader& reader, const ObjectKey& workload, Revision at) {
  if (!readiness_of(reader.get(workload, at)).all) return false;
  // Pods in a loop of crashes may all be ready for a moment, but then there is a Problem.
  ObjectKey key = diagnosis::problem_key(workload);
  auto found = inquiry::read_objects(reader, {key.kind, key.ns, {key.name}}, "", "", at);
  return !found && found.error().code == Code::kNotFound;
}

void Testimony::compare_pods(Suspect* suspect) const {
  const Change& change = suspect->change;
  bool in_pod = becomes_part_of_pods(change) && problem.aspect != kRouting;
  if (in_pod && failing_since != 0 && failing_since < change.revision)
    return suspect->clear("A Pod without it fails too.");
  // An error that quotes the value is a failure of its own, whatever came first.
  bool quoted = suspect->strength == Strength::kValueNamed && clues.symptom == Symptom::kOther;
  if (began_in_witness(*this) && !quoted && change.revision < witness->failed) {
    if (in_pod || (suspect->read_once && !suspect->mounted))
      return suspect->clear(
          "The first container that failed had started before it, and never read it.");
    if (witness->failed_ns - change.time_ns > kFileSeconds * kSecond)
      return suspect->clear("The first container that failed had worked for minutes after it.");
  }
  if (suspect->strength == Strength::kOpen && came_with_failing_probe(*this, *suspect)) {
    suspect->strength = Strength::kDiffers;
    suspect->change.evidence = "The running Pods passed their probe until they got this file.";
    return;
  }
  const bool runs = (problem.aspect & kRunning) != 0;
  if (suspect->strength < (runs ? Strength::kOpen : Strength::kPlausible)) return;
  std::string contrast = contrast_of(*this);
  if (!contrast.empty() && runs) suspect->hints.insert(Hint::kNewPodsFail);
  if (change.evidence.empty()) suspect->change.evidence = contrast;
  if (contrast.empty() && suspect->needs_contrast) suspect->strength = Strength::kPlausible;
  if (contrast.empty() && suspect->strength == Strength::kDiffers)
    suspect->strength = Strength::kOpen;
}

std::optional<int64_t> Testimony::failed_before(const Suspect& suspect) const {
  const Change& change = suspect.change;
  if (began_in_witness(*this) && witness->failed < change.revision)
    return witness->failed_ns / kSecond;
  ObjectKey key = problem.workload.key();
  Revision before(change.revision - 1);
  if (was_sound(reader, key, before)) return {};
  // Every Pod fails its readiness probe at first, which doesn't outweigh evidence.
  bool patient = problem.aspect == kProbe && suspect.strength >= Strength::kDiffers;
  auto then = reader.diagnose(key, patient, before, change.time_ns);
  if (!then || then->missing != problem.finding.missing) return {};
  // A route that lacked Pods for a moment had another fault than a wrong port.
  if (then->consequence && !problem.finding.consequence) return {};
  constexpr Aspects kEnds = kCrash | kMemory;
  bool ends = (aspect_of(then->reason) & kEnds) != 0 && (problem.aspect & kEnds) != 0;
  if (then->reason != problem.finding.reason && !ends && !had_same_error(*this, before)) return {};
  int64_t age = change.time_ns / kSecond - then->start;
  if (problem.aspect == kProbe && age < 2) return {};
  // And none has started at first.
  if (then->reason == diagnosis::Reason::kCannotStart && then->message != problem.finding.message &&
      age < kStartingSeconds)
    return {};
  // That failure has passed, if a container has started and worked since.
  if (witness != nullptr && (problem.aspect & kRunning) != 0 && then->pod &&
      then->pod.uid() == witness->pod.uid() && witness->failed > change.revision)
    return {};
  return then->start;
}

}  // namespace kubus::explanation
