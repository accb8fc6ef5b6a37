#include "bus/kit/election.h"

#include <algorithm>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>

#include "bus/full_second.h"
#include "bus/kit/feed.h"
#include "bus/kit/work_queue.h"
#include "bus/list_failure.h"
#include "bus/metrics/metrics.h"
#include "schemas/bus/event_generated.h"
#include "schemas/coordination/v1/coordination_generated.h"
#include "schemas/lib/base/lifetime.h"
#include "schemas/lib/base/utf8.h"
#include "schemas/lib/codec/scalars.h"

namespace kubus::kit {
namespace {

namespace json = boost::json;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr bus::Duration kFirstElectionBackoff = milliseconds(200);
constexpr bus::Duration kMaxElectionBackoff = seconds(5);
constexpr bus::Duration kTtlWithoutRival = seconds(60);

struct Seen {
  std::string holder, list_failure;
  uint64_t epoch = 0;
  bus::Duration ttl{};
  Revision revision;
};

Seen read_lease(const Object& object) {
  Seen seen;
  seen.revision = object.revision();
  seen.list_failure = object.annotation(bus::kListFailureAnnotation).value_or("");
  const auto* spec = object.as<coordination::v1::Lease>()->spec();
  if (!spec) return seen;
  if (spec->holder_identity()) seen.holder = spec->holder_identity()->str();
  seen.epoch = static_cast<uint64_t>(std::max(0, spec->lease_transitions().value_or(0)));
  seen.ttl = seconds(spec->lease_duration_seconds().value_or(0));
  return seen;
}

}  // namespace

// A candidate follows the Lease. It takes the Lease if there is no holder, or if the holder didn't
// renew it for its ttl while this candidate was connected. A leader renews the Lease, and resigns
// if it failed to for a ttl. A leader without a rival uses a longer ttl. A candidate that sees that
// ttl writes its own into the Lease, and both count from that write.
struct Election::Impl {
  Impl(bus::Ports p, Client& c, ElectionOptions o, std::function<void(const Fence&)> elected,
       std::function<void()> lost)
      : ports(p),
        client(c),
        options(std::move(o)),
        on_elected(std::move(elected)),
        on_lost(std::move(lost)) {
    key = {&schema::builtin_kind("coordination.k8s.io", "leases"), "kube-system", options.lease};
    states = ports.bus.watch_state([this](bus::BusState s) { on_state(s); });
    look();
  }

  // ---- callbacks ----

  void on_look(const Result<Object>& found) {
    if (!found && found.error().code == Code::kNotFound) return create();
    if (!found) return later([this] { look(); });
    failures = 0;
    seen = read_lease(*found);
    follow(seen.revision);
    consider();
  }

  void on_event(const EventView& event) {
    if (event->type() == wire::EventType::Deleted) {
      if (leading && !lose()) return;
      return later([this] { look(); });
    }
    auto object = event.object();
    if (!object || object->revision() <= seen.revision) return;
    seen = read_lease(*object);
    if (leading && (seen.holder != options.identity || seen.epoch != epoch) && !lose()) return;
    if (!leading) return consider();
    if (options.expects_no_rival && seen.ttl < kTtlWithoutRival) on_rival();
  }

  void on_rival() {
    options.expects_no_rival = false;
    renewed = ports.clock.now();
    arm_renewal();
    if (!asking) renew();
  }

  void on_state(bus::BusState state) {
    // Missing renewals don't count while this candidate was disconnected.
    if (state != bus::BusState::kDisconnected && !leading && feed) consider();
  }

  void on_silence_timeout() {
    if (!leading) take();
  }

