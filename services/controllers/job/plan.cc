#include "services/controllers/job/plan.h"

#include <algorithm>
#include <boost/json/array.hpp>

#include "schemas/lib/base/backoff.h"
#include "services/controllers/job/job_pods.h"
#include "services/controllers/job/status.h"
#include "services/controllers/job/tally.h"
#include "services/controllers/job/verdict.h"
#include "services/controllers/owners.h"
#include "services/controllers/removal_order.h"
#include "services/controllers/values.h"

namespace kubus::controllers::job {
namespace {

namespace json = boost::json;

constexpr int64_t kFirstDelay = 10, kMaxDelay = 360;  // after failures, in seconds
constexpr int64_t kMaxCreations = 1000;               // in one pass
constexpr size_t kMaxReleases = 128;                  // in one transaction

int64_t delay_after(int64_t failures) {
  return failures > 0 ? backoff_delay(kFirstDelay, kMaxDelay, failures - 1) : 0;
}

// An end far in the future is from a clock that was ahead, and counts as long ago.
int64_t end_for_delay(const Object& pod, int64_t now) {
  int64_t time = end_time(pod);
  return time > now + kMaxDelay ? 0 : time;
}

class JobPlanner {
 public:
  JobPlanner(const Observed& o, int64_t now)
      : o_(o),
        now_(now),
        spec_(object_in(o.value, "spec")),
        status_(object_in(o.value, "status")),
        tally_(tally(o.job, o.value, spec_, o.pods)) {}

  Plan run() {
    if (auto end = finished_at(status_)) {
      clean_up(*end);
      return std::move(plan_);
    }
    if (!o_.job.terminating()) {
      verdict_ = judge(o_.value, spec_, tally_, now_);
      verdict_ ? end_pods() : manage();
      watch_deadline();
    }
    choose_releases();
    write_status();
    return std::move(plan_);
  }

 private:
  void retry_in(int64_t seconds) {
    plan_.retry_in = std::min(plan_.retry_in.value_or(seconds), std::max<int64_t>(1, seconds));
  }

  void clean_up(int64_t end) {
    for (const Ended& e : tally_.ended) {
      if (plan_.release.size() < kMaxReleases) plan_.release.push_back(e.pod);
    }
    if (!spec_.ttl || o_.job.terminating()) return;
    int64_t left = end + *spec_.ttl - now_;
    plan_.expired = left <= 0;
    if (left > 0) retry_in(left);
  }

  void watch_deadline() {
    auto started = parse_time_text(text_in(status_, "startTime"));
    if (!spec_.active_deadline || spec_.suspended || verdict_) return;
    retry_in(started.value_or(now_) + *spec_.active_deadline - now_);
  }

  // ---- Pods ----

  // A Pod that is being adopted is changed in the next pass.
  static std::vector<Object> owned(std::vector<Object> pods) {
    std::erase_if(pods, [](const Object& p) { return !controller_of(p); });
    return pods;
  }

  void end_pods() { (verdict_->success ? plan_.withdraw : plan_.remove) = owned(tally_.active); }

  void manage() {
    if (spec_.suspended) {
      plan_.withdraw = owned(tally_.active);
      return;
    }
    int64_t active = std::ssize(tally_.active), wanted = spec_.parallelism;
    if (spec_.completions) {
      wanted = std::clamp<int64_t>(*spec_.completions - tally_.succeeded, 0, wanted);
    } else if (tally_.succeeded > 0) {
      wanted = active;
    }
    plan_.withdraw = owned(excess(wanted));
    if (!plan_.withdraw.empty()) return;
    for (const Object& pod : owned(tally_.active)) {
      if (!tracked(pod)) plan_.track.push_back(pod);
    }
    int64_t missing = wanted - active - (spec_.await_end ? tally_.terminating : 0);
    if (missing > 0) create(std::min(missing, kMaxCreations));
  }

  bool is_useful(const Object& pod, const Indexes& seen) const {
    auto index = index_of(pod);
    return index && *index < spec_.completions.value_or(0) && !seen.has(*index);
  }

  bool has_useless_index() const {
    Indexes seen = tally_.completed;
    for (const Object& pod : tally_.active) {
      if (!is_useful(pod, seen)) return true;
      seen.add(*index_of(pod));
    }
    return false;
  }

