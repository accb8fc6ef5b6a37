#include "services/common/kinds/requests/rise.h"

#include <algorithm>
#include <cmath>
#include <set>

#include "services/common/kinds/requests/comparison.h"

namespace kubus::requests {
namespace {

constexpr uint64_t kNoticeableMs = 250;

// The figures of one signal and rule as a row of steps. Ranges of steps exclude their end.
class Course {
 public:
  Course(const std::vector<Figures>& figures, Rise what) : what_(std::move(what)) {
    for (const Figures& one : figures) {
      for (const auto& [place, tally] : one.rows) {
        if (!what_.covers(place) || what_.judged_of(tally) == 0) continue;
        // Refusals are quick. Beside them, the end of an outage would look like slowness.
        if (what_.signal == Signal::kLatency && tally.successes() == 0) continue;
        if (steps_.empty() || steps_.back().start != one.start)
          steps_.push_back({one.start, one.seconds, {}});
        steps_.back().tally += tally;
      }
    }
    for (const Step& step : steps_) {
      bad_.push_back(bad_.back() + what_.bad_of(step.tally));
      all_.push_back(all_.back() + what_.judged_of(step.tally));
      spoiled_.push_back(spoiled_.back() + (what_.bad_of(step.tally) > 0 ? 1 : 0));
    }
  }

  // A rollout raises the share Pod by Pod, so a rise may continue an earlier one.
  std::optional<Rise> find() const {
    constexpr size_t kMinSteps = 3;
    size_t end = steps_.size();
    auto split = last_split(end);
    while (auto earlier = split ? last_split(split->at) : std::nullopt) split = earlier;
    if (!split && what_.signal != Signal::kLatency && share(0, end) > 0.8 && lasts(0, 0, end))
      split = Split{0, 0};
    if (!split || bad_[end] - bad_[split->at] < kMinBadRequests) return std::nullopt;
    // One burst is no rise, unless nothing else has been asked since.
    if (spoiled_[end] - spoiled_[split->at] < kMinSteps && share(split->at, end) < 1)
      return std::nullopt;
    Rise out = describe(*split);
    out.lasts = true;
    return out;
  }

  Rise at(int64_t start) const {
    size_t first = 0;
    while (first < steps_.size() &&
           (steps_[first].start + steps_[first].seconds <= start || share(first, first + 1) == 0))
      ++first;
    return first < steps_.size() ? describe({0, first}) : what_;
  }

 private:
  struct Step {
    int64_t start = 0, seconds = 0;
    Tally tally;
  };
  struct Split {
    size_t from = 0, at = 0;  // the starts of the good and of the bad part
  };

  Sample sample(size_t from, size_t to) const {
    return {bad_[to] - bad_[from], all_[to] - all_[from]};
  }
  double share(size_t from, size_t to) const { return sample(from, to).share(); }

  // Looks at as many of the last requests as should have several bad ones.
  bool lasts(size_t from, size_t at, size_t end) const {
    constexpr double kExpected = 6;
    double before = share(from, at), after = share(at, end);
    size_t tail = end - 1;
    while (tail > at && static_cast<double>(all_[end] - all_[tail]) * after < kExpected) --tail;
    return share(tail, end) > before + (after - before) / 4;
  }

  // Whether the range has far more good requests in a row than its share of bad ones permits.
  bool recovers(size_t from, size_t to) const {
    constexpr uint64_t kMargin = 3;  // a long range has many tries
    for (size_t first = from, at = from; at < to; ++at) {
      if (share(at, at + 1) > 0) first = at + 1;
      if (rules_out((all_[at + 1] - all_[first]) / kMargin, share(from, to))) return true;
    }
    return false;
  }

  // Seeks the step at which two shares fit far better than one. The range grows from its end, so
  // that an earlier incident which is over doesn't hide the present one.
  std::optional<Split> last_split(size_t end) const {
    constexpr double kMinGain = 8, kCleanCutGain = 2;
    double margin = what_.signal == Signal::kLatency ? 0.25 : 0.04;
    for (size_t length = 4, from = end; from > 0; length += length / 2) {
      from = end - std::min(end, length);
      std::optional<Split> best;
      double most = kMinGain;
      for (size_t at = from + 1; at < end; ++at) {
        const Sample before = sample(from, at), after = sample(at, end);
        if (!has_risen(after, before, margin)) continue;
        double gain = evidence_of_difference(after, before);
        // A few requests suffice if all were good and then all are bad.
        if (before.bad == 0 && after.bad == after.all) gain += kCleanCutGain;
        if (gain > most) best = Split{from, at};
        most = std::max(most, gain);
      }
      if (best && lasts(from, best->at, end) && !recovers(best->at, end)) return best;
    }
    return std::nullopt;
  }

