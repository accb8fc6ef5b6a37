// States that open no Problem now, but make a later drain, rollout or write fail.
#include <fmt/format.h>

#include <algorithm>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/replaced.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/admission/quota.h"
#include "services/common/kinds/policy/policy.h"
#include "services/common/kinds/rollouts/progress.h"
#include "services/controllers/autoscaler/plan.h"
#include "services/controllers/deployment/rollout.h"
#include "services/controllers/pods.h"
#include "services/history/diagnosis/checks.h"
#include "services/history/inquiry/object_reads.h"
#include "services/rehearsal/report/trial.h"

namespace kubus::rehearsal {
namespace {

namespace json = boost::json;
using schema::builtin_kind;

json::value part_of(const Object& object, std::string_view path) {
  return codec::part_to_value(object.kind(), object.bytes(), path);
}

struct Hazard {
  std::string text;             // `kItems` in it stands for the items
  std::set<std::string> items;  // only those that the change adds are named
  bool visible = true;
};
constexpr std::string_view kItems = "\x02";

// The hazards of the cluster before the change, or after it.
class Survey {
 public:
  // `revision` 0: the present.
  Survey(Trial& trial, Revision revision) : trial_(trial), revision_(revision) {}

  void check_namespace(const std::string& ns) {
    auto budgets = list(builtin_kind("policy", "poddisruptionbudgets"), ns),
         quotas = list(builtin_kind("", "resourcequotas"), ns),
         autoscalers = list(builtin_kind("autoscaling", "horizontalpodautoscalers"), ns);
    for (const Object& budget : budgets) check_budget(budget);
    if (budgets.size() < 2 && quotas.empty() && autoscalers.empty()) return;
    pods_.clear();
    for (const Object& pod : list(builtin_kind("", "pods"), ns)) {
      if (controllers::active(pod)) pods_[trial_.workload_of(pod)].push_back(pod);
    }
    if (budgets.size() > 1) check_overlap(budgets, ns);
    for (const Object& quota : quotas) check_quota(quota);
    for (const Object& autoscaler : autoscalers) check_autoscaler(autoscaler);
  }

  void check_webhooks() {
    for (const char* name : {"mutatingwebhookconfigurations", "validatingwebhookconfigurations"}) {
      for (const Object& object : list(builtin_kind("admissionregistration.k8s.io", name), "")) {
        json::value whole = codec::to_value(object.kind(), object.bytes());
        for (const json::value& webhook : array_in(whole, "webhooks"))
          check_webhook(object.key(), webhook);
      }
    }
  }

  std::map<std::pair<std::string, ObjectKey>, Hazard> hazards;  // by type and object

 private:
  std::vector<Object> list(const schema::KindInfo& kind, const std::string& ns,
                           const std::string& labels = "") {
    auto read = inquiry::read_objects(trial_.fork.admin(), {&kind, ns, {}}, labels, "", revision_);
    if (read) return *std::move(read);
    if (trial_.status) trial_.status = read.error();
    return {};
  }

  // `fate` follows "resourcequota/team would".
  Hazard& add(const char* type, const ObjectKey& about, std::string_view fate, std::string item) {
    Hazard& hazard = hazards[{type, about}];
    hazard.text = fmt::format("{} {} {}.", trial_.name(about), kWould, fate);
    hazard.items.insert(std::move(item));
    return hazard;
  }

  bool sees_pods(const ObjectKey& workload) {
    return trial_.sight().lists(builtin_kind("", "pods"), workload.ns) &&
           trial_.sight().reads(workload);
  }

  // A budget that only waits for unhealthy Pods is left to their Problem.
  void check_budget(const Object& budget) {
    json::value status = part_of(budget, "status");
    int64_t expected = number_in(status, "expectedPods");
    if (expected > 0 && number_in(status, "desiredHealthy") >= expected)
      add("BudgetBlocksDrains", budget.key(), "allow no disruption, which blocks drains", "");
  }

