#include "services/controllers/cronjob/plan.h"

#include <algorithm>
#include <boost/json/array.hpp>
#include <cstdio>
#include <set>

#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/common/kinds/cron/schedule.h"
#include "services/controllers/cronjob/outcomes.h"
#include "services/controllers/job/verdict.h"
#include "services/controllers/owners.h"
#include "services/controllers/values.h"

namespace kubus::controllers::cronjob {
namespace {

namespace json = boost::json;
using Outcome = cron::FailedRun::Outcome;

constexpr std::string_view kScheduledAt = "batch.kubernetes.io/cronjob-scheduled-timestamp";
constexpr int64_t kSuccessfulKept = 3, kFailedKept = 1;  // if the limits are not set

// "2026-03-29T03:00:00+02:00"
std::string local_time_text(int64_t time, const cron::TimeZone& zone) {
  int offset = zone.offset_at(time);
  std::string text = time_text(time + offset);
  if (offset == 0) return text;
  char end[16];
  std::snprintf(end, sizeof end, "%c%02d:%02d", offset < 0 ? '-' : '+', std::abs(offset) / 3600,
                std::abs(offset) / 60 % 60);
  text.pop_back();  // "Z"
  return text + end;
}

// A Job of this CronJob.
struct Run {
  Object job;
  int64_t started = 0;
  bool finished = false, succeeded = false;
  bool scheduled = false;  // otherwise a user created it
  std::optional<int64_t> completed;
};

Run run_of(const Object& job) {
  json::value part = codec::part_to_value(job.kind(), job.bytes(), "status");
  static const json::object kEmpty;
  const json::object& status = part.is_object() ? part.get_object() : kEmpty;
  Run out{job};
  out.started = parse_time_text(text_in(status, "startTime"))
                    .value_or(job.meta().creation_timestamp().value_or(0));
  out.finished = job::finished_at(status).has_value();
  out.succeeded = job::true_condition(status, "Complete") != nullptr;
  out.completed = parse_time_text(text_in(status, "completionTime"));
  out.scheduled = job.annotation(kScheduledAt).has_value();
  return out;
}

class CronPlanner {
 public:
  CronPlanner(const Observed& o, int64_t now)
      : o_(o), now_(now), spec_(object_in(o.value, "spec")), status_(object_in(o.value, "status")) {
    for (const Object& job : o.jobs) runs_.push_back(run_of(job));
    // Jobs from a clock that was ahead are the oldest, or they would displace all new ones.
    std::ranges::sort(runs_, {}, [&](const Run& r) {
      return std::tuple(!is_ahead(r.started), r.started, r.job.name());
    });
  }

  Plan run() {
    report_success();
    report_active();
    if (!o_.cron_job.terminating()) {
      keep_history(true, int_in(spec_, "successfulJobsHistoryLimit").value_or(kSuccessfulKept));
      keep_history(false, int_in(spec_, "failedJobsHistoryLimit").value_or(kFailedKept));
      if (!flag_in(spec_, "suspend")) follow_schedule();
    }
    if (!changes_.empty())
      plan_.status_patch = json::serialize(json::object{{"status", std::move(changes_)}});
    return std::move(plan_);
  }

 private:
  // A time far in the future is from a clock that was ahead.
  bool is_ahead(int64_t time) const {
    constexpr int64_t kMaxWait = 600;
    return time > now_ + kMaxWait;
  }

  void tell(bool warning, std::string reason, std::string message) {
    plan_.events.push_back({warning, std::move(reason), std::move(message)});
  }

  std::optional<cron::FailedRun> recorded_failure() const {
    return cron::FailedRun::parse(o_.cron_job.annotation(cron::kFailedRun).value_or(""));
  }

  // Does nothing if a later failure or success is known.
  void note_failure(Outcome outcome, int64_t time) {
    const auto known = plan_.failed_run ? plan_.failed_run : recorded_failure();
    if (known && known->time >= time && !is_ahead(known->time)) return;
    if (last_success() <= time) plan_.failed_run = {outcome, time};
  }

  int64_t last_success() const {
    const json::object& status = changes_.contains("lastSuccessfulTime") ? changes_ : status_;
    return parse_time_text(text_in(status, "lastSuccessfulTime")).value_or(0);
  }

