#include "services/controllers/job/tally.h"

#include <algorithm>
#include <boost/json/array.hpp>
#include <set>

#include "services/controllers/job/job_pods.h"
#include "services/controllers/job/verdict.h"
#include "services/controllers/pods.h"
#include "services/controllers/values.h"

namespace kubus::controllers::job {
namespace {

namespace json = boost::json;

constexpr int64_t kDefaultBackoffLimit = 6;

class Counter {
 public:
  Counter(const Object& job, const json::object& value, const Spec& spec)
      : spec_(spec),
        spec_value_(object_in(value, "spec")),
        status_(object_in(value, "status")),
        await_end_(spec.await_end && !job.terminating()) {
    const json::object& uncounted = object_in(status_, "uncountedTerminatedPods");
    for (const char* list : {"succeeded", "failed"}) {
      for (const json::value& uid : array_in(uncounted, list)) listed_.emplace(uid.as_string());
    }
    out_.succeeded =
        int_in(status_, "succeeded").value_or(0) + std::ssize(array_in(uncounted, "succeeded"));
    out_.failed = int_in(status_, "failed").value_or(0) + std::ssize(array_in(uncounted, "failed"));
    int64_t indexes = spec.indexed ? spec.completions.value_or(0) : 0;
    out_.completed = Indexes::parse(text_in(status_, "completedIndexes"), indexes);
    out_.failed_indexes = Indexes::parse(text_in(status_, "failedIndexes"), indexes);
  }

  Tally run(const std::vector<Object>& pods) {
    for (const Object& pod : pods) add(pod);
    if (spec_.indexed) out_.succeeded = out_.completed.size();
    std::erase_if(out_.last_failures, [&](const auto& f) {
      return out_.completed.has(f.first) || out_.failed_indexes.has(f.first);
    });
    return std::move(out_);
  }

 private:
  void add(const Object& pod) {
    End end = end_of(pod, await_end_);
    bool runs = end_of(pod, true) == End::kNone;
    if (pod.terminating() && runs) ++out_.terminating;
    if (end == End::kNone) {
      if (auto index = valid_index(pod)) out_.busy.add(*index);
      if (pod.terminating()) return;
      out_.active.push_back(pod);
      if (ready(pod)) ++out_.ready;
    } else if (tracked(pod)) {
      add_ended({pod, end == End::kSucceeded, listed_.contains(pod.uid()), valid_index(pod), {}});
    }
  }

  void add_ended(Ended ended) {
    if (!ended.succeeded) ended.rule = failure_rule(spec_value_, ended.pod);
    // A Pod without a valid index counts for nothing.
    bool counts = !ended.listed && (!spec_.indexed || ended.index);
    if (counts && ended.succeeded) {
      ++out_.succeeded;
      if (ended.index) out_.completed.add(*ended.index);
    } else if (counts) {
      if (ended.fails()) ++out_.failed;
      // An index hasn't failed if the failing Job itself stopped its Pod.
      bool stopped = ended.pod.terminating() && true_condition(status_, "FailureTarget") != nullptr;
      if (ended.index && spec_.backoff_limit_per_index && !stopped) add_failed_index(ended);
    }
    out_.ended.push_back(std::move(ended));
  }

  void add_failed_index(const Ended& ended) {
    using Action = FailureRule::Action;
    IndexFailures before = failures_before(ended.pod);
    bool out_of_tries = ended.fails() && before.counted >= *spec_.backoff_limit_per_index;
    if (out_of_tries || (ended.rule && ended.rule->action == Action::kFailIndex))
      out_.failed_indexes.add(*ended.index);
    auto [known, fresh] = out_.last_failures.try_emplace(*ended.index, ended);
    if (fresh) return;
    IndexFailures other = failures_before(known->second.pod);
    if (before.counted + before.ignored > other.counted + other.ignored) known->second = ended;
  }

  std::optional<int64_t> valid_index(const Object& pod) const {
    if (!spec_.indexed) return std::nullopt;
    auto index = index_of(pod);
    return index && *index < spec_.completions.value_or(0) ? index : std::nullopt;
  }

  const Spec& spec_;
  const json::object& spec_value_;
  const json::object& status_;
  bool await_end_;
  std::set<std::string, std::less<>> listed_;
  Tally out_;
};

}  // namespace

Spec::Spec(const json::object& spec)
    : parallelism(int_in(spec, "parallelism").value_or(1)),
      completions(int_in(spec, "completions")),
      backoff_limit_per_index(int_in(spec, "backoffLimitPerIndex")),
      max_failed_indexes(int_in(spec, "maxFailedIndexes")),
      active_deadline(int_in(spec, "activeDeadlineSeconds")),
      ttl(int_in(spec, "ttlSecondsAfterFinished")),
      indexed(text_in(spec, "completionMode") == "Indexed"),
      suspended(flag_in(spec, "suspend")) {
  if (!completions && !spec.if_contains("parallelism")) completions = 1;
  backoff_limit = int_in(spec, "backoffLimit")
                      .value_or(backoff_limit_per_index ? INT32_MAX : kDefaultBackoffLimit);
  std::string_view replacement = text_in(spec, "podReplacementPolicy");
  await_end = replacement.empty() ? spec.if_contains("podFailurePolicy") != nullptr
                                  : replacement == "Failed";
}

Tally tally(const Object& job, const json::object& value, const Spec& spec,
            const std::vector<Object>& pods) {
  return Counter(job, value, spec).run(pods);
}

}  // namespace kubus::controllers::job