  // Pods that the asker may not read are left out: a count would confirm guesses about labels.
  void check_overlap(const std::vector<Object>& budgets, const std::string& ns) {
    std::map<std::string, selectors::LabelSelector> all;
    for (const Object& budget : budgets) {
      if (auto selector = selectors::LabelSelector::from_value(part_of(budget, "spec.selector")))
        all.emplace(trial_.name(budget.key()), *std::move(selector));
    }
    for (const auto& [workload, pods] : pods_) {
      std::vector<std::string> names;
      for (auto pod = pods.begin(); pod != pods.end() && names.size() < 2; ++pod) {
        names.clear();
        for (const auto& [name, selector] : all) {
          if (policy::matches(selector, *pod)) names.push_back(name);
        }
      }
      if (names.size() < 2 || !sees_pods(workload)) continue;
      hazards[{"BudgetsOverlap", workload}] = {
          fmt::format("{}{} {} have several budgets, which blocks drains: {}.",
                      workload.kind == &pods[0].kind() ? "" : "Pods of ", trial_.name(workload),
                      kWould, enumeration(names)),
          {""},
          trial_.sight().lists(budgets[0].kind(), ns)};
    }
  }

  void check_quota(const Object& object) {
    store::Quota quota(object, trial_.fork.admin().kinds());
    json::object used = object_in(part_of(object, "status"), "used");
    for (store::Quota::Limit& limit : quota.limits()) {
      limit.used = Quantity::parse(text_in(used, limit.resource)).value_or(Quantity());
      if (limit.used.sign() > 0 && limit.hard <= limit.used) {
        add("QuotaUsedUp", object.key(), fmt::format("be used up: {}", kItems),
            printable(limit.resource));
      }
    }
    for (const Object& deployment : list(builtin_kind("apps", "deployments"), object.key().ns)) {
      auto pods = pods_.find(deployment.key());
      if (pods == pods_.end() || !quota.counts(pods->second[0])) continue;
      // A rollout that may remove a Pod first makes its own room.
      auto limits = controllers::deployment::limits_of(deployment);
      if (limits.recreate || limits.unavailable > 0) continue;
      store::Amounts usage = store::usage_of(pods->second[0], now());
      std::vector<Quantity> added;
      for (const store::Quota::Limit& limit : quota.limits())
        added.push_back(usage[limit.resource]);
      if (quota.refusal(added).empty() || !sees_pods(deployment.key())) continue;
      add("QuotaBlocksRollouts", object.key(),
          fmt::format("leave no room for a rollout of {}", kItems), trial_.name(deployment.key()));
    }
  }

  // Autoscalers don't run in a fork, so this takes one step of the controller, without any load.
  void check_autoscaler(const Object& object) {
    namespace autoscaler = controllers::autoscaler;
    json::value whole = codec::to_value(object.kind(), object.bytes());
    const json::object &spec = object_in(whole, "spec"), &named = object_in(spec, "scaleTargetRef");
    ObjectKey target{schema::builtin_registry().by_api_version(text_in(named, "apiVersion"),
                                                               text_in(named, "kind")),
                     std::string(object.ns()), string_in(named, "name")};
    auto pods = target.kind == nullptr ? pods_.end() : pods_.find(target);
    if (pods == pods_.end()) return;
    Result<autoscaler::Scale> scale = autoscaler::Scale{.wanted = number_in(spec, "maxReplicas")};
    autoscaler::History history;
    autoscaler::Plan step =
        autoscaler::plan({object, whole.as_object(), scale, pods->second, {}}, &history, now());
    for (const autoscaler::Plan::Event& event : step.events) {
      std::string missing =
          diagnosis::between(event.message, autoscaler::kMissingRequest, autoscaler::kOfPod);
      if (missing.empty()) continue;
      add("AutoscalerLacksRequests", object.key(),
          fmt::format("not be able to measure its Pods without a request for {}", kItems),
          printable(missing))
          .visible = sees_pods(target);
    }
  }