  void report_active() {
    json::array active;
    std::set<std::string_view> uids, before;
    for (const Run& r : runs_) {
      if (r.finished || !r.scheduled) continue;
      uids.insert(r.job.uid());
      active.push_back({{"apiVersion", r.job.kind().api_version()},
                        {"kind", r.job.kind().kind},
                        {"namespace", r.job.ns()},
                        {"name", r.job.name()},
                        {"uid", r.job.uid()}});
    }
    const json::array old = array_in(status_, "active");
    for (const json::value& v : old) {
      std::string_view uid = text_in(v.as_object(), "uid");
      before.insert(uid);
      if (!uids.contains(uid)) report_end(uid, std::string(text_in(v.as_object(), "name")));
    }
    if (uids != before) changes_["active"] = std::move(active);
  }

  void report_end(std::string_view uid, const std::string& name) {
    auto found =
        std::find_if(runs_.begin(), runs_.end(), [&](const Run& r) { return r.job.uid() == uid; });
    if (found == runs_.end()) {
      note_failure(Outcome::kDeleted, now_);
      return tell(false, "MissingJob", "Active job went missing: " + name);
    }
    if (!found->succeeded) note_failure(Outcome::kFailed, now_);
    tell(false, "SawCompletedJob",
         "Saw completed job: " + name +
             ", condition: " + (found->succeeded ? "Complete" : "Failed"));
  }

  void report_success() {
    auto known = parse_time_text(text_in(status_, "lastSuccessfulTime")), latest = known;
    if (known && is_ahead(*known)) latest.reset();
    for (const Run& r : runs_) {
      if (r.succeeded && !is_ahead(r.completed.value_or(0))) latest = std::max(latest, r.completed);
    }
    if (latest && latest != known) changes_["lastSuccessfulTime"] = time_text(*latest);
  }

  // Deletes the oldest finished Jobs beyond the limit.
  void keep_history(bool succeeded, int64_t limit) {
    std::vector<Object> finished;
    for (const Run& r : runs_) {
      if (r.finished && r.succeeded == succeeded && !r.job.terminating()) finished.push_back(r.job);
    }
    int64_t surplus = std::ssize(finished) - limit;
    for (int64_t i = 0; i < surplus; ++i) {
      const Object& job = finished[static_cast<size_t>(i)];
      if (!awaits_outcome(o_.cron_job, job)) plan_.remove.push_back(job);
    }
  }

  // ---- the schedule ----

  // After a clock that was ahead, the schedule continues with the present minute. After a small
  // step back it waits, so that no start is repeated.
  int64_t unless_ahead(int64_t time) const {
    constexpr int64_t kMinute = 60;
    return is_ahead(time) ? now_ - kMinute : time;
  }

  // A run that only overlaps the next start is usual, and so is one like those that have succeeded.
  int64_t overdue_time(const Run& run, const cron::Schedule& schedule) const {
    constexpr int64_t kHour = 3600;
    const int64_t next = schedule.next(run.started, *o_.zone).value_or(INT32_MAX);
    int64_t out = std::min(schedule.next(next, *o_.zone).value_or(INT32_MAX), next + kHour);
    // No Job may be left that shows how long runs take.
    const auto earlier = recorded_failure();
    const bool was_false_alarm =
        earlier && earlier->outcome == Outcome::kOverdue && earlier->time <= last_success();
    if (was_false_alarm || last_success() > run.started) out = std::max(out, run.started + kHour);
    for (const Run& other : runs_) {
      if (other.completed)
        out = std::max(out, run.started + 2 * (*other.completed - other.started));
    }
    return out;
  }

  // A run with a deadline of its own fails by that.
  void watch_active_runs(const cron::Schedule& schedule) {
    if (object_in(object_in(spec_, "jobTemplate"), "spec").contains("activeDeadlineSeconds"))
      return;
    for (const Run& run : runs_) {
      if (run.finished || !run.scheduled || text_in(spec_, "concurrencyPolicy") == "Replace")
        continue;
      const int64_t time = overdue_time(run, schedule);
      if (time <= now_) note_failure(Outcome::kOverdue, time);
      if (time > now_) plan_.overdue_at = std::min(time, plan_.overdue_at.value_or(time));
    }
  }

  // Whether the CronJob was written after that time, as when it was suspended until then.
  bool was_edited_after(int64_t time) const {
    return std::ranges::any_of(Elements(o_.cron_job.meta().managed_fields()), [&](const auto* e) {
      return text_of(e->subresource()).empty() && e->time().value_or(0) >= time;
    });
  }