  // Pods with an index that another one has or that doesn't exist, and then as many as there are
  // too many.
  std::vector<Object> excess(int64_t wanted) const {
    std::vector<Object> pods = tally_.active, out;
    bool useless = spec_.indexed && has_useless_index();
    if (std::ssize(pods) <= wanted && !useless) return out;
    sort_for_removal(&pods, now_);
    if (useless) {
      Indexes seen = tally_.completed;
      // The last ones are the most valuable.
      for (size_t i = pods.size(); i-- > 0;) {
        if (is_useful(pods[i], seen)) {
          seen.add(*index_of(pods[i]));
          continue;
        }
        out.push_back(pods[i]);
        pods.erase(pods.begin() + static_cast<ptrdiff_t>(i));
      }
    }
    int64_t surplus = std::ssize(pods) - wanted;
    if (surplus > 0) out.insert(out.end(), pods.begin(), pods.begin() + surplus);
    return out;
  }

  void create(int64_t count) {
    if (spec_.backoff_limit_per_index) return create_indexes(count);
    if (int64_t left = backoff_left(); left > 0) return retry_in(left);
    if (spec_.indexed) return create_indexes(count);
    plan_.create.assign(static_cast<size_t>(count), new_pod(o_.job, o_.value));
  }

  // Failures since the last success delay the next Pod.
  int64_t backoff_left() const {
    int64_t success = -1, failure = 0, failures = 0;
    for (const Object& pod : o_.pods) {
      if (end_of(pod, true) == End::kSucceeded)
        success = std::max(success, end_for_delay(pod, now_));
    }
    for (const Object& pod : o_.pods) {
      if (pod.terminating() || end_of(pod, true) != End::kFailed) continue;
      int64_t time = end_for_delay(pod, now_);
      if (time > success) ++failures;
      failure = std::max(failure, time);
    }
    return failure + delay_after(failures) - now_;
  }

  void create_indexes(int64_t count) {
    Indexes taken = tally_.completed;
    taken.add(tally_.failed_indexes);
    taken.add(tally_.busy);
    int64_t end = spec_.completions.value_or(0);
    for (int64_t i = taken.next_free(0); i < end && count > 0; i = taken.next_free(i + 1)) {
      std::optional<IndexFailures> failures;
      if (spec_.backoff_limit_per_index) {
        failures = failures_of(i);
        if (!failures) continue;
      }
      plan_.create.push_back(new_pod(o_.job, o_.value, i, failures));
      --count;
    }
  }

  // How often the index failed; nullopt: its next Pod has to wait.
  std::optional<IndexFailures> failures_of(int64_t index) {
    auto last = tally_.last_failures.find(index);
    if (last == tally_.last_failures.end()) return IndexFailures();
    IndexFailures out = failures_before(last->second.pod);
    ++(last->second.fails() ? out.counted : out.ignored);
    int64_t left =
        end_for_delay(last->second.pod, now_) + delay_after(out.counted + out.ignored) - now_;
    if (left <= 0) return out;
    retry_in(left);
    return std::nullopt;
  }

  // ---- status ----

  // The last failed Pod of an index holds the number of its failures until there is a next one.
  bool is_needed(const Ended& e) const {
    if (verdict_ || o_.job.terminating() || !e.index || tally_.busy.has(*e.index)) return false;
    auto last = tally_.last_failures.find(*e.index);
    return last != tally_.last_failures.end() && last->second.pod.uid() == e.pod.uid();
  }

  void choose_releases() {
    for (const Ended& e : tally_.ended) {
      if (counted_.size() == kMaxReleases) break;
      if (!is_needed(e)) counted_.push_back(&e);
    }
    for (const Ended* e : counted_) plan_.release.push_back(e->pod);
  }

  void write_status() {
    StatusDraft draft(o_.value, spec_, now_);
    draft.count(tally_, counted_);
    int64_t created = o_.creation_fails ? 0 : std::ssize(plan_.create);
    int64_t active =
        std::ssize(tally_.active) + created - std::ssize(plan_.remove) - std::ssize(plan_.withdraw);
    draft.set("active", active);
    draft.set_present("ready", std::min(tally_.ready, active));
    draft.set_present("terminating", tally_.terminating);
    if (!o_.job.terminating()) {
      bool over = tally_.active.empty() && tally_.terminating == 0 &&
                  counted_.size() == tally_.ended.size();
      verdict_ ? draft.decide(*verdict_, over) : draft.set_suspended();
    }
    std::move(draft).finish(&plan_);
  }

  const Observed& o_;
  int64_t now_;
  Spec spec_;
  const json::object& status_;
  Tally tally_;
  std::optional<Verdict> verdict_;
  std::vector<const Ended*> counted_;
  Plan plan_;
};

}  // namespace

Plan plan(const Observed& observed, int64_t now) {
  return JobPlanner(observed, now).run();
}

}  // namespace kubus::controllers::job
