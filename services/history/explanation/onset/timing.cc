#include "services/history/explanation/onset/timing.h"

#include <algorithm>
#include <boost/json/serialize.hpp>

#include "bus/jumps.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/selectors/selectors.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/common/kinds/requests/names.h"
#include "services/history/explanation/record/acts.h"
#include "services/history/explanation/record/changes.h"
#include "services/history/explanation/record/scene.h"

namespace kubus::explanation {
namespace {

class Timing {
 public:
  Timing(Reader& reader, const RequestPath& path, std::vector<ObjectKey>* checked)
      : reader_(reader), path_(path), rise_(path.rise), checked_(*checked) {}

  std::vector<Suspect> run() {
    std::set<std::string> namespaces;
    for (const ObjectKey& route : path_.routes) add_at_once(route);
    for (const auto& [service, depth] : path_.services) {
      add_at_once(service);
      namespaces.insert(service.ns);
    }
    for (const Tier& tier : path_.tiers) {
      add_inputs_of(tier);
      namespaces.insert(tier.workload.ns);
    }
    for (const std::string& ns : namespaces) {
      add_surroundings(ns);
      add_hidden_backends(ns);
      for (const Change& act :
           acts_between(reader_, ns, (onset() - kLateSeconds) * kSecond, rise_.latest * kSecond)) {
        // Nothing shows that it has touched the path.
        add({act}, Strength::kOpen, "It ran shortly before.");
      }
    }
    return std::move(out_);
  }

 private:
  // Agents and kubelets apply a change within the first time. Programs may notice it only later.
  static constexpr int64_t kPromptSeconds = 3, kLateSeconds = 120, kRecentSeconds = 3600;

  int64_t onset() const { return rise_.earliest != 0 ? rise_.earliest : rise_.start; }

  std::vector<Change> changes_of_input(const ObjectKey& key) {
    std::vector<Change> all = changes_after(reader_, {key}, 0), out;
    if (!all.empty() && std::ranges::count(checked_, key) == 0) checked_.push_back(key);
    for (Change& change : all) {
      // A Job can't be changed, so a release replaces it. acts_between() has the new Job's run.
      if (key.kind->builtin_resource() == "jobs" && change.type == Change::Type::kDeleted &&
          !out.empty() && out.back().type == Change::Type::kCreated &&
          out.back().author == change.author) {
        out.pop_back();
        continue;
      }
      std::erase_if(change.fields,
                    [&](const auto& field) { return !can_touch_requests(key, field); });
      if (change.type != Change::Type::kChanged || !change.fields.empty())
        out.push_back(std::move(change));
    }
    return out;
  }

  // Returns whether the workload has joined a Service that worked, and has never answered well.
  bool is_newcomer(const ObjectKey& workload) const {
    // The Pods that have answered well can be gone, if a release has replaced them.
    auto replaces_pods = [&](const Change& change) {
      return change.type == Change::Type::kChanged && change.time_ns / kSecond < rise_.start &&
             std::ranges::any_of(change.fields, [](const inquiry::FieldChange& field) {
               return !path_in_pod(field.path).empty();
             });
    };
    auto tier = std::ranges::find(path_.tiers, workload, &Tier::workload);
    return tier != path_.tiers.end() && tier->depth == 0 && !path_.rules.empty() &&
           rise_.before.total() > 0 && std::ranges::any_of(tier->pods, &SeenPod::fails) &&
           std::ranges::none_of(tier->pods, [](const SeenPod& pod) { return pod.good > 0; }) &&
           std::ranges::none_of(changes_of(reader_, workload), replaces_pods);
  }

  void add(Suspect one, Strength strength, std::string evidence) {
    Change& change = one.change;
    bool old = change.time_ns / kSecond < onset() - kRecentSeconds;
    bool set_up = change.type == Change::Type::kCreated && !change.act &&
                  change.object.kind->builtin_resource() != "networkpolicies";
    // The good requests came after the creation of their own route, however soon.
    bool has_worked = set_up && rise_.before.total() > 0 && !is_newcomer(change.object) &&
                      change.time_ns / kSecond < rise_.earliest + requests::kIntervalSeconds;
    // The objects with which an export begins have no author.
    if (has_worked || change.author.empty() || (strength < Strength::kDiffers && (old || set_up)))
      return;
    one.strength = strength;
    change.cleared = strength == Strength::kNone;
    change.evidence = std::move(evidence);
    add_suspect(std::move(one), &out_);
  }

