#include "bus/kit/reconciler.h"

#include <algorithm>
#include <unordered_map>
#include <unordered_set>

#include <map>
#include "bus/kit/requests.h"
#include "bus/kit/work_queue.h"
#include "bus/list_failure.h"
#include "bus/metrics/metrics.h"
#include "schemas/lib/base/check.h"
#include "schemas/lib/base/lifetime.h"
#include "schemas/lib/base/utf8.h"

namespace kubus::kit {
namespace {

constexpr size_t kRevisionsKept = 4, kMinKeysSwept = 16;
constexpr int kPassesPerTurn = 128;  // then messages and other reconcilers have their turn
constexpr bus::Duration kRetryAfterTimeout = std::chrono::seconds(1);
constexpr bus::Duration kClockCheck = std::chrono::seconds(30),
                        kClockJump = std::chrono::seconds(30);

// Errors that are retried without a warning.
bool transient(Code code) {
  return code == Code::kConflict || code == Code::kUnavailable || code == Code::kTimeout ||
         code == Code::kTooManyRequests || code == Code::kNotFound || code == Code::kAlreadyExists;
}

bool is_refusal(const Result<Answer>& answer) {
  Status first = answer ? status_of(answer->outcome()) : answer.error();
  return !first && !transient(first.error().code);
}

// Owners try to replace their objects until the deletion of the namespace reaches them too.
bool namespace_is_terminating(const Error& error) {
  return std::ranges::any_of(error.causes,
                             [](const auto& c) { return c.reason == "NamespaceTerminating"; });
}

void keep_newest(std::vector<Revision>* revisions) {
  std::sort(revisions->begin(), revisions->end());
  revisions->erase(std::unique(revisions->begin(), revisions->end()), revisions->end());
  if (revisions->size() > kRevisionsKept) {
    revisions->erase(revisions->begin(), revisions->end() - kRevisionsKept);
  }
}

// Reconcilers of the same name add to the same metrics.
class QueueMetrics {
 public:
  explicit QueueMetrics(const metrics::Labels& labels)
      : depth_(metrics::gauge("workqueue_depth", "Keys that are ready to be reconciled.", labels)),
        retries_(metrics::counter("workqueue_retries_total", "Passes that failed.", labels)),
        duration_(metrics::durations("workqueue_work_duration_seconds",
                                     "Time of a pass, with its writes.", labels)) {}
  ~QueueMetrics() { set_depth(0); }
  QueueMetrics(const QueueMetrics&) = delete;

  void set_depth(size_t keys) {
    depth_.Increment(static_cast<double>(keys) - static_cast<double>(std::exchange(keys_, keys)));
  }
  void count_pass(bus::Duration took, bool failed) {
    metrics::observe(duration_, took);
    if (failed) retries_.Increment();
  }

 private:
  metrics::Gauge& depth_;
  metrics::Counter& retries_;
  metrics::Histogram& duration_;
  size_t keys_ = 0;
};

// Counts, while it exists, an object whose status can't be written, as under a policy that denies
// everything. The object then keeps showing its last state, however healthy.
class RefusedStatus {
 public:
  explicit RefusedStatus(const schema::KindInfo& kind)
      : gauge_(metrics::gauge(bus::kRefusedStatusesMetric, "Objects whose last status was refused.",
                              {{"resource", kind.resource}})) {
    gauge_.Increment();
  }
  ~RefusedStatus() { gauge_.Decrement(); }
  RefusedStatus(const RefusedStatus&) = delete;

 private:
  metrics::Gauge& gauge_;
};

struct OwnWrite {
  ObjectKey key;
  Revision revision;
  bool conflicted = false;  // then the revision is that of another writer
};

// Counts the keys that have written in this second and in the one before.
class Writers {
 public:
  void add(const std::string& key, bus::Instant now) {
    if (now - began_ >= kWindow) {
      before_ = now - began_ < 2 * kWindow ? keys_.size() : 0;
      keys_.clear();
      began_ = now;
    }
    keys_.insert(std::hash<std::string>()(key));
  }
  size_t count(bus::Instant now) const {
    if (now - began_ >= 2 * kWindow) return 0;
    return now - began_ >= kWindow ? keys_.size() : std::max(before_, keys_.size());
  }

 private:
  static constexpr bus::Duration kWindow = std::chrono::seconds(1);

