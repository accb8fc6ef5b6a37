// The Pods of the objects of one kind, by selector: marks owners dirty when their Pods change, and
// adopts and releases Pods. Loop thread only.
#pragma once

#include <boost/json/object.hpp>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "bus/kit/informer.h"
#include "bus/kit/reconciler.h"
#include "schemas/lib/selectors/selectors.h"
#include "services/controllers/controller.h"

namespace kubus::controllers {

class PodOwners {
 public:
  struct News {
    Revision revision;
    bus::Duration delay = {};  // for which a large owner should wait for more
    // Nothing has changed but a status, a Pod that became ready, or one that was terminating.
    bool routine = false;
  };
  using Wake = std::function<void(const std::string& key, const News& news)>;

  // `wake` is called with the key of each owner that a change of it or of a Pod concerns.
  PodOwners(Shared& shared, kit::Informer& owners, Wake wake);
  PodOwners(const PodOwners&) = delete;

  // Returns the owner's Pods, including those that it adopts now; nullopt: its selector is invalid
  // or empty. Sends the adoptions and releases. `value`: the owner as JSON; may be empty.
  std::optional<std::vector<Object>> claim(kit::Pass& pass, const Object& owner,
                                           const boost::json::object& value,
                                           const std::function<bool(const Object&)>& adoptable);
  // Returns the selector of an owner; null if it is invalid or empty.
  const selectors::LabelSelector* selector_of(const Object& owner,
                                              const boost::json::object& value);

 private:
  using Version = std::pair<std::string, int64_t>;  // uid and generation

  void on_owner(const kit::Informer::Change& change);
  void on_pod(const kit::Informer::Change& change);
  void wake_owner(const Object& pod, const News& news);

  bus::Ports ports_;
  kit::Informer& owners_;
  ObjectIndex& index_;
  Wake wake_;
  SelectorIndex selectors_;
  std::map<std::string, Version, std::less<>> versions_;  // of the owners in `selectors_`
};

}  // namespace kubus::controllers
