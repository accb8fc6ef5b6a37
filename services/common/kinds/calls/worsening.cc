#include "services/common/kinds/calls/worsening.h"

#include <fmt/format.h>

#include <numeric>
#include <ranges>

#include "schemas/lib/base/check.h"

namespace kubus::calls {
namespace {

constexpr double kSlowerFactor = 3;
constexpr uint64_t kLeastSlowMs = 25;
constexpr uint64_t kMinCallsBefore = 10;  // for a baseline

bool has_slowed(const Worsening& worse) {
  return worse.before.answers > 0 && worse.after.mean_ms() > kLeastSlowMs &&
         worse.after.mean_ms() >= kSlowerFactor * worse.before.mean_ms();
}

// `bucket` matters for kSlow: later buckets are bad.
requests::Tally as_requests(const Tally& tally, Failure failure, size_t bucket) {
  requests::Tally out{.latencies = tally.latencies, .latency_sum_ms = tally.latency_sum_us / 1000};
  const uint64_t bad =
      failure == Failure::kSlow ? out.slower_than(bucket) : sample_of(tally, failure).bad;
  out.statuses[1] = std::max(tally.calls(), bad) - bad;
  out.statuses[4] = bad;
  // The onset is moved back by the longest wait, so calls without an answer need a bucket too.
  const uint64_t timed = out.latencies[0] + out.slower_than(0);
  constexpr uint64_t kUsualTimeoutMs = 5000;
  const bool waited = tally.unanswered + tally.abandoned + tally.overdue > 0;
  out.latencies[requests::bucket_of(waited ? kUsualTimeoutMs : 0)] +=
      out.total() - std::min(out.total(), timed);
  return out;
}

// A client that backs off, or whose pool is stuck, makes too few calls for a statistical test. So
// the last steps count as a rise if no call has succeeded in them, after a good or a short past.
std::optional<requests::Rise> find_standstill(const Timeline& line, const Worsening& worse,
                                              int64_t end) {
  constexpr int64_t kMinSeconds = 10;
  constexpr double kMaxShareBefore = 0.05;
  int64_t start = end;
  for (const auto& [time, step] : std::views::reverse(line.steps)) {
    if (step.sum.calls() > step.sum.failures()) break;
    start = time;
  }
  const requests::Rise rise =
      requests::rise_at(worse.figures, requests::Signal::kErrors, start, {});
  if (start + kMinSeconds > end || rise.after.errors() == 0 || !rise.lasts) return std::nullopt;
  if (rise.before.total() < kMinCallsBefore) {
    if (rise.after.errors() < requests::kMinBadRequests) return std::nullopt;
  } else if (rise.share_in(rise.before) > kMaxShareBefore) {
    return std::nullopt;
  }
  return rise;
}

// A client that keeps a good connection for a while fails in bursts, and each pause looks like a
// recovery. So several bursts count as one rise, if this failure was unknown before. The largest
// burst doesn't count as evidence, or an outage that is over would make rare errors look new.
std::optional<requests::Rise> find_bursts(const Worsening& worse, int64_t end) {
  constexpr int kMinBursts = 3;
  constexpr int64_t kMaxPauseSeconds = 45;
  constexpr double kMinEvidence = 8;
  int bursts = 0;
  int64_t last = 0, pause = 0;
  bool was_bad = false;
  requests::Sample before, after, burst, largest;
  for (const requests::Figures& one : worse.figures) {
    const requests::Sample step{one.sum().errors(), one.sum().total()};
    if (step.bad > 0 && !was_bad && bursts++ > 0) pause = std::max(pause, one.start - last);
    was_bad = step.bad > 0;
    if (was_bad) last = one.start;
    burst = was_bad ? burst + step : requests::Sample();
    if (burst.bad > largest.bad) largest = burst;
    requests::Sample& part = bursts == 0 ? before : after;
    part = part + step;
  }
  if (bursts < kMinBursts || pause > kMaxPauseSeconds || end - last > 2 * pause ||
      evidence_of_difference(before, after - largest) < kMinEvidence)
    return std::nullopt;
  requests::Rise out = requests::rise_at(worse.figures, requests::Signal::kErrors, 0, {});
  out.lasts = true;
  return out;
}

// A lock holds up only some calls, and each is counted once. So a few count as a rise, if many
// calls before them never had to wait.
std::optional<requests::Rise> find_first_waits(const Worsening& worse, int64_t end) {
  constexpr int64_t kStillSeconds = 45;
  requests::Rise out = requests::rise_at(worse.figures, requests::Signal::kErrors, 0, {});
  if (out.before.total() < 10 * kMinCallsBefore || out.after.errors() < kMinWaits ||
      worse.last_bad() + kStillSeconds < end)
    return std::nullopt;
  out.lasts = true;
  return out;
}

// Returns the time of the workload's last call before its first one to this peer. Returns 0 if the
// metrics begin too late to show that the peer is new.
int64_t last_call_without(const Timelines& all, const Timeline& line) {
  constexpr int64_t kMinPauseSeconds = 7;
  const int64_t first = line.steps.begin()->first;
  int64_t pause = kMinPauseSeconds, previous = first;
  for (const auto& [time, step] : line.steps)
    pause = std::max(pause, time - std::exchange(previous, time));
  int64_t oldest = first, last = 0;
  for (const auto& [peer, other] : all) {
    oldest = std::min(oldest, other.steps.begin()->first);
    if (auto next = other.steps.lower_bound(first); next != other.steps.begin())
      last = std::max(last, std::prev(next)->first);
  }
  // A peer is also new if it has taken the place of one that was in steady use.
  const bool replaces = std::ranges::any_of(std::views::values(all), [&](const Timeline& other) {
    constexpr int64_t kRolloutSeconds = 30;
    const int64_t end = other.steps.rbegin()->first;
    return other.sum(first - kRolloutSeconds, first).answers >= kMinCallsBefore &&
           end < std::min(previous, first + kRolloutSeconds);
  });
  return replaces || first - oldest >= 2 * pause ? last : 0;
}

int64_t last_answer_in(const Timeline& line) {
  for (const auto& [time, step] : std::views::reverse(line.steps)) {
    if (step.sum.answers > 0) return time;
  }
  return 0;
}

struct Search {
  const Timelines& all;
  const Timeline& line;
  int64_t end;

