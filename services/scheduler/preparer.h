// Runs what plugins do between the decision for a node and the Pod's binding, one plugin after the
// other. Loop thread only.
#pragma once

#include <functional>
#include <memory>

#include "bus/kit/client.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"
#include "services/common/kinds/placement/plugins/profile.h"
#include "services/scheduler/engine.h"

namespace kubus::scheduler {

class Preparer {
 public:
  // `status`: the error of the first plugin that failed; later plugins didn't run.
  using Done = std::function<void(const Decision&, const kit::Fence&, const Status&)>;

  Preparer(bus::Ports ports, kit::Client& client, const Profile& profile, Done done)
      : ports_(ports), client_(client), profile_(profile), done_(std::move(done)) {}
  Preparer(const Preparer&) = delete;

  // Calls `done` once, at once or later.
  void prepare(Decision decision, const Assignment& assignment, const kit::Fence& fence);

 private:
  struct Step;
  void run(const std::shared_ptr<Step>& step);

  bus::Ports ports_;
  kit::Client& client_;
  const Profile& profile_;
  Done done_;
  Lifetime lifetime_;
};

}  // namespace kubus::scheduler
