#include "services/controllers/deployment/canaries.h"

#include <algorithm>

#include "schemas/guards/v1/guards_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/guards/guards.h"
#include "services/controllers/guards/state.h"

namespace kubus::controllers::deployment {
namespace {

bool runs_with_canary(const Object& guard) {
  if (!guard || guard.terminating()) return false;
  const auto* whole = guard.as<guards::v1::Guard>();
  return whole->spec() != nullptr && whole->spec()->canary().value_or(false) &&
         whole->status() != nullptr && !guards::has_ended(text_of(whole->status()->state()));
}

}  // namespace

Canaries::Canaries(Shared& shared, Wake wake)
    : client_(shared.client),
      guards_(shared.informers.of("kubus.io", "guards")),
      wake_(std::move(wake)) {
  guards_.on_change([this, &all = shared.informers.of("apps", "deployments").all()](
                        const kit::Informer::Change& c) {
    if (!runs_with_canary(c.before) && !runs_with_canary(c.now)) return;
    std::string ns((c.now ? c.now : c.before).ns());
    for (auto at = all.lower_bound({ns, ""}); at != all.end() && at->first.first == ns; ++at)
      wake_(key_of(at->second), revision_of(c), {});
  });
}

bool Canaries::holds(const Object& deployment) const {
  std::string ns(deployment.ns()), name = "deployment/" + std::string(deployment.name());
  for (auto at = guards_.all().lower_bound({ns, ""});
       at != guards_.all().end() && at->first.first == ns; ++at) {
    if (!runs_with_canary(at->second)) continue;
    const auto* status = at->second.as<guards::v1::Guard>()->status();
    // For a moment, the Guard doesn't know its Deployments yet.
    if (text_of(status->state()) == guards::kPending && status->first_revision() &&
        guard::read_guard(at->second).status.waits_for != guard::Wait::kLogin)
      return true;
    for (const auto* held : Elements(status->held())) {
      if (text_of(held->name()) != name) continue;
      if (text_of(held->note()).empty()) return true;
      // The revert of a later Guard brings this one's release back.
      Object later = guards_.find(ns, text_of(held->note()));
      if (later && later.field("status.state") == guards::kReverted) return true;
    }
  }
  return false;
}

bool Canaries::are_known(kit::Pass& pass, const Object& deployment) {
  constexpr std::chrono::milliseconds kRecheck{5};
  auto known = asked_.find(pass.key());
  if (known != asked_.end() && known->second.uid == deployment.uid() &&
      known->second.generation == deployment.generation()) {
    const Answer& answer = known->second;
    if (!answer.revision || guards_.has_seen(answer.guard, answer.revision)) return true;
    wake_(pass.key(), deployment.revision(), kRecheck);
    return false;
  }
  Answer answer{std::string(deployment.uid()), deployment.generation()};
  client_.list(guards::kind(), deployment.ns(), "", "", 0, "",
               lifetime_.bind([this, key = pass.key(), cause = deployment.revision(),
                               answer](const Result<kit::Page>& page) mutable {
                 // Without an answer, the cache must do. A store of an earlier release has no
                 // Guards.
                 bool matters = page && std::ranges::any_of(page->items, runs_with_canary);
                 for (const Object& guard : matters ? page->items : std::vector<Object>()) {
                   if (guard.revision() < answer.revision) continue;
                   answer.guard = guard.key();
                   answer.revision = guard.revision();
                 }
                 asked_[key] = answer;
                 wake_(key, cause, {});
               }));
  return false;
}

}  // namespace kubus::controllers::deployment