  // It took effect at some time from `from` to `to`.
  void add_by_time(Suspect one, int64_t from, int64_t to) {
    // What was never fast can still have become slower.
    bool always_slow = rise_.earliest == 0 && rise_.signal == requests::Signal::kLatency;
    if (from >= rise_.latest && !always_slow)
      return add(one, Strength::kNone, "The bad requests began before it took effect.");
    if (rise_.earliest == 0)
      return add(one, Strength::kOpen, "No figures show good requests before it.");
    if (to >= rise_.earliest)
      return add(one, Strength::kDiffers, "Requests were answered well until it took effect.");
    add_outlived(one, to);
  }

  void add_outlived(Suspect one, int64_t effect) {
    // The nodes also keep the metrics of the time that a restore has discarded.
    const uint64_t restored = reader_.revision_at(rise_.latest).value();
    if (restored >
        std::max(one.change.revision, reader_.revision_at(onset() - kLateSeconds).value()) +
            bus::kMinJump)
      return add(one, Strength::kPlausible, "A restore may have brought it back just then.");
    // Only a program can fail late by a change. A route or a Service has no state.
    std::string_view resource = one.change.object.kind->builtin_resource();
    bool soon =
        effect + kLateSeconds >= onset() && !requests::is_route(resource) && resource != "services";
    one.hints.insert(Hint::kWorkedAtFirst);
    add(one, soon ? Strength::kPlausible : Strength::kNone,
        soon ? "At first, requests were answered well with it."
             : "Requests were answered well with it.");
  }

  void add_at_once(const Change& change) {
    bool only_some = std::ranges::any_of(path_.tiers, [](const Tier& tier) {
      return std::ranges::any_of(tier.pods, &SeenPod::fails) &&
             std::ranges::any_of(tier.pods, &SeenPod::answers);
    });
    if (only_some && change.time_ns / kSecond >= onset() - kPromptSeconds &&
        change.time_ns / kSecond < rise_.latest)
      return add({change}, Strength::kOpen, "Some Pods answer well with it.");
    add_by_time({change}, change.time_ns / kSecond, change.time_ns / kSecond + kPromptSeconds);
  }
  void add_at_once(const ObjectKey& key) {
    for (const Change& change : changes_of_input(key)) add_at_once(change);
  }

  // Returns the first change that sets all of its fields again or, since the bad requests began,
  // one of them.
  std::optional<Change> repair_of(const Change& change) {
    std::optional<Change> out;
    for (const Change& later : changes_after(reader_, {change.object}, change.revision)) {
      auto is_set_again = [&](const inquiry::FieldChange& field) {
        return std::ranges::count(later.fields, field.path, &inquiry::FieldChange::path) > 0;
      };
      if (later.revision > change.revision &&
          (later.time_ns / kSecond >= rise_.latest ||
           std::ranges::all_of(change.fields, is_set_again)) &&
          std::ranges::any_of(change.fields, is_set_again) &&
          (!out || later.revision < out->revision))
        out = later;
    }
    return out;
  }

  bool fails_since_stop(const Change& change, const Tier& tier) const {
    return change.time_ns / kSecond + kPromptSeconds >= rise_.earliest && rise_.earliest != 0 &&
           stops_first(reader_.get(tier.workload));
  }