  bus::Instant began_;
  std::unordered_set<size_t> keys_;
  size_t before_ = 0;
};

}  // namespace

struct Reconciler::Impl {
  // The state of a key that is dirty, running, waiting or failing.
  struct KeyState {
    std::vector<Revision> revisions;
    bool by_event = false, by_start = false;
    int failures = 0;
    std::vector<OwnWrite> own_writes;      // by revision
    std::optional<bus::Instant> deferred;  // since when a status change is deferred
  };

  class Run;

  Impl(bus::Ports p, Client& c, ReconcilerOptions o, const std::vector<Informer*>& i, Reconcile r)
      : ports(p), client(c), options(std::move(o)), reconcile(std::move(r)), queue(p.clock, [this] {
          on_ready();
        }) {
    for (Informer* informer : i) follow(informer);
  }

  void follow(Informer* informer) {
    informers.push_back(informer);
    informer->on_progress(lifetime.bind([this] { on_progress(); }));
  }

  // ---- callbacks ----

  void add(const std::string& key, Revision revision, bus::Duration delay) {
    KeyState& state = keys[key];
    bool listed = !revision && !synced();
    if (revision) {
      state.by_event = true;
      state.revisions.push_back(revision);
      keep_newest(&state.revisions);
    }
    state.by_start |= listed;
    listed ? queue.add_behind(key) : queue.add_after(key, delay);
    measured.set_depth(queue.ready());
  }

  void on_progress() {
    if (!parked.empty()) {
      auto waited = std::exchange(parked, {});
      for (const std::string& key : waited) queue.add(key);
    }
    queue.wake();
  }

  // Passes compute their delays from the wall clock, and timers follow the monotonic one. So a key
  // that got its delay while the wall clock was set back runs again when that clock has returned.
  // A jump beyond that wakes no key, because objects would expire by a wrong time.
  void note_long_delay(const std::string& key) {
    bus::Duration lead = wall_lead();
    highest_lead = std::max(highest_lead, lead);
    if (highest_lead - lead <= kClockJump) return;
    wall_leads[key] = lead;
    if (!clock_timer) check_clock();
  }

  void check_clock() {
    bus::Duration now = wall_lead();
    for (const auto& [key, lead] : wall_leads) {
      if (now - lead > kClockJump && now - highest_lead < kClockJump) queue.add(key);
    }
    clock_timer =
        wall_leads.empty() ? nullptr : ports.clock.after(kClockCheck, [this] { check_clock(); });
  }

  bool has_room();
  void on_ready();
  void on_finished(Run& run);

  // ---- queries ----

  bool synced() const {
    return std::all_of(informers.begin(), informers.end(), [](Informer* i) { return i->synced(); });
  }

  bus::Duration wall_lead() const {
    return bus::Duration(ports.clock.wall_ns() - ports.clock.now().ns);
  }

  bool runs() const { return enabled && !paused && synced(); }

  bus::Duration status_wait() const {
    constexpr int kAnswers = 20;
    return std::clamp(client.stats().answer_time * kAnswers, options.status_wait,
                      options.status_wait_most);
  }

  // Checks only informers that follow the object: the others cannot be behind on it.
  bool seen(const OwnWrite& write) const {
    return std::all_of(informers.begin(), informers.end(), [&](Informer* i) {
      const InformerOptions& o = i->options();
      bool follows =
          schema::same_kind(o.kind, write.key.kind) && (o.ns.empty() || o.ns == write.key.ns);
      return !follows || i->has_seen(write.key, write.revision);
    });
  }

  bool must_wait(KeyState& state) {
    std::vector<OwnWrite>& writes = state.own_writes;
    while (!writes.empty() && seen(writes.back())) writes.pop_back();
    return !writes.empty();
  }

  void note_write(const std::string& key, OwnWrite write) {
    std::vector<OwnWrite>& writes = keys[key].own_writes;
    auto at = std::ranges::upper_bound(writes, write.revision, {}, &OwnWrite::revision);
    writes.insert(at, std::move(write));
  }

  static bool is_idle(const KeyState& s) {
    return s.revisions.empty() && !s.by_event && !s.by_start && !s.failures &&
           s.own_writes.empty() && !s.deferred;
  }

