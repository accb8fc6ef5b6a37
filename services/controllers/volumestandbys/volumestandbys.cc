// Maintains the VolumeStandbys (kinds/storage/standbys.h) of each namespace, and turns the reports
// in the nodes' heartbeats into their status. Loop thread only.
#include <algorithm>

#include "bus/kit/reconciler.h"
#include "bus/kit/requests.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/storage/storage.h"
#include "services/controllers/values.h"
#include "services/controllers/volumemoves/survey.h"
#include "services/controllers/volumestandbys/automatic.h"
#include "services/controllers/volumestandbys/pairing.h"

namespace kubus::controllers::volumestandbys {
namespace {

namespace json = boost::json;

// A pairing depends on all that the scheduler reads, so it is checked periodically.
constexpr std::chrono::seconds kPairEvery{30}, kPlaceEvery{3}, kJudgeEvery{1};

json::object state_value(const standbys::State& state, const standbys::State& before) {
  auto time = [](int64_t seconds) {
    return seconds == 0 ? json::value() : json::value(time_text(seconds));
  };
  json::object out{{"phase", name_of(state.phase)},
                   {"message", state.message},
                   {"obstacle", state.obstacle},
                   {"failover", state.failover},
                   {"phaseTime", time(state.phase_time)},
                   {"copyTime", time(state.copy_time)},
                   {"comparedTime", time(state.compared_time)},
                   {"differedTime", time(state.differed_time)}};
  // The store of an earlier release refuses these fields.
  if (state.automatic == before.automatic) return out;
  out["automatic"] = name_of(state.automatic.state);
  out["automaticMessage"] = state.automatic.message;
  out["automaticTime"] = time(state.automatic.time);
  return out;
}

bool has_spec(const Object& standby, const json::object& body) {
  auto bytes = codec::from_value(standby.kind(), body, nullptr);
  if (!bytes) return false;
  const Object wanted = Object::trusted(standby.kind(), Payload(*std::move(bytes)));
  return part_of(wanted, "spec") == part_of(standby, "spec");
}

wire::RequestT deletion_of(const Object& standby) {
  return kit::delete_request(standby.key(), std::nullopt,
                             {.uid = std::string(standby.uid()), .revision = standby.revision()});
}

class VolumeStandbys final : public Controller {
 public:
  explicit VolumeStandbys(Shared& shared)
      : shared_(shared),
        standbys_(shared.informers.of("kubus.io", "volumestandbys")),
        volumes_(shared.informers.of("", "persistentvolumes")),
        pairings_(shared.ports, shared.client, {.name = "standbys", .backoff_most = kPlaceEvery},
                  volumemoves::Survey::caches(shared.informers),
                  [this](kit::Pass& pass) { pair(pass); }),
        states_(shared.ports, shared.client, {.name = "copies", .backoff_most = kJudgeEvery},
                volumemoves::Survey::caches(shared.informers),
                [this](kit::Pass& pass) { judge(pass); }) {
    standbys_.on_change([this](const kit::Informer::Change& c) { on_standby(c); });
    shared.informers.of("", "persistentvolumeclaims").on_change([this](const auto& c) {
      if (wants_standby(c.before) || wants_standby(c.now))
        pairings_.add(std::string((c.now ? c.now : c.before).ns()), revision_of(c), kGather);
    });
    shared.informers.of("", "pods").on_change([this](const auto& c) {
      if (c.before || !c.now || memories_.empty() || storage::claims_of(c.now).empty()) return;
      pairings_.add(std::string(c.now.ns()), revision_of(c), kPlaceEvery);
    });
    volumes_.on_change([this](const auto& c) {
      if (c.now && c.now.annotation(standbys::kNameOnVolume))
        pairings_.add(namespace_of(c.now), revision_of(c), kGather);
    });
  }
  void set_fence(std::optional<kit::Fence> fence) override {
    pairings_.set_fence(fence);
    states_.set_fence(fence);
  }

 private:
  static constexpr std::chrono::milliseconds kGather{200};  // a switch changes several caches

  struct Memory {
    std::string source, target;
    bus::Instant since;
    Evidence evidence = {};
    std::optional<std::string> obstacle = {}, refusal = {};  // of the last pairing
    std::optional<bus::Instant> source_heard = {}, target_heard = {};
    bus::Instant lease_changed = {};
  };

  static std::string namespace_of(const Object& volume) {
    const std::string claim = storage::claim_key_of(volume);
    return claim.substr(0, claim.find('/'));
  }

