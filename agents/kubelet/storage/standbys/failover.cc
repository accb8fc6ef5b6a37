// The standby's part in a failover. No round is marked meanwhile, so it promotes the copy whose
// time it reports.
#include <fmt/format.h>

#include "agents/kubelet/storage/standbys/replica.h"
#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/codec/scalars.h"

namespace kubus::kubelet {
namespace {

moves::Report failed_report(std::string why) {
  return {.state = std::string(moves::kFailed), .message = std::move(why)};
}

}  // namespace

void StandbyReplica::read_failover() {
  const standbys::Standby standby(standby_);
  fails_over_ = true;
  auto on_move = [this, standby](const Result<Object>& object) {
    const moves::Move move = object ? moves::Move(*object) : moves::Move();
    if (!move.failover || !move.is_active() || move.standby != record_.uid ||
        move.copy.state == moves::kVerified || move.copy.state == moves::kFailed) {
      fails_over_ = false;
      return;
    }
    if (move.failover->force) return promote(*object);
    if (is_damaged_)
      return report_failover(
          *object,
          failed_report(
              "the copy differed from its source in a comparison; --force uses it anyway"));
    // Such a source has stopped its Pods.
    if (standby.state.phase == standbys::Phase::kAhead) return promote(*object);
    auto on_answer = [this, object = *object](const Result<PeerAnswer>& answer) {
      if (!answer && answer.error().code == Code::kTimeout) return promote(object);
      report_failover(object,
                      failed_report(fmt::format("node {} still hears {}, whose Pods may be "
                                                "running; switch that machine off, or use --force",
                                                edges_.node, record_.peer)));
    };
    edges_.files.ask({standby.source, standby.source_endpoint}, record_.uid,
                     lifetime_.bind(on_answer));
  };
  edges_.client.get({&moves::kind(), record_.ns, standby.state.failover}, lifetime_.bind(on_move));
}

void StandbyReplica::promote(const Object& move) {
  if (!has_copy()) return report_failover(move, failed_report("the standby has no complete copy"));
  const int64_t not_before = moves::Move(move).failover.value_or(moves::Failover()).not_before;
  if (record_.copy_time < not_before) {
    return report_failover(
        move,
        failed_report(fmt::format(
            "the copy is from {}, which is older than announced; repeat the command to see its age",
            codec::format_time(record_.copy_time))));
  }
  edges_.mover.promote(move, record_.rounds.front(), lifetime_.bind([this, move](const Status& s) {
    moves::Report report{.state = std::string(moves::kVerified), .time = record_.copy_time};
    if (!s) report = failed_report(s.error().message);
    if (!s && s.error().code == Code::kUnavailable) report.state = moves::kInterrupted;
    report_failover(move, report);
  }));
}

// If the report is lost, follow() begins again.
void StandbyReplica::report_failover(const Object& move, const moves::Report& report) {
  edges_.client.call(moves::report_request(move, report),
                     lifetime_.bind([this](const Result<kit::Answer>&) { fails_over_ = false; }));
}

}  // namespace kubus::kubelet
