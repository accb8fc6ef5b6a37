// The ControllerRevisions of the objects of one kind. Loop thread only.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "bus/kit/informer.h"
#include "bus/kit/reconciler.h"
#include "schemas/lib/selectors/selectors.h"
#include "services/controllers/controller.h"

namespace kubus::controllers::revisions {

class Cache {
 public:
  // `wake` is called with the key of an owner when one of its revisions changes.
  Cache(Shared& shared, const schema::KindInfo& owners,
        std::function<void(const std::string& key, Revision revision)> wake);
  Cache(const Cache&) = delete;

  // Returns the owner's revisions, including those that it adopts now. Sends the adoptions and
  // releases.
  std::vector<Object> claim(kit::Pass& pass, const Object& owner,
                            const selectors::LabelSelector& selector);
  // Whether a deleted owner of the same name still has revisions. They are about to be deleted or
  // orphaned; a new revision beside an orphan would replace the Pods that are adopted with it.
  bool has_predecessor(const Object& owner) const;
  // Returns a test whether a name is in use in the owner's namespace.
  std::function<bool(const std::string& name)> taken(const Object& owner) const;

 private:
  kit::Informer& revisions_;
  ObjectIndex& index_;
};

}  // namespace kubus::controllers::revisions
