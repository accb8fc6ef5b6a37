#include "services/controllers/problems/call_detector.h"

#include <algorithm>
#include <cstdlib>
#include <tuple>

#include "services/common/kinds/calls/judging.h"

namespace kubus::controllers::problems {
namespace {

constexpr double kFailingShare = 0.25;
constexpr size_t kMaxLinks = 32;
constexpr int64_t kPauseSeconds = 30;

}  // namespace

CallDetector::Link::Link() {
  watch.set_limit({.share = kFailingShare});
}

void CallDetector::Link::add(int64_t now, const calls::Tally& tally) {
  const bool is_inner_http =
      peer.type == calls::PeerType::kService && tally.protocol == calls::Protocol::kHttp1;
  has_long_polls |= may_be_long_poll(tally);
  const uint64_t good = successes_of(tally);
  uint64_t bad = tally.refused + tally.unanswered + tally.failed_handshakes + tally.errors;
  // A proxy passes on the wrong passwords of its visitors.
  if (!is_inner_http) bad += tally.denied;
  // A pool that finds an idle connection closed gets its answer on a new one.
  if (!has_long_polls && tally.answers == 0) bad += tally.abandoned + tally.dropped;

  if (first_used == 0) first_used = now;
  if (good > 0 && now - std::exchange(last_good, now) > kPauseSeconds) steady_since = now;
  good_in_a_row += good;
  if (bad > 0) {
    // Good calls and a pause separate two restarts.
    if (good_in_a_row > good && now - last_bad > kPauseSeconds) unexcused_intervals = 0;
    last_bad = now;
    good_in_a_row = 0;
    may_be_passed_on = is_inner_http && tally.refused + tally.unanswered == 0;
  }
  failures += bad;
  if (watch.alarm() == nullptr) {
    earlier_failures += bad;
    failures = 0;
    raised_at = now;
    unexcused_intervals = 0;
  }
  watch.add(now, {.statuses = {0, good, 0, 0, bad}}, false, false);
}

void CallDetector::add(int64_t now, const Interval& interval, const Excuse& is_excused) {
  // Errors that a backend may only pass on wait longer, so the end of a path gets the Problem.
  constexpr int64_t kLastingSeconds = 60, kPassedOnSeconds = 90, kMinIntervals = 5;
  constexpr int64_t kUnrelatedSeconds = 300;
  if (first_used_ == 0) first_used_ = now;
  for (const auto& [peer, tally] : interval) {
    if (peer.type == calls::PeerType::kOthers) continue;
    Link& link = links_[std::hash<std::string>()(peer.name + " " + std::to_string(peer.port))];
    link.peer = peer;
    if (!alarm_ && now - link.last_bad > kUnrelatedSeconds && tally.failures() > 0)
      link.watch.close();
    link.add(now, tally);
  }
  drop_oldest_links();
  if (alarm_) return seek_end(now);
  for (auto& [id, link] : links_) {
    if (link.last_bad != now) continue;
    const auto found = suspicion(id, now);
    if (!found || is_excused(links_.at(found->lost).peer, found->since)) {
      link.unexcused_intervals = 0;
      continue;
    }
    if (link.unexcused_intervals++ == 0) link.unexcused_since = now;
    const int64_t needed = link.may_be_passed_on ? kPassedOnSeconds : kLastingSeconds;
    if (link.unexcused_intervals >= kMinIntervals && now - link.unexcused_since >= needed)
      return set_alarm(found, now);
  }
}

// Returns the alarm that a link's failures will raise if they last.
std::optional<CallAlarm> CallDetector::suspicion(size_t id, int64_t now) const {
  constexpr int64_t kSteadySeconds = 120, kFamiliarSeconds = 3600;
  constexpr double kRise = 1.5;
  const Link& link = links_.at(id);
  const requests::Alarm* raised = link.watch.alarm();
  if (raised == nullptr) return std::nullopt;
  // The share of routine errors also rises when the other calls pause.
  if (requests::share_of(link.failures, now - link.raised_at) <=
      kRise * requests::share_of(link.earlier_failures, link.raised_at - first_used_))
    return std::nullopt;
  // Many names share the row of look-ups, and a crawler's addresses come and go.
  auto is_backend = [&](const Link& one) {
    if (one.peer.type != calls::PeerType::kAddress)
      return one.peer.type == calls::PeerType::kService;
    return links_.size() < kMaxLinks || raised->since - one.first_used >= kFamiliarSeconds;
  };
  if (is_backend(link) && raised->usual < kFailingShare / 2)
    return CallAlarm{id, id, raised->since};
  for (const auto& [other_id, other] : links_) {
    if (is_backend(other) && other.last_good - other.steady_since >= kSteadySeconds &&
        std::abs(other.last_good - raised->since) <= 2 * kPauseSeconds &&
        now - other.last_good > kPauseSeconds)
      return CallAlarm{id, other_id, raised->since};
  }
  return std::nullopt;
}

void CallDetector::set_alarm(const std::optional<CallAlarm>& alarm, int64_t now) {
  alarm_ = alarm;
  recovered_ = false;
  if (!alarm) return;
  links_[alarm->failing].last_bad = now;
  Link& lost = links_[alarm->lost];
  lost.good_in_a_row = 0;
  lost.last_bad = now;
  lost.watch.resume({.since = alarm->since, .usual = 1}, now);
}

void CallDetector::seek_end(int64_t now) {
  constexpr uint64_t kProofCalls = 12;
  constexpr int64_t kUnconfirmedSeconds = 600;
  for (const auto& [id, link] : links_) {
    if (now - link.last_bad < kPauseSeconds && suspicion(id, now)) return;
  }
  Link &lost = links_.at(alarm_->lost), &failing = links_.at(alarm_->failing);
  recovered_ = lost.watch.alarm() == nullptr ||
               (lost.good_in_a_row >= kProofCalls && now - lost.last_bad >= kPauseSeconds);
  if (!recovered_ && now - std::max(failing.last_bad, lost.last_bad) < kUnconfirmedSeconds) return;
  for (Link* link : {&lost, &failing}) {
    link->watch.close();
    link->earlier_failures = 0;
  }
  alarm_.reset();
}

void CallDetector::drop_oldest_links() {
  auto worth = [this](const auto& entry) {
    const auto& [id, link] = entry;
    return std::tuple(alarm_ && (id == alarm_->failing || id == alarm_->lost),
                      link.peer.type != calls::PeerType::kAddress,
                      std::max(link.last_good, link.last_bad), -link.first_used);
  };
  while (links_.size() > kMaxLinks) links_.erase(std::ranges::min_element(links_, {}, worth));
}

}  // namespace kubus::controllers::problems
