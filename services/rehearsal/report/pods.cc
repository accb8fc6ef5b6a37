// The Pods that come and go, summed by workload, and those whose inputs change under them.
#include <fmt/format.h>

#include <algorithm>

#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/guests/limits.h"
#include "services/common/kinds/pods/pods.h"
#include "services/common/kinds/pods/replacement.h"
#include "services/controllers/pods.h"
#include "services/history/diagnosis/checks.h"
#include "services/history/inquiry/object_reads.h"
#include "services/history/references/references.h"
#include "services/rehearsal/report/trial.h"

namespace kubus::rehearsal {
namespace {

using references::Use;

const schema::KindInfo& pod_kind() {
  return schema::builtin_kind("", "pods");
}

// Adds a note about some Pods of a workload. `fate` follows "2 Pods of deployment/web would".
Note& note_about_pods(Trial& trial, std::string_view type, Level level, const ObjectKey& workload,
                      uint64_t count, std::string_view fate) {
  std::string who = trial.name(workload);
  bool has_pods = count > 0 && workload.kind != &pod_kind();
  if (has_pods) who = fmt::format("{} of {}", count_of_pods(count), who);
  bool visible = !has_pods || trial.sight().lists(pod_kind(), workload.ns);
  Note& note = trial.note(type, level, workload, fmt::format("{} {} {}.", who, kWould, fate));
  note.consequence.count = count;
  note.visible = note.visible && visible;
  return note;
}

struct Turnover {
  uint64_t started = 0, preempted = 0, evicted = 0, deleted = 0;
  uint64_t unfit = 0;  // for their guest; `evicted` counts the other evictions
  std::string why_unfit;
  int64_t replaced_at = 0;  // when the last early replacement became ready, in unix seconds
};

void count_pod(const Span& span, Turnover* turnover) {
  auto has_started = [](const Object& pod) {
    return pod &&
           (pod.field("status.phase") == "Succeeded" ||
            diagnosis::condition_in(pod.as<core::v1::Pod>()->status(), "Ready", "True") != nullptr);
  };
  if (!span.is_leaving() && has_started(span.last) && !has_started(span.first)) ++turnover->started;
  if (!span.first && !pods::original_of(span.last).empty())
    turnover->replaced_at =
        std::max(turnover->replaced_at, controllers::ready_since(span.last).value_or(0));
  if (!span.is_removed() || pods::is_finished(span.first) ||
      span.first.field("spec.nodeName").value_or("").empty())
    return;
  const auto* disrupted =
      diagnosis::condition_in(span.last.as<core::v1::Pod>()->status(), "DisruptionTarget", "True");
  if (disrupted == nullptr) {
    ++turnover->deleted;
  } else if (text_of(disrupted->reason()) == "PreemptionByScheduler") {
    ++turnover->preempted;
  } else if (text_of(disrupted->reason()) != guests::kEvictionReason) {
    ++turnover->evicted;
  } else {
    ++turnover->unfit;
    turnover->why_unfit = printable(text_of(disrupted->message()));
  }
}

void note_turnover(Trial& trial, const ObjectKey& workload, Turnover t) {
  // Returns how many of the Pods have a successor.
  auto succeeded = [&](uint64_t count) {
    count = std::min(count, t.started);
    t.started -= count;
    return count;
  };
  auto note = [&](const char* type, Level level, uint64_t count, std::string_view fate) {
    if (count == 0) return;
    note_about_pods(trial, type, level, workload, count, fate).depends_on_placement =
        type == std::string_view("PodsPreempted");
  };
  uint64_t moved = succeeded(t.evicted), replaced = succeeded(t.deleted);
  succeeded(t.preempted);
  note("PodsPreempted", Level::kWarning, t.preempted, "be preempted");
  const uint64_t rehoused = succeeded(t.unfit);
  note("PodsLeaveGuest", Level::kWarning, t.unfit - rehoused, "be evicted, because " + t.why_unfit);
  note("PodsLeaveGuest", Level::kWarning, rehoused, "move to another node, because " + t.why_unfit);
  note("PodsEvicted", Level::kWarning, t.evicted - moved, "be evicted, and start nowhere else");
  note("PodsMoved", Level::kInfo, moved, "move to another node");
  if (t.replaced_at != 0 && !trial.lost_node.empty()) {
    // Conditions have whole seconds.
    int64_t missing_ns = (t.replaced_at + 1) * std::nano::den - trial.record.lost_ns;
    note("PodsMoved", Level::kInfo, replaced,
         "move to another node, and be missing " + for_how_long(missing_ns));
  } else {
    note("PodsReplaced", Level::kInfo, replaced, "be replaced");
  }
  if (workload.kind == &pod_kind() && trial.written.contains(workload)) return;
  note("PodsDeleted", Level::kInfo, t.deleted - replaced, "be deleted");
  note("PodsCreated", Level::kInfo, t.started, "start");
}

// What the change has done to an object that Pods can refer to.
struct InputChange {
  bool deleted = false;
  std::set<std::string> changed, removed;  // keys; `changed` includes the added and removed ones
};

boost::json::object data_of(Trial& trial, const ObjectKey& key, Revision revision) {
  auto read =
      inquiry::read_objects(trial.fork.admin(), {key.kind, key.ns, {key.name}}, "", "", revision);
  if (!read) return {};
  boost::json::value whole = codec::to_value(*key.kind, read->front().bytes());
  boost::json::object out = object_in(whole, "data");
  for (const auto& entry : object_in(whole, "binaryData")) out[entry.key()] = entry.value();
  return out;
}

std::map<ObjectKey, InputChange> changed_inputs(Trial& trial) {
  std::map<ObjectKey, InputChange> out;
  for (const auto& [group, resource] :
       {std::pair("", "configmaps"), std::pair("", "secrets"), std::pair("", "serviceaccounts"),
        std::pair("", "persistentvolumeclaims"), std::pair("scheduling.k8s.io", "priorityclasses"),
        std::pair("node.k8s.io", "runtimeclasses")}) {
    const schema::KindInfo& kind = schema::builtin_kind(group, resource);
    for (const Span* span : trial.record.of(kind)) {
      if (!span->first) continue;
      ObjectKey key = span->first.key();
      InputChange change{.deleted = span->is_removed() &&
                                    trial.last_known(key).uid() == span->first.uid()};
      if (!change.deleted && (kind.confidential || kind.builtin_resource() == "configmaps")) {
        auto before = data_of(trial, key, trial.fork.start()), after = data_of(trial, key, {});
        for (const auto& entry : before) {
          if (!after.contains(entry.key())) change.removed.emplace(entry.key());
        }
        change.changed = change.removed;
        for (const auto& entry : after) {
          if (value_in(before, entry.key()) != entry.value()) change.changed.emplace(entry.key());
        }
      }
      if (change.deleted || !change.changed.empty()) out[key] = std::move(change);
    }
  }
  return out;
}

// The Pods of a workload, and the inputs that they are at odds with.
struct Readers {
  uint64_t stale = 0, stranded = 0;
  std::set<ObjectKey> old_inputs;
  std::set<std::pair<ObjectKey, std::string>> missing;  // with the key, or ""
};

// `holder`: a CronJob, or a Pod that stands for `running` Pods which ran before the change.
void check_inputs(const Object& holder, uint64_t running,
                  const std::map<ObjectKey, InputChange>& inputs, Readers* readers) {
  bool stale = false, stranded = false;
  for (const references::Reference& reference : references::references_of(
           holder.kind(), codec::to_value(holder.kind(), holder.bytes()).as_object())) {
    auto at = inputs.find(reference.target);
    if (at == inputs.end()) continue;
    const InputChange& change = at->second;
    auto used_in = [&](const std::set<std::string>& keys) {
      return std::ranges::find_first_of(reference.keys, keys);
    };
    auto removed = used_in(change.removed);
    if (!reference.optional && (change.deleted || removed != reference.keys.end())) {
      readers->missing.emplace(reference.target, change.deleted ? "" : *removed);
      stranded = true;
    } else if (reference.use == Use::kEnvironment && running > 0 &&
               (change.deleted || reference.keys.empty() ||
                used_in(change.changed) != reference.keys.end())) {
      readers->old_inputs.insert(reference.target);
      stale = true;
    }
  }
  readers->stale += stale ? running : 0;
  readers->stranded += stranded ? running : 0;
}

void note_readers(Trial& trial, const ObjectKey& workload, const Readers& readers) {
  std::vector<std::string> names;
  bool visible = true;
  auto name_of = [&](const ObjectKey& key) {
    visible = visible && (trial.written.contains(key) || trial.sight().reads(key));
    return trial.name(key);
  };
  for (const auto& [input, key] : readers.missing) {
    names.push_back(key.empty() ? name_of(input)
                                : fmt::format("the key {} of {}", printable(key), name_of(input)));
    visible = visible && (key.empty() || trial.sight().reads(input));
  }
  bool stranded = !names.empty();
  if (!stranded) std::ranges::transform(readers.old_inputs, std::back_inserter(names), name_of);
  if (names.empty()) return;
  Note& note =
      stranded ? note_about_pods(
                     trial, "PodsCannotRestart", Level::kWarning, workload, readers.stranded,
                     fmt::format("not be able to start again without {}", enumeration(names)))
               : note_about_pods(
                     trial, "PodsKeepConfig", Level::kWarning, workload, readers.stale,
                     fmt::format("keep the old values of {} until a restart", enumeration(names)));
  note.visible = note.visible && visible;
}

// Returns the claims that a container of the Pod mounts for writing.
std::set<std::string> claims_written_by(const Object& pod) {
  boost::json::value spec = codec::part_to_value(pod.kind(), pod.bytes(), "spec");
  std::set<std::string_view> mounted;
  for (const char* list : {"initContainers", "containers"}) {
    for (const boost::json::value& container : array_in(spec, list)) {
      for (const boost::json::value& mount : array_in(container, "volumeMounts")) {
        // With a subPathExpr, each Pod has a folder of its own.
        if (!flag_in(mount, "readOnly") && text_in(mount, "subPathExpr").empty())
          mounted.insert(text_in(mount, "name"));
      }
    }
  }
  std::set<std::string> out;
  for (const boost::json::value& volume : array_in(spec, "volumes")) {
    const boost::json::object& claim = object_in(volume, "persistentVolumeClaim");
    if (!claim.empty() && !flag_in(claim, "readOnly") && mounted.contains(text_in(volume, "name")))
      out.insert(string_in(claim, "claimName"));
  }
  return out;
}

// `writers`: the Pods that write to the claim on one node, before the change or since.
void note_second_writer(Trial& trial, const ObjectKey& claim, const std::vector<Span>& writers) {
  if (std::ranges::count(writers, Revision(), &Span::bound_at) > 1) return;  // as before
  auto has_company = [&](const Span& late) {
    return late.bound_at && std::ranges::any_of(writers, [&](const Span& early) {
             return early.bound_at < late.bound_at &&
                    (!early.ended_at || late.bound_at < early.ended_at);
           });
  };
  auto second = std::ranges::find_if(writers, has_company);
  Object object = second == writers.end() ? Object() : trial.last_known(claim);
  if (!object) return;
  boost::json::value spec = codec::part_to_value(object.kind(), object.bytes(), "spec");
  if (std::ranges::count(array_in(spec, "accessModes"), boost::json::value("ReadWriteMany")) > 0)
    return;
  ObjectKey workload = trial.workload_of(second->last);
  bool lasts = std::ranges::count(writers, Revision(), &Span::ended_at) > 1;
  Note& note =
      trial.note("ClaimShared", Level::kWarning, claim,
                 fmt::format("A second Pod, of {}, {} write to {}{}.", trial.name(workload), kWould,
                             trial.name(claim), lasts ? "" : " while the first still runs"));
  note.visible =
      note.visible && trial.sight().reads(workload) && trial.sight().lists(pod_kind(), claim.ns);
}

}  // namespace

void note_shared_claims(Trial& trial) {
  std::map<std::pair<ObjectKey, std::string>, std::vector<Span>> writers;  // by claim and node
  std::set<std::string> namespaces;
  auto add = [&](const Span& span) {
    std::string ns(span.last.ns()), node(controllers::node_of(span.last));
    if (node.empty() || (span.first && pods::is_finished(span.first))) return;
    for (const std::string& claim : claims_written_by(span.last)) {
      writers[{{&schema::builtin_kind("", "persistentvolumeclaims"), ns, claim}, node}].push_back(
          span);
      namespaces.insert(ns);
    }
  };
  for (const Span* span : trial.record.of(pod_kind())) add(*span);
  for (const std::string& ns : namespaces) {
    for (const Object& pod : trial.list(pod_kind(), ns)) {
      if (!trial.record.spans.contains({pod.key(), std::string(pod.uid())}))
        add({.first = pod, .last = pod});
    }
  }
  for (const auto& [place, pods] : writers) note_second_writer(trial, place.first, pods);
}

void note_pods(Trial& trial) {
  std::map<ObjectKey, Turnover> workloads;
  for (const Span* span : trial.record.of(pod_kind()))
    count_pod(*span, &workloads[trial.workload_of(span->last)]);
  for (const auto& [workload, turnover] : workloads) note_turnover(trial, workload, turnover);
}

void note_inputs(Trial& trial) {
  std::map<ObjectKey, InputChange> inputs = changed_inputs(trial);
  std::set<std::string> namespaces;
  for (const auto& entry : inputs) namespaces.insert(entry.first.ns);
  if (namespaces.contains("")) namespaces = {""};
  std::map<ObjectKey, Readers> workloads;
  for (const std::string& ns : namespaces) {
    // By owner and version: one of the Pods, and their number.
    std::map<std::string, std::pair<Object, uint64_t>> alike;
    for (const Object& pod : trial.list(pod_kind(), ns)) {
      auto span = trial.record.spans.find({pod.key(), std::string(pod.uid())});
      if (span != trial.record.spans.end() && !span->second.first) continue;
      if (pod.terminating() || pod.field("status.phase") != "Running") continue;
      std::string_view owner = diagnosis::controller_uid(pod);
      // The Pods of a StatefulSet have claims of their own.
      if (owner.empty() || pod.label("statefulset.kubernetes.io/pod-name")) owner = pod.uid();
      auto& [one, count] =
          alike[fmt::format("{}/{}", owner, pod.label("controller-revision-hash").value_or(""))];
      one = pod;
      ++count;
    }
    for (const auto& [id, group] : alike)
      check_inputs(group.first, group.second, inputs, &workloads[trial.workload_of(group.first)]);
    for (const Object& cron_job : trial.list(schema::builtin_kind("batch", "cronjobs"), ns))
      check_inputs(cron_job, 0, inputs, &workloads[cron_job.key()]);
  }
  for (const auto& [workload, readers] : workloads) note_readers(trial, workload, readers);
}

}  // namespace kubus::rehearsal