  std::optional<Worsening> find(Failure failure, size_t bucket = 0) const {
    if (as_requests(line.sum(), failure, bucket).errors() == 0) return std::nullopt;
    Worsening out{.failure = failure};
    // A past time without answers is no proof that the answers were good.
    const bool is_answer =
        failure == Failure::kDenied || failure == Failure::kErrors || failure == Failure::kRejected;
    const int64_t answered_until = is_answer ? last_answer_in(line) : 0;
    for (const auto& [time, step] : line.steps) {
      if (step.sum.answers == 0 && time < answered_until) continue;
      requests::Figures& one = out.figures.emplace_back();
      one.start = time;
      one.seconds = step.seconds;
      for (const auto& [pod, tally] : step.pods)
        one.rows[{.pod = pod}] = as_requests(tally, failure, bucket);
    }
    auto rise = requests::find_rise(out.figures, requests::limits_in("missing=off, latency=off"));
    if (!rise && failure == Failure::kOverdue) rise = find_first_waits(out, end);
    if (!rise && failure < Failure::kLoss) rise = find_standstill(line, out, end);
    if (!rise && failure < Failure::kRejected) rise = find_bursts(out, end);
    if (!rise) return std::nullopt;
    out.rise = *rise;
    if (rise->earliest == 0 || line.sum(0, rise->start).calls() < kMinCallsBefore) {
      // A pool looks its peer up only once, so these calls can have a very short past.
      out.rise = requests::rise_at(out.figures, requests::Signal::kErrors, rise->start, {});
      const int64_t start = out.rise.start;
      KUBUS_CHECK(line.steps.contains(start));
      out.rise.earliest = last_call_without(all, {{line.steps.find(start), line.steps.end()}});
      out.rise.earliest = std::max(out.rise.earliest, rise->earliest);
      if (out.rise.earliest == 0) return std::nullopt;
      out.new_peer = line.sum(0, start).calls() == 0;
    }
    out.before = line.sum(0, out.rise.start);
    out.after = line.sum(out.rise.start);
    return out;
  }

