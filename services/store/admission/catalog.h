// All that takes part in admission, read from its objects. Loop thread only.
#pragma once

#include <memory>

#include "services/store/admission/asker.h"
#include "services/store/admission/reviewer.h"
#include "services/store/admission/subscribers.h"
#include "services/store/admission/webhook_calls.h"

namespace kubus::store {

class AdmissionCatalog {
 public:
  AdmissionCatalog(bus::Ports ports, const bus::Subjects& subjects, Asker& asker)
      : asker_(asker), calls_(std::make_shared<WebhookCalls>(ports, subjects)) {}

  // Whether objects of the kind configure admission. No phase reviews their writes, so that a
  // broken reviewer can be removed.
  static bool configures(const schema::KindInfo& kind);

  void invalidate() { known_ = false; }
  // Reads the objects again if the catalog was invalidated.
  void refresh(const View& view);

  bool empty() const { return subscribers_.empty() && !has_reviewers(); }
  bool has_reviewers() const { return !mutating_.empty() || !validating_.empty(); }
  const Subscribers& subscribers() const { return subscribers_; }
  // In their order: policies, webhooks, subscribers; these can choose another place.
  const Reviewers& reviewers(Phase phase) const {
    return phase == Phase::kMutate ? mutating_ : validating_;
  }
  WebhookCalls& calls() const { return *calls_; }

 private:
  Asker& asker_;
  std::shared_ptr<WebhookCalls> calls_;
  Subscribers subscribers_;
  Reviewers mutating_, validating_;
  bool known_ = false;
};

}  // namespace kubus::store
