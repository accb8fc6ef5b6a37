#include "services/controllers/volumestandbys/copy_state.h"

#include <algorithm>

namespace kubus::controllers::volumestandbys {
namespace {

using standbys::kCurrentSeconds;
using standbys::Phase;

int64_t known_copy_time(const standbys::State& before, const Evidence& evidence) {
  if (evidence.target) return evidence.target->copy_time;
  if (before.phase != Phase::kCurrent) return before.copy_time;
  const int64_t proven = before.phase_time - kCurrentSeconds;
  return std::max(proven, evidence.source ? evidence.source->copy_time : 0);
}

bool is_source_outdated(const standbys::State& before, const Evidence& evidence) {
  if (!evidence.is_source_ready) return false;
  return evidence.source ? evidence.source->is_outdated : before.phase == Phase::kAhead;
}

std::string trouble_of(const standbys::Standby& standby, const Evidence& evidence) {
  if (!evidence.is_source_ready) return "node " + standby.source + " isn't ready";
  if (!evidence.is_target_ready) return "node " + standby.target + " isn't ready";
  for (const auto& report : {evidence.target, evidence.source}) {
    if (report && !report->error.empty()) return report->error;
  }
  return "";
}

}  // namespace

standbys::State judge_copy(const standbys::Standby& standby, const Evidence& evidence,
                           int64_t now) {
  constexpr int64_t kMarginSeconds = 3;  // until the status is written
  const standbys::State& before = standby.state;
  standbys::State out = before;
  out.copy_time = known_copy_time(before, evidence);
  out.message = trouble_of(standby, evidence);
  // Slow rounds must not make the phase alternate.
  int64_t max_age = kCurrentSeconds - kMarginSeconds;
  if (before.phase == Phase::kBehind) max_age = standbys::kRoundSeconds;

  if (out.copy_time == 0) {
    out.phase = Phase::kCopying;
  } else if (is_source_outdated(before, evidence)) {
    out.phase = Phase::kAhead;
    out.message =
        "node " + standby.source + " has older files, as from an earlier image of its disk";
  } else if (evidence.is_source_ready && now - out.copy_time <= max_age) {
    out.phase = Phase::kCurrent;
    out.copy_time = 0;
    out.message.clear();
  } else {
    out.phase = Phase::kBehind;
    if (out.message.empty()) out.message = "the changes arrive slowly";
    const int64_t gain = out.copy_time - before.copy_time;
    if (evidence.is_source_ready && gain > 0 && gain < kCurrentSeconds)
      out.copy_time = before.copy_time;
  }
  if (out.phase != before.phase || before.phase_time == 0) out.phase_time = now;
  if (evidence.target) {
    out.compared_time = std::max(out.compared_time, evidence.target->compared_time);
    out.differed_time = std::max(out.differed_time, evidence.target->differed_time);
  }
  return out;
}

}  // namespace kubus::controllers::volumestandbys