  // For what a Pod gets when it is created, or, with `read_at_start`, when a container starts.
  void add_by_pods(const Change& change, const Tier& tier, bool read_at_start) {
    constexpr int64_t kStartSeconds = 15;
    Suspect one{change};
    if (read_at_start && tier.workload.kind->group == "apps")
      one.restart = "kubus rollout restart " + name_in(tier.workload, "");
    int64_t first = INT64_MAX, first_ready = INT64_MAX;
    uint64_t good_with = 0;
    bool fails_with = false, fails_without = false, answers_without = false, was_everywhere = true;
    std::optional<Change> repair = repair_of(change);
    auto has = [&](const SeenPod& pod, const Change& one) {
      return pod.created >= one.revision || (read_at_start && pod.started > one.time_ns / kSecond);
    };
    for (const SeenPod& pod : tier.pods) {
      // The Pods of a repair no longer have the change, so they prove nothing about it.
      if (repair && has(pod, *repair)) continue;
      if (!has(pod, change)) {
        fails_without |= pod.fails;
        answers_without |= pod.answers;
        was_everywhere &= !pod.was_there;
        continue;
      }
      first = std::min(first, pod.created > change.revision
                                  ? pod.pod.meta().creation_timestamp().value_or(0)
                                  : pod.started);
      if (pod.ready != 0) first_ready = std::min(first_ready, pod.ready);
      fails_with |= pod.fails;
      good_with += pod.good;
    }
    if (first == INT64_MAX) return add(one, Strength::kNone, "No running Pod has it.");
    // A release that stops the old Pods first begins the failures before its own Pods exist.
    if (fails_since_stop(change, tier)) return add_by_time(one, change.time_ns / kSecond, first);
    if (first >= rise_.latest || rise_.earliest == 0) return add_by_time(one, first, first);
    if (requests::rules_out(good_with, tier.share)) return add_outlived(one, first);
    // Its last Pods may still be terminating.
    if (repair && repair->time_ns / kSecond < rise_.earliest && tier.depth == 0 && !fails_with)
      return add(one, Strength::kOpen, "It was replaced before the bad requests began.");
    if (fails_without) return add(one, Strength::kOpen, "Pods without it fail too.");
    if (fails_with && answers_without)
      return add(one, Strength::kSeparates,
                 "The Pods with it fail, and at the same time those without it answered well.");
    // Earlier Pods, which are gone, have had it too.
    if (was_everywhere && change.time_ns / kSecond < first - kLateSeconds)
      return add_outlived(one, change.time_ns / kSecond);
    if (fails_with && !was_everywhere) return add_by_time(one, first, rise_.latest);
    if (first_ready == INT64_MAX) return add(one, Strength::kOpen, "No Pod with it is ready.");
    add_by_time(one, first, first_ready + (was_everywhere ? kPromptSeconds : kStartSeconds));
  }

  // Tools such as Compose and Kustomize create a copy for each version of the settings. The suspect
  // is then the change that names the copy, since the undo of its creation would break the Pods.
  bool is_named_later(const Change& creation, const Tier& tier) {
    const boost::json::value name(creation.object.name);
    return std::ranges::any_of(changes_of(reader_, tier.workload), [&](const Change& later) {
      return later.type == Change::Type::kChanged && later.revision > creation.revision &&
             std::ranges::count(later.fields, name, &inquiry::FieldChange::after) > 0;
    });
  }

  void add_inputs_of(const Tier& tier) {
    for (const Change& change : changes_of_input(tier.workload)) {
      if (change.type == Change::Type::kCreated && is_newcomer(tier.workload)) {
        int64_t ready = std::ranges::find_if(tier.pods, &SeenPod::fails)->ready;
        if (change.time_ns / kSecond + kLateSeconds >= onset())
          add_by_time({change}, change.time_ns / kSecond, ready + kPromptSeconds);
        continue;
      }
      auto in_pod = [](const inquiry::FieldChange& field) {
        return !path_in_pod(field.path).empty();
      };
      if (std::ranges::any_of(change.fields, in_pod)) add_by_pods(change, tier, false);
      if (change.fields.empty() || !std::ranges::all_of(change.fields, in_pod)) add_at_once(change);
    }
    const SeenPod* sample = tier.sample();
    if (sample == nullptr) return;
    for (const auto& reference :
         references::references_of(sample->pod.kind(), json_of(sample->pod))) {
      bool mounted = reference.use == references::Use::kFiles;
      if ((!mounted && reference.use != references::Use::kEnvironment) ||
          reference.target.name == "kube-root-ca.crt")
        continue;
      for (Change& change : changes_of_input(reference.target)) {
        std::erase_if(change.fields, [&](const inquiry::FieldChange& field) {
          return !reference.keys.empty() && field.path != "data" &&
                 std::ranges::count(reference.keys, last_name_of(field.path)) == 0;
        });
        if (change.fields.empty() && change.type == Change::Type::kChanged) continue;
        if (change.type == Change::Type::kCreated && is_named_later(change, tier)) continue;
        add_by_pods(change, tier, true);
        if (mounted) add_at_once(change);
      }
    }
  }

  template <class Test>
  bool any_pod(const std::string& ns, Test test) const {
    return std::ranges::any_of(path_.tiers, [&](const Tier& tier) {
      return tier.workload.ns == ns && tier.sample() && test(tier.sample()->pod);
    });
  }

