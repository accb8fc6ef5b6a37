#include "services/controllers/problems/request_alarms.h"

#include <fmt/format.h>

#include <algorithm>

#include "bus/request_subjects.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/requests/edition.h"
#include "services/common/kinds/requests/names.h"
#include "services/history/diagnosis/diagnose.h"
#include "services/history/diagnosis/indexes.h"

namespace kubus::controllers::problems {
namespace {

// Without any request for this time, an alarm ends unconfirmed.
constexpr std::chrono::minutes kMaxSilence{30};
constexpr std::chrono::seconds kFailureCounts{10};

std::optional<requests::Alarm> alarm_in(const Object& problem, const Object& route) {
  auto bad = diagnosis::bad_requests_in(problem, route);
  if (!bad) return std::nullopt;
  std::string_view text = problem.annotation(kAlarmAnnotation).value_or("");
  auto usual = parse_real(take_until(&text, ' '));
  auto bucket = parse_integer<size_t>(take_until(&text, ' '));
  if (!usual || !(*usual >= 0 && *usual <= 1) || !bucket || *bucket >= requests::kBuckets)
    return std::nullopt;
  return requests::Alarm{requests::kSignals[bad->signal], std::string(text),
                         std::max<int64_t>(bad->start, 0), *usual, *bucket};
}

}  // namespace

std::string annotation_of(const requests::Alarm& alarm) {
  return fmt::format("{:.4f} {} {}", alarm.usual, alarm.bucket, alarm.rule);
}

bus::Duration rest_of_interval(bus::Clock& clock) {
  constexpr bus::Duration kInterval = std::chrono::seconds(requests::kIntervalSeconds),
                          kTransit = std::chrono::milliseconds(500);
  return kInterval - (bus::Duration(clock.wall_ns()) - kTransit) % kInterval;
}

RequestAlarms::RequestAlarms(Shared& shared, std::function<void(const ObjectKey&)> on_change)
    : shared_(shared),
      on_change_(std::move(on_change)),
      problems_(shared.informers.of("kubus.io", "problems")) {
  Informers& all = shared.informers;
  // New Pods show in the EndpointSlices.
  std::vector<kit::Informer*> inputs{&all.of("discovery.k8s.io", "endpointslices"),
                                     &all.metadata("", "configmaps"), &all.metadata("", "secrets")};
  for (std::string_view resource : requests::kRouteResources) {
    routes_[resource] = &all.of(requests::route_kind(resource).group, resource);
    inputs.push_back(routes_[resource]);
  }
  for (kit::Informer* informer : inputs) {
    informer->on_change([this](const kit::Informer::Change& c) {
      if (!c.now && c.before) states_.erase(c.before.key());
      if (!c.now || !revision_of(c)) return;
      if (c.before && requests::is_route(c.now.kind().builtin_resource()) &&
          requests::edition_of(c.before) == requests::edition_of(c.now))
        return;
      changed_[std::string(c.now.ns())] = shared_.ports.clock.now();
    });
  }
  all.of("", "namespaces").on_change([this](const kit::Informer::Change& c) {
    if (!c.now && c.before) changed_.erase(std::string(c.before.name()));
  });
  subscription_ = shared.ports.bus.subscribe(bus::request_figures_in(shared.client.subjects(), ""),
                                             [this](const bus::Message& m) { on_message(m); });
}

Object RequestAlarms::find(const requests::RouteName& route) const {
  if (!requests::is_route(route.resource)) return {};
  return routes_.at(route.resource)->find(route.ns, route.name);
}

RequestAlarms::State& RequestAlarms::state_of(const Object& route) {
  State& state = states_[route.key()];
  if (state.uid != route.uid()) state = {.uid = std::string(route.uid())};
  state.detector.set_limits(
      requests::limits_in(route.annotation(requests::kLimitsAnnotation).value_or("")));
  if (std::exchange(state.knows_problem, true) || state.detector.alarm()) return state;
  ObjectKey place = diagnosis::problem_key(route.key());
  if (auto alarm = alarm_in(problems_.find(place.ns, place.name), route))
    state.detector.resume(*alarm, shared_.ports.clock.wall_seconds());
  await_requests(route.key(), &state);
  return state;
}

void RequestAlarms::await_requests(const ObjectKey& route, State* state) {
  if (!state->detector.alarm()) return state->silence.reset();
  state->silence = shared_.ports.clock.after(kMaxSilence, [this, route, state] {
    state->detector.abandon();
    on_change_(route);
  });
}

void RequestAlarms::settle_later(const ObjectKey& route, State* state) {
  if (!state->detector.alarm()) return state->settling.reset();
  constexpr std::chrono::seconds kWait{requests::kSettleSeconds + 1};
  state->settling = shared_.ports.clock.after(kWait, [this, route, state] {
    state->detector.add(shared_.ports.clock.wall_seconds(), {}, false);
    if (!state->detector.alarm()) state->silence.reset();
    on_change_(route);
  });
}

void RequestAlarms::take_over() {
  for (auto& [route, state] : states_) state.knows_problem = false;
}

bool RequestAlarms::is_failing(const Object& route) {
  auto state = states_.find(route.key());
  return state != states_.end() && shared_.ports.clock.now() < state->second.failing_until;
}

// Figures count for the interval in which they arrive, so the clocks of nodes needn't be right.
void RequestAlarms::on_message(const bus::Message& message) {
  auto figures = requests::decode(as_text(message.payload.view()));
  if (!figures || !problems_.synced() || !find(figures->route)) return;
  for (const auto& [place, tally] : figures->rows) {
    // The Ingress's own redirects, as to HTTPS, show nothing of the application.
    if (place.service.empty() && tally.successes() == tally.total()) continue;
    // A rule's name ends up in the Problem, whose readers may not read the route. So it is a hash.
    arrived_[figures->route][fmt::format("{:x}", std::hash<std::string>()(place.rule))] += tally;
  }
  if (timer_) return;
  timer_ =
      shared_.ports.clock.after(rest_of_interval(shared_.ports.clock), [this] { on_interval(); });
}

void RequestAlarms::on_interval() {
  constexpr std::chrono::minutes kShortly{5};
  timer_.reset();
  bus::Clock& clock = shared_.ports.clock;
  for (const auto& [name, rules] : std::exchange(arrived_, {})) {
    Object route = find(name);
    if (!route) continue;
    State& state = state_of(route);
    requests::Tally whole;
    for (const auto& [rule, tally] : rules) whole += tally;
    if (whole.errors() > whole.successes()) state.failing_until = clock.now() + kFailureCounts;
    if (whole.errors() < whole.successes()) state.failing_until = {};
    requests::Detector& detector = state.detector;
    auto before = detector.alarm();
    auto changed = changed_.find(name.ns);
    detector.add(clock.wall_seconds(), rules,
                 changed != changed_.end() && clock.now() - changed->second < kShortly);
    // A scanner's 404s show neither the fault nor its end.
    if (!state.silence || whole.errors() + whole.successes() + whole.missing_pages > 0)
      await_requests(route.key(), &state);
    settle_later(route.key(), &state);
    if (detector.alarm() != before) on_change_(route.key());
  }
}

}  // namespace kubus::controllers::problems
