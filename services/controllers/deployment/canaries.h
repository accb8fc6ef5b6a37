// Says which Deployments a Guard holds at their first new Pod. Nothing is written into a Deployment
// for that, so a hold ends with its Guard. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "bus/kit/reconciler.h"
#include "schemas/lib/base/lifetime.h"
#include "services/controllers/controller.h"

namespace kubus::controllers::deployment {

class Canaries {
 public:
  // Gets the key of a Deployment whose hold may have changed, and the revision that is the cause.
  using Wake = std::function<void(const std::string& key, Revision cause, bus::Duration delay)>;

  Canaries(Shared& shared, Wake wake);
  Canaries(const Canaries&) = delete;

  bool holds(const Object& deployment) const;
  // A Guard is created in one transaction with the Deployment's new template, but its event can
  // arrive later. So before a rollout starts, this asks the store. While it returns false, the pass
  // must do nothing else; another one follows.
  bool are_known(kit::Pass& pass, const Object& deployment);
  void forget(const std::string& key) { asked_.erase(key); }

 private:
  struct Answer {
    std::string uid;
    int64_t generation = 0;
    ObjectKey guard = {};  // the one that was written last, if `revision` is set
    Revision revision = {};
  };

  kit::Client& client_;
  kit::Informer& guards_;
  Wake wake_;
  Lifetime lifetime_;
  std::map<std::string, Answer> asked_;  // by the Deployment's key
};

}  // namespace kubus::controllers::deployment
