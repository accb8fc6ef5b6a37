// All that takes part in admission, read from its objects. Loop thread only.
#pragma once

#include <memory>

#include "services/store/admission/review/reviewer.h"
#include "services/store/admission/subscribers/asker.h"
#include "services/store/admission/subscribers/subscribers.h"
#include "services/store/admission/webhooks/webhook_calls.h"

namespace kubus::store {

class AdmissionCatalog {
 public:
  AdmissionCatalog(bus::Ports ports, const bus::Subjects& subjects)
      : asker_(ports, subjects), calls_(std::make_shared<WebhookCalls>(ports, subjects)) {}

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
  Asker& asker() { return asker_; }
  const AskerStats& asker_stats() const { return asker_.stats(); }
  WebhookCalls& calls() const { return *calls_; }

 private:
  Asker asker_;
  std::shared_ptr<WebhookCalls> calls_;
  Subscribers subscribers_;
  Reviewers mutating_, validating_;
  bool known_ = false;
};

}  // namespace kubus::store
