// Creates and deletes the Pods of a controller, many in one request, and remembers for each owner
// why that failed the last time. Loop thread only.
#pragma once

#include <boost/json/object.hpp>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "bus/kit/reconciler.h"
#include "bus/kit/recorder.h"
#include "services/controllers/controller.h"

namespace kubus::controllers {

struct PodFailure {
  std::string reason, message;
};

// Returns a Pod of the owner from a template.
boost::json::object pod_from_template(const Object& owner, const boost::json::object& pod_template,
                                      const std::string& name);

class PodControl {
 public:
  // `on_change`: called with the key of an owner whose failure appeared or ended.
  PodControl(Shared& shared, kit::Recorder& recorder,
             std::function<void(const std::string& key)> on_change);

  // Creates the Pods that `pod` returns for 0, 1, …; after a failure only the first, until that
  // succeeds.
  using MakePod = std::function<boost::json::object(size_t index)>;
  void create(kit::Pass& pass, const Object& owner, size_t count, const MakePod& pod);
  void remove(kit::Pass& pass, const Object& owner, const std::vector<Object>& pods);
  // Returns a name for a new Pod of the owner, such as "web-5d8f7-x2x9q".
  std::string random_name(const Object& owner) const;
  // nullopt: the last requests for this owner succeeded.
  std::optional<PodFailure> failure(const std::string& key) const;
  void forget(const std::string& key) { failures_.erase(key); }

 private:
  void on_answer(const Object& owner, const kit::Cause& cause,
                 const std::vector<std::string>& names, bool created,
                 const Result<kit::Answer>& answer);
  void set_failure(const Object& owner, std::optional<PodFailure> failure);

  bus::Ports ports_;
  kit::Recorder& recorder_;
  std::function<void(const std::string&)> on_change_;
  const schema::KindInfo& pods_;
  std::map<std::string, PodFailure> failures_;  // by key
};

}  // namespace kubus::controllers
