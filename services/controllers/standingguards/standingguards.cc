// Runs a round for each StandingGuard when a release may have begun in its namespace, or a Guard
// has ended there. Loop thread only.
#include <map>
#include <memory>

#include "services/common/kinds/guards/guards.h"
#include "services/controllers/controller.h"
#include "services/controllers/rounds.h"
#include "services/controllers/standingguards/round.h"

namespace kubus::controllers::standingguard {

class StandingGuards : public Controller {
 public:
  explicit StandingGuards(Shared& shared)
      : shared_(shared),
        standing_(shared.informers.of("kubus.io", "standingguards")),
        guards_(shared.informers.of("kubus.io", "guards")),
        releases_(shared.informers.of("kubus.io", "releases")),
        rounds_(shared, std::bind_front(&StandingGuards::run, this)) {
    standing_.on_change([this](const kit::Informer::Change& c) {
      if (c.now) return rounds_.wake(c.now.key());
      rounds_.forget(c.before.key());
      findings_.erase(c.before.key());
    });
    for (kit::Informer* informer : shared.informers.all_kinds())
      informer->on_change([this](const kit::Informer::Change& c) { on_change(c); });
  }

  void set_fence(std::optional<kit::Fence> fence) override {
    rounds_.set_fence(std::move(fence));
    findings_.clear();
    for (const auto& [name, standing] : standing_.all()) rounds_.wake(standing.key());
  }

 private:
  void on_change(const kit::Informer::Change& change) {
    if (findings_.empty() || !change.event) return;
    const Object& object = change.now ? change.now : change.before;
    if (!object) return;
    const bool ends_guard = object.kind() == guards::kind() &&
                            guards::has_ended(object.field("status.state").value_or(""));
    for (const auto& [key, findings] : findings_) {
      if (key.ns == object.ns() && (ends_guard || may_be_released(*change.event)))
        rounds_.wake(key);
    }
  }

  Rounds::Next run(BlockingRun& cluster, const ObjectKey& key) {
    if (!guards_.synced() || !releases_.synced() || !standing_.synced())
      return Error(Code::kUnavailable, "Guards and Releases aren't listed yet");
    auto all = [this](const char* resource) {
      std::vector<Object> out;
      for (const auto& [name, object] : shared_.informers.of("kubus.io", resource).all())
        out.push_back(object);
      return out;
    };
    const auto pause = run_round(
        {cluster, std::bind_front(&BlockingRun::send_tests, &cluster), all}, key, &findings_[key]);
    if (!pause) return pause.error();
    return std::optional(*pause);
  }

  Shared& shared_;
  kit::Informer &standing_, &guards_, &releases_;
  std::map<ObjectKey, Findings> findings_;
  Rounds rounds_;
};

std::unique_ptr<Controller> create(Shared& shared) {
  return std::make_unique<StandingGuards>(shared);
}

}  // namespace kubus::controllers::standingguard
