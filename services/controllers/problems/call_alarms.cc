#include "services/controllers/problems/call_alarms.h"

#include <fmt/format.h>

#include <algorithm>

#include "bus/call_subjects.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "schemas/problems/v1/problems_generated.h"
#include "services/common/kinds/calls/judging.h"
#include "services/common/kinds/subscriptions/problems.h"
#include "services/controllers/problems/request_alarms.h"
#include "services/history/diagnosis/diagnose.h"
#include "services/history/diagnosis/indexes.h"
#include "services/history/diagnosis/source_view.h"

namespace kubus::controllers::problems {
namespace {

std::optional<CallAlarm> call_alarm_in(const Object& problem, const Object& workload) {
  auto since = diagnosis::failing_calls_in(problem, workload);
  if (!since) return std::nullopt;
  std::string_view text = problem.annotation(kCallAlarmAnnotation).value_or("");
  auto failing = parse_integer<size_t>(take_until(&text, ' '));
  auto lost = parse_integer<size_t>(text);
  if (!failing || !lost) return std::nullopt;
  return CallAlarm{*failing, *lost, std::max<int64_t>(*since, 0)};
}

}  // namespace

std::string annotation_of(const CallAlarm& alarm) {
  return fmt::format("{} {}", alarm.failing, alarm.lost);
}

CallAlarms::CallAlarms(Shared& shared, std::function<void(const ObjectKey&)> on_change)
    : shared_(shared),
      on_change_(std::move(on_change)),
      services_(shared.informers.of("", "services")),
      problems_(shared.informers.of("kubus.io", "problems")),
      pods_(shared.informers.index("", "pods")) {
  for (const char* resource : {"deployments", "statefulsets", "daemonsets"}) {
    kit::Informer& informer = shared.informers.of("apps", resource);
    workloads_[informer.options().kind->singular] = &informer;
    informer.on_change([this](const kit::Informer::Change& c) {
      if (!c.now && c.before) states_.erase(c.before.key());
    });
  }
  subscription_ = shared.ports.bus.subscribe(bus::call_figures_in(shared.client.subjects(), ""),
                                             [this](const bus::Message& m) { on_message(m); });
}

CallDetector& CallAlarms::of(const Object& workload) {
  State& state = states_[workload.key()];
  if (state.uid != workload.uid()) state = {.uid = std::string(workload.uid())};
  if (!std::exchange(state.knows_problem, true)) {
    const ObjectKey place = diagnosis::problem_key(workload.key());
    state.detector.set_alarm(call_alarm_in(problems_.find(place.ns, place.name), workload),
                             shared_.ports.clock.wall_seconds());
    if (state.detector.alarm()) arrived_.try_emplace(workload.key());
    await_interval();
  }
  if (workload.annotation(calls::kChecksAnnotation) == "off" ||
      (state.detector.alarm() && workload.field("spec.replicas") == "0"))
    state.detector = CallDetector();
  return state.detector;
}

void CallAlarms::take_over() {
  for (auto& [workload, state] : states_) state.knows_problem = false;
}

void CallAlarms::on_message(const bus::Message& message) {
  auto figures = calls::decode(as_text(message.payload.view()));
  if (!figures || !problems_.synced()) return;
  for (const auto& [place, tally] : figures->rows) {
    std::string_view name = place.workload;
    auto informer = workloads_.find(take_until(&name, '/'));
    if (informer == workloads_.end()) continue;
    arrived_[{informer->second->options().kind, figures->ns, std::string(name)}][place.peer] +=
        tally;
  }
  await_interval();
}

void CallAlarms::await_interval() {
  if (timer_ || arrived_.empty()) return;
  bus::Clock& clock = shared_.ports.clock;
  timer_ = clock.after(rest_of_interval(clock), [this] { on_interval(); });
}

void CallAlarms::on_interval() {
  timer_.reset();
  std::set<std::string> alarmed;  // namespaces whose new Problem isn't written yet
  for (const auto& [key, interval] : std::exchange(arrived_, {})) {
    const Object workload = workloads_.at(key.kind->singular)->find(key.ns, key.name);
    if (!workload) continue;
    CallDetector& detector = of(workload);
    const auto before = detector.alarm();
    auto is_excused = [&, &ns = key.ns](const calls::Peer& lost, int64_t since) {
      return alarmed.contains(ns) || is_reported(ns, since) || is_restarting(ns, lost);
    };
    detector.add(shared_.ports.clock.wall_seconds(), interval, is_excused);
    if (detector.alarm()) arrived_.try_emplace(key);
    if (detector.alarm() && !before) alarmed.insert(key.ns);
    if (detector.alarm() != before) on_change_(key);
  }
  await_interval();
}

// Returns whether the destination has Pods, but none works. If that lasts, they get the Problem.
bool CallAlarms::is_restarting(const std::string& ns, const calls::Peer& peer) const {
  Object service = services_.find(ns, peer.name);
  if (peer.type == calls::PeerType::kAddress) {
    for (const auto& [name, one] : services_.all()) {
      if (one.field("spec.clusterIP") == peer.name) service = one;
    }
  }
  if (!service) return false;
  auto selector = selectors::LabelSelector::parse(diagnosis::selector_of(service));
  if (!selector || selector->requirements().empty()) return false;
  diagnosis::Moment moment{.now = shared_.ports.clock.wall_seconds()};
  auto works = [&](const Object& pod) { return diagnosis::state_of(pod, moment).working; };
  const std::vector<Object> pods = pods_.selected(service.ns(), *selector);
  return !pods.empty() && std::ranges::none_of(pods, works);
}

// Returns whether the namespace has a Problem that can belong to the same incident.
bool CallAlarms::is_reported(const std::string& ns, int64_t since) const {
  constexpr int64_t kTogetherSeconds = 120;
  const auto& all = problems_.all();
  for (auto at = all.lower_bound(std::pair(ns, std::string()));
       at != all.end() && at->first.first == ns; ++at) {
    const auto* spec = diagnosis::spec_of(at->second);
    if (spec == nullptr || spec->start().value_or(0) < since - kTogetherSeconds) continue;
    if (text_of(spec->reason()) == name_of(diagnosis::Reason::kCallsFailing) ||
        at->second.annotation(subscriptions::kCriticalAnnotation))
      return true;
  }
  return false;
}

}  // namespace kubus::controllers::problems
