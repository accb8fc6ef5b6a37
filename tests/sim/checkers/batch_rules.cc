#include "tests/sim/checkers/batch_rules.h"

#include <cstdlib>

#include "schemas/apps/v1/daemonset_generated.h"
#include "schemas/batch/v1/batch_generated.h"
#include "schemas/bus/event_generated.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/strings.h"
#include "services/controllers/daemonset/placement.h"
#include "services/controllers/job/indexes.h"
#include "services/controllers/owners.h"

namespace kubus::sim {
namespace {

using batch::v1::Job;
using controllers::controller_of;
using controllers::job::Indexes;

constexpr const char* kIndex = "batch.kubernetes.io/job-completion-index";
constexpr int64_t kMinute = 60;
constexpr int64_t kWriteSeconds = 10;  // between the decision to start a Job and its creation

bool is_active(const Object& pod) {
  std::string phase = pod.field("status.phase").value_or("");
  return !pod.terminating() && phase != "Succeeded" && phase != "Failed";
}

std::optional<int64_t> index_of(const Object& pod) {
  auto text = pod.annotation(kIndex);
  if (!text) return std::nullopt;
  return std::atoll(std::string(*text).c_str());
}

int64_t completions_of(const Object& job) {
  return job.as<Job>()->spec()->completions().value_or(1);
}

int64_t succeeded_in(const Object& job) {
  const auto* status = job.as<Job>()->status();
  return status ? status->succeeded().value_or(0) : 0;
}

bool has_condition(const Object& job, std::string_view type) {
  const auto* status = job.as<Job>()->status();
  if (!status || !status->conditions()) return false;
  for (const auto* c : *status->conditions()) {
    if (text_of(c->type()) == type && text_of(c->status()) == "True") return true;
  }
  return false;
}

}  // namespace

// ---- Jobs ----

JobRules::JobRules(Chronicle& chronicle, Story& story) : chronicle_(chronicle), story_(story) {
  chronicle.listen([this](const kit::EventView& event, const Object& before) {
    auto object = event.object();
    if (!object || event->type() == wire::EventType::Deleted) return;
    if (object->kind().resource == "jobs") check_job(*object, before);
    if (object->kind().resource == "pods" && controller_of(*object).kind == "Job")
      check_pods(*object);
  });
}

void JobRules::check_job(const Object& job, const Object& before) {
  int64_t counted = succeeded_in(job), wanted = completions_of(job);
  const Successes& seen = successes_[std::string(job.uid())];
  auto wrong = [&](const std::string& what) { story_.wrong("jobs", job.key().str() + " " + what); };
  if (counted > wanted)
    wrong("counts " + std::to_string(counted) + " of " + std::to_string(wanted) + " completions");
  if (counted > static_cast<int64_t>(seen.pods.size()))
    wrong("counts " + std::to_string(counted) + " successes, and " +
          std::to_string(seen.pods.size()) + " Pods have succeeded");
  if (before && counted < succeeded_in(before)) wrong("forgets a success");
  if (has_condition(job, "Complete") && has_condition(job, "Failed"))
    wrong("is both complete and failed");
  if (text_of(job.as<Job>()->spec()->completion_mode()) != "Indexed") return;
  const auto* status = job.as<Job>()->status();
  Indexes done = Indexes::parse(status ? text_of(status->completed_indexes()) : "", wanted);
  if (done.size() != counted) wrong("counts an index twice");
  for (int64_t i = 0; i < wanted; ++i) {
    if (done.has(i) && seen.indexes.count(i) == 0)
      wrong("has completed index " + std::to_string(i) + ", whose Pod hasn't succeeded");
  }
}

void JobRules::check_pods(const Object& pod) {
  auto owner = controller_of(pod);
  if (pod.field("status.phase") == "Succeeded") {
    Successes& seen = successes_[std::string(owner.uid)];
    seen.pods.insert(std::string(pod.uid()));
    if (auto index = index_of(pod)) seen.indexes.insert(*index);
  }
  auto job = chronicle_.state().find(
      {&schema::builtin_kind("batch", "jobs"), std::string(pod.ns()), std::string(owner.name)});
  if (job == chronicle_.state().end() || job->second.uid() != owner.uid) return;
  std::map<int64_t, int> by_index;
  int active = 0;
  for (const Object& other : chronicle_.all("pods", pod.ns())) {
    if (controller_of(other).uid != owner.uid || !is_active(other)) continue;
    ++active;
    if (auto index = index_of(other); index && ++by_index[*index] == 2)
      story_.wrong("jobs",
                   job->first.str() + " has two active Pods for index " + std::to_string(*index));
  }
  story_.count("Pods of Jobs");
  int most = job->second.as<Job>()->spec()->parallelism().value_or(1);
  if (active > most)
    story_.wrong("jobs", job->first.str() + " has " + std::to_string(active) +
                             " active Pods, and its parallelism is " + std::to_string(most));
}

void JobRules::check_end() {
  for (const Object& job : chronicle_.all("jobs")) {
    if (!has_condition(job, "Complete") || succeeded_in(job) != completions_of(job))
      story_.wrong("jobs", job.key().str() + " has " + std::to_string(succeeded_in(job)) + " of " +
                               std::to_string(completions_of(job)) + " completions in the end");
  }
}

// ---- CronJobs ----

CronJobRules::CronJobRules(const Cluster& cluster, Chronicle& chronicle, Story& story)
    : cluster_(cluster), chronicle_(chronicle), story_(story) {
  chronicle.listen([this](const kit::EventView& event, const Object&) {
    auto object = event.object();
    if (object && event->type() == wire::EventType::Added && object->kind().resource == "jobs" &&
        controller_of(*object).kind == "CronJob")
      on_job(*object);
  });
}

// A Job's name ends with its scheduled time in minutes.
void CronJobRules::on_job(const Object& job) {
  if (cluster_.clock_jumps > 0) return;
  std::string name(job.name()), owner(controller_of(job).name);
  int64_t minute = std::atoll(name.substr(name.rfind('-') + 1).c_str());
  if (!starts_[owner].emplace(minute, job.uid()).second)
    story_.wrong("cronjobs", owner + " starts " + name + " twice");
  auto cron_job = chronicle_.state().find(
      {&schema::builtin_kind("batch", "cronjobs"), std::string(job.ns()), owner});
  if (cron_job == chronicle_.state().end()) return;
  auto deadline = cron_job->second.as<batch::v1::CronJob>()->spec()->starting_deadline_seconds();
  int64_t late = job.meta().creation_timestamp().value_or(0) - minute * kMinute;
  if (late < 0 || (deadline && late > *deadline + kWriteSeconds))
    story_.wrong("cronjobs", name + " starts " + std::to_string(late) + " s after its time");
}

void CronJobRules::check_end() {
  for (const auto& [name, starts] : starts_) {
    story_.count("CronJobs");
    int64_t last = starts.begin()->first;
    for (const auto& [minute, uid] : starts) {
      if (minute > last + 1)
        story_.wrong("cronjobs", name + " misses " + std::to_string(minute - last - 1) +
                                     " starts before " + std::to_string(minute));
      last = minute;
    }
  }
}

// ---- DaemonSets ----

DaemonSetRules::DaemonSetRules(Chronicle& chronicle, Story& story)
    : chronicle_(chronicle), story_(story) {
  chronicle.listen([this](const kit::EventView& event, const Object&) {
    auto object = event.object();
    if (!object || object->kind().resource != "pods") return;
    auto owner = controller_of(*object);
    if (owner.kind != "DaemonSet") return;
    story_.count("Pods of DaemonSets");
    for (const auto& [node, count] : active_pods(owner.uid)) {
      if (count > 1)
        story_.wrong("daemonsets", std::string(owner.name) + " has " + std::to_string(count) +
                                       " active Pods on " + node);
    }
  });
}

std::map<std::string, int> DaemonSetRules::active_pods(std::string_view uid) const {
  std::map<std::string, int> out;
  for (const Object& pod : chronicle_.all("pods")) {
    if (controller_of(pod).uid == uid && is_active(pod))
      ++out[std::string(controllers::daemonset::target_of(pod))];
  }
  return out;
}

void DaemonSetRules::check_end() {
  for (const Object& set : chronicle_.all("daemonsets")) {
    auto active = active_pods(set.uid());
    const auto* selector =
        set.as<apps::v1::DaemonSet>()->spec()->template_()->spec()->node_selector();
    for (const Object& node : chronicle_.all("nodes")) {
      bool eligible = true;
      for (flatbuffers::uoffset_t i = 0; selector && i < selector->size(); ++i)
        eligible &=
            node.label(text_of(selector->Get(i)->key())) == text_of(selector->Get(i)->value());
      int count = active[std::string(node.name())];
      if (count != int{eligible})
        story_.wrong("daemonsets", set.key().str() + " has " + std::to_string(count) + " Pods on " +
                                       std::string(node.name()) + " in the end");
    }
  }
}

}  // namespace kubus::sim