  // Policies apply without being named, and a deleted Service is on no path any more.
  void add_surroundings(const std::string& ns) {
    const uint64_t since = reader_.revision_at(onset() - kLateSeconds).value();
    std::vector<ObjectKey> keys;
    for (const auto* kind : {&schema::builtin_kind("networking.k8s.io", "networkpolicies"),
                             &schema::builtin_kind("", "services")})
      add_changed(reader_, *kind, ns, since, path_.calm.value(), &keys);
    for (const ObjectKey& key : keys) {
      auto selector = selectors::LabelSelector::from_value(
          object_in(object_in(json_of(last_version_of(reader_, key)), "spec"), "podSelector"));
      auto selects = [&](const Object& pod) {
        return selector &&
               selector->matches([&](std::string_view label) { return pod.label(label); });
      };
      auto calls = [&](const Object& pod) {
        return mentions(boost::json::serialize(json_of(pod)["spec"]), key.name);
      };
      bool is_service = key.kind->builtin_resource() == "services";
      if (is_service && reader_.get(key)) continue;
      if (is_service ? any_pod(ns, calls) : any_pod(ns, selects)) {
        add_at_once(key);
      } else if (std::vector<Change> all = changes_of(reader_, key);
                 is_service && !all.empty() && all[0].time_ns < rise_.latest * kSecond) {
        add({all[0]}, Strength::kOpen, "The Pods may have called it.");
      }
    }
  }

  // The code or a Secret can have the address of any Service. So changes of the other Services, of
  // their workloads and of policies are candidates if they came at the right time.
  void add_hidden_backends(const std::string& ns) {
    constexpr uint32_t kMaxServices = 500;
    const schema::KindInfo& services = schema::builtin_kind("", "services");
    const uint64_t since = reader_.revision_at(onset() - kLateSeconds).value();
    if (!path_.reaches_pods || path_.measured) return;
    std::vector<ObjectKey> keys;
    for (const auto* kind : {&services, &schema::builtin_kind("apps", "deployments"),
                             &schema::builtin_kind("apps", "statefulsets"),
                             &schema::builtin_kind("networking.k8s.io", "networkpolicies")})
      add_changed(reader_, *kind, ns, since, path_.calm.value(), &keys);
    std::erase_if(keys, [&](const auto& key) { return std::ranges::count(checked_, key) > 0; });
    if (keys.empty()) return;
    std::vector<Object> all = reader_.list(services, ns, "", kMaxServices);
    std::erase_if(keys, [&](const ObjectKey& key) {
      if (key.kind->group != "apps") return false;
      // Empty if the workload is deleted, which may have ended a backend.
      Object pod = object_from(schema::builtin_kind("", "pods"), Scene(reader_).new_pod(key));
      return pod &&
             std::ranges::none_of(all, [&](const Object& one) { return selection_of(one)(pod); });
    });
    for (const ObjectKey& key : keys) {
      for (const Change& change : changes_of_input(key)) {
        if (change.revision > since && change.time_ns / kSecond < rise_.latest)
          add({change}, Strength::kOpen,
              "It came shortly before, to something that the Pods may call.");
      }
    }
  }

  Reader& reader_;
  const RequestPath& path_;
  const requests::Rise& rise_;
  std::vector<ObjectKey>& checked_;
  std::vector<Suspect> out_;
};

}  // namespace

bool can_touch_requests(const ObjectKey& object, const inquiry::FieldChange& field) {
  if (field.path == "spec.replicas" && field.before && field.after)
    return field.after->to_number<double>() < field.before->to_number<double>();
  if (!field.path.starts_with("metadata."))
    return object.kind->group != "apps" || !path_in_pod(field.path).empty();
  return requests::is_route(object.kind->builtin_resource()) &&
         field.path.starts_with("metadata.annotations") &&
         (field.path.find("ingress.kubernetes.io/") != std::string::npos ||
          field.path.find("kubernetes.io/ingress.") != std::string::npos);
}

bool stops_first(const Object& workload) {
  if (!workload) return false;
  boost::json::object spec = object_in(json_of(workload), "spec");
  if (workload.kind().builtin_resource() == "statefulsets") return number_in(spec, "replicas") == 1;
  return text_in(object_in(spec, "strategy"), "type") == "Recreate";
}

std::vector<Suspect> changes_on_path(Reader& reader, const RequestPath& path,
                                     std::vector<ObjectKey>* checked) {
  return Timing(reader, path, checked).run();
}

}  // namespace kubus::explanation
