#include "services/scheduler/scheduler.h"

#include <algorithm>

#include "bus/kit/requests.h"
#include "bus/metrics/metrics.h"
#include "schemas/core/v1/pod_generated.h"
#include "services/scheduler/bound_pod.h"
#include "services/scheduler/ignored_fields.h"

namespace kubus::scheduler {
namespace {

constexpr std::string_view kLease = "kube-scheduler";
constexpr std::string_view kGated = "Scheduling is blocked due to non-empty scheduling gates";
constexpr size_t kBatch = 64;       // decisions per turn, and bindings per request
constexpr size_t kMaxRequests = 8;  // with bindings, at the same time
constexpr size_t kMaxPreemptions = 1024;
constexpr bus::Duration kHeadRetry = std::chrono::milliseconds(200);

bus::LaneId pods_lane() {
  return {"", "pods", "", "", ""};
}

Revision revision_of(const kit::Informer::Change& change) {
  return change.event ? change.event->revision() : Revision();
}

metrics::Counter& attempts(const char* result) {
  return metrics::counter("scheduler_schedule_attempts_total", "Attempts to place a Pod.",
                          {{"result", result}});
}

void measure_decision(const Decision& decision) {
  static metrics::Counter &scheduled = attempts("scheduled"),
                          &unschedulable = attempts("unschedulable");
  (decision.node.empty() ? unschedulable : scheduled).Increment();
}

metrics::Gauge& pending_pods(const char* queue) {
  return metrics::gauge("scheduler_pending_pods", "Pods that wait for a node.", {{"queue", queue}});
}

void measure_queue(const Queue::Sizes& sizes) {
  static metrics::Gauge &active = pending_pods("active"), &backoff = pending_pods("backoff"),
                        &unschedulable = pending_pods("unschedulable");
  active.Set(static_cast<double>(sizes.active));
  backoff.Set(static_cast<double>(sizes.backing_off));
  unschedulable.Set(static_cast<double>(sizes.waiting));
}

// Otherwise a confined namespace could keep the room for as long as it likes. After a switch, the
// database is down until its victims have ended.
void limit_grace(const kit::Informer& pods, Decision* decision) {
  constexpr int64_t kForFairShareSeconds = 30, kForStandbySeconds = 3;
  if (decision->precedence == Precedence::kPriority) return;
  const int64_t limit =
      decision->precedence == Precedence::kStandby ? kForStandbySeconds : kForFairShareSeconds;
  for (Victim& v : decision->victims) {
    size_t slash = v.key.find('/');
    Object pod = pods.find(v.key.substr(0, slash), v.key.substr(slash + 1));
    const auto* spec = pod ? pod.as<core::v1::Pod>()->spec() : nullptr;
    if (spec && (pod.terminating() || spec->termination_grace_period_seconds().value_or(0) > limit))
      v.grace_seconds = limit;
  }
}

}  // namespace

Scheduler::Scheduler(bus::Ports ports, SchedulerOptions options, Profile profile)
    : ports_(ports),
      client_(ports, options.client),
      pods_(ports, client_, {.kind = &schema::builtin_kind("", "pods"), .trim = pod_trimmer()}),
      nodes_(ports, client_, {.kind = &schema::builtin_kind("", "nodes")}),
      namespaces_(ports, client_, {.kind = &schema::builtin_kind("", "namespaces")}),
      recorder_(ports, client_, {.component = "default-scheduler"}),
      engine_(ports.random, std::move(profile)),
      preparer_(ports, client_, engine_.profile(),
                [this](const Decision& d, const kit::Fence& f, const Status& s) {
                  on_prepared(d, f, s);
                }),
      binder_(ports, client_, [this](const Decision& d, Binder::Outcome o) { on_answer(d, o); }),
      evictor_(ports, client_,
               [this](const Decision& d, bool done, Revision r) { on_preempted(d, done, r); }),
      reporter_(ports, client_, recorder_, [this] { arm(); }),
      election_(
          ports, client_,
          {.lease = std::string(kLease),
           .identity = options.identity,
           .ttl = options.lease_ttl,
           .renew = options.lease_ttl / 3,
           .expects_no_rival = options.expects_no_rival},
          [this](const kit::Fence& fence) { on_elected(fence); }, [this] { on_lost(); }) {
  pods_.on_change([this](const kit::Informer::Change& c) { on_pod(c); });
  nodes_.on_change([this](const kit::Informer::Change& c) { on_node(c); });
  namespaces_.on_change([this](const kit::Informer::Change& c) { on_namespace(c); });
  pods_.on_progress([this] { on_progress(); });
  nodes_.on_progress([this] { on_progress(); });
  namespaces_.on_progress([this] { on_progress(); });
  for (const schema::KindInfo* kind : engine_.followed_kinds()) follow(*kind);
  namespaces_.start();
  nodes_.start();
  pods_.start();
}

// Pods, Nodes and Namespaces are followed anyway.
void Scheduler::follow(const schema::KindInfo& kind) {
  for (const kit::Informer* own : {&pods_, &nodes_, &namespaces_}) {
    if (own->options().kind == &kind) return;
  }
  auto& informer = others_.emplace_back(
      std::make_unique<kit::Informer>(ports_, client_, kit::InformerOptions{.kind = &kind}));
  informer->on_change([this](const kit::Informer::Change& c) {
    if (c.now || c.before) engine_.on_object(c.before, c.now, revision_of(c), ports_.clock.now());
  });
  informer->on_progress([this] { on_progress(); });
  informer->start();
}

// ---- events ----

void Scheduler::on_pod(const kit::Informer::Change& change) {
  if (!change.now && !change.before) return;
  engine_.on_pod(change.before, change.now, revision_of(change), ports_.clock.now());
  if (gated(change.now)) {
    kit::Cause cause{.revisions = {revision_of(change)}, .trigger = 0};
    reporter_.want(change.now, {std::string(kSchedulingGated), std::string(kGated), ""}, cause,
                   false);
  } else if (needs_node(change.now)) {
    if (change.before && gated(change.before)) reporter_.forget(key_of(change.now));
    reporter_.on_pod(change.now);
  } else {
    reporter_.forget(key_of(change.now ? change.now : change.before));
  }
}

void Scheduler::on_node(const kit::Informer::Change& change) {
  if (!change.now && !change.before) return;
  engine_.on_node(change.before, change.now, revision_of(change), ports_.clock.now());
}

void Scheduler::on_namespace(const kit::Informer::Change& change) {
  if (!change.now && !change.before) return;
  engine_.on_namespace(change.before, change.now, ports_.clock.now());
}

void Scheduler::on_progress() {
  if (fence_ && !head_) request_head();
  arm();
}

void Scheduler::on_elected(const kit::Fence& fence) {
  fence_ = fence;
  head_.reset();
  request_head();
}

void Scheduler::on_lost() {
  fence_.reset();
  head_.reset();
}

void Scheduler::on_turn() {
  turn_.reset();
  if (!may_decide()) return;
  engine_.drop_old_switches(ports_.clock.wall_seconds());
  act(engine_.decide(kBatch, ports_.clock.now()));
  reporter_.flush(*fence_);
  arm();
}

void Scheduler::on_answer(const Decision& d, Binder::Outcome outcome) {
  if (outcome == Binder::Outcome::kBound) {
    kit::Cause cause = cause_of(d);
    recorder_.normal(d.pod, "Scheduled", "Successfully assigned " + d.key + " to " + d.node, "",
                     cause);
    if (std::string fields = ignored_fields(d.pod); !fields.empty()) {
      recorder_.warning(d.pod, "NotRegarded", "Scheduled without considering " + fields, "", cause);
    }
  } else {
    engine_.binding_failed(d.key, d.pod.uid(), ports_.clock.now());
    Object pod = pods_.find(d.pod.ns(), d.pod.name());
    // The message names no node: the next attempt may choose another one.
    if (!d.message.empty() && needs_node(pod) && pod.uid() == d.pod.uid()) {
      reporter_.want(pod, {std::string(kSchedulerError), "binding rejected: " + d.message, ""},
                     cause_of(d), true);
    }
  }
  arm();
}

void Scheduler::on_prepared(const Decision& d, const kit::Fence& fence, const Status& status) {
  Object pod = pods_.find(d.pod.ns(), d.pod.name());
  bool deleted = !pod || pod.uid() != d.pod.uid();
  if (deleted || !engine_.assumed(d.key)) return;
  if (!status) {
    reporter_.want(d.pod, {std::string(kUnschedulable), status.error().message, ""}, cause_of(d),
                   true);
  }
  if (status && fence_ && fence_->epoch == fence.epoch) {
    binder_.bind({d}, fence);
  } else {
    engine_.binding_failed(d.key, d.pod.uid(), ports_.clock.now());
  }
  arm();
}

void Scheduler::on_preempted(const Decision& d, bool done, Revision written) {
  kit::Cause cause = cause_of(d);
  if (done) {
    engine_.preempted(d, written);
    for (const Victim& v : d.victims) {
      size_t slash = v.key.find('/');
      Object victim = pods_.find(v.key.substr(0, slash), v.key.substr(slash + 1));
      if (!victim || victim.uid() != v.uid) continue;
      recorder_.normal(victim, "Preempted",
                       "Preempted by pod " + std::string(d.pod.uid()) + " on node " + d.nominated,
                       "", cause);
    }
  } else {
    engine_.preemption_failed(d, ports_.clock.now());
  }
  Object pod = pods_.find(d.pod.ns(), d.pod.name());
  if (pod && pod.uid() == d.pod.uid() && needs_node(pod) && !engine_.assumed(d.key)) {
    std::string nominated = engine_.nominated(d.key);
    reporter_.want(pod, {std::string(kUnschedulable), d.message, nominated}, cause, true, written);
  }
  arm();
}

void Scheduler::on_head(uint64_t epoch, const Result<kit::Answer>& answer) {
  requesting_head_ = false;
  if (!fence_) return;
  bool good = answer && kit::status_of(answer->outcome()) && fence_->epoch == epoch;
  if (!good) {
    head_timer_ = ports_.clock.after(kHeadRetry, [this] {
      if (fence_ && !head_) request_head();
    });
    return;
  }
  head_ = Revision(answer->outcome().head());
  arm();
}

// ---- actions ----

// With the new epoch the old leader can't write any more, so the head covers all of its writes.
void Scheduler::request_head() {
  if (requesting_head_ || !pods_.synced()) return;
  requesting_head_ = true;
  client_.call(kit::events_after_request(pods_lane(), pods_.position()),
               lifetime_.bind([this, epoch = fence_->epoch](Result<kit::Answer> answer) {
                 on_head(epoch, answer);
               }));
}

bool Scheduler::may_decide() const {
  bool others_synced =
      std::all_of(others_.begin(), others_.end(), [](const auto& i) { return i->synced(); });
  return fence_ && head_ && nodes_.synced() && namespaces_.synced() && pods_.synced() &&
         others_synced && pods_.position() >= *head_ && binder_.requests() < kMaxRequests &&
         evictor_.requests() < kMaxPreemptions;
}

void Scheduler::act(std::vector<Decision> decisions) {
  std::vector<Decision> placed;
  for (Decision& d : decisions) {
    measure_decision(d);
    if (!d.node.empty()) {
      reporter_.forget(d.key);
      if (const Assignment* reserved = engine_.reservation(d.key)) {
        preparer_.prepare(std::move(d), *reserved, *fence_);
      } else {
        placed.push_back(std::move(d));
      }
    } else if (d.preempts) {
      limit_grace(pods_, &d);
      evictor_.preempt(std::move(d), *fence_);
    } else {
      reporter_.want(d.pod, {std::string(kUnschedulable), d.message, d.nominated}, cause_of(d),
                     d.tried);
    }
  }
  if (!placed.empty()) binder_.bind(std::move(placed), *fence_);
}

// Schedules the next turn for when there is something to decide or to report. Pods that arrive
// until then are decided together.
void Scheduler::arm() {
  measure_queue(engine_.sizes());
  if (!may_decide()) return;
  bus::Instant now = ports_.clock.now();
  auto due = reporter_.has_news() ? now : engine_.due(now);
  if (!due || (turn_ && turn_at_ <= *due)) return;
  turn_at_ = *due;
  turn_ = ports_.clock.after(std::max(*due - now, bus::Duration(0)), [this] { on_turn(); });
}

}  // namespace kubus::scheduler
