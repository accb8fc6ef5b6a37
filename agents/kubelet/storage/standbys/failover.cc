// The standby's part in leases and in a failover. No round is marked during a failover, so it
// promotes the copy whose time it reports.
#include <fmt/format.h>

#include "agents/kubelet/storage/standbys/replica.h"
#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/net/bytestream/keys.h"

namespace kubus::kubelet {
namespace {

moves::Report failed_report(std::string why) {
  return {.state = std::string(moves::kFailed), .message = std::move(why)};
}

}  // namespace

PairReply StandbyReplica::answer(const PairCall& call) {
  if (record_.key_digest.empty() || digest_of_pair_key(call.key) != record_.key_digest) return {};
  if (call.kind == PairCall::Kind::kTicket) {
    const auto ticket = issue_ticket(call.words);
    return ticket ? PairReply{.is_granted = true, .ticket = *ticket} : PairReply();
  }
  // A promotion marks the volumes in the step that checks the lease.
  if (!check_role() || confirmation() != Confirmation::kValid) return {};
  if (call.kind == PairCall::Kind::kWaive) {
    lease_.waive(edges_.ports.random.uuid());
    return {.is_granted = true, .nonce = lease_.nonce()};
  }
  return {.is_granted = !is_damaged_ && lease_.renew(call, copy_round(), edges_.ports.clock.now()),
          .nonce = lease_.nonce()};
}

Result<stream::Ticket> StandbyReplica::issue_ticket(const std::vector<std::string>& words) const {
  constexpr std::chrono::seconds kValid{30};
  if (edges_.streams == nullptr) return stream::Ticket();
  const stream::KeyPair keys = stream::make_keys(edges_.ports.random);
  const std::string id = edges_.ports.random.uuid();
  const CopyRequest request{record_.ns, record_.name, record_.uid, words, /*of_standby=*/true};
  auto accept = [this, request, id](std::unique_ptr<stream::Stream> opened) {
    edges_.files.accept(request, id, std::move(opened));
  };
  if (Status s = edges_.streams->expect({id, keys.public_key}, kValid, lifetime_.bind(accept)); !s)
    return s.error();
  return stream::Ticket{edges_.streams->endpoint(), edges_.streams->public_key(), keys.public_key,
                        keys.secret_key, id};
}

// A restore of the cluster can lose a waiver, so the lease must be from after the last one.
std::string StandbyReplica::obstacle_to_automatic(const moves::Move& move) const {
  if (lease_.state(edges_.ports.clock.now()) != standbys::Lease::kEnded ||
      (standby_ && standbys::Standby(standby_).is_alone))
    return "node " + record_.peer + " has no lease that has ended";
  if (lease_.restore() != move.restore) return "the cluster was restored after the last lease";
  return is_damaged_ ? "the copy differed from its source in a comparison" : "";
}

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
    if (move.failover->is_automatic) {
      std::string why = obstacle_to_automatic(move);
      return why.empty() ? promote(*object)
                         : report_failover(*object, failed_report(std::move(why)));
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
  // No lease is renewed during a failover, so a person's begins again until the fence has closed.
  if (!record_.key_digest.empty() && lease_.may_be_held(edges_.ports.clock.now())) {
    fails_over_ = false;
    return;
  }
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