  // A key whose last pass has written may never run again, as after a deletion. Such keys are
  // dropped whenever the number of keys has doubled.
  void drop_idle(const std::string& key) {
    if (is_idle(keys[key])) keys.erase(key);
    if (keys.size() < sweep_at) return;
    for (auto at = keys.begin(); at != keys.end();)
      at = !must_wait(at->second) && is_idle(at->second) ? keys.erase(at) : std::next(at);
    sweep_at = std::max(kMinKeysSwept, 2 * keys.size());
  }

  bus::Ports ports;
  Client& client;
  ReconcilerOptions options;
  std::vector<Informer*> informers;
  Reconcile reconcile;
  WorkQueue queue;
  std::unordered_map<std::string, KeyState> keys;
  size_t sweep_at = kMinKeysSwept;
  Writers writers;
  std::vector<std::string> parked;  // keys that wait until the informers show their own writes
  std::unordered_map<std::string, std::shared_ptr<Run>> running;
  std::map<std::string, bus::Duration> wall_leads;  // of the keys in note_long_delay()
  bus::Duration highest_lead = wall_lead();
  std::unique_ptr<bus::Timer> room_timer, clock_timer;
  std::unordered_map<std::string, RefusedStatus> refused;
  std::optional<Fence> fence;
  bool paused = false, enabled = true;
  Stats stats;
  QueueMetrics measured{metrics::Labels{{"name", options.name}}};
  Lifetime lifetime;
};

// One pass and its writes. Exists until all writes are answered.
class Reconciler::Impl::Run : public Pass, public std::enable_shared_from_this<Run> {
 public:
  Run(Impl& shell, std::string key, kit::Cause cause)
      : shell_(shell), key_(std::move(key)), cause_(std::move(cause)) {}

  const std::string& key() const override { return key_; }
  const kit::Cause& cause() const override { return cause_; }

  void create(const schema::KindInfo& kind, std::string_view ns,
              const boost::json::value& value) override {
    auto request = create_request(kind, ns, value, {});
    if (!request) return fail(request.error());
    send(*std::move(request));
  }

  void merge_patch(const ObjectKey& key, std::string patch, std::string_view subresource,
                   std::string_view uid, Revision revision) override {
    WriteOptions options;
    options.subresource = subresource;
    options.uid = uid;
    options.revision = revision;
    send(merge_patch_request(key, repaired_utf8(patch), options));  // as in Client::merge_patch
  }

  void tell_status(const ObjectKey& key, std::string patch, bool urgent, std::string_view uid,
                   Revision revision) override {
    if (urgent || !defer_status({})) merge_patch(key, std::move(patch), "status", uid, revision);
  }

  bool defer_status(bus::Duration least) override {
    bus::Instant now = shell_.ports.clock.now();
    bus::Instant since = shell_.keys[key_].deferred.value_or(now);
    bus::Duration left = std::max(shell_.status_wait(), least) - (now - since);
    if (left <= bus::Duration(0)) return false;
    deferred_ = since;
    again_after(left);
    return true;
  }

  void remove(const ObjectKey& key, std::string_view uid,
              std::optional<int64_t> grace_seconds) override {
    WriteOptions options;
    options.uid = uid;
    send(delete_request(key, grace_seconds, options));
  }

  void send(wire::RequestT request) override { send(std::move(request), nullptr); }

  void send(wire::RequestT request, std::function<void(const Result<Answer>&)> then) override {
    if (request.operations.empty()) return;
    std::vector<ObjectKey> touched;
    for (auto& op : request.operations) {
      op->return_object = false;
      // Deleting a collection changes many objects or none: there is no single one to wait for.
      bool one = op->verb != wire::Verb::DeleteCollection;
      const auto* kind = one ? shell_.ports.kinds.by_resource(op->group, op->resource) : nullptr;
      touched.push_back({kind, op->namespace_, op->name});
    }
    bool deletes = request.operations.front()->verb == wire::Verb::Delete;
    bool of_status = request.operations.front()->subresource == "status";
    set_cause(&request);
    shell_.writers.add(key_, shell_.ports.clock.now());
    ++outstanding_;
    Lifetime::Watch watch = shell_.lifetime.watch();
    shell_.client.call(std::move(request), [watch, self = shared_from_this(), deletes, of_status,
                                            touched = std::move(touched),
                                            then = std::move(then)](Result<Answer> answer) {
      if (watch.ended()) return;
      if (of_status && is_refusal(answer)) self->refused_status_ = touched.front().kind;
      if (then) then(answer);
      if (!watch.ended()) self->on_answer(touched, deletes, answer);
    });
  }

