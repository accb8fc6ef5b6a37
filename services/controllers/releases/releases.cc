// Runs the steps of each Release (services/history/releasing), and deletes StagedManifests and
// Releases that are no longer needed. Loop thread only.
#include "services/common/kinds/releases/releases.h"

#include <algorithm>
#include <map>
#include <memory>

#include "bus/kit/requests.h"
#include "schemas/lib/object_meta.h"
#include "services/controllers/controller.h"
#include "services/controllers/releases/round.h"
#include "services/controllers/rounds.h"
#include "services/history/releasing/state.h"

namespace kubus::controllers::release {
namespace {

using std::chrono::seconds;

// A failed try links its snapshots to the next one for this long.
constexpr int64_t kKeepFailedSeconds = 86'400, kKeepOthersSeconds = 3600;
// A client submits its Release right after it has staged the manifests, unless it has ended.
constexpr int64_t kKeepUnnamedSeconds = 600;

int64_t expiry_of(const releasing::Progress& progress) {
  const bool may_have_harmed = !progress.snapshots.empty();
  return progress.end_time + (may_have_harmed ? kKeepFailedSeconds : kKeepOthersSeconds);
}

Rounds::Next remove(inquiry::Source& cluster, const Object& object) {
  const auto answer = cluster.call(
      kit::delete_request(object.key(), std::nullopt, {.uid = std::string(object.uid())}));
  if (!answer && answer.error().code != Code::kNotFound) return answer.error();
  return std::optional<bus::Duration>();
}

}  // namespace

class Releases : public Controller {
 public:
  explicit Releases(Shared& shared)
      : shared_(shared),
        releases_(shared.informers.of("kubus.io", "releases")),
        staged_(shared.informers.metadata("kubus.io", "stagedmanifests")),
        rounds_(shared, std::bind_front(&Releases::run, this)) {
    releases_.on_change([this](const kit::Informer::Change& c) { on_release(c); });
    staged_.on_change([this](const kit::Informer::Change& c) {
      c.now ? schedule_removal(c.now) : rounds_.forget(c.before.key());
    });
    constexpr std::pair<const char*, const char*> kAwaited[] = {
        {"", "pods"},      {"apps", "deployments"},        {"apps", "daemonsets"},
        {"batch", "jobs"}, {"kubus.io", "localsnapshots"}, {"kubus.io", "guards"}};
    for (const auto& [group, resource] : kAwaited) {
      shared.informers.of(group, resource).on_change([this](const kit::Informer::Change& c) {
        if (!unended_.empty()) on_awaited(c.now ? c.now : c.before);
      });
    }
  }

  void set_fence(std::optional<kit::Fence> fence) override {
    rounds_.set_fence(std::move(fence));
    for (const auto& [name, release] : releases_.all()) rounds_.wake(release.key());
    for (const auto& [name, staged] : staged_.all()) schedule_removal(staged);
  }

 private:
  void on_release(const kit::Informer::Change& change) {
    const Object& release = change.now ? change.now : change.before;
    const releasing::Progress progress = releasing::progress_of(release);
    unended_.erase(release.key());
    if (change.now && !progress.has_ended()) unended_[release.key()] = progress.phase;
    change.now ? rounds_.wake(release.key()) : rounds_.forget(release.key());
    if (!change.before) on_awaited(release);  // it may take the place of an earlier one
    if (change.now && progress.phase == releasing::Phase::kRunning) return;
    for (const auto* part : Elements(releasing::spec_of_release(release).staged())) {
      if (const Object staged = staged_.find(release.ns(), text_of(part->name())))
        schedule_removal(staged);
    }
  }

  void on_awaited(const Object& object) {
    for (const auto& [key, phase] : unended_) {
      const bool matters =
          phase == releasing::Phase::kRunning || object.kind().builtin_resource() == "guards";
      if (key.ns == object.ns() && matters) rounds_.wake(key);
    }
  }

  std::vector<Object> releases_in(std::string_view ns) const {
    std::vector<Object> out;
    for (const auto& [name, release] : releases_.all()) {
      if (release.ns() == ns) out.push_back(release);
    }
    return out;
  }

  Rounds::Next run(BlockingRun& cluster, const ObjectKey& key) {
    if (!releases_.synced()) return Error(Code::kUnavailable, "Releases aren't listed yet");
    if (*key.kind == releasing::staged_kind()) return tidy(cluster, staged_.find(key.ns, key.name));
    const Object release = releases_.find(key.ns, key.name);
    if (!release) return std::optional<bus::Duration>();
    if (const releasing::Progress progress = releasing::progress_of(release); progress.has_ended())
      return remove_at(cluster, release, expiry_of(progress));
    const auto phase =
        run_round({cluster, shared_.ports.log, releases_in(key.ns), rounds_.leading_since()}, key);
    if (!phase) return phase.error();
    // Only the passing of time needs these rounds.
    return std::optional<bus::Duration>(seconds(*phase == releasing::Phase::kRunning ? 1 : 60));
  }

  // Returns nullopt if no Release names it.
  std::optional<releasing::Phase> phase_of_user(const Object& staged) const {
    std::optional<releasing::Phase> out;
    for (const Object& release : releases_in(staged.ns())) {
      for (const auto* part : Elements(releasing::spec_of_release(release).staged())) {
        if (text_of(part->uid()) == staged.uid() && out != releasing::Phase::kRunning)
          out = releasing::progress_of(release).phase;
      }
    }
    return out;
  }

  void schedule_removal(const Object& staged) {
    rounds_.wake(staged.key(), seconds(phase_of_user(staged) ? 0 : kKeepUnnamedSeconds));
  }

  Rounds::Next tidy(inquiry::Source& cluster, const Object& staged) {
    if (!staged || staged.terminating() || phase_of_user(staged) == releasing::Phase::kRunning)
      return std::optional<bus::Duration>();
    return remove(cluster, staged);
  }

  Rounds::Next remove_at(inquiry::Source& cluster, const Object& object, int64_t expiry) {
    if (object.terminating()) return std::optional<bus::Duration>();
    if (shared_.ports.clock.wall_seconds() >= expiry) return remove(cluster, object);
    return rounds_.until(expiry, seconds(kKeepOthersSeconds));
  }

  Shared& shared_;
  kit::Informer &releases_, &staged_;
  std::map<ObjectKey, releasing::Phase> unended_;
  Rounds rounds_;
};

std::unique_ptr<Controller> create(Shared& shared) {
  return std::make_unique<Releases>(shared);
}

}  // namespace kubus::controllers::release
