#include "services/controllers/job/status.h"

#include <algorithm>
#include <set>
#include <utility>

#include "services/controllers/values.h"

namespace kubus::controllers::job {

namespace json = boost::json;

StatusDraft::StatusDraft(const json::object& value, const Spec& spec, int64_t now)
    : spec_(spec),
      old_(object_in(value, "status")),
      now_(time_text(now)),
      conditions_(array_in(old_, "conditions")) {}

void StatusDraft::set(std::string_view field, int64_t number) {
  if (int_in(old_, field).value_or(0) != number) changes_[field] = number;
}

void StatusDraft::set_present(std::string_view field, int64_t number) {
  if (int_in(old_, field) != number) changes_[field] = number;
}

void StatusDraft::count(const Tally& tally, const std::vector<const Ended*>& counted) {
  std::set<std::string_view> still_listed;
  for (const Ended& e : tally.ended) {
    if (e.listed) still_listed.insert(e.pod.uid());
  }
  int64_t succeeded = int_in(old_, "succeeded").value_or(0);
  int64_t failed = int_in(old_, "failed").value_or(0);
  for (const Ended* e : counted) {
    still_listed.erase(e->pod.uid());
    if (e->listed || (spec_.indexed && !e->index)) continue;
    if (e->succeeded) ++succeeded;
    if (e->fails()) ++failed;
  }
  const json::object& uncounted = object_in(old_, "uncountedTerminatedPods");
  for (auto [list, total] : {std::pair("succeeded", &succeeded), std::pair("failed", &failed)}) {
    json::array before = array_in(uncounted, list), after;
    for (const json::value& uid : before) {
      if (still_listed.contains(std::string_view(uid.as_string()))) after.push_back(uid);
    }
    if (after.size() == before.size()) continue;
    *total += std::ssize(before) - std::ssize(after);
    json::value& lists = changes_["uncountedTerminatedPods"];
    if (!lists.is_object()) lists = json::object();
    lists.get_object()[list] = std::move(after);
  }
  set("succeeded", spec_.indexed ? tally.completed.size() : succeeded);
  set("failed", failed);
  if (!spec_.indexed) return;
  for (auto [field, indexes] : {std::pair("completedIndexes", &tally.completed),
                                std::pair("failedIndexes", &tally.failed_indexes)}) {
    std::string text = indexes->text();
    if (text_in(old_, field) != text) changes_[field] = std::move(text);
  }
}

// Returns whether this changes the condition.
bool StatusDraft::set_condition(std::string_view type, bool on, std::string_view reason,
                                std::string_view message) {
  std::string_view status = on ? "True" : "False";
  auto* at = std::find_if(conditions_.begin(), conditions_.end(), [&](const json::value& c) {
    return text_in(c.as_object(), "type") == type;
  });
  bool same = at == conditions_.end() ? !on : text_in(at->as_object(), "status") == status;
  if (same) return false;
  if (at != conditions_.end()) conditions_.erase(at);
  conditions_.push_back({{"type", type},
                         {"status", status},
                         {"lastProbeTime", now_},
                         {"lastTransitionTime", now_},
                         {"reason", reason},
                         {"message", message}});
  changes_["conditions"] = conditions_;
  urgent_ = true;
  return true;
}

void StatusDraft::decide(const Verdict& verdict, bool over) {
  set_condition(verdict.success ? "SuccessCriteriaMet" : "FailureTarget", true, verdict.reason,
                verdict.message);
  if (!old_.if_contains("startTime")) changes_["startTime"] = now_;
  if (!over) return;
  set_condition(verdict.success ? "Complete" : "Failed", true, verdict.reason, verdict.message);
  if (verdict.success) {
    // The store refuses an end before the start, which may be from a clock that was ahead. These
    // texts sort like their times.
    changes_["completionTime"] = std::max(now_, string_in(old_, "startTime"));
    events_.push_back({false, "Completed", "Job completed"});
  } else {
    events_.push_back({true, verdict.reason, verdict.message});
  }
}

void StatusDraft::set_suspended() {
  bool resumed = !spec_.suspended && true_condition(old_, "Suspended") != nullptr;
  if (spec_.suspended) {
    if (set_condition("Suspended", true, "JobSuspended", "The Job is suspended"))
      events_.push_back({false, "Suspended", "Job suspended"});
  } else if (set_condition("Suspended", false, "JobResumed", "The Job was resumed")) {
    events_.push_back({false, "Resumed", "Job resumed"});
  }
  bool began = !spec_.suspended && !old_.if_contains("startTime");
  if (began || resumed) changes_["startTime"] = now_;
}

void StatusDraft::finish(Plan* plan) && {
  plan->events = std::move(events_);
  if (changes_.empty()) return;
  plan->urgent = urgent_ || changes_.if_contains("startTime") != nullptr;
  plan->status_patch = json::serialize(json::object{{"status", std::move(changes_)}});
}

}  // namespace kubus::controllers::job