  // Of the thresholds that catch about as many calls, the highest is least disturbed by noise.
  std::optional<Worsening> find_slowness() const {
    std::optional<Worsening> out;
    for (size_t bucket = requests::bucket_of(kLeastSlowMs); bucket < requests::kBoundsMs.size();
         ++bucket) {
      auto worse = find(Failure::kSlow, bucket);
      if (worse && has_slowed(*worse) && (!out || 5 * worse->bad() >= 4 * out->bad()))
        out = std::move(worse);
    }
    return out;
  }
};

// Returns by how many milliseconds the answers took longer in total than they would have before.
double added_ms(const requests::Tally& now, const requests::Tally& before) {
  return (now.mean_ms() - before.mean_ms()) * static_cast<double>(now.total());
}

}  // namespace

Tally Timeline::sum(int64_t from, int64_t to) const {
  Tally out;
  for (auto at = steps.lower_bound(from); at != steps.end() && at->first < to; ++at)
    out += at->second.sum;
  return out;
}

std::map<std::string, Timelines> timelines_in(const std::vector<Figures>& figures, int64_t end) {
  std::map<std::string, Timelines> out;
  for (const Figures& one : figures) {
    if (one.start >= end) continue;
    for (const auto& [place, tally] : one.rows) {
      Timeline::Step& step = out[place.workload][place.peer].steps[one.start];
      step.seconds = one.seconds;
      step.sum += tally;
      step.pods[place.pod] += tally;
    }
  }
  return out;
}

int64_t Worsening::last_bad() const {
  for (const requests::Figures& one : std::views::reverse(figures)) {
    if (one.sum().errors() > 0) return one.start + one.seconds;
  }
  return 0;
}

std::optional<Worsening> worsening_of(const Timelines& all, const Peer& peer, int64_t end) {
  const Search search{all, all.at(peer), end};
  std::vector<Worsening> found;
  auto add = [&](std::optional<Worsening> worse) {
    if (worse) found.push_back(*std::move(worse));
  };
  // Lost packets cause most other kinds. But those say more if nothing gets through, or if only the
  // attempts to connect are repeated.
  constexpr uint64_t kMaxTries = 6;
  if (auto loss = search.find(Failure::kLoss); loss &&
                                               4 * loss->after.answers > loss->after.calls() &&
                                               loss->bad() > kMaxTries * loss->after.unanswered)
    add(std::move(loss));
  for (const Failure failure : kHardFailures) add(search.find(failure));
  add(search.find(Failure::kRejected));
  add(search.find_slowness());
  add(search.find(Failure::kOverdue));
  if (found.empty()) return std::nullopt;
  const uint64_t most = std::ranges::max(found | std::views::transform(&Worsening::bad));
  return *std::ranges::find_if(found, [&](const Worsening& one) { return 2 * one.bad() >= most; });
}

bool accounts_for(const Worsening& inner, const std::vector<requests::Figures>& outer,
                  const requests::Rise& rise, bool outer_is_slow) {
  // Caches and pools can hide a fault for a while. And the outer rise can begin with another fault.
  constexpr int64_t kHiddenSeconds = 45, kTogetherSeconds = 30;
  constexpr double kMinPart = 0.2, kNoticeableMs = 100, kShortTimeoutMs = 1000;
  if (inner.rise.latest + kHiddenSeconds < rise.earliest ||
      inner.last_bad() + kTogetherSeconds < rise.earliest)
    return false;
  requests::Tally since;
  for (const requests::Figures& one : outer) {
    for (const auto& [place, tally] : one.rows) {
      if (one.start >= std::max(inner.rise.start, rise.start) && rise.covers(place)) since += tally;
    }
  }
  const auto bad = static_cast<double>(rise.bad_of(since));
  if (inner.failure == Failure::kSlow) {
    // A delay turns into errors only by a timeout.
    const double least_ms = outer_is_slow ? kNoticeableMs : kShortTimeoutMs;
    return added_ms(inner.rise.after, inner.rise.before) >=
           std::max(least_ms * bad, kMinPart * added_ms(since, rise.before));
  }
  const bool together = inner.rise.earliest <= rise.latest + kTogetherSeconds;
  const bool covers_much = 3 * rise.bad_of(since) >= rise.bad_of(rise.after);
  if ((together || covers_much) && inner.rise.share_in(inner.rise.after) >= 0.5) return true;
  // A later fault must cover a good part of the whole rise, or it is only a second one.
  const double needed = together ? bad : 2 * static_cast<double>(rise.bad_of(rise.after));
  return static_cast<double>(inner.bad()) >= kMinPart * needed;
}

std::string worsening_text(const std::string& caller, const Peer& peer, const Worsening& worse) {
  std::string out = failure_text(caller, peer, worse.after, worse.failure);
  if (has_slowed(worse) && worse.failure != Failure::kLoss) {
    if (worse.failure != Failure::kSlow)
      out += ". An answer takes " + requests::latency_text(worse.after.mean_ms());
    return fmt::format("{}. Before, it took {}.", out,
                       requests::latency_text(worse.before.mean_ms()));
  }
  if (worse.new_peer && peer.type == PeerType::kService)
    return fmt::format("{}. Before, it didn't call port {} there.", out, peer.port);
  if (worse.new_peer) return out + ". Before, it made no such calls.";
  return fmt::format("{}. Before, it was {} of {}.", out, worse.rise.before.errors(),
                     worse.rise.before.total());
}

}  // namespace kubus::calls