  void on_taken(uint64_t taken_epoch, bus::Instant asked, const Result<Object>& lease) {
    asking = false;
    if (!lease && lease.error().code != Code::kConflict) {
      ports.log.warn("election of " + options.lease + ": " + lease.error().message);
    }
    if (!lease || !*lease) return later([this] { look(); });
    failures = 0;
    Seen now = read_lease(*lease);
    if (now.holder != options.identity || now.epoch != taken_epoch) {
      return later([this] { look(); });
    }
    if (now.revision > seen.revision) seen = now;
    epoch = taken_epoch;
    leading = true;
    leader_status.Set(1);
    renewed = asked;
    follow(now.revision);
    arm_renewal();
    ports.log.info("leads " + options.lease + ", epoch " + std::to_string(epoch));
    on_elected(Fence{options.lease, epoch});
  }

  void on_renewal_timeout() {
    if (!leading) return;
    bus::Duration age = ports.clock.now() - renewed;
    if (age >= ttl()) {
      if (lose()) look();
      return;
    }
    arm_renewal();
    bool due = !options.expects_no_rival || age > kTtlWithoutRival / 3 - options.renew / 2;
    if (!asking && (due || list_failure() != seen.list_failure)) renew();
  }

  void on_renewed(uint64_t of_epoch, bus::Instant asked, const Result<Object>& lease) {
    asking = false;
    if (!leading) return consider();
    if (epoch != of_epoch) return;
    if (lease) {
      renewed = asked;
    } else if (lease.error().code == Code::kConflict || lease.error().code == Code::kNotFound) {
      if (lose()) look();
    }
  }

  // ---- actions ----

  void look() {
    silence.reset();
    client.get(key, lifetime.bind([this](Result<Object> found) {
      if (!leading) on_look(found);
    }));
  }

  void follow(Revision after) {
    if (feed) return;
    feed = std::make_unique<Feed>(
        ports, client, bus::LaneId{key.kind->group, key.kind->resource, key.ns, key.name, ""},
        after, [this](const EventView& e) { on_event(e); },
        [this] { feed->restart(seen.revision), look(); });
  }

  void consider() {
    silence.reset();
    // Another process may use the same identity now, but not the same epoch.
    bool ours = seen.holder == options.identity && (epoch == 0 || seen.epoch == epoch);
    if (seen.holder.empty() || ours) return take();
    options.expects_no_rival = false;
    if (seen.ttl == kTtlWithoutRival && options.ttl < seen.ttl) shorten_ttl();
    bus::Duration patience = std::max<bus::Duration>(seen.ttl, options.renew);
    auto spread = static_cast<uint64_t>(options.renew.count()) / 4 + 1;
    silence = ports.clock.after(patience + bus::Duration(ports.random.below(spread)),
                                [this] { on_silence_timeout(); });
  }

  bus::Duration ttl() const { return options.expects_no_rival ? kTtlWithoutRival : options.ttl; }
  int64_t ttl_seconds() const { return std::max<int64_t>(1, ttl() / seconds(1)); }

  // The event of this write starts the shorter wait. If it fails, the longer one applies.
  void shorten_ttl() {
    WriteOptions write;
    write.revision = seen.revision;
    write.return_object = false;
    json::object patch{{"spec", json::object{{"leaseDurationSeconds", ttl_seconds()}}}};
    client.merge_patch(key, json::serialize(patch), write, [](const Result<Object>&) {});
  }

  json::object spec(uint64_t transitions) const {
    std::string now = codec::format_micro_time(ports.clock.wall_ns() / 1000);
    return {{"holderIdentity", options.identity},
            {"leaseDurationSeconds", ttl_seconds()},
            {"acquireTime", now},
            {"renewTime", now},
            {"leaseTransitions", static_cast<int64_t>(transitions)}};
  }

  std::string list_failure() const {
    constexpr size_t kMaxFailureBytes = 256;
    return repaired_utf8(clipped_to_bytes(client.list_failure(), kMaxFailureBytes));
  }

