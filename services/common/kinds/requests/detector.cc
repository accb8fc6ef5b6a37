// Each Watch is a CUSUM test. A round starts with a score of 0. Each interval adds the logarithm of
// how much likelier its requests are with a raised share of bad ones than with the usual share.
// The round ends with an alarm at kAlarmScore, or at 0, and then its requests become part of the
// past. With few requests the score demands enough bad ones. With many, the limit on what one
// interval adds demands that they last.
#include "services/common/kinds/requests/detector.h"

#include <algorithm>
#include <cmath>
#include <numeric>
#include <utility>

namespace kubus::requests {
namespace {

constexpr double kMaxEvidence = 4, kAlarmScore = 5 * kMaxEvidence;
// Four suffice, also with some good requests between them.
constexpr double kStallEvidence = 6, kMaxUsualForStalls = 0.2;
// New Pods are often slow for a while, and those of a new route may take minutes to start.
constexpr double kSlowScore = 30 * kMaxEvidence, kNeverAnsweredScore = 150 * kMaxEvidence;
constexpr int64_t kRoundSeconds = 600, kDaySeconds = 86'400;
// The past fades by half in this time, but keeps some requests, so that it outlasts a night.
constexpr double kHalfLifeSeconds = 1800, kMinPast = 200;
// An interval weighs as no more requests than this, so that a burst doesn't replace the past.
constexpr double kMaxWeight = 20;
constexpr uint64_t kNeverSlowMs = 250;

double sum_from(const Watch::Counts& counts, size_t first) {
  return std::accumulate(counts.begin() + first, counts.end(), 0.0);
}

// Returns how many requests have hung until their timeout, or until their clients left. A tally
// doesn't pair statuses with latencies, so slow answers beside other failures can count too.
uint64_t hanging_in(const Tally& tally) {
  constexpr uint64_t kHangingMs = 5000;
  const uint64_t unanswered = tally.successes() == 0 ? tally.total() : tally.errors();
  return std::min(unanswered, tally.slower_than(bucket_of(kHangingMs)));
}

// Other 4xx are left out: the share of errors would rise each time a scanner stops.
Watch::Counts counts_of(Signal signal, const Tally& tally) {
  Watch::Counts out{};
  if (signal == Signal::kLatency) {
    std::ranges::transform(tally.latencies, out.begin(),
                           [](uint64_t n) { return static_cast<double>(n); });
    return out;
  }
  out[0] = static_cast<double>(tally.successes());
  out[1] = static_cast<double>(signal == Signal::kErrors ? tally.errors() : tally.missing_pages);
  if (signal == Signal::kErrors) out[1] = std::max(out[1], static_cast<double>(hanging_in(tally)));
  return out;
}

double with_odds_times(double share, double factor) {
  return factor * share / (1 + (factor - 1) * share);
}

}  // namespace

void Watch::add(int64_t now, const Tally& tally, bool route_answers, bool after_change) {
  if (limit_.off) return;
  Counts counts = counts_of(alarm_.signal, tally);
  double all = sum_from(counts, 0);
  bool first_answer = tally.successes() > 0 && !std::exchange(has_answered_, true);
  if (alarm_.signal == Signal::kErrors) follow_outage(tally);
  if (open_) return seek_end(now, sum_from(counts, alarm_.bucket + 1), all, route_answers);
  if (all == 0) return;
  if (first_answer) close();
  if (score_ > 0 && has_answered_ && !limit_.share && now - alarm_.since > kRoundSeconds)
    end_round(now);
  // Clients that wait send few requests, and each ends long after the fault has begun. Pages that
  // need no database still answer meanwhile.
  const bool is_stall =
      alarm_.signal == Signal::kErrors && !limit_.share && 4 * hanging_in(tally) >= tally.total();
  if (score_ == 0)
    start_round(now - (is_stall
                           ? static_cast<int64_t>(tally.latency_sum_ms / hanging_in(tally) / 1000)
                           : 0));
  if (score_ < kAlarmScore / 2) after_change_ = after_change;

  double bad = sum_from(counts, alarm_.bucket + 1), weight = std::min(1.0, kMaxWeight / all);
  if (alarm_.signal == Signal::kLatency) weight *= share_of(tally.successes(), tally.total());
  for (size_t i = 0; i < kBuckets; ++i) round_[i] += weight * counts[i];
  const bool is_unusual_stall = is_stall && alarm_.usual < kMaxUsualForStalls;
  score_ += is_unusual_stall ? kStallEvidence
                             : std::clamp(evidence_of(bad, all), -kMaxEvidence, kMaxEvidence);
  if (score_ <= 0) return end_round(now);

  double needed = alarm_.signal == Signal::kLatency ? kSlowScore : kAlarmScore;
  if (!limit_.share && alarm_.signal == Signal::kErrors && !has_answered_)
    needed = kNeverAnsweredScore;
  if (score_ < needed) return;
  // The application itself has removed the pages.
  if (!limit_.share && alarm_.signal == Signal::kMissingPages && !after_change_)
    return end_round(now);
  resume(Alarm(alarm_), now);
  recent_bad_ = sum_from(round_, alarm_.bucket + 1);
  recent_all_ = sum_from(round_, 0);
}

void Watch::start_round(int64_t now) {
  double all = sum_from(past_, 0);
  alarm_.since = now - kIntervalSeconds;
  alarm_.bucket = limit_.bucket;
  if (alarm_.signal == Signal::kLatency && !limit_.share) {
    // A request is slow if a whole bucket lies between it and nine tenths of the past.
    size_t usual = 0;
    while (usual + 2 < kBuckets && sum_from(past_, usual + 1) > all / 10) ++usual;
    alarm_.bucket = all < kMaxWeight ? kBuckets - 1 : std::max(usual + 1, bucket_of(kNeverSlowMs));
  }
  // The upper end of what the past permits: a short past proves little.
  double bad = sum_from(past_, alarm_.bucket + 1);
  alarm_.usual = std::min(1.0, (bad + 2 * std::sqrt(bad) + 3) / (all + 3));
}

void Watch::end_round(int64_t now) {
  double all = sum_from(past_, 0);
  auto passed = static_cast<double>(std::max<int64_t>(now - std::exchange(learned_at_, now), 0));
  double stays =
      all <= kMinPast ? 1 : std::max(std::exp2(-passed / kHalfLifeSeconds), kMinPast / all);
  for (size_t i = 0; i < kBuckets; ++i) past_[i] = stays * past_[i] + round_[i];
  close();
}

double Watch::evidence_of(double bad, double all) const {
  bool slow = alarm_.signal == Signal::kLatency;
  // With these upper limits, more than about 80 % of bad requests are never usual.
  double low = std::min(with_odds_times(alarm_.usual, 1.5) + (slow ? 0.1 : 0.01), 0.6);
  double high = std::min(with_odds_times(alarm_.usual, 6) + (slow ? 0.5 : 0.1), 0.95);
  if (limit_.share) {
    low = with_odds_times(*limit_.share, 0.6);
    high = with_odds_times(*limit_.share, 1.55);
  }
  return bad * std::log(high / low) + (all - bad) * std::log((1 - high) / (1 - low));
}

void Watch::follow_outage(const Tally& tally) {
  constexpr int kBadGateway = 502, kUnavailable = 503;
  const bool unreachable = tally.last_error == kBadGateway || tally.last_error == kUnavailable;
  if (tally.errors() > 0 && (outage_.has_ended || !unreachable)) outage_ = {};
  if (tally.successes() > 0) {
    outage_.has_ended = true;
  } else if (unreachable) {
    outage_.failures += tally.errors();
  }
}

// Only requests end an alarm. Without them nothing is known.
void Watch::seek_end(int64_t now, double bad, double all, bool route_answers) {
  constexpr double kEndScore = 8, kFading = 0.8, kExpectedBad = 12;
  constexpr int64_t kGoodSeconds = 16;
  good_in_a_row_ += all;
  if (bad > 0) {
    recent_bad_ = kFading * recent_bad_ + bad;
    recent_all_ = kFading * recent_all_ + std::exchange(good_in_a_row_, 0);
    last_bad_ = now;
  }
  score_ = std::max(0.0, score_ + std::min(-evidence_of(bad, all), 1.0));
  // After an outage a few good requests suffice: many of them would have failed.
  bool stopped =
      now - last_bad_ >= kGoodSeconds && good_in_a_row_ * recent_bad_ > kExpectedBad * recent_all_;
  // Nothing answered, as during a restart, and now something does. Too few requests prove no
  // recovery, but the fault no longer shows.
  constexpr uint64_t kMinOutage = 6;
  bool is_back =
      outage_.failures >= kMinOutage && good_in_a_row_ > 0 && now - last_bad_ >= kSettleSeconds;
  // The rule may be gone, or nobody asks for it any more.
  bool unused = route_answers && now - last_bad_ > kRoundSeconds;
  bool accepted =
      alarm_.signal != Signal::kErrors && !limit_.share && now - alarm_.since > kDaySeconds;
  if (accepted) past_ = {};
  recovered_ = score_ >= kEndScore || stopped;
  if (recovered_ || is_back || unused || accepted) close();
}

void Watch::close() {
  open_ = false;
  score_ = 0;
  round_ = {};
}

void Watch::set_limit(const Limit& limit) {
  if (std::exchange(limit_, limit) == limit) return;
  close();
  if (limit.off) past_ = {};
}

void Watch::resume(const Alarm& alarm, int64_t now) {
  alarm_ = alarm;
  open_ = !limit_.off;
  score_ = recent_bad_ = recent_all_ = good_in_a_row_ = 0;
  last_bad_ = now;
}

Detector::Rule& Detector::use(const std::string& name, int64_t now) {
  Rule& rule = rules_[name];
  for (size_t i = 0; i < kSignals.size(); ++i) rule.watches[i].set_limit(limits_.all[i]);
  rule.used_at = now;
  return rule;
}

void Detector::add(int64_t now, const std::map<std::string, Tally>& rules, bool after_change) {
  Tally whole, none;
  for (const auto& [name, tally] : rules) {
    whole += tally;
    use(name, now);
  }
  use("", now);
  std::erase_if(rules_,
                [&](const auto& entry) { return now - entry.second.used_at > kDaySeconds; });
  for (auto& [name, rule] : rules_) {
    auto own = rules.find(name);
    const Tally& tally = name.empty() ? whole : own != rules.end() ? own->second : none;
    for (Watch& watch : rule.watches) {
      bool was_open = watch.alarm() != nullptr;
      watch.add(now, tally, whole.successes() > 0, after_change);
      if (was_open) recovered_ = watch.has_recovered();
    }
  }
  if (alarm()) recovered_ = false;
}

void Detector::set_limits(const Limits& limits) {
  limits_ = limits;
  for (const auto& [name, rule] : rules_) use(name, rule.used_at);
}

void Detector::resume(const Alarm& alarm, int64_t now) {
  recovered_ = false;
  use(alarm.rule, now).watches[static_cast<size_t>(alarm.signal)].resume(alarm, now);
}

void Detector::abandon() {
  for (auto& [name, rule] : rules_) {
    for (Watch& watch : rule.watches) watch.close();
  }
}

int64_t Detector::last_bad() const {
  int64_t out = 0;
  for (const auto& [name, rule] : rules_) {
    for (const Watch& watch : rule.watches) {
      if (watch.alarm() != nullptr) out = std::max(out, watch.last_bad());
    }
  }
  return out;
}

std::optional<Alarm> Detector::alarm() const {
  std::optional<Alarm> out;
  for (const auto& [name, rule] : rules_) {
    for (const Watch& watch : rule.watches) {
      const Alarm* one = watch.alarm();
      if (one == nullptr ||
          (out && std::pair(out->signal, out->since) < std::pair(one->signal, one->since)))
        continue;
      out = *one;
      out->rule = name;
    }
  }
  return out;
}

}  // namespace kubus::requests