  void check_webhook(const ObjectKey& configuration, const json::value& webhook) {
    const json::object& named = object_in(object_in(webhook, "clientConfig"), "service");
    if (named.empty() || text_in(webhook, "failurePolicy") == "Ignore" ||
        array_in(webhook, "rules").empty())
      return;
    ObjectKey key{&builtin_kind("", "services"), string_in(named, "namespace"),
                  string_in(named, "name")};
    auto service = inquiry::read_objects(trial_.fork.admin(), {key.kind, key.ns, {key.name}}, "",
                                         "", revision_);
    if (service && !service->empty()) {
      // Without a selector, an outside program provides the backends.
      if (object_in(part_of(service->front(), "spec"), "selector").empty()) return;
      if (std::ranges::any_of(list(builtin_kind("discovery.k8s.io", "endpointslices"), key.ns,
                                   "kubernetes.io/service-name=" + key.name),
                              ready_endpoints))
        return;
    }
    Hazard& hazard =
        add("WebhookUnserved", configuration,
            fmt::format("refuse the requests that it reviews, without a backend of {}", kItems),
            printable(trial_.name(key)));
    hazard.visible = hazard.visible && trial_.sight().reads(key);
  }

  int64_t now() { return trial_.fork.admin().now_ns() / 1'000'000'000; }

  Trial& trial_;
  Revision revision_;
  std::map<ObjectKey, std::vector<Object>> pods_;  // of one namespace, by workload
};

// What keeps a workload's template from its Pods.
struct Hold {
  std::string reason;  // "": nothing does
  bool total = false;  // it is meant to be lifted, and until then no Pod is updated
};

Hold hold_in(const rollouts::Progress& progress) {
  using enum rollouts::Hold;
  if (progress.hold == kPause) return {"it is paused", true};
  if (progress.hold == kOnDelete) return {"its update strategy is OnDelete"};
  if (progress.hold == kNone) return {};
  return {fmt::format("its partition is {}", progress.partition), progress.to_update() == 0};
}

void note_workload(Trial& trial, const Span& span) {
  ObjectKey key = span.last.key();
  json::value was = part_of(span.first, "spec"), spec = part_of(span.last, "spec");
  const rollouts::Progress progress =
      rollouts::progress_of({{"spec", spec}, {"status", part_of(span.last, "status")}});
  Hold hold = hold_in(progress);
  const int64_t pods = progress.existing, old = progress.old_pods();
  if (!hold.reason.empty() && old > 0 && value_in(was, "template") != value_in(spec, "template")) {
    trial
        .note("RolloutHeld", Level::kWarning, key,
              fmt::format("The new template of {} {} not reach {}, because {}.", trial.name(key),
                          kWould, count_of_pods(static_cast<uint64_t>(old)), hold.reason))
        .consequence.count = static_cast<uint64_t>(old);
  } else if (hold.total && pods > 0 && !hold_in(rollouts::progress_of({{"spec", was}})).total) {
    trial.note("RolloutHeld", Level::kWarning, key,
               fmt::format("{} {} hold back later changes of its template, because {}.",
                           trial.name(key), kWould, hold.reason));
  }
  if (progress.wanted == 0 &&
      number_in(part_of(span.first, "status"), "desiredNumberScheduled") > 0) {
    trial.note("DaemonSetWithoutNodes", Level::kWarning, key,
               fmt::format("{} {} run on no node any more.", trial.name(key), kWould));
  }
}

}  // namespace

void note_hazards(Trial& trial) {
  // A drain or a loss changes no spec, and what it takes away has its own notes.
  if (trial.empties_node) return;
  for (const char* resource : {"deployments", "statefulsets", "daemonsets"}) {
    for (const Span* span : trial.record.of(builtin_kind("apps", resource))) {
      if (span->first && !span->is_leaving()) note_workload(trial, *span);
    }
  }
  std::set<std::string> namespaces;
  for (const auto& [id, span] : trial.record.spans) namespaces.insert(id.first.ns);
  auto survey = [&](Revision revision) {
    Survey out(trial, revision);
    out.check_webhooks();
    for (const std::string& ns : namespaces) {
      if (!ns.empty()) out.check_namespace(ns);
    }
    return std::move(out.hazards);
  };
  auto after = survey({});
  if (after.empty()) return;
  auto before = survey(trial.fork.start());
  for (const auto& [id, hazard] : after) {
    std::vector<std::string> added;
    std::ranges::set_difference(hazard.items, before[id].items, std::back_inserter(added));
    if (added.empty()) continue;
    Note& note = trial.note(id.first, Level::kWarning, id.second,
                            replaced(hazard.text, kItems, enumeration(added)));
    note.visible = note.visible && hazard.visible;
  }
}

}  // namespace kubus::rehearsal