  void follow_schedule() {
    if (!o_.zone) return tell(true, "UnknownTimeZone", o_.zone.error().message);
    auto schedule = cron::Schedule::parse(text_in(spec_, "schedule"));
    if (!schedule) return tell(true, "UnparseableSchedule", schedule.error().message);
    watch_active_runs(*schedule);
    int64_t last = parse_time_text(text_in(status_, "lastScheduleTime"))
                       .value_or(o_.cron_job.meta().creation_timestamp().value_or(now_));
    last = unless_ahead(last);
    for (std::string_view key : {cron::kChangedAt, cron::kFormerChangedAt}) {
      if (auto changed = parse_time_text(o_.cron_job.annotation(key).value_or("")))
        last = std::max(last, unless_ahead(*changed));
    }
    cron::Schedule::Missed missed = schedule->missed(last, now_, *o_.zone);
    plan_.next_start = schedule->next(missed.latest.value_or(last), *o_.zone);
    if (!missed.latest) return;
    if (auto deadline = int_in(spec_, "startingDeadlineSeconds")) {
      // Only starts after this time are within the deadline.
      int64_t after = std::max(last, now_ - *deadline - 1);
      if (auto dropped = schedule->missed(last, after, *o_.zone).latest) report_missed(*dropped);
      if (*missed.latest <= after) return;
      missed.count = schedule->missed(after, now_, *o_.zone).count;
    }
    if (!may_start(*missed.latest)) return;
    if (missed.count > cron::Schedule::kCounted)
      tell(true, "TooManyMissedTimes",
           "More than " + std::to_string(cron::Schedule::kCounted) +
               " starts were missed; only the latest is made up for. Set or decrease "
               "startingDeadlineSeconds, or check the clocks");
    plan_.start = job_for(*missed.latest);
  }

  // A start that the policy Forbid has prevented is judged by the run that is still active.
  void report_missed(int64_t time) {
    tell(true, "MissSchedule",
         "Missed the start at " + local_time_text(time, *o_.zone) +
             ": startingDeadlineSeconds has passed");
    if (std::ranges::all_of(runs_, &Run::finished) && !was_edited_after(time))
      note_failure(Outcome::kMissed, time);
  }

  std::string name_for(int64_t time) const {
    return std::string(o_.cron_job.name()) + "-" + std::to_string(time / 60);
  }

  bool may_start(int64_t time) {
    std::string name = name_for(time);
    if (Object job = o_.find_job(name)) {
      bool own = controller_of(job).uid == o_.cron_job.uid();
      if (own) changes_["lastScheduleTime"] = time_text(time);
      if (!own) tell(true, "FailedCreate", "Job " + name + " exists and has another owner");
      return false;
    }
    std::string_view policy = text_in(spec_, "concurrencyPolicy");
    for (const Run& r : runs_) {
      if (r.finished || !r.scheduled) continue;
      if (policy == "Forbid") {
        tell(false, "JobAlreadyActive",
             "Not started: job " + std::string(r.job.name()) +
                 " is still running, and concurrencyPolicy is Forbid");
        return false;
      }
      if (policy == "Replace" && !r.job.terminating()) plan_.remove.push_back(r.job);
    }
    return true;
  }

  json::object job_for(int64_t time) {
    changes_["lastScheduleTime"] = time_text(time);
    const json::object& job_template = object_in(spec_, "jobTemplate");
    const json::object& from = object_in(job_template, "metadata");
    json::object annotations = object_in(from, "annotations");
    annotations[kScheduledAt] = local_time_text(time, *o_.zone);
    json::object meta = {{"name", name_for(time)},
                         {"annotations", std::move(annotations)},
                         {"ownerReferences", json::array{controller_ref(o_.cron_job)}}};
    if (const json::value* labels = from.if_contains("labels")) meta["labels"] = *labels;
    return {{"metadata", std::move(meta)}, {"spec", object_in(job_template, "spec")}};
  }

  const Observed& o_;
  int64_t now_;
  const json::object& spec_;
  const json::object& status_;
  std::vector<Run> runs_;  // oldest first
  json::object changes_;   // of the status
  Plan plan_;
};

}  // namespace

Plan plan(const Observed& observed, int64_t now) {
  return CronPlanner(observed, now).run();
}

}  // namespace kubus::controllers::cronjob