  void on_standby(const kit::Informer::Change& c) {
    const Object& object = c.now ? c.now : c.before;
    pairings_.add(std::string(object.ns()), revision_of(c), kGather);
    if (c.before && (!c.now || c.now.uid() != c.before.uid()))
      memories_.erase(std::string(c.before.uid()));
    if (!c.now) return;
    const standbys::Standby standby(c.now);
    memories_.try_emplace(std::string(c.now.uid()),
                          Memory{standby.source, standby.target, shared_.ports.clock.now()});
    states_.add(key_of(c.now), revision_of(c));
    if (heartbeats_) return;
    heartbeats_ = shared_.ports.bus.subscribe(shared_.client.subjects().heartbeats("node"),
                                              [this](const bus::Message& m) { on_heartbeat(m); });
  }

  void on_heartbeat(const bus::Message& message) {
    const auto node = bus::unescape_token(message.subject.substr(message.subject.rfind('.') + 1));
    for (const standbys::Report& report : standbys::reports_in_heartbeat(message.payload.view())) {
      const auto at = memories_.find(report.uid);
      if (at == memories_.end()) continue;
      Memory& memory = at->second;
      const bus::Instant now = shared_.ports.clock.now();
      if (node == memory.source) {
        memory.evidence.source = report;
        memory.source_heard = now;
      } else if (node == memory.target) {
        if (!memory.evidence.target || memory.evidence.target->lease != report.lease)
          memory.lease_changed = now;
        memory.evidence.target = report;
        memory.target_heard = now;
      }
    }
  }

  void pair(kit::Pass& pass) {
    const std::string& ns = pass.key();
    const auto wanted = plan_pairings(shared_.informers, ns, shared_.ports.clock.wall_seconds());
    // An obstacle suspends automatic failovers and switches, so its end must show soon.
    const bool waits = std::ranges::any_of(wanted, [](const Pairing& pairing) {
      return pairing.target.empty() ||
             (!pairing.obstacle.empty() && pairing.spec.contains("automatic"));
    });
    if (!wanted.empty()) pass.again_after(waits ? kPlaceEvery : kPairEvery);
    for (const Object& object : volumemoves::objects_in(standbys_, ns)) {
      const bool stays = std::ranges::any_of(wanted, [&](const Pairing& pairing) {
        const Object& own = pairing.existing ? pairing.existing : pairing.replaced;
        return own && own.uid() == object.uid();
      });
      if (!stays) return pass.send(deletion_of(object));
    }
    annotate_volumes(pass, wanted);
    for (const Pairing& pairing : wanted) {
      json::object body;
      body["spec"] = pairing.spec;
      if (const Object& object = pairing.existing) {
        Memory& memory = memories_.at(std::string(object.uid()));
        memory.obstacle = pairing.obstacle;
        if (pairing.refusal) memory.refusal = pairing.refusal;
        if (has_spec(object, body)) continue;
        if (standbys::Standby(object).is_automatic)
          make_object(body, "spec").emplace("automatic", nullptr);
        pass.merge_patch(object.key(), json::serialize(body), "", object.uid());
        continue;
      }
      make_object(body, "metadata")["name"] = pairing.name;
      auto creation = kit::create_request(standbys::kind(), ns, body, {});
      if (!creation) return shared_.ports.log.error(creation.error().message);
      wire::RequestT request = pairing.replaced ? deletion_of(pairing.replaced) : wire::RequestT();
      request.operations.push_back(std::move(creation->operations.front()));
      request.atomic = true;
      return pass.send(std::move(request));  // the next one must see its share
    }
  }

  void annotate_volumes(kit::Pass& pass, const std::vector<Pairing>& wanted) const {
    std::map<std::string_view, const Pairing*> by_uid;
    for (const Pairing& pairing : wanted) {
      if (!pairing.existing || pairing.target.empty()) continue;
      for (const moves::Volume& one : pairing.volumes) by_uid[one.uid] = &pairing;
    }
    for (const auto& [key, volume] : volumes_.all()) {
      const auto name = volume.annotation(standbys::kNameOnVolume);
      json::object annotations{{standbys::kNameOnVolume, nullptr},
                               {standbys::kNodeOnVolume, nullptr}};
      if (const auto at = by_uid.find(volume.uid()); at != by_uid.end()) {
        const Pairing& pairing = *at->second;
        if (name == pairing.name && volume.annotation(standbys::kNodeOnVolume) == pairing.target)
          continue;
        annotations[standbys::kNameOnVolume] = pairing.name;
        annotations[standbys::kNodeOnVolume] = pairing.target;
      } else if (!name || namespace_of(volume) != pass.key()) {
        continue;
      }
      json::object patch;
      make_object(patch, "metadata")["annotations"] = std::move(annotations);
      pass.merge_patch(volume.key(), json::serialize(patch), "", volume.uid());
    }
  }

  // Returns the name of the move that the target must act on; "" if there is none.
  std::string failover_of(const Object& standby) const {
    const kit::Informer& cache = shared_.informers.of("kubus.io", "volumemoves");
    for (const Object& object : volumemoves::objects_in(cache, standby.ns())) {
      const moves::Move move(object);
      if (move.failover && move.is_active() && move.standby == standby.uid())
        return std::string(object.name());
    }
    return "";
  }