  Rise describe(Split split) const {
    auto [from, at] = split;
    Rise out = what_;
    double after = share(at, steps_.size());
    // The longer past is more exact, unless it has an incident too.
    if (share(0, at) < share(from, at) + 0.01) from = 0;
    // The good requests after a repair say nothing about the fault.
    size_t end = steps_.size();
    double usual = share(from, at);
    while (end > at + 1 && share(end - 1, end) <= usual + (after - usual) / 4) --end;
    if (rules_out(all_.back() - all_[end], share(at, end))) {
      out.end = steps_[end].start;
      after = share(at, end);
    }
    for (size_t i = from; i < steps_.size() && steps_[i].start < out.end; ++i)
      (i < at ? out.before : out.after) += steps_[i].tally;
    out.start = steps_[at].start;
    out.latest = out.start + steps_[at].seconds;
    out.lasts = lasts(from, at, steps_.size());
    // A request is counted at its end, and the last good ones may have been lucky.
    auto took = static_cast<int64_t>(steps_[at].tally.quantile_ms(0.99) / 1000);
    for (size_t i = at; i-- > 0 && out.earliest == 0;) {
      if (rules_out(all_[at] - all_[i] - (bad_[at] - bad_[i]), after))
        out.earliest = std::min(steps_[i].start, out.start - took);
    }
    return out;
  }

  Rise what_;
  std::vector<Step> steps_;
  // The sums of the steps before each index. The last counts the steps with a bad request.
  std::vector<uint64_t> bad_{0}, all_{0}, spoiled_{0};
};

std::optional<Rise> find_slowness(const std::vector<Figures>& figures, const std::string& rule,
                                  const Limit& limit) {
  for (size_t bucket = limit.share ? limit.bucket : bucket_of(kNoticeableMs);
       bucket < kBoundsMs.size(); ++bucket) {
    auto rise = Course(figures, {Signal::kLatency, bucket, rule}).find();
    // A small step across the border of a bucket isn't enough.
    if (rise && bucket > 0 &&
        (5 * rise->before.slower_than(bucket - 1) <= rise->before.total() ||
         rise->after.mean_ms() >= 2 * rise->before.mean_ms()))
      return rise;
  }
  return std::nullopt;
}

}  // namespace

uint64_t Rise::bad_of(const Tally& tally) const {
  if (signal == Signal::kLatency) return std::min(tally.slower_than(bucket), tally.total());
  return signal == Signal::kErrors ? tally.errors() : tally.missing_pages;
}

uint64_t Rise::judged_of(const Tally& tally) const {
  return signal == Signal::kLatency ? tally.total() : tally.successes() + bad_of(tally);
}

bool rules_out(uint64_t good, double share) {
  return std::pow(1 - std::min(share, 0.9), static_cast<double>(good)) < 0.005;
}

std::optional<Rise> find_rise(const std::vector<Figures>& figures, const Limits& limits) {
  std::set<std::string> rules;
  for (const Figures& one : figures) {
    for (const auto& [place, tally] : one.rows) rules.insert(place.rule);
  }
  for (Signal signal : kSignals) {
    const Limit& limit = limits.of(signal);
    auto find = [&](const std::string& rule) {
      auto rise = signal == Signal::kLatency ? find_slowness(figures, rule, limit)
                                             : Course(figures, {signal, 0, rule}).find();
      return rise && rise->share_in(rise->after) > limit.share.value_or(0) ? rise : std::nullopt;
    };
    if (limit.off) continue;
    std::vector<Rise> of_rules;
    for (const std::string& rule : rules) {
      if (auto rise = rules.size() > 1 ? find(rule) : std::nullopt) of_rules.push_back(*rise);
    }
    // A rule that was renamed has no past of its own.
    if (of_rules.size() == 1 && of_rules[0].earliest != 0) return of_rules[0];
    if (auto whole = find("")) return whole;
    if (!of_rules.empty()) return of_rules[0];
  }
  return std::nullopt;
}

Rise rise_at(const std::vector<Figures>& figures, Signal signal, int64_t start,
             const Limits& limits) {
  const Limit& limit = limits.of(signal);
  Rise what{.signal = signal,
            .bucket = limit.share ? limit.bucket : bucket_of(kNoticeableMs),
            .start = start,
            .latest = start + 2 * kIntervalSeconds};
  return Course(figures, what).at(start);
}

}  // namespace kubus::requests