  void again_after(bus::Duration delay) override {
    again_ = again_ ? std::min(*again_, delay) : delay;
    if (delay > kClockCheck) shell_.note_long_delay(key_);
  }

  // The pass has sent all its writes.
  void decided() {
    decided_ = true;
    if (outstanding_ == 0) shell_.on_finished(*this);
  }

  const std::optional<Error>& error() const { return error_; }
  const schema::KindInfo* refused_status() const { return refused_status_; }
  bus::Instant began() const { return began_; }
  std::optional<bus::Duration> again() const { return again_; }
  std::optional<bus::Instant> deferred() const { return deferred_; }

 private:
  void set_cause(wire::RequestT* request) const {
    WriteOptions options;
    options.cause = cause_;
    options.fence = fence_;
    stamp(options, request);
  }

  void fail(Error error) {
    if (!error_) error_ = std::move(error);
  }

  void on_answer(const std::vector<ObjectKey>& touched, bool deletes,
                 const Result<Answer>& answer) {
    if (!answer) {
      fail(answer.error());
    } else {
      for (size_t i = 0; i < touched.size(); ++i) {
        const wire::Outcome& outcome = answer->outcome(i);
        auto ok = status_of(outcome);
        bool gone_anyway = !ok && deletes && ok.error().code == Code::kNotFound;
        if (!ok && !gone_anyway) fail(ok.error());
        // Also after a conflict: until the informer shows the newer version, a retry would fail
        // again.
        bool known = ok || (ok.error().code == Code::kConflict && outcome.revision() != 0);
        if (known && touched[i].kind)
          shell_.note_write(key_, {touched[i], Revision(outcome.revision()), !ok});
      }
    }
    if (--outstanding_ == 0 && decided_) shell_.on_finished(*this);
  }

