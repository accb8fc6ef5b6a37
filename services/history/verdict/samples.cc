#include "services/history/verdict/samples.h"

#include <algorithm>

#include "services/common/kinds/kept/query.h"
#include "services/history/explanation/place/traffic.h"

namespace kubus::verdict {
namespace {

class Sorter {
 public:
  explicit Sorter(const Facts& facts) : facts_(facts), settled_(settled_at(facts)) {
    for (const auto& [key, subject] : facts.subjects) {
      if (subject.tenure.taken) taken_ = std::min(taken_, subject.tenure.taken->time);
      for (const releases::PodLife& pod : subject.rollout.pods)
        pods_[{key.ns, pod.last.name}].push_back({&key, &pod});
    }
  }

  Samples run() && {
    for (bool tested : {false, true}) {
      for (const requests::Figures& one : tested ? facts_.tests : facts_.figures) {
        for (const auto& [place, tally] : one.rows)
          add({tested, one.route, place.rule}, one, place, tally);
      }
    }
    for (const auto& [source, steps] : of_new_pod_) add_new_pod(source.first, source.second, steps);
    for (auto& [name, rule] : out_) {
      rule.is_new = rule.baseline.empty();
      if (rule.is_new) rule.baseline = baseline_without_pod_[name];
      if (rule.baseline.empty() && !name.tested) rule.baseline = baseline_of_route_[name.route];
    }
    return std::move(out_);
  }

 private:
  struct Pod {
    const ObjectKey* workload = nullptr;
    const releases::PodLife* life = nullptr;
    bool operator<(const Pod& other) const { return life->last.uid < other.life->last.uid; }
  };

  // A StatefulSet gives its new Pod the name of the old one. Returns nullopt if either may have
  // answered in that interval, and an empty Pod if it belongs to no watched workload.
  std::optional<Pod> pod_at(const std::string& ns, const std::string& name,
                            const requests::Figures& interval) {
    Pod out;
    for (const Pod& pod : pods_[{ns, name}]) {
      const int64_t created = pod.life->last.created;
      if (out.life != nullptr && created > interval.start + interval.seconds) break;
      if (out.life != nullptr && created >= interval.start) return std::nullopt;
      out = pod;
    }
    return out;
  }

  // An old Pod closes its port when it stops. Test requests have the time at which their poll
  // began.
  static bool is_stopping(const Pod& pod, const requests::Figures& interval) {
    constexpr int64_t kPollSeconds = 5;
    return pod.life != nullptr && !pod.life->is_new && pod.life->ending_since != 0 &&
           interval.start + interval.seconds + kPollSeconds >= pod.life->ending_since;
  }

  void add(const RuleName& name, const requests::Figures& interval, const requests::Place& place,
           const requests::Tally& tally) {
    // The Ingress's own redirects show nothing of the application.
    if (!name.tested && place.service.empty() && tally.successes() == tally.total()) return;
    RuleSamples& rule = out_[name];
    const size_t slash = place.service.find('/');
    const std::string ns =
        slash == std::string::npos ? name.route.ns : place.service.substr(0, slash);
    if (!rule.watched && seen_.emplace(name, place).second)
      rule.watched = name.tested || is_watched(name, ns, place);
    const int64_t start = interval.start;
    if (start + interval.seconds <= facts_.changed_at) {
      (place.pod.empty() ? baseline_without_pod_[name] : rule.baseline)[start] += tally;
      if (!place.pod.empty() && !name.tested) baseline_of_route_[name.route][start] += tally;
      return;
    }
    const std::optional<Pod> pod = pod_at(ns, place.pod, interval);
    if (!pod || (is_unreachable(tally) && is_stopping(*pod, interval))) return;
    const bool is_survivor = pod->life != nullptr && pod->life->last.created < facts_.changed_at;
    if (pod->life != nullptr && pod->life->is_new) {
      of_new_pod_[{name, *pod}][start] += tally;
    } else if (start >= settled_) {
      rule.after[start] += tally;
    } else if (start >= facts_.changed_at && !place.pod.empty() &&
               (is_survivor || start + interval.seconds <= taken_)) {
      rule.old[start] += tally;
    }
  }

  // A Pod without a probe gets requests before its program listens.
  void add_new_pod(const RuleName& name, const Pod& pod, const Steps& steps) {
    auto first = std::ranges::find_if(steps, [](const auto& step) {
      return !is_unreachable(step.second) || step.second.errors() < step.second.total();
    });
    if (first == steps.end()) {
      first = steps.begin();
    } else if (is_unreachable(first->second)) {
      ++first;  // it began to listen within this step
    }
    for (RuleSamples& rule = out_.at(name); first != steps.end(); ++first) {
      rule.after[first->first] += first->second;
      rule.of_new_pods[*pod.workload] += first->second;
    }
  }

  bool is_watched(const RuleName& name, const std::string& ns, requests::Place place) const {
    place.service.erase(0, place.service.find('/') + 1);
    return std::ranges::any_of(facts_.subjects, [&](const auto& entry) {
      const auto& [key, subject] = entry;
      if (!subject.watched.has_requests()) return false;
      return key == name.key() ||
             (key.ns == ns &&
              requests::counts_for(place, kept::owner_name(key.kind->kind, key.name)));
    });
  }

  const Facts& facts_;
  int64_t settled_, taken_ = INT64_MAX;
  std::map<std::pair<std::string, std::string>, std::vector<Pod>> pods_;  // oldest first
  std::set<std::pair<RuleName, requests::Place>> seen_;
  std::map<std::pair<RuleName, Pod>, Steps> of_new_pod_;
  std::map<RuleName, Steps> baseline_without_pod_;
  std::map<requests::RouteName, Steps> baseline_of_route_;
  Samples out_;
};

}  // namespace

ObjectKey RuleName::key() const {
  if (route.resource != "services") return explanation::route_key(route);
  return {&schema::builtin_kind("", "services"), route.ns, route.name};
}

Samples samples_of(const Facts& facts) {
  return Sorter(facts).run();
}

int64_t settled_at(const Facts& facts) {
  int64_t out = facts.changed_at;
  for (const auto& [key, subject] : facts.subjects) {
    const releases::Tenure& tenure = subject.tenure;
    if (tenure.taken && !tenure.resumed) return INT64_MAX;
    if (tenure.resumed) out = std::max(out, tenure.resumed->time);
    if (!subject.rollout.rolls() || !subject.now.object) continue;
    if (subject.rollout.is_under_way()) return INT64_MAX;
    out = std::max(out, subject.rollout.finished_at);
  }
  return out + 1;
}

}  // namespace kubus::verdict
