#include "services/rehearsal/fork/fork.h"

#include <fmt/format.h>

#include "bus/sim/world.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/duration.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/settings/cluster_settings.h"
#include "services/controllers/controllers.h"
#include "services/controllers/nodelifecycle/plan.h"
#include "services/rehearsal/fork/kubelets.h"
#include "services/rehearsal/fork/platform.h"
#include "services/rehearsal/fork/reviewers.h"
#include "services/rehearsal/fork/settings.h"
#include "services/rehearsal/fork/waits.h"
#include "services/scheduler/scheduler.h"
#include "services/store/engine/memory.h"
#include "services/store/journal/memory.h"

namespace kubus::rehearsal {
namespace {

// Of every message and job. Unless the fork is brisk, seeds differ only in the components' choices.
constexpr bus::Duration kLatency = std::chrono::milliseconds(1);
// Work of the snapshot that takes longer goes on beside the change.
constexpr bus::Duration kMaxPreparation = std::chrono::minutes(15);
// No leader has a rival, so none needs to renew its Lease.
constexpr bus::Duration kLeaseTime = std::chrono::days(30);

// The others act on time alone, or on measurements that a fork lacks.
std::vector<std::string_view> rehearsed_controllers() {
  std::vector<std::string_view> out = controllers::controller_names();
  for (const char* name : {"cronjob", "autoscaler", "lastoutputs", "oldimages", "guard",
                           "standingguard", "release", "volumestandbys"})
    std::erase(out, name);
  return out;
}

// Returns the object of an event, or the metadata of a confidential one.
Object object_of(const kit::EventView& event) {
  const auto* bytes = event->object() != nullptr ? event->object() : event->metadata();
  return Object::trusted(*event.kind(), event.payload().part({bytes->data(), bytes->size()}));
}

}  // namespace

struct Fork::Parts {
  class Reader;

  Parts(std::shared_ptr<const Snapshot> from, ForkOptions given)
      : snapshot(std::move(from)), options(std::move(given)), world(options.seed) {
    world.faults().latency_least = world.faults().latency_most = kLatency;
    if (options.brisk) world.faults().latency_most = 4 * kLatency;
    world.jump_wall_clock(bus::Duration(snapshot->time_ns() - store_ports.clock.wall_ns()));
  }

  Status start_components();
  void on_event(const kit::EventView& event);
  // Runs until `done()` returns true, or a limit is reached.
  Status run_until(const std::function<bool()>& done);
  Status run_to_rest();
  int64_t now() const { return own_ports.clock.wall_seconds(); }

  std::shared_ptr<const Snapshot> snapshot;
  ForkOptions options;
  const ClusterName cluster{"rehearsal"};
  bus::sim::World world;
  bus::Ports store_ports = world.add_host("store").ports();
  // The stand-ins and readers share the store's kinds, which are never behind its events.
  bus::Ports own_ports = [this] {
    bus::Ports p = world.add_host("rehearsal").ports();
    return bus::Ports{p.bus, p.clock, p.random, p.log, p.workers, store_ports.kinds};
  }();
  Present present{*snapshot};
  Waits waits{*snapshot};
  std::unique_ptr<store::Store> store;
  std::unique_ptr<kit::Client> client;
  std::unique_ptr<kit::Feed> feed;
  std::unique_ptr<Reviewers> reviewers;
  std::unique_ptr<Kubelets> kubelets;
  std::unique_ptr<Platform> platform;
  std::unique_ptr<scheduler::Scheduler> scheduler;
  std::unique_ptr<controllers::Controllers> controllers;
  std::unique_ptr<inquiry::Source> admin;
  OnEvent callback;
  Revision start;
  uint64_t random_choices = 0;  // at the start
  uint64_t written_bytes = 0;
};

class Fork::Parts::Reader : public inquiry::Source {
 public:
  Reader(Parts& fork, const Actor& actor, std::optional<wire::IdentityT> user = {})
      : fork_(fork), client_(fork.own_ports, {fork.cluster, actor}), user_(std::move(user)) {}

  Result<kit::Answer> call(wire::RequestT request) override {
    if (user_) request.on_behalf_of = std::make_unique<wire::IdentityT>(*user_);
    // The answer can arrive after a limit has ended this call.
    auto answer = std::make_shared<std::optional<Result<kit::Answer>>>();
    client_.call(std::move(request),
                 [answer](Result<kit::Answer> got) { *answer = std::move(got); });
    if (Status s = fork_.run_until([&] { return answer->has_value(); }); !s) return s.error();
    Result<kit::Answer> out = std::move(**answer);
    if (!out) return out;
    for (const wire::Outcome* outcome : *out->reply().outcomes()) {
      if (Status s = kit::status_of(*outcome); !s) return s.error();
    }
    return out;
  }
  const schema::Registry& kinds() const override { return fork_.own_ports.kinds; }
  int64_t now_ns() override { return fork_.own_ports.clock.wall_ns(); }

