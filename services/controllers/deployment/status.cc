#include "services/controllers/deployment/status.h"

#include <algorithm>
#include <array>
#include <limits>
#include <set>

#include "services/controllers/deployment/tables.h"
#include "services/controllers/values.h"

namespace kubus::controllers::deployment {
namespace {

namespace json = boost::json;

constexpr std::array<const char*, 6> kCounts = {
    "replicas",          "updatedReplicas",     "readyReplicas",
    "availableReplicas", "unavailableReplicas", "terminatingReplicas"};

struct Counts {
  int64_t replicas = 0, updated = 0, ready = 0, available = 0, unavailable = 0, terminating = 0;

  std::array<int64_t, 6> all() const {
    return {replicas, updated, ready, available, unavailable, terminating};
  }
};

Counts count(const StatusInput& in) {
  Counts out;
  int64_t wanted = 0;
  auto add = [&](const Set& s) {
    wanted += s.spec;
    out.replicas += s.replicas;
    out.ready += s.ready;
    out.available += s.available;
    out.terminating += s.terminating;
  };
  if (in.fresh) {
    add(*in.fresh);
    out.updated = in.fresh->replicas;
  }
  for (const Set& s : in.old) add(s);
  out.unavailable = std::max<int64_t>(0, wanted - out.available);
  return out;
}

Counts counts_in(const apps::v1::DeploymentStatus& status) {
  return {status.replicas().value_or(0),
          status.updated_replicas().value_or(0),
          status.ready_replicas().value_or(0),
          status.available_replicas().value_or(0),
          status.unavailable_replicas().value_or(0),
          status.terminating_replicas().value_or(0)};
}

class Conditions {
 public:
  // The views refer to literals and to the observed objects.
  struct Entry {
    std::string_view type, status, reason;
    std::string message;
    std::optional<int64_t> updated, since;
  };

  Conditions(const apps::v1::DeploymentStatus& status, int64_t now) : now_(now) {
    for (const auto* c : Elements(status.conditions())) {
      all_.push_back({text_of(c->type()), text_of(c->status()), text_of(c->reason()),
                      string_of(c->message()), c->last_update_time(), c->last_transition_time()});
    }
  }

  const Entry* find(std::string_view type) const {
    auto at = std::ranges::find(all_, type, &Entry::type);
    return at == all_.end() ? nullptr : &*at;
  }
  std::string_view reason(std::string_view type) const {
    const Entry* c = find(type);
    return c ? c->reason : std::string_view();
  }

  // `refresh`: updates lastUpdateTime even if nothing changed.
  void set(const char* type, const char* status, std::string_view reason, std::string_view message,
           bool refresh = false) {
    std::optional<int64_t> since = now_;
    if (const Entry* old = find(type); old && old->status == status) {
      if (old->reason == reason && !refresh) return;
      since = old->since;
    }
    remove(type);
    all_.push_back({type, status, reason, std::string(message), now_, since});
    changed_ = true;
  }
  void remove(std::string_view type) {
    changed_ |= std::erase_if(all_, [&](const Entry& c) { return c.type == type; }) > 0;
  }

  bool changed() const { return changed_; }
  auto statuses() const {
    std::set<std::pair<std::string_view, std::string_view>> out;
    for (const Entry& c : all_) out.emplace(c.type, c.status);
    return out;
  }
  json::array to_json() const {
    auto text = [](std::optional<int64_t> t) {
      return t ? json::value(time_text(*t)) : json::value();
    };
    json::array out;
    for (const Entry& c : all_) {
      json::object each{{"type", c.type},
                        {"status", c.status},
                        {"lastUpdateTime", text(c.updated)},
                        {"lastTransitionTime", text(c.since)}};
      if (!c.reason.empty()) each["reason"] = c.reason;
      if (!c.message.empty()) each["message"] = c.message;
      out.push_back(std::move(each));
    }
    return out;
  }

 private:
  std::vector<Entry> all_;
  int64_t now_;
  bool changed_ = false;
};

class Reporter {
 public:
  Reporter(const StatusInput& in, int64_t now)
      : in_(in),
        now_(now),
        old_(deployment_status(in.deployment)),
        before_(counts_in(old_)),
        counts_(count(in)),
        conditions_(old_, now) {
    auto seconds = deployment_spec(in.deployment).progress_deadline_seconds();
    if (seconds && *seconds != std::numeric_limits<int32_t>::max()) deadline_ = *seconds;
  }

  StatusOutput run() {
    set_available();
    set_progressing();
    set_failure();
    StatusOutput out;
    out.retry_in = retry_in_;
    auto counts = counts_.all();
    bool same = counts == before_.all() &&
                old_.observed_generation().value_or(0) == in_.deployment.generation() &&
                old_.collision_count().value_or(0) == in_.collisions;
    if (same && !conditions_.changed()) return out;
    json::object status(kCounts.size() + 3);
    for (size_t i = 0; i < kCounts.size(); ++i) status[kCounts[i]] = counts[i];
    status["observedGeneration"] = in_.deployment.generation();
    if (in_.collisions > 0) status["collisionCount"] = in_.collisions;
    if (conditions_.changed()) status["conditions"] = conditions_.to_json();
    out.urgent = is_urgent();
    out.patch = json::serialize(json::object{{"status", std::move(status)}});
    return out;
  }

