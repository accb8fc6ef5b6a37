#include "cli/compose/readiness.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>

#include "bus/kit/informer.h"
#include "cli/compose/selecting.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/host/node/containers/container_options.h"
#include "services/common/kinds/pods/pods.h"
#include "services/history/diagnosis/diagnose.h"
#include "services/history/releasing/readiness.h"
#include "services/history/undo/step.h"

namespace kubus::cli::compose {
namespace {

namespace json = boost::json;
using Condition = Dependency::Condition;

constexpr std::chrono::seconds kTroubleInterval{3};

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

bool is_stopped(const Object& workload, const std::vector<Object>& pods) {
  auto is_asked = [&](const Object& pod) {
    return pod.annotation(containers::stop_annotation(workload.name())) == "true";
  };
  return value_at(fields_in(workload), "/spec/replicas") == 0 ||
         std::ranges::any_of(pods_among(pods, workload.name()), is_asked);
}

wire::Readiness readiness_of(const Workload& workload, Condition condition) {
  if (condition == Condition::kCompleted) return wire::Readiness::Completed;
  if (condition == Condition::kHealthy) return wire::Readiness::Healthy;
  return format_in(workload.object) < Format::kLikeDocker ? wire::Readiness::Exists
                                                          : wire::Readiness::Started;
}

void ReadinessNotes::waits(const ObjectKey& workload) {
  const bus::Instant now = session_.host().ports().clock.now();
  if (std::exchange(service_, workload.name) != workload.name) {
    has_trouble_ = false;
    looked_at_ = now;
  }
  if (has_trouble_ || now - looked_at_ < kTroubleInterval) return;
  looked_at_ = now;
  has_trouble_ = releasing::has_trouble(session_, workload);
  if (!has_trouble_) return;
  const auto problem = session_.get(diagnosis::problem_key(workload));
  const std::string impact = line_at(fields_in(problem ? *problem : Object()), "/spec/impact");
  fmt::print(stderr, "waiting for {0}{1}\n  `kubus why {2}/{0} -n {3}` explains it\n", service_,
             reason_of(session_, place_, service_, impact), workload.kind->singular, workload.ns);
}

void ReadinessNotes::is_ready(const std::string& service, wire::Readiness readiness) {
  if (std::exchange(service_, "") == service && has_trouble_ &&
      readiness > wire::Readiness::Started)
    fmt::print(stderr, "{} is ready now\n", service);
}

Error unreadiness_of(Session& session, const Place& place, const ObjectKey& workload) {
  const auto found = session.get(workload);
  const releasing::Sight sight =
      releasing::sight_of_service(found ? *found : Object(), {}, wire::Readiness::Completed, false);
  return {Code::kTimeout, "the service " + workload.name + " isn't ready" +
                              reason_of(session, place, workload.name, sight.why)};
}

Status await_service(Session& session, const Place& place, const Workload& workload,
                     Condition wanted, const Deadline& deadline) {
  using State = releasing::Sight::State;
  if (workload.object.at("kind") == "CronJob") return {};
  const ObjectKey key = key_in(place, workload.object);
  const wire::Readiness readiness = readiness_of(workload, wanted);
  kit::Informer own(
      session.host().ports(), session.client(),
      {.kind = key.kind, .ns = key.ns, .field_selector = "metadata.name=" + key.name});
  kit::Informer pods(session.host().ports(), session.client(),
                     {.kind = &schema::builtin_kind("", "pods"),
                      .ns = key.ns,
                      .label_selector = selector_of(place, workload.service)});
  ReadinessNotes notes(session, place);
  State state = State::kWaiting;
  auto look = [&] {
    if (state == State::kReached || !own.synced() || !pods.synced()) return;
    std::vector<Object> all;
    for (const auto& [name, pod] : pods.all()) all.push_back(pod);
    state =
        releasing::sight_of_service(own.find(key.ns, key.name), all, readiness, notes.has_trouble())
            .state;
  };
  for (kit::Informer* informer : {&own, &pods}) {
    informer->on_change([&](const kit::Informer::Change&) { look(); });
    informer->start();
  }
  auto is_over = [&] {
    look();
    return state == State::kReached || state == State::kFailed || deadline.passed();
  };
  while (!is_over()) {
    notes.waits(key);
    const Deadline next_look(session, kTroubleInterval);
    if (!session.run_until([&] { return is_over() || next_look.passed(); }))
      return Error(Code::kTimeout, "interrupted");
  }
  if (state != State::kReached) return unreadiness_of(session, place, key);
  notes.is_ready(key.name, readiness);
  return {};
}

bool has_ended(Session& session, const Place& place, const Object& workload) {
  const bool is_job = workload.kind().builtin_resource() == "jobs";
  if (is_job && undo::has_finished(workload.kind(), fields_in(workload))) return true;
  // A Job reports its end a second after its Pods.
  auto all = pods_of(session, place, {std::string(workload.name())});
  return all && !all->empty() && std::ranges::all_of(*all, [&](const Object& pod) {
           return is_job ? has_finished(session, pod) : releasing::has_completed(pod, false);
         });
}

}  // namespace kubus::cli::compose
