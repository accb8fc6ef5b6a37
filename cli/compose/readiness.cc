#include "cli/compose/readiness.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>

#include "bus/kit/informer.h"
#include "cli/compose/selecting.h"
#include "cli/objects/rollouts.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/json_reading.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/host/node/container_options.h"
#include "services/common/host/node/pod_options.h"
#include "services/common/kinds/pods/pods.h"
#include "services/common/kinds/storage/storage.h"
#include "services/history/diagnosis/diagnose.h"
#include "services/history/diagnosis/source_view.h"

namespace kubus::cli::compose {
namespace {

namespace json = boost::json;
using Condition = Dependency::Condition;

constexpr std::chrono::seconds kTroubleInterval{3};

int64_t number_at(const json::object& object, std::string_view part, std::string_view field) {
  return kubus::number_in(value_in(object, part), field);
}

struct State {
  bool reached = false;
  std::string failure;  // "": it may still be reached
  bool has_new_pods = false;
};

State state_of(const Object& object, Condition wanted) {
  json::value whole = codec::to_value(object.kind(), object.bytes());
  const json::object& o = whole.as_object();
  if (object.kind().builtin_resource() == "jobs") {
    if (has_true_condition(o, "Failed")) return {false, "its command failed"};
    bool complete = has_true_condition(o, "Complete");
    return {complete || (wanted != Condition::kCompleted && number_at(o, "status", "ready") > 0)};
  }
  if (wanted == Condition::kStarted && format_in(o) < Format::kLikeDocker &&
      number_at(o, "status", "replicas") > 0)
    return {true};
  Progress progress = progress_of(object.kind(), o);
  return {progress.complete, progress.failed ? progress.message : "",
          number_at(o, "status", "observedGeneration") >= object.generation() &&
              number_at(o, "status", "updatedReplicas") > 0};
}

bool has_tried_to_start(const Object& pod) {
  return pod.terminating() || pod.field("status.phase") != "Pending" || is_held_up(pod);
}

// Whether a command without `restart` has ended successfully, and all others of the Pod have too.
// With `or_ready`, those may also be ready.
bool has_completed(const Object& pod, bool or_ready) {
  if (pod.terminating() || !pod.annotation(agents::kKeepCompleted)) return false;
  json::value status = codec::part_to_value(pod.kind(), pod.bytes(), "status");
  bool any = false;
  for (const json::value& container : array_in(status, "containerStatuses")) {
    bool ended = value_at(container, "/state/terminated/exitCode") == 0 &&
                 value_at(container, "/state/terminated/reason") != agents::kStoppedReason;
    if (!ended && !(or_ready && flag_in(container, "ready"))) return false;
    any |= ended;
  }
  return any;
}

// A node needs about a second to report a crash. Nothing else would start such a Pod again.
bool has_finished(Session& session, const Object& pod) {
  if (pods::is_finished(pod)) return true;
  return value_at(fields_in(pod), "/spec/restartPolicy") == "Never" &&
         await_object(session, pod.key(), Deadline(session, kTroubleInterval),
                      [](const Object& now) { return now && pods::is_finished(now); });
}

// Returns the message of the Pod's latest warning; "": there is none.
std::string last_warning(Session& session, const Object& pod) {
  auto events =
      session.list_all(schema::builtin_kind("", "events"), std::string(pod.ns()), "",
                       fmt::format("involvedObject.kind=Pod,involvedObject.name={}", pod.name()));
  if (!events) return "";
  std::sort(events->items.begin(), events->items.end(),
            [](const Object& a, const Object& b) { return b.revision() < a.revision(); });
  for (const Object& object : events->items) {
    json::value event = codec::to_value(object.kind(), object.bytes());
    if (value_at(event, "/type") == "Warning") return line_at(event, "/message");
  }
  return "";
}

// Returns why the store refuses the Pods of a Deployment, as a quota may; "": it doesn't.
std::string refusal_of_pods(Session& session, const Place& place, const std::string& service) {
  auto found = session.get({&schema::builtin_kind("apps", "deployments"), place.ns, service});
  const json::object fields = fields_in(found ? *found : Object());
  for (const json::value& condition : array_in(value_in(fields, "status"), "conditions")) {
    if (text_in(condition, "type") == "ReplicaFailure") return line_at(condition, "/message");
  }
  return "";
}

// Returns the end of the sentence "the service isn't ready". `failure`: what its workload says.
std::string reason_of(Session& session, const Place& place, const std::string& service,
                      const std::string& failure) {
  std::string see_logs = fmt::format("; `kubus compose logs {}` may say why", service);
  if (auto pods = pods_of(session, place, {service})) {
    for (const Object& pod : *pods) {
      if (pod.terminating()) continue;
      std::string trouble = trouble_of(session, pod, see_logs);
      if (!trouble.empty()) return fmt::format(": {}", trouble);
    }
  }
  if (std::string refusal = refusal_of_pods(session, place, service); !refusal.empty())
    return fmt::format(": {}", refusal);
  return failure.empty() ? see_logs : fmt::format(": {}{}", failure, see_logs);
}

// Returns false if the workload has no Problem, as during a normal start.
bool report_trouble(Session& session, const Place& place, const ObjectKey& key) {
  auto problem = session.get(
      {&schema::builtin_kind("kubus.io", "problems"), key.ns, key.kind->singular + "." + key.name});
  if (!problem) return false;
  // The Problem of a failed release stays open while the Pods of its repair start.
  diagnosis::SourceView view(session, {}, {.now = session.now_ns() / std::nano::den});
  if (auto workload = session.get(key); workload && !diagnosis::diagnose(view, *workload))
    return false;
  fmt::print(stderr, "waiting for {0}{1}\n  `kubus why {2}/{0} -n {3}` explains it\n", key.name,
             reason_of(session, place, key.name, line_at(fields_in(*problem), "/spec/impact")),
             key.kind->singular, key.ns);
  return true;
}

}  // namespace

std::string trouble_of(Session& session, const Object& pod, const std::string& see_logs) {
  json::value status = codec::part_to_value(pod.kind(), pod.bytes(), "status");
  if (value_at(status, "/conditions/0/reason") == "Unschedulable")
    return line_at(status, "/conditions/0/message");
  json::value container;
  for (const char* list : {"initContainerStatuses", "containerStatuses"}) {
    for (const json::value& one : array_in(status, list)) {
      if (container.is_null() && !flag_in(one, "ready")) container = one;
    }
  }
  if (container.is_null() && value_at(status, "/phase") == "Running") return "";
  // A back-off is only the result of the container's last end.
  bool backs_off = value_at(container, "/state/waiting/reason") == "CrashLoopBackOff";
  json::value end = value_at(container, backs_off ? "/lastState/terminated" : "/state/terminated");
  if (end.is_object()) {
    if (std::string message = line_at(end, "/message"); !message.empty()) return message;
    if (value_at(end, "/reason") == "OOMKilled") return "it ran out of memory";
    return fmt::format("its command ended with code {}{}", kubus::number_in(end, "exitCode"),
                       see_logs);
  }
  std::string waiting = line_at(container, "/state/waiting/message");
  if (!waiting.empty()) return waiting;
  std::string probe = std::string(phrase::kReadiness) + phrase::kProbeFailed;
  std::string warning = last_warning(session, pod);
  if (warning.starts_with(probe)) warning.replace(0, probe.size(), "its healthcheck failed:");
  return warning;
}

bool is_held_up(const Object& pod) {
  const json::value status = codec::part_to_value(pod.kind(), pod.bytes(), "status");
  // The scheduler may not know a new claim yet.
  if (value_at(status, "/conditions/0/reason") == "Unschedulable")
    return storage::claims_of(pod).empty();
  const std::string reason = line_at(status, "/containerStatuses/0/state/waiting/reason");
  return text_in(status, "phase") == "Failed" || reason.find("Image") != std::string::npos ||
         reason.starts_with("CreateContainer");
}

bool is_stopped(Session& session, const Place& place, const Object& workload) {
  auto pods = pods_of(session, place, {std::string(workload.name())});
  auto is_asked = [&](const Object& pod) {
    return pod.annotation(agents::stop_annotation(workload.name())) == "true";
  };
  return value_at(fields_in(workload), "/spec/replicas") == 0 ||
         (pods && std::ranges::any_of(*pods, is_asked));
}

Status await_service(Session& session, const Place& place, const Workload& workload,
                     Condition wanted, const Deadline& deadline) {
  if (workload.object.at("kind") == "CronJob") return {};
  ObjectKey key = key_in(place, workload.object);
  kit::Informer own(
      session.host().ports(), session.client(),
      {.kind = key.kind, .ns = key.ns, .field_selector = "metadata.name=" + key.name});
  kit::Informer pods(session.host().ports(), session.client(),
                     {.kind = &schema::builtin_kind("", "pods"),
                      .ns = key.ns,
                      .label_selector = selector_of(place, workload.service)});
  State state;
  bool completed = false;
  own.on_change([&](const kit::Informer::Change& change) {
    if (!state.reached)
      state = change.now ? state_of(change.now, wanted) : State{false, "it was deleted"};
  });
  pods.on_change([&](const kit::Informer::Change&) {
    completed = !pods.all().empty() &&
                std::all_of(pods.all().begin(), pods.all().end(),
                            [](const auto& pod) { return has_completed(pod.second, true); });
  });
  own.start();
  pods.start();
  bool reported = false;
  auto is_over = [&] {
    // As in Docker, a service that is unhealthy or can't start holds up no other.
    if (wanted == Condition::kStarted && state.has_new_pods && !pods.all().empty())
      state.reached |=
          reported || std::all_of(pods.all().begin(), pods.all().end(),
                                  [](const auto& pod) { return has_tried_to_start(pod.second); });
    return state.reached || completed || !state.failure.empty() || deadline.passed();
  };
  while (!is_over()) {
    Deadline next_look(session, kTroubleInterval);
    if (!session.run_until([&] { return is_over() || next_look.passed(); }))
      return Error(Code::kTimeout, "interrupted");
    if (!reported && !is_over()) reported = report_trouble(session, place, key);
  }
  if (state.reached || completed) {
    if (reported && wanted != Condition::kStarted)
      fmt::print(stderr, "{} is ready now\n", key.name);
    return {};
  }
  std::string why = reason_of(session, place, workload.service, state.failure);
  return Error(Code::kTimeout, "the service " + workload.service + " isn't ready" + why);
}

bool has_ended(Session& session, const Place& place, const Object& workload) {
  const bool is_job = workload.kind().builtin_resource() == "jobs";
  if (is_job) {
    State state = state_of(workload, Condition::kCompleted);
    if (state.reached || !state.failure.empty()) return true;
  }
  // A Job reports its end a second after its Pods.
  auto all = pods_of(session, place, {std::string(workload.name())});
  return all && !all->empty() && std::ranges::all_of(*all, [&](const Object& pod) {
           return is_job ? has_finished(session, pod) : has_completed(pod, false);
         });
}

}  // namespace kubus::cli::compose
