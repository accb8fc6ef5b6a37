#include "services/controllers/deployment/rollout.h"

#include <algorithm>
#include <cmath>
#include <numeric>

#include "services/controllers/deployment/tables.h"
#include "services/controllers/deployment/template.h"
#include "services/controllers/values.h"

namespace kubus::controllers::deployment {
namespace {

namespace json = boost::json;

int64_t sum(const std::vector<Set>& sets, int64_t Set::*field) {
  return std::accumulate(sets.begin(), sets.end(), int64_t{0},
                         [&](int64_t n, const Set& s) { return n + s.*field; });
}

void set_target(std::vector<Target>* out, Set* set, int64_t replicas) {
  if (set && set->spec != replicas) out->push_back({set, replicas});
}

// Scales down old sets: first Pods that aren't available, then as many as the limits allow.
void shrink_old(const Limits& limits, const Set* fresh, std::vector<Set>& old,
                std::vector<Target>* out) {
  int64_t fresh_spec = fresh ? fresh->spec : 0;
  int64_t fresh_missing = fresh ? fresh->spec - fresh->confirmed_available() : 0;
  int64_t all = fresh_spec + sum(old, &Set::spec);
  int64_t removable = all - limits.min_available() - fresh_missing;
  int64_t available = fresh ? fresh->confirmed_available() : 0;
  for (const Set& s : old) available += s.confirmed_available();
  std::vector<int64_t> next;
  for (Set& s : old) {
    int64_t broken =
        std::clamp<int64_t>(s.spec - s.confirmed_available(), 0, std::max<int64_t>(removable, 0));
    next.push_back(s.spec - broken);
    removable -= broken;
  }
  int64_t spare = std::min(available - limits.min_available(), removable);
  std::vector<size_t> order(old.size());
  std::iota(order.begin(), order.end(), 0);
  std::ranges::stable_partition(order, [&](size_t i) { return old[i].rejected; });
  for (size_t i : order) {
    int64_t removed = std::clamp<int64_t>(next[i], 0, std::max<int64_t>(spare, 0));
    spare -= removed;
    set_target(out, &old[i], next[i] - removed);
  }
}

}  // namespace

Limits limits_of(const Object& deployment) {
  Limits out;
  out.wanted = deployment_spec(deployment).replicas().value_or(1);
  const json::object strategy = part_of(deployment, "spec.strategy");
  out.recreate = text_in(strategy, "type") == "Recreate";
  if (out.recreate) return out;
  const json::object& rolling = object_in(strategy, "rollingUpdate");
  out.surge = share_in(rolling, "maxSurge", out.wanted, true, "25%");
  out.unavailable = share_in(rolling, "maxUnavailable", out.wanted, false, "25%");
  // If both round to 0, the rollout would never proceed.
  if (out.surge == 0 && out.unavailable == 0) out.unavailable = 1;
  out.unavailable = std::min(out.unavailable, out.wanted);
  return out;
}

// Pods of an old set that was scaled down count until they are gone.
int64_t new_set_size(const Limits& limits, int64_t present_in_new, const std::vector<Set>& old) {
  int64_t all = present_in_new;
  for (const Set& s : old) all += std::max(s.spec, s.replicas);
  int64_t room = std::max<int64_t>(0, limits.max_pods() - all);
  return std::min(limits.wanted, present_in_new + room);
}

std::vector<Target> roll(const Limits& limits, Set* fresh, std::vector<Set>& old) {
  std::vector<Target> out;
  if (fresh) {
    int64_t next =
        fresh->spec > limits.wanted ? limits.wanted : new_set_size(limits, fresh->spec, old);
    set_target(&out, fresh, next);
    // Scales up and down in separate steps: new Pods aren't available yet.
    if (!out.empty()) return out;
  }
  shrink_old(limits, fresh, old, &out);
  return out;
}

std::vector<Target> hold(const Limits& limits, Set* fresh, std::vector<Set>& old) {
  if (fresh != nullptr && fresh->spec > 0) return {};
  if (fresh != nullptr && new_set_size(limits, 0, old) > 0) return {{fresh, 1}};
  if (sum(old, &Set::spec) < limits.max_pods()) return {};
  // Without a surge, one old Pod makes room.
  std::vector<Target> out;
  shrink_old(limits, fresh, old, &out);
  out.resize(std::min<size_t>(out.size(), 1));
  for (Target& one : out) one.replicas = one.set->spec - 1;
  return out;
}

std::vector<Target> recreate(const Limits& limits, Set* fresh, std::vector<Set>& old,
                             bool old_pods) {
  std::vector<Target> out;
  for (Set& s : old) set_target(&out, &s, 0);
  if (out.empty() && !old_pods) set_target(&out, fresh, limits.wanted);
  return out;
}

std::vector<Target> scale(const Limits& limits, Set* fresh, std::vector<Set>& old) {
  std::vector<Target> out;
  std::vector<Set*> active;
  if (fresh && fresh->spec > 0) active.push_back(fresh);
  for (Set& s : old) {
    if (s.spec > 0) active.push_back(&s);
  }
  if (active.size() <= 1) {
    Set* only = !active.empty() ? active[0] : fresh ? fresh : old.empty() ? nullptr : &old.back();
    set_target(&out, only, limits.wanted);
    return out;
  }
  if (fresh && fresh->spec == limits.wanted && fresh->available == limits.wanted) {
    for (Set& s : old) set_target(&out, &s, 0);
    return out;
  }
  int64_t all = 0;
  for (const Set* s : active) all += s->spec;
  int64_t target = limits.max_pods();
  int64_t left = target - all;
  // The largest first; among equals the newest when scaling up, the oldest when scaling down.
  std::stable_sort(active.begin(), active.end(), [&](const Set* a, const Set* b) {
    if (a->spec != b->spec) return a->spec > b->spec;
    return left > 0 ? a->created > b->created : a->created < b->created;
  });
  for (Set* s : active) {
    int64_t part =
        static_cast<int64_t>(std::llround(static_cast<double>(s->spec) *
                                          static_cast<double>(target) / static_cast<double>(all))) -
        s->spec;
    part = left > 0 ? std::clamp<int64_t>(part, 0, left) : std::clamp<int64_t>(part, left, 0);
    left -= part;
    int64_t next = std::max<int64_t>(0, s->spec + part);
    if (s == active.back()) next = std::max<int64_t>(0, next + left);
    set_target(&out, s, next);
  }
  return out;
}

}  // namespace kubus::controllers::deployment
