// Runs each StorageVersionMigration until it has the condition Succeeded or Failed. Loop thread
// only.
#include <algorithm>

#include "bus/kit/kind_follower.h"
#include "bus/kit/reconciler.h"
#include "services/controllers/controller.h"
#include "services/controllers/migrations/rewrite.h"
#include "services/controllers/values.h"

namespace kubus::controllers::migrations {
namespace {

namespace json = boost::json;

bool has_state(const Object& migration, std::string_view type) {
  const json::object status = part_of(migration, "status");
  return std::ranges::any_of(array_in(status, "conditions"), [&](const json::value& c) {
    return text_in(c, "type") == type && text_in(c, "status") == "True";
  });
}

bool is_temporary(Code code) {
  return code == Code::kUnavailable || code == Code::kTimeout || code == Code::kConflict ||
         code == Code::kExpired || code == Code::kTooManyRequests;
}

class Migrations : public Controller {
 public:
  explicit Migrations(Shared& shared)
      : shared_(shared),
        migrations_(shared.informers.of("storagemigration.k8s.io", "storageversionmigrations")),
        reconciler_(shared.ports, shared.client, {.name = "migrations"},
                    {&migrations_, &shared.informers.kinds().informer()},
                    [this](kit::Pass& pass) { reconcile(pass); }) {
    migrations_.on_change([this](const kit::Informer::Change& c) {
      if (c.before && (!c.now || c.now.uid() != c.before.uid())) runs_.erase(key_of(c.before));
      if (c.now) reconciler_.add(key_of(c.now), revision_of(c));
    });
  }

  void set_fence(std::optional<kit::Fence> fence) override {
    for (const auto& [key, run] : runs_) reconciler_.add(key);
    runs_.clear();
    fence_ = fence;
    reconciler_.set_fence(fence);
  }

 private:
  struct Run {
    std::unique_ptr<Rewrite> rewrite;
    std::optional<Result<std::string>> result;
  };

  void reconcile(kit::Pass& pass) {
    const Object migration = find(migrations_, pass.key());
    if (!migration || has_state(migration, "Succeeded") || has_state(migration, "Failed")) {
      runs_.erase(pass.key());
      return;
    }
    if (!has_state(migration, "Running")) return report(pass, migration, "Running", "started");
    Run& run = runs_[pass.key()];
    if (!run.rewrite) start(pass, migration, &run);
    if (!run.result) return;
    const Result<std::string>& result = *run.result;
    if (result) return report(pass, migration, "Succeeded", *result);
    if (!is_temporary(result.error().code))
      return report(pass, migration, "Failed", result.error().message);
    shared_.ports.log.warn("retrying the migration " + pass.key() + ": " + result.error().message);
    runs_.erase(pass.key());
    pass.again_after(std::chrono::seconds(5));
  }

  void start(const kit::Pass& pass, const Object& migration, Run* run) {
    const json::object spec = part_of(migration, "spec");
    const json::object& target = object_in(spec, "resource");
    kit::WriteOptions options;
    options.cause = pass.cause();
    options.fence = fence_;
    options.return_object = false;
    auto done = [this, run, key = pass.key()](Result<std::string> result) {
      run->result.emplace(std::move(result));
      reconciler_.add(key);
    };
    run->rewrite = std::make_unique<Rewrite>(shared_.client, string_in(target, "group"),
                                             string_in(target, "resource"), options, done);
  }

  // Replaces the condition Running with this one.
  void report(kit::Pass& pass, const Object& migration, const std::string& type,
              std::string_view message) const {
    const json::object status = part_of(migration, "status");
    json::array conditions;
    for (const json::value& c : array_in(status, "conditions")) {
      if (text_in(c, "type") != type && text_in(c, "type") != "Running") conditions.push_back(c);
    }
    conditions.push_back(
        json::object{{"type", type},
                     {"status", "True"},
                     {"lastTransitionTime", time_text(shared_.ports.clock.wall_seconds())},
                     {"reason", "StorageVersionMigration" + type},
                     {"message", message}});
    json::object patch{{"status", json::object{{"conditions", std::move(conditions)}}}};
    pass.merge_patch(migration.key(), json::serialize(patch), "status", migration.uid(),
                     migration.revision());
  }

  Shared& shared_;
  kit::Informer& migrations_;
  kit::Reconciler reconciler_;
  std::optional<kit::Fence> fence_;
  std::map<std::string, Run> runs_;
};

}  // namespace

std::unique_ptr<Controller> create(Shared& shared) {
  return std::make_unique<Migrations>(shared);
}

}  // namespace kubus::controllers::migrations