  Impl& shell_;
  std::string key_;
  kit::Cause cause_;
  std::optional<Fence> fence_ = shell_.fence;  // also for writes after the lease is lost
  bus::Instant began_ = shell_.ports.clock.now();
  size_t outstanding_ = 0;
  bool decided_ = false;
  std::optional<Error> error_;
  const schema::KindInfo* refused_status_ = nullptr;
  std::optional<bus::Duration> again_;
  std::optional<bus::Instant> deferred_;
};

// A pass that waits for long, as for a webhook that hangs, leaves its place to other keys.
bool Reconciler::Impl::has_room() {
  constexpr bus::Duration kLongPass = std::chrono::milliseconds(500);
  constexpr size_t kMostRounds = 16;  // else a slow store would get ever more requests
  if (running.size() < options.at_once) return true;
  if (running.size() >= kMostRounds * options.at_once) return false;
  bus::Instant now = ports.clock.now();
  auto recent = std::ranges::count_if(
      running, [&](const auto& entry) { return now - entry.second->began() < kLongPass; });
  if (static_cast<size_t>(recent) < options.at_once) return true;
  if (!room_timer && queue.ready() > 0) {
    room_timer = ports.clock.after(kLongPass, [this] {
      room_timer.reset();
      queue.wake();
    });
  }
  return false;
}

void Reconciler::Impl::on_ready() {
  Lifetime::Watch watch = lifetime.watch();
  for (int passes = 0; runs() && has_room(); ++passes) {
    if (passes == kPassesPerTurn) return queue.wake();
    auto key = queue.take();
    measured.set_depth(queue.ready());
    if (!key) return;
    // A key has one pass at a time. The end of that pass releases it.
    if (!KUBUS_HOLDS(ports.log, !running.contains(*key))) {
      queue.add(*key);
      continue;
    }
    KeyState& state = keys[*key];
    if (must_wait(state)) {
      ++stats.waits_for_own_write;
      parked.push_back(*key);
      queue.done(*key);
      continue;
    }
    kit::Cause cause;
    cause.revisions = std::move(state.revisions);
    cause.trigger = static_cast<uint8_t>(state.by_event   ? wire::Trigger::Event
                                         : state.by_start ? wire::Trigger::Start
                                                          : wire::Trigger::Timer);
    state.revisions.clear();
    state.by_event = state.by_start = false;
    ++stats.passes;
    wall_leads.erase(*key);
    auto run = std::make_shared<Run>(*this, *key, std::move(cause));
    running[*key] = run;
    reconcile(*run);
    if (watch.ended()) return;
    run->decided();
    if (watch.ended()) return;
  }
}

void Reconciler::Impl::on_finished(Run& run) {
  const std::string& key = run.key();
  auto keep = std::move(running[key]);  // keeps the run and its key until this returns
  running.erase(key);
  measured.count_pass(ports.clock.now() - run.began(), run.error().has_value());
  KeyState& state = keys[key];
  state.deferred = run.deferred();
  if (run.refused_status()) {
    refused.try_emplace(key, *run.refused_status());
  } else if (!run.deferred()) {
    refused.erase(key);
  }
  // The causes of an unfinished pass are also the causes of the next one.
  if (run.error() || run.deferred()) {
    const kit::Cause& cause = run.cause();
    state.revisions.insert(state.revisions.end(), cause.revisions.begin(), cause.revisions.end());
    keep_newest(&state.revisions);
    state.by_event |= !cause.revisions.empty();
  }
  if (run.error()) {
    ++stats.failures;
    const Error& error = *run.error();
    if (!transient(error.code) && !namespace_is_terminating(error))
      ports.log.warn(options.name + " " + key + ": " + error.message);
    // A request without an answer has waited until its deadline already. If it counted as a
    // failure of the key, the backoff from an outage would delay the key after the outage's end.
    bus::Duration delay =
        error.code == Code::kTimeout
            ? backoff(ports.random, kRetryAfterTimeout, kRetryAfterTimeout, 1)
            : backoff(ports.random, options.backoff_first, options.backoff_most, ++state.failures);
    // A refusal may last, and must not hold back a status.
    if (run.deferred() && !transient(error.code)) delay = std::min(delay, *run.again());
    if (error.retry_after_seconds) {
      delay = std::max<bus::Duration>(delay, std::chrono::seconds(*error.retry_after_seconds));
    }
    queue.failed(key, delay);
  } else {
    state.failures = 0;
    queue.done(key);
    if (run.again()) queue.add_after(key, *run.again());
    drop_idle(key);
  }
  queue.wake();
}

Reconciler::Reconciler(bus::Ports ports, Client& client, ReconcilerOptions options,
                       std::vector<Informer*> informers, Reconcile reconcile)
    : impl_(std::make_unique<Impl>(ports, client, std::move(options), informers,
                                   std::move(reconcile))) {}
Reconciler::~Reconciler() = default;

void Reconciler::follow(Informer& informer) {
  impl_->follow(&informer);
}

void Reconciler::forget(const Informer& informer) {
  std::erase(impl_->informers, &informer);
  impl_->on_progress();
}

void Reconciler::add(const std::string& key, Revision revision, bus::Duration delay) {
  impl_->add(key, revision, delay);
}

bus::Duration Reconciler::gather_time() const {
  constexpr int64_t kFewWriters = 8;
  constexpr bus::Duration kForEach = std::chrono::milliseconds(25), kMost = std::chrono::seconds(1);
  auto writers = static_cast<int64_t>(impl_->writers.count(impl_->ports.clock.now()));
  return std::clamp(kForEach * (writers - kFewWriters), bus::Duration(0), kMost);
}

bool Reconciler::wrote(const std::string& key, Revision revision) const {
  auto at = impl_->keys.find(key);
  if (!revision || at == impl_->keys.end()) return false;
  auto same = std::ranges::equal_range(at->second.own_writes, revision, {}, &OwnWrite::revision);
  return !same.empty() && !same.front().conflicted;
}

void Reconciler::set_fence(std::optional<Fence> fence) {
  impl_->paused = !fence;
  impl_->refused.clear();
  impl_->fence = std::move(fence);
  impl_->queue.wake();
}

void Reconciler::enable(bool on) {
  impl_->enabled = on;
  impl_->queue.wake();
}

Reconciler::Stats Reconciler::stats() const {
  Stats stats = impl_->stats;
  stats.dirty = impl_->queue.ready() + impl_->queue.later() + impl_->parked.size();
  stats.in_flight = impl_->running.size();
  return stats;
}

}  // namespace kubus::kit
