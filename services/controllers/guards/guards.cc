// Runs a round for each Guard when its time has come or a Problem opens, and deletes Guards an hour
// after their end. Loop thread only.
#include "services/common/kinds/guards/guards.h"

#include <algorithm>
#include <map>
#include <memory>

#include "bus/kit/requests.h"
#include "schemas/guards/v1/guards_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/object_meta.h"
#include "services/common/kinds/guards/standing.h"
#include "services/controllers/controller.h"
#include "services/controllers/guards/round.h"
#include "services/controllers/rounds.h"

namespace kubus::controllers::guard {
namespace {

constexpr int64_t kKeepEndedSeconds = 3600;

// Returns when the Guard can be deleted, in Unix seconds; nullopt: it hasn't ended.
std::optional<int64_t> expiry_of(const Object& guard) {
  const auto* status = guard.as<guards::v1::Guard>()->status();
  if (status == nullptr || !guards::has_ended(text_of(status->state()))) return std::nullopt;
  if (text_of(status->recovery()) == guards::kChecking) return std::nullopt;
  return status->end_time().value_or(0) + kKeepEndedSeconds;
}

// The store refuses what a standing guard has reverted for as long as that Guard exists.
Result<bool> may_still_refuse(inquiry::Source& cluster, const Object& guard) {
  if (!guards::has_reverted(guard)) return false;
  const std::string name = guard.field("spec.release.standingGuard").value_or("");
  const auto standing = inquiry::read_version(
      cluster, {&guards::standing_kind(), std::string(guard.ns()), name}, Revision());
  if (!standing) return standing.error();
  const auto all =
      inquiry::read_objects(cluster, {&guards::kind(), std::string(guard.ns()), {}}, "", "", {});
  if (!all) return all.error();
  auto read = [&](const ObjectKey& key, Revision at) {
    const auto found = inquiry::read_version(cluster, key, at);
    return found ? std::optional(*found) : std::nullopt;
  };
  return *standing &&
         guards::is_unrepaired(guards::contents_of(guard, cluster.kinds(), *all), read);
}

}  // namespace

class Guards : public Controller {
 public:
  explicit Guards(Shared& shared)
      : shared_(shared),
        guards_(shared.informers.of("kubus.io", "guards")),
        all_kinds_(shared.informers.all_kinds()),
        figures_(shared, [this](const std::string& ns) { return guarded_since(ns); }),
        rounds_(shared, std::bind_front(&Guards::run, this)) {
    guards_.on_change([this](const kit::Informer::Change& c) {
      const Object& guard = c.now ? c.now : c.before;
      unended_.erase(guard.key());
      if (c.now && !expiry_of(guard))
        unended_[guard.key()] = guard.meta().creation_timestamp().value_or(1);
      if (c.now) return rounds_.wake(guard.key());
      rounds_.forget(guard.key());
      findings_.erase(guard.key());
    });
    for (const char* resource : {"problems", "clusterproblems"}) {
      shared.informers.of("kubus.io", resource).on_change([this](const kit::Informer::Change& c) {
        if (c.now && (!c.before || c.before.uid() != c.now.uid() ||
                      c.before.field("spec.reason") != c.now.field("spec.reason")))
          on_problem(c.now.key());
      });
    }
  }

  void set_fence(std::optional<kit::Fence> fence) override {
    rounds_.set_fence(std::move(fence));
    findings_.clear();
    for (const auto& [name, guard] : guards_.all()) rounds_.wake(guard.key());
  }

 private:
  // A command can span namespaces. Only the leader knows which.
  int64_t guarded_since(const std::string& ns) const {
    int64_t out = 0;
    for (const auto& [key, created] : unended_) {
      auto found = findings_.find(key);
      bool watches =
          key.ns == ns || (found != findings_.end() && found->second.namespaces.contains(ns));
      if (watches && (out == 0 || created < out)) out = created;
    }
    return out;
  }

  std::vector<Object> all_guards() const {
    std::vector<Object> out;
    for (const auto& [name, guard] : guards_.all()) out.push_back(guard);
    return out;
  }

  void on_problem(const ObjectKey& problem) {
    for (const auto& [key, findings] : findings_) {
      if (rounds_.is_running(key) || findings.problems.contains(problem)) rounds_.wake(key);
    }
  }

  Rounds::Next run(BlockingRun& cluster, const ObjectKey& key) {
    const Object guard = guards_.find(key.ns, key.name);
    if (const std::optional<int64_t> expiry = guard ? expiry_of(guard) : std::nullopt) {
      findings_.erase(key);
      return expire(cluster, guard, *expiry);
    }
    Findings& findings = findings_[key];
    for (const std::string& ns : findings.namespaces) figures_.recall(ns);
    const RoundPorts ports{cluster,
                           shared_.ports.log,
                           std::bind_front(&BlockingRun::send_tests, &cluster),
                           [this] { return dependents(); },
                           all_guards(),
                           figures_,
                           rounds_.leading_since()};
    const auto next = run_round(ports, key, &findings);
    if (!next) return next.error();
    // These rounds also end a Guard whose writer has lost a right.
    return *next == 0 ? std::nullopt : rounds_.until(*next, std::chrono::seconds(30));
  }

  Rounds::Next expire(inquiry::Source& cluster, const Object& guard, int64_t expiry) {
    constexpr std::chrono::seconds kPause(kKeepEndedSeconds);
    if (guard.terminating()) return std::optional<bus::Duration>();
    if (shared_.ports.clock.wall_seconds() < expiry) return rounds_.until(expiry, kPause);
    const auto refuses = may_still_refuse(cluster, guard);
    if (!refuses) return refuses.error();
    if (*refuses) return std::optional<bus::Duration>(kPause);
    auto answer = cluster.call(
        kit::delete_request(guard.key(), std::nullopt, {.uid = std::string(guard.uid())}));
    if (!answer && answer.error().code != Code::kNotFound) return answer.error();
    return std::optional<bus::Duration>();
  }

  Result<std::vector<Object>> dependents() const {
    std::vector<const kit::Informer*> informers(all_kinds_.begin(), all_kinds_.end());
    for (const auto& [number, informer] : shared_.informers.custom())
      informers.push_back(informer.get());
    std::vector<Object> out;
    for (const kit::Informer* informer : informers) {
      const schema::KindInfo& kind = *informer->options().kind;
      if (!informer->synced())
        return Error(Code::kUnavailable, kind.qualified_resource() + " aren't listed yet");
      bool all = kind == guards::kind() || kind.builtin_resource() == "persistentvolumeclaims";
      for (const auto& [name, object] : informer->all()) {
        if (all || object.meta().owner_references() != nullptr) out.push_back(object);
      }
    }
    return out;
  }

  Shared& shared_;
  kit::Informer& guards_;
  std::vector<kit::Informer*> all_kinds_;
  std::map<ObjectKey, int64_t> unended_;  // with their creation times
  RecentFigures figures_;
  std::map<ObjectKey, Findings> findings_;
  Rounds rounds_;
};

std::unique_ptr<Controller> create(Shared& shared) {
  return std::make_unique<Guards>(shared);
}

}  // namespace kubus::controllers::guard