  // Returns the text of a patch of the Lease. A renewal alone only proves that the process lives.
  std::string with_health(json::object patch) const {
    std::string failure = list_failure();
    if (failure != seen.list_failure) {
      json::value& value = patch["metadata"]
                               .emplace_object()["annotations"]
                               .emplace_object()[bus::kListFailureAnnotation];
      if (!failure.empty()) value = failure;
    }
    return json::serialize(patch);
  }

  void create() {
    if (std::exchange(asking, true)) return;
    json::object lease{{"metadata", {{"name", key.name}, {"namespace", key.ns}}},
                       {"spec", spec(1)}};
    client.create(*key.kind, key.ns, lease, {},
                  lifetime.bind([this, asked = ports.clock.now()](Result<Object> made) {
                    on_taken(1, asked, made);
                  }));
  }

  void take() {
    if (std::exchange(asking, true)) return;
    WriteOptions write;
    write.revision = seen.revision;
    uint64_t next = seen.epoch + 1;
    client.merge_patch(key, with_health({{"spec", spec(next)}}), write,
                       lifetime.bind([this, next, asked = ports.clock.now()](Result<Object> lease) {
                         on_taken(next, asked, lease);
                       }));
  }

  // The renewal carries the fence: the store rejects it once there is another leader.
  void renew() {
    asking = true;
    WriteOptions write;
    write.fence = Fence{options.lease, epoch};
    write.return_object = false;
    json::object patch{
        {"spec", {{"renewTime", codec::format_micro_time(ports.clock.wall_ns() / 1000)}}}};
    client.merge_patch(key, with_health(std::move(patch)), write,
                       lifetime.bind([this, of = epoch, asked = ports.clock.now()](
                                         Result<Object> lease) { on_renewed(of, asked, lease); }));
  }

  void arm_renewal() {
    bus::Duration left = ttl() - (ports.clock.now() - renewed), pause = options.renew;
    // Renewals that stay close together share a commit of the file system's journal.
    if (options.expects_no_rival) pause = bus::to_full_second(ports.clock, pause);
    renewal = ports.clock.after(std::clamp(left, bus::Duration(0), pause),
                                [this] { on_renewal_timeout(); });
  }

  // Returns false if the callback destroyed this candidate.
  bool lose() {
    Lifetime::Watch watch = lifetime.watch();
    leading = false;
    leader_status.Set(0);
    renewal.reset();
    ports.log.warn("no longer leads " + options.lease);
    on_lost();
    return !watch.ended();
  }

  void later(std::function<void()> f) {
    retry = ports.clock.after(
        backoff(ports.random, kFirstElectionBackoff, kMaxElectionBackoff, ++failures),
        std::move(f));
  }

  void give_up() {
    if (!leading) return;
    WriteOptions write;
    write.fence = Fence{options.lease, epoch};
    write.return_object = false;
    client.merge_patch(key, R"({"spec":{"holderIdentity":""}})", write, [](Result<Object>) {});
  }

  bus::Ports ports;
  Client& client;
  ElectionOptions options;
  std::function<void(const Fence&)> on_elected;
  std::function<void()> on_lost;
  ObjectKey key;
  Seen seen;
  metrics::Gauge& leader_status = metrics::gauge(
      "leader_election_master_status", "1 while this process leads.", {{"name", options.lease}});
  bool leading = false, asking = false;
  uint64_t epoch = 0;
  int failures = 0;
  bus::Instant renewed;
  std::unique_ptr<Feed> feed;
  std::unique_ptr<bus::Timer> retry, silence, renewal;
  Lifetime lifetime;
  std::unique_ptr<bus::Subscription> states;
};

Election::Election(bus::Ports ports, Client& client, ElectionOptions options,
                   std::function<void(const Fence&)> on_elected, std::function<void()> on_lost)
    : impl_(std::make_unique<Impl>(ports, client, std::move(options), std::move(on_elected),
                                   std::move(on_lost))) {}

Election::~Election() {
  impl_->give_up();
}

bool Election::leader() const {
  return impl_->leading;
}

}  // namespace kubus::kit