  // Returns the last automatic failover that has failed, which the next one replaces.
  Object find_failovers(const Object& object, AutomaticFindings* found) const {
    const standbys::Standby standby(object);
    const kit::Informer& cache = shared_.informers.of("kubus.io", "volumemoves");
    Object failed;
    for (const Object& one : volumemoves::objects_in(cache, object.ns())) {
      const moves::Move move(one);
      if (!move.failover || !standby.has_claim(string_in(part_of(one, "spec"), "claim"))) continue;
      found->fails_over |= !move.has_ended();
      if (!move.failover->is_automatic) continue;
      if (move.phase == moves::kSucceeded)
        found->succeeded_at = std::max(found->succeeded_at, move.phase_time);
      if (move.phase != moves::kFailed || move.phase_time < found->failed_at) continue;
      found->failed_at = move.phase_time;
      found->failure = move.message;
      failed = one;
    }
    return failed;
  }

  standbys::AutomaticState follow_automatic(kit::Pass& pass, const Object& object,
                                            const Memory& memory,
                                            const std::string& obstacle) const {
    constexpr std::chrono::seconds kHeardWithin{4};
    const standbys::Standby standby(object);
    const standbys::AutomaticState& before = standby.state.automatic;
    if (!standby.is_automatic && !memory.refusal) return before;
    const bus::Instant now = shared_.ports.clock.now();
    // A new leader of the controllers must first have had the chance to hear the source.
    AutomaticFindings found{
        .refusal = memory.refusal.value_or(""),
        .obstacle = obstacle,
        .is_source_heard = now - memory.source_heard.value_or(memory.since) < kHeardWithin,
        .is_target_heard = now - memory.target_heard.value_or(memory.since) < kHeardWithin,
        .seconds_since_lease = (now - memory.lease_changed) / std::chrono::seconds(1)};
    const Object failed = standby.is_automatic ? find_failovers(object, &found) : Object();
    moves::Move move;
    move.volumes = standby.volumes;
    for (const Object& rival : volumemoves::Survey(shared_.informers, object).rivals_of(move)) {
      if (rival.kind() != moves::kind()) found.revert = rival.name();
    }
    const int64_t time = shared_.ports.clock.wall_seconds();
    const AutomaticDecision decision = decide_automatic(standby, memory.evidence, found, time);
    if (decision.fails_over) {
      if (failed) pass.remove(failed.key(), failed.uid());
      pass.create(moves::kind(), object.ns(),
                  moves::new_failover(standby.volumes.front().claim,
                                      {.node = standby.source, .is_automatic = true}));
    }
    return {decision.state, decision.message, decision.state == before.state ? before.time : time};
  }

  void judge(kit::Pass& pass) {
    constexpr std::chrono::seconds kFirstHeartbeat{3};
    const Object object = find(standbys_, pass.key());
    if (!object) return;
    pass.again_after(kJudgeEvery);
    Memory& memory = memories_.at(std::string(object.uid()));
    const standbys::Standby standby(object);
    const int64_t now = shared_.ports.clock.wall_seconds();
    standbys::State state = standby.state;
    if (standby.target.empty()) {
      state.message = memory.obstacle.value_or(state.message);
      if (state.phase_time == 0) state.phase_time = now;
    } else if (memory.evidence.target ||
               shared_.ports.clock.now() - memory.since > kFirstHeartbeat) {
      const volumemoves::Survey survey(shared_.informers, object);
      memory.evidence.is_source_ready = survey.is_ready(standby.source);
      memory.evidence.is_target_ready = survey.is_ready(standby.target);
      state = judge_copy(standby, memory.evidence, now);
      state.obstacle = memory.obstacle.value_or(state.obstacle);
      if (state.obstacle.empty() && memory.evidence.target)
        state.obstacle = memory.evidence.target->obstacle;
      state.automatic = follow_automatic(pass, object, memory, state.obstacle);
    }
    state.failover = failover_of(object);
    if (state == standby.state) return;
    json::object patch;
    patch["status"] = state_value(state, standby.state);
    pass.merge_patch(object.key(), json::serialize(patch), "status", object.uid());
  }

  Shared shared_;
  kit::Informer &standbys_, &volumes_;
  std::map<std::string, Memory> memories_;  // by uid
  kit::Reconciler pairings_, states_;       // by namespace, by VolumeStandby
  std::unique_ptr<bus::Subscription> heartbeats_;
};

}  // namespace

std::unique_ptr<Controller> create(Shared& shared) {
  return std::make_unique<VolumeStandbys>(shared);
}

}  // namespace kubus::controllers::volumestandbys