 private:
  void set_available() {
    if (counts_.available >= in_.limits.min_available()) {
      conditions_.set("Available", "True", "MinimumReplicasAvailable",
                      "Deployment has minimum availability.");
    } else {
      conditions_.set("Available", "False", "MinimumReplicasUnavailable",
                      "Deployment does not have minimum availability.");
    }
  }

  // Whether the number of available Pods or the status of a condition changed, or an event of this
  // pass has to be recorded.
  bool is_urgent() const {
    if (in_.event != RolloutEvent::kNone) return true;
    if (old_.collision_count().value_or(0) != in_.collisions) return true;
    if (before_.ready != counts_.ready || before_.available != counts_.available) return true;
    return conditions_.changed() && conditions_.statuses() != Conditions(old_, now_).statuses();
  }

  std::string set_label() const { return "ReplicaSet \"" + in_.fresh_name + "\""; }

  void set_progressing() {
    if (!deadline_) return;
    switch (in_.event) {
      case RolloutEvent::kCreated:
        return conditions_.set("Progressing", "True", "NewReplicaSetCreated",
                               "Created new replica set \"" + in_.fresh_name + "\"", true);
      case RolloutEvent::kFound:
        return conditions_.set("Progressing", "True", "FoundNewReplicaSet",
                               "Found new replica set \"" + in_.fresh_name + "\"", true);
      case RolloutEvent::kPaused:
        return conditions_.set("Progressing", "Unknown", "DeploymentPaused",
                               "Deployment is paused");
      case RolloutEvent::kResumed:
        return conditions_.set("Progressing", "Unknown", "DeploymentResumed",
                               "Deployment is resumed");
      case RolloutEvent::kNone:
        break;
    }
    // A paused Deployment makes no progress. Another reason would count as a new pause.
    if (conditions_.reason("Progressing") == "DeploymentPaused") return;
    bool was_complete = conditions_.reason("Progressing") == "NewReplicaSetAvailable";
    if (was_complete && counts_.replicas == counts_.updated) return;
    if (complete(in_)) {
      return conditions_.set("Progressing", "True", "NewReplicaSetAvailable",
                             set_label() + " has successfully progressed.");
    }
    if (progressed()) {
      conditions_.set("Progressing", "True", "ReplicaSetUpdated", set_label() + " is progressing.",
                      true);
    }
    check_deadline();
  }

  bool progressed() const {
    int64_t old_ones = counts_.replicas - counts_.updated;
    return counts_.updated > before_.updated || old_ones < before_.replicas - before_.updated ||
           counts_.ready > before_.ready || counts_.available > before_.available;
  }

  void check_deadline() {
    const Conditions::Entry* c = conditions_.find("Progressing");
    if (!c || c->reason == "ProgressDeadlineExceeded" || !c->updated) return;
    int64_t left = *c->updated + *deadline_ - now_;
    // The time doesn't count while a Guard holds a new Pod that is available.
    bool waits = in_.held && in_.fresh != nullptr && in_.fresh->available > 0;
    if (waits) {
      if (2 * left <= *deadline_)
        conditions_.set("Progressing", "True", "ReplicaSetUpdated",
                        set_label() + " is held by a Guard.", true);
      retry_in_ = (*deadline_ + 1) / 2;
    } else if (left > 0) {
      retry_in_ = left;
    } else {
      conditions_.set("Progressing", "False", "ProgressDeadlineExceeded",
                      set_label() + " has timed out progressing.");
    }
  }

  // Copies the failure of a set to create its Pods.
  void set_failure() {
    const apps::v1::ReplicaSetCondition* found = nullptr;
    auto find_failure = [&](const Set& s) {
      if (found) return;
      for (const auto* c : Elements(status_of_set(s.object).conditions())) {
        if (text_of(c->type()) == "ReplicaFailure") found = c;
      }
    };
    if (in_.fresh) find_failure(*in_.fresh);
    for (const Set& s : in_.old) find_failure(s);
    if (!found) return conditions_.remove("ReplicaFailure");
    conditions_.set("ReplicaFailure", "True", text_of(found->reason()), text_of(found->message()));
  }

  const StatusInput& in_;
  int64_t now_;
  const apps::v1::DeploymentStatus& old_;
  Counts before_, counts_;
  Conditions conditions_;
  std::optional<int64_t> deadline_, retry_in_;
};

}  // namespace

bool complete(const StatusInput& in) {
  Counts c = count(in);
  return in.fresh && c.updated == in.limits.wanted && c.replicas == in.limits.wanted &&
         c.available == in.limits.wanted;
}

StatusOutput status_of(const StatusInput& in, int64_t now) {
  return Reporter(in, now).run();
}

}  // namespace kubus::controllers::deployment
