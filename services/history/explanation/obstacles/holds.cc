// States that may be intended. They are no problems, but whoever asks about the object gets them.
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/host/node/containers/container_options.h"
#include "services/common/kinds/balancing/node_addresses.h"
#include "services/common/kinds/nodes/cloud_controller.h"
#include "services/common/kinds/policy/policy.h"
#include "services/common/kinds/rollouts/progress.h"
#include "services/history/diagnosis/checks.h"
#include "services/history/explanation/cause/changed_settings.h"
#include "services/history/explanation/cause/proofs.h"
#include "services/history/explanation/obstacles/moves.h"
#include "services/history/explanation/obstacles/operators.h"
#include "services/history/explanation/obstacles/stuck.h"
#include "services/history/explanation/place/named_peers.h"
#include "services/history/explanation/record/witness.h"

namespace kubus::explanation {
namespace {

namespace json = boost::json;

// A field of the spec that stops an object.
struct Switch {
  std::string_view resources, field;
  json::value value;
  const char *summary, *without, *advice;
};

std::optional<Repair> describe_switch(Reader& reader, const Object& object, Explanation* out) {
  static const Switch kSwitches[] = {
      {"deployments statefulsets replicasets replicationcontrollers", "replicas", 0,
       "It is scaled to zero", "it asks for Pods", "scale it up with `kubus scale`"},
      {"deployments", "paused", true, "It is paused, so changes of its template aren't rolled out",
       "it isn't paused", "resume it with `kubus rollout resume`"},
      {"cronjobs jobs", "suspend", true, "It is suspended, so it starts nothing",
       "it isn't suspended", "set spec.suspend to false"},
      {"jobs", "parallelism", 0, "Its parallelism is zero", "it asks for Pods",
       "raise spec.parallelism"},
      {"nodes", "unschedulable", true, "It is cordoned, so it gets no new Pods",
       "it isn't cordoned", "open it with `kubus uncordon`"}};
  for (const Switch& one : kSwitches) {
    auto is_on = [&](const Object& version) {
      return value_in(section_of(version, "spec"), one.field) == one.value;
    };
    if (!mentions(one.resources, object.kind().builtin_resource()) || !is_on(object)) continue;
    out->summary = one.summary;
    Check check{fmt::format("spec.{}", one.field), one.without, {}, [&](const Scene& scene) {
                  return !is_on(scene.get(object.key()));
                }};
    Repair repair =
        prove(reader, check, touching(changes_of(reader, object.key()), {check.name}), out);
    repair.by_hand = one.advice;
    return repair;
  }
  return {};
}

std::optional<Repair> describe_strategy(Reader& reader, const Object& workload, Explanation* out) {
  auto progress_of = [](const Object& version) {
    if (!version) return rollouts::Progress();
    return rollouts::progress_of(codec::to_value(version.kind(), version.bytes()).as_object());
  };
  Check check{"spec.updateStrategy", "all Pods are replaced", {}, [&](const Scene& scene) {
                const rollouts::Hold hold = progress_of(scene.get(workload.key())).hold;
                return hold != rollouts::Hold::kOnDelete && hold != rollouts::Hold::kPartition;
              }};
  if (check.passes(Scene(reader)) == true || progress_of(workload).old_pods() == 0) return {};
  out->summary = "Its update strategy keeps Pods with an older template";
  Repair repair =
      prove(reader, check, touching(changes_of(reader, workload.key()), {check.name}), out);
  repair.by_hand = "use the strategy RollingUpdate without a partition";
  return repair;
}

bool awaits_cloud_controller(const Object& node) {
  const json::object spec = section_of(node, "spec");
  return std::ranges::any_of(array_in(spec, "taints"), [](const json::value& taint) {
    return text_in(taint, "key") == cloud_controller::kTaint;
  });
}

std::optional<Repair> describe_uninitialized(Reader&, const Object& node, Explanation* out) {
  if (!awaits_cloud_controller(node)) return {};
  out->summary = "It waits for the cloud controller to initialize it, and keeps Pods away";
  out->evidence = fmt::format("It has the taint {}.", cloud_controller::kTaint);
  return Repair{.by_hand = "check that the cloud controller runs, and read its logs"};
}

// Checks only labels. A term that needs more counts as a match.
bool has_labels_for(const json::object& pod, const Object& node) {
  auto matches = [&](const char* form, const json::value& terms) {
    auto selector = selectors::LabelSelector::from_value(json::object{{form, terms}});
    return !selector || policy::matches(*selector, node);
  };
  const json::array& terms =
      array_in(object_in(object_in(object_in(pod, "affinity"), "nodeAffinity"),
                         "requiredDuringSchedulingIgnoredDuringExecution"),
               "nodeSelectorTerms");
  return matches("matchLabels", object_in(pod, "nodeSelector")) &&
         (terms.empty() || std::ranges::any_of(terms, [&](const json::value& term) {
            return matches("matchExpressions", array_in(term, "matchExpressions"));
          }));
}

std::optional<Repair> describe_daemons(Reader& reader, const Object& set, Explanation* out) {
  json::object status = section_of(set, "status");
  if (number_in(status, "desiredNumberScheduled") > 0 ||
      number_in(status, "observedGeneration") == 0)
    return {};
  out->summary = "It matches no node, so it has no Pods";
  const auto& nodes = schema::builtin_kind("", "nodes");
  Check check{"the labels of the nodes",
              "a node has the labels that it selects",
              {set.key()},
              [&](const Scene& scene) {
                json::object pod = pod_spec_in(scene.get(set.key()));
                return std::ranges::any_of(scene.list(nodes, ""), [&](const Object& node) {
                  return has_labels_for(pod, node);
                });
              }};
  uint64_t worked = 0;
  constexpr uint32_t kMaxStatuses = 100;
  for (const kit::EventView& event : reader.versions(set.key(), kMaxStatuses, true)) {
    if (number_in(section_of(event.object().value_or(Object()), "status"),
                  "desiredNumberScheduled") > 0)
      worked = event.revision().value();
  }
  if (worked != 0) add_changed(reader, nodes, "", worked, 0, &check.inputs);
  Repair repair = prove(
      reader, check,
      touching(changes_after(reader, check.inputs, worked), {"nodeSelector", "metadata.labels"}),
      out);
  repair.by_hand = "compare its selector, affinity and tolerations with the nodes";
  const json::object pod = pod_spec_in(set);
  auto is_awaited = [&](const Object& node) {
    return has_labels_for(pod, node) && awaits_cloud_controller(node);
  };
  if (std::ranges::any_of(Scene(reader).list(nodes, ""), is_awaited))
    repair.by_hand = "a node waits for the cloud controller: check that it runs, and read its logs";
  return repair;
}

std::optional<Repair> describe_skipped_runs(Reader& reader, const Object& cron_job,
                                            Explanation* out) {
  json::object status = section_of(cron_job, "status");
  const json::array& active = array_in(status, "active");
  if (active.empty() || text_in(section_of(cron_job, "spec"), "concurrencyPolicy") != "Forbid")
    return {};
  auto skips =
      events_matching(reader, out->subject.ns,
                      fmt::format("reason=JobAlreadyActive,involvedObject.uid={}", cron_job.uid()));
  Object job = reader.get(
      {&schema::builtin_kind("batch", "jobs"), out->subject.ns, string_in(active[0], "name")});
  if (!job || skips.empty() ||
      codec::parse_time(text_in(json_of(skips.back()), "lastTimestamp")) <=
          diagnosis::creation_of(job))
    return {};
  out->summary = "It skips runs, because an earlier one hasn't ended";
  out->message = fmt::format("job/{} still runs, and concurrencyPolicy is Forbid", job.name());
  out->evidence = "The record doesn't show why the Job takes so long.";
  auto success = codec::parse_time(text_in(status, "lastSuccessfulTime"));
  std::vector<Change> changes =
      touching(changes_of(reader, cron_job.key()), {"].command", "].args"});
  std::erase_if(changes, [&](const Change& change) {
    return !success || change.time_ns / kSecond < *success ||
           change.time_ns / kSecond > diagnosis::creation_of(job);
  });
  Repair repair;
  if (changes.size() == 1)
    repair = convict(changes[0], Certainty::kInferred,
                     "A run with the earlier command ended, and none with this command has.", out);
  repair.then = fmt::format("kubus delete {}", name_in(job.key(), ""));
  repair.by_hand = fmt::format("read the Job's logs, or end it: {}", repair.then);
  return repair;
}

std::optional<Repair> describe_resize(Reader& reader, const Object& object, Explanation* out) {
  const bool is_pod = object.kind().builtin_resource() == "pods";
  if (!diagnosis::is_workload(object.kind()) || reader.hides_pods_of(object.key())) return {};
  for (const Object& pod : is_pod ? std::vector{object} : some_pods_of(reader, object, {})) {
    const auto* pending =
        diagnosis::condition_in(pod.as<core::v1::Pod>()->status(), "PodResizePending", "True");
    if (!pending) continue;
    const bool waits = text_of(pending->reason()) == "Deferred";
    out->summary = fmt::format("The resize of {} {}", name_in(pod.key(), out->subject.ns),
                               waits ? "waits for room" : "can't happen");
    out->message = string_of(pending->message());
    const std::vector<Change> edits = touching(changes_of(reader, pod.key()), {"resources"});
    Repair repair;
    if (!edits.empty() && edits.front().type == Change::Type::kChanged)
      repair = convict(edits.front(), Certainty::kRecorded, "It asked for this size.", out);
    repair.by_hand = "request less, or let the Pod start again on a node that has the room";
    return repair;
  }
  return {};
}

std::optional<Repair> describe_balancer(Reader& reader, const Object& service, Explanation* out) {
  json::object spec = section_of(service, "spec");
  if (text_in(spec, "type") != "LoadBalancer" ||
      !array_in(object_in(section_of(service, "status"), "loadBalancer"), "ingress").empty())
    return {};
  out->summary = "Its load balancer has no address";
  out->evidence = "No provider has given it an address.";
  auto failures = events_matching(reader, out->subject.ns,
                                  fmt::format("type=Warning,involvedObject.uid={}", service.uid()));
  json::object status = section_of(service, "status");
  const json::array& conditions = array_in(status, "conditions");
  const auto* on_nodes = std::ranges::find(conditions, balancing::kCondition,
                                           [](const json::value& c) { return text_in(c, "type"); });
  if (on_nodes != conditions.end()) {
    out->evidence = "No node serves it on its own address.";
    out->message = string_in(*on_nodes, "message");
  } else if (!failures.empty()) {
    out->message = string_in(json_of(failures.back()), "message");
  } else if (spec.contains("loadBalancerClass")) {
    out->message = fmt::format("it waits for the provider of the class {}",
                               text_in(spec, "loadBalancerClass"));
  }
  Repair repair;
  for (const Change& change : touching(changes_of(reader, service.key()),
                                       {"spec.loadBalancerIP", "spec.loadBalancerClass"})) {
    for (const inquiry::FieldChange& field : change.fields) {
      if (!out->cause && field.after && field.after->is_string() &&
          mentions(out->message, field.after->get_string()))
        repair = convict(change, Certainty::kInferred, "This change set what it waits for.", out);
    }
  }
  blame_balancer_range(reader, service, out, &repair);
  repair.by_hand = on_nodes != conditions.end()
                       ? "remove that obstacle, or give the cluster a --load-balancer-range"
                       : "check that a provider serves its class, and has a free address";
  return repair;
}

// A Service keeps its address while the updates fail, so only Events show that.
std::optional<Repair> describe_stale_balancer(Reader& reader, const Object& service,
                                              Explanation* out) {
  if (text_in(section_of(service, "spec"), "type") != "LoadBalancer") return {};
  std::string failure;
  const std::string about = fmt::format("involvedObject.uid={}", service.uid());
  for (const Object& object : events_matching(reader, out->subject.ns, about)) {
    const json::object event = json_of(object);
    if (text_in(event, "reason") == "SyncLoadBalancerFailed") failure = string_in(event, "message");
    if (text_in(event, "reason") == "EnsuredLoadBalancer") failure.clear();
  }
  if (failure.empty()) return {};
  out->summary = "The update of its load balancer has failed, so its address may not work";
  out->message = failure;
  return Repair{.by_hand = "correct what the provider reports, or read its logs"};
}

// Returns the stop that is in force, with only that field, unless another Pod of it serves.
std::optional<Change> stop_of(Reader& reader, const Object& workload) {
  if (!workload || !diagnosis::is_workload(workload.kind()) ||
      reader.hides_pods_of(workload.key()) ||
      (workload.kind().group == "apps" && !readiness_of(workload).none))
    return std::nullopt;
  for (const Object& pod : some_pods_of(reader, workload, {})) {
    const boost::json::object spec = pod_spec_in(pod);
    for (const boost::json::value& container : array_in(spec, "containers")) {
      const std::string mark = containers::stop_annotation(text_in(container, "name"));
      if (pod.terminating() || pod.annotation(mark) != "true") continue;
      const auto stops = touching(changes_of(reader, pod.key()), {fmt::format("[{}]", mark)});
      if (!stops.empty() && !stops.front().fields.empty()) return stops.front();
    }
  }
  return std::nullopt;
}

Repair convict_stop(const Change& stop, Certainty certainty, std::string evidence,
                    Explanation* out) {
  Repair repair = convict(stop, certainty, std::move(evidence), out);
  const std::string_view mark = last_name_of(stop.fields.front().path);
  repair.by_hand = fmt::format("remove the Pod's annotation {}", mark);
  if (!stop.provenance.by_compose) return repair;
  return {.by_hand = fmt::format("kubus compose start {}", mark.substr(mark.find('/') + 1))};
}

std::optional<Repair> describe_stop(Reader& reader, const Object& workload, Explanation* out) {
  const auto stop = stop_of(reader, workload);
  if (!stop) return {};
  out->summary = "It is stopped";
  return convict_stop(*stop, Certainty::kRecorded, "The history records the stop.", out);
}

}  // namespace

void blame_stop(Reader& reader, const Case& problem, Explanation* out, Repair* repair) {
  constexpr int64_t kNoticeSeconds = 120, kClockSeconds = 2;
  if (repair->root || repair->is_over || out->certainty == Certainty::kRecorded) return;
  std::optional<Change> stop = out->place ? stop_of(reader, reader.get(*out->place)) : std::nullopt;
  if (!stop && (problem.aspect & (kCrash | kProbe)) != 0 && problem.finding.pod) {
    for (const ObjectKey& service : services_called_by(reader, problem.finding.pod)) {
      const auto backend = last_backend_of(reader, service);
      const auto one =
          backend ? stop_of(reader, reader.get(whole_of(reader, backend->pod))) : std::nullopt;
      if (!one || (out->cause && out->cause->revision > one->revision)) continue;
      const int64_t delay = problem.finding.start - one->time_ns / kSecond;
      if (delay >= -kClockSeconds && delay <= kNoticeSeconds) stop = one;
    }
  }
  if (!stop) return;
  out->notes.clear();
  out->others.clear();
  *repair = convict_stop(*stop, Certainty::kInferred,
                         "What fails depends on that container, which is still stopped.", out);
}

std::optional<Repair> describe_class(Reader& reader, const Object& ingress, Explanation* out) {
  auto class_of = [](const Object& version) {
    return ObjectKey{&schema::builtin_kind("networking.k8s.io", "ingressclasses"), "",
                     string_in(section_of(version, "spec"), "ingressClassName")};
  };
  Check check{
      "its class", "its class exists", {ingress.key(), class_of(ingress)}, [&](const Scene& scene) {
        ObjectKey key = class_of(scene.get(ingress.key()));
        return key.name.empty() || scene.get(key);
      }};
  if (!repeat(reader, check, {}).fails) return {};
  out->summary = "Its IngressClass doesn't exist, so the cluster's ingress doesn't serve it";
  Repair repair = prove(
      reader, check, touching(changes_after(reader, check.inputs, 0), {"ingressClassName"}), out);
  repair.by_hand =
      fmt::format("create {}, or name one that exists", name_in(class_of(ingress), ""));
  return repair;
}

void describe_hold(Reader& reader, const Object& object, Explanation* out) {
  using Describe = std::optional<Repair> (*)(Reader&, const Object&, Explanation*);
  static constexpr std::pair<std::string_view, Describe> kHolds[] = {
      {"", describe_switch},
      {"", describe_stop},
      {"", describe_gates},
      {"", describe_resize},
      {"daemonsets", describe_daemons},
      {"daemonsets", describe_strategy},
      {"statefulsets", describe_strategy},
      {"cronjobs", describe_skipped_runs},
      {"services", describe_balancer},
      {"services", describe_stale_balancer},
      {"nodes", describe_uninitialized},
      {"subscriptions", describe_subscription},
      {"ingresses", describe_class},
      {"volumemoves", describe_move},
      {"volumereverts", describe_revert},
      {"persistentvolumeclaims", describe_revert},
      {"persistentvolumeclaims", describe_move},
      {"poddisruptionbudgets", describe_budget}};
  std::string_view own = object.kind().builtin_resource();
  // A Deployment keeps its old ReplicaSets at zero.
  if (diagnosis::is_custom(object.kind()) ||
      (own == "replicasets" && !diagnosis::controller_uid(object).empty()))
    return;
  for (auto [resource, describe] : kHolds) {
    auto repair =
        resource.empty() || resource == own ? describe(reader, object, out) : std::nullopt;
    if (!repair) continue;
    blame_custom_owner(reader, out, &*repair);
    find_way_back(reader, nullptr, *repair, out);
    if (out->way_back.undo != 0) out->way_back.then = repair->then;
    return;
  }
}

}  // namespace kubus::explanation
