// Creates PersistentVolumes for the claims that wait for one of its provisioners, and deletes the
// data of terminating ones. The volume controller binds and releases them. Loop thread only.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "bus/kit/reconciler.h"
#include "services/cloud/shared/shared.h"
#include "services/cloud/volumes/provisioner.h"

namespace kubus::cloud {

class Volumes {
 public:
  // By their names in StorageClasses.
  using Provisioners = std::map<std::string, Provisioner*, std::less<>>;

  Volumes(Shared& shared, Provisioners provisioners);
  Volumes(const Volumes&) = delete;

  void set_fence(const std::optional<kit::Fence>& fence) { reconciler_.set_fence(fence); }

 private:
  struct Work {
    Object claim, storage_class;  // as last seen: they may be deleted during the creation
    bool busy = false;            // a request is under way
    bool may_exist = false;       // the data, without a PersistentVolume
    std::optional<boost::json::object> created;
    bool removed = false;
    int failures = 0;
    bus::Instant retry_at = {};
  };

  void on_claim(const Object& claim, Revision revision);
  Provisioner* provisioner(std::optional<std::string_view> name) const;
  bool waits(const Object& claim) const;
  void reconcile(kit::Pass& pass);
  void create(kit::Pass& pass, Work& work);
  void store_volume(kit::Pass& pass, Work& work);
  void remove(kit::Pass& pass, const Object& volume, Work& work);
  // Returns whether the next attempt is due; if not, the pass is repeated when it is.
  bool is_due(kit::Pass& pass, const Work& work) const;
  void fail(Work& work, const Object& about, const char* reason, const Error& error);

  Shared& shared_;
  Provisioners provisioners_;
  kit::Recorder recorder_;
  kit::Informer claims_, volumes_, classes_;
  std::map<std::string, Work> work_;  // by the volume's name; an entry stays while it is busy
  kit::Reconciler reconciler_;
};

}  // namespace kubus::cloud
