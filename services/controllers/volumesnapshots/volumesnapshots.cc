// Serves Kubernetes' VolumeSnapshot API for claims in a pool. Loop thread only.
#include <map>
#include <vector>

#include "bus/kit/kind_follower.h"
#include "services/common/kinds/storage/pool_room.h"
#include "services/controllers/volumes/clones.h"
#include "services/controllers/volumes/sender.h"
#include "services/controllers/volumesnapshots/caches.h"
#include "services/controllers/volumesnapshots/definitions.h"
#include "services/controllers/volumesnapshots/plan.h"

namespace kubus::controllers::volumesnapshots {
namespace {

using Change = kit::Informer::Change;

// The key of the definitions and the class. The other keys are those of VolumeSnapshots.
constexpr const char* kSetup = "setup";

bool has_pool(const Object& node) {
  return storage::pool_bytes(node) > 0;
}

class VolumeSnapshots : public Controller {
 public:
  explicit VolumeSnapshots(Shared& shared)
      : shared_(shared),
        local_(shared.informers.of("kubus.io", "localsnapshots")),
        claims_(shared.informers.of("", "persistentvolumeclaims")),
        volumes_(shared.informers.of("", "persistentvolumes")),
        nodes_(shared.informers.of("", "nodes")),
        sender_(shared, "volumesnapshot-controller"),
        reconciler_(shared.ports, shared.client, {.name = "volumesnapshots"},
                    {&local_, &claims_, &volumes_, &nodes_},
                    [this](kit::Pass& pass) { reconcile(pass); }) {
    shared.informers.follow_custom(reconciler_, [this](const Change& c) { on_custom(c); });
    shared.informers.kinds().on_change([this](uint16_t) { reconciler_.add(kSetup); });
    nodes_.on_change([this](const Change& c) {
      if (!c.now || !c.before) {
        for (const auto& [key, contents] : own_) reconciler_.add(key);
      }
      if (has_pool(c.now) == has_pool(c.before)) return;
      pools_ += has_pool(c.now) ? 1 : -1;
      reconciler_.add(kSetup);
    });
    local_.on_change([this](const Change& c) {
      const std::string ns = std::string((c.now ? c.now : c.before).ns()) + "/";
      for (auto at = own_.lower_bound(ns); at != own_.end() && at->first.starts_with(ns); ++at)
        reconciler_.add(at->first, revision_of(c));
    });
  }

  void set_fence(std::optional<kit::Fence> fence) override {
    reconciler_.set_fence(std::move(fence));
  }

 private:
  void on_custom(const Change& c) {
    const Object& object = c.now ? c.now : c.before;
    if (object.kind().group != snapshots::kApiGroup) return;
    if (object.kind().resource == snapshots::kVolumeSnapshots) {
      if (!c.now) sender_.forget(object);
      reconciler_.add(key_of(object), revision_of(c));
    } else if (snapshots::is_content(object.kind())) {
      if (c.before) index(c.before, false, revision_of(c));
      if (c.now) index(c.now, true, revision_of(c));
    } else {
      reconciler_.add(kSetup);
      for (const auto& [key, snapshot] : cached(shared_, snapshots::kVolumeSnapshots))
        reconciler_.add(key_of(snapshot));
    }
  }

  void index(const Object& object, bool exists, Revision revision) {
    const snapshots::Content content(object);
    if (!content.is_own) return;
    const std::string key = content.ns + "/" + content.name;
    reconciler_.add(key, revision);
    std::erase_if(own_[key], [&](const Object& other) { return other.name() == object.name(); });
    if (exists) own_[key].push_back(object);
    if (own_[key].empty()) own_.erase(key);
  }

  const schema::KindInfo* kind_of(std::string_view resource) const {
    return shared_.ports.kinds.by_resource(snapshots::kApiGroup, resource);
  }

  void set_up(kit::Pass& pass) {
    if (pools_ == 0) return;
    for (auto resource : {snapshots::kClasses, snapshots::kContents, snapshots::kVolumeSnapshots}) {
      if (kind_of(resource) == nullptr) sender_.send(pass, {}, plan_definition(resource));
    }
    const ObjectKey key{kind_of(snapshots::kClasses), "", std::string(storage::kSnapshotClass)};
    const storage::Objects& classes = cached(shared_, snapshots::kClasses);
    if (!key.kind || default_class(classes) || volumes::find_object(classes, "", key.name)) return;
    const boost::json::object body{{"driver", storage::kLocalProvisioner},
                                   {"deletionPolicy", "Delete"}};
    sender_.send(pass, {}, {.writes = {volumes::creation(key, body)}});
  }

  // Contents share the key of their snapshot, so the caches show its whole last transaction.
  void reconcile(kit::Pass& pass) {
    const std::string& key = pass.key();
    if (key == kSetup) return set_up(pass);
    const size_t slash = key.find('/');
    const View view{volumes::find_object(cached(shared_, snapshots::kVolumeSnapshots),
                                         key.substr(0, slash), key.substr(slash + 1)),
                    cached(shared_, snapshots::kContents),
                    cached(shared_, snapshots::kClasses),
                    local_.all(),
                    claims_.all(),
                    volumes_.all(),
                    nodes_.all(),
                    kind_of(snapshots::kContents)};
    if (auto at = own_.find(key); at != own_.end()) {
      for (const Object& content : at->second) {
        const volumes::Plan plan = plan_content(view, content);
        if (!plan.writes.empty()) return sender_.send(pass, content, plan);
      }
    }
    if (view.snapshot) sender_.send(pass, view.snapshot, plan_snapshot(view));
  }

  Shared& shared_;
  kit::Informer &local_, &claims_, &volumes_, &nodes_;
  volumes::Sender sender_;
  int pools_ = 0;
  std::map<std::string, std::vector<Object>> own_;  // our contents, by their snapshot's key
  kit::Reconciler reconciler_;
};

}  // namespace

std::unique_ptr<Controller> create(Shared& shared) {
  return std::make_unique<VolumeSnapshots>(shared);
}

}  // namespace kubus::controllers::volumesnapshots