 private:
  Parts& fork_;
  kit::Client client_;
  std::optional<wire::IdentityT> user_;
};

Status Fork::Parts::start_components() {
  store::StoreOptions store_options = store_options_of(*snapshot);
  store_options.cluster = cluster;
  auto opened = store::Store::open(
      store_ports, std::move(store_options), store::open_memory(snapshot->copy_of_tables()),
      store::open_memory_journal(std::make_shared<store::MemoryLog>(), store_ports.workers));
  if (!opened) return opened.error();
  store = *std::move(opened);
  client = std::make_unique<kit::Client>(own_ports, kit::ClientOptions{cluster, Actor("admin")});
  feed = std::make_unique<kit::Feed>(
      own_ports, *client, bus::LaneId(), snapshot->revision(),
      [this](const kit::EventView& event) { on_event(event); }, [] {});
  admin = std::make_unique<Reader>(*this, Actor("admin"));
  reviewers = std::make_unique<Reviewers>(own_ports, client->subjects(), present);
  kubelets = std::make_unique<Kubelets>(own_ports, cluster, present, options.brisk);
  platform = std::make_unique<Platform>(own_ports, cluster, present);
  scheduler = std::make_unique<scheduler::Scheduler>(
      world.add_host("scheduler").ports(),
      scheduler::SchedulerOptions{.client = {cluster, Actor("scheduler")},
                                  .identity = holder_of(*snapshot, "kube-scheduler"),
                                  .lease_ttl = kLeaseTime});
  controllers::Options chosen{.client = {cluster, Actor("controllers")},
                              .identity = holder_of(*snapshot, "kube-controller-manager"),
                              .lease_ttl = kLeaseTime,
                              .names = rehearsed_controllers()};
  if (controllers::nodelifecycle::replaces_pods_early(snapshot->find(settings::key())))
    chosen.settings.prober = kubelets.get();
  controllers = std::make_unique<controllers::Controllers>(world.add_host("controllers").ports(),
                                                           std::move(chosen));
  return {};
}

void Fork::Parts::on_event(const kit::EventView& event) {
  written_bytes += event.payload().size();
  ObjectKey key{event.kind(), string_of(event->namespace_()), string_of(event->name())};
  Object previous = present.find(key), object;
  if (event->type() != wire::EventType::Deleted) {
    // The stand-ins need the keys of a Secret. If it has changed again, its next event follows.
    store::Stored whole =
        key.kind->confidential ? store->state().committed().find(key) : store::Stored();
    object = whole ? whole.object(*key.kind) : object_of(event);
  }
  present.put(key, object);
  // The snapshot lacks the objects of some kinds.
  if (object || previous) {
    waits.on_change(previous, object, now());
    kubelets->on_change(previous, object);
  }
  if (object) {
    reviewers->on_object(object);
    platform->on_object(object);
  }
  if (callback) callback(event, previous);
}

Status Fork::Parts::run_until(const std::function<bool()>& done) {
  const Limits& limits = options.limits;
  bool expired = false;
  bool stopped = world.run_until(
      [&] {
        expired = limits.expired && limits.expired();
        return expired || written_bytes > limits.written_bytes || done();
      },
      limits.virtual_time);
  if (expired) return Error(Code::kTimeout, "the rehearsal ran out of time");
  if (written_bytes > limits.written_bytes) {
    return Error(Code::kTooLarge,
                 fmt::format("the change is too large to rehearse: its consequences exceed {} MiB",
                             limits.written_bytes >> 20));
  }
  if (stopped) return {};
  return Error(Code::kTimeout, "the rehearsed cluster hasn't come to rest within " +
                                   duration_text(limits.virtual_time));
}

// The answer to a write leaves before its events.
Status Fork::Parts::run_to_rest() {
  return run_until([this] {
    return feed->position() >= store->state().latest().revision() && waits.are_over(now());
  });
}

Result<std::unique_ptr<Fork>> Fork::open(std::shared_ptr<const Snapshot> snapshot,
                                         ForkOptions options) {
  auto parts = std::make_unique<Parts>(std::move(snapshot), std::move(options));
  if (Status s = parts->start_components(); !s) return s.error();
  auto patience =
      parts->own_ports.clock.after(kMaxPreparation, [&] { parts->waits.leave_ongoing(true); });
  if (Status s = parts->run_to_rest(); !s) return s.error();
  parts->waits.leave_ongoing(false);
  parts->start = parts->feed->position();
  parts->random_choices = parts->scheduler->engine().random_choices();
  parts->reviewers->skipped = {};
  return std::unique_ptr<Fork>(new Fork(std::move(parts)));
}

Fork::Fork(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}
Fork::~Fork() = default;

Revision Fork::start() const {
  return parts_->start;
}

inquiry::Source& Fork::admin() {
  return *parts_->admin;
}

std::unique_ptr<inquiry::Source> Fork::as_user(const wire::IdentityT& user) {
  return std::make_unique<Parts::Reader>(*parts_, Actor("gateway"), user);
}

std::unique_ptr<inquiry::Source> Fork::as_actor(const Actor& actor) {
  return std::make_unique<Parts::Reader>(*parts_, actor);
}

void Fork::on_event(OnEvent callback) {
  parts_->callback = std::move(callback);
}

Status Fork::lose(const std::string& node) {
  if (!parts_->present.find({&schema::builtin_kind("", "nodes"), "", node}))
    return Error(Code::kNotFound, "nodes \"" + node + "\" not found");
  parts_->kubelets->stop(node);
  parts_->waits.on_activity(parts_->now());
  return {};
}

Status Fork::run_to_rest() {
  return parts_->run_to_rest();
}

Status Fork::run_for(bus::Duration time) {
  bool over = false;
  auto timer = parts_->own_ports.clock.after(time, [&] { over = true; });
  return parts_->run_until([&] { return over; });
}

Object Fork::restless() const {
  auto key = parts_->waits.restless(parts_->now());
  return key ? parts_->present.find(*key) : Object();
}

bool Fork::chose_at_random() const {
  return parts_->scheduler->engine().random_choices() > parts_->random_choices;
}

const Skipped& Fork::skipped() const {
  return parts_->reviewers->skipped;
}

void Fork::forget_reviews() {
  parts_->reviewers->forget_reviews();
}

}  // namespace kubus::rehearsal
