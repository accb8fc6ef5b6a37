#include "services/store/admission/catalog.h"

#include <algorithm>
#include <limits>

#include "services/store/admission/policies/policies.h"
#include "services/store/admission/subscribers/phased_subscriber.h"
#include "services/store/admission/webhooks/webhook.h"

namespace kubus::store {

void AdmissionCatalog::refresh(const View& view) {
  if (known_) return;
  subscribers_.read(view);
  std::set<WebhookId> webhooks;
  for (Phase phase : {Phase::kMutate, Phase::kValidate}) {
    std::vector<std::pair<int, std::shared_ptr<const Reviewer>>> all;
    for (auto& policy : policy_reviewers(phase, view))
      all.emplace_back(std::numeric_limits<int>::min(), std::move(policy));
    for (auto& webhook : webhook_reviewers(phase, view, calls_, &webhooks))
      all.emplace_back(0, std::move(webhook));
    for (const Subscriber& s : subscribers_.all()) {
      if (s.phase == (phase == Phase::kMutate ? "Mutate" : "Validate"))
        all.emplace_back(s.order, subscriber_reviewer(s, asker_));
    }
    std::ranges::stable_sort(all, {}, [](const auto& entry) { return entry.first; });
    Reviewers& out = phase == Phase::kMutate ? mutating_ : validating_;
    out.clear();
    for (auto& entry : all) out.push_back(std::move(entry.second));
  }
  calls_->keep_only(webhooks);
  known_ = true;  // last: half a catalog must admit nothing
}

}  // namespace kubus::store
