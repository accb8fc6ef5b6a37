#include "services/store/custom/keeper.h"

#include <algorithm>

#include "schemas/lib/custom_kind.h"
#include "services/store/custom/definition_status.h"
#include "services/store/custom/definitions.h"
#include "services/store/maintenance/own_requests.h"

namespace kubus::store {
namespace {

constexpr bus::Duration kSweepPause = std::chrono::milliseconds(10);
// A request may have been refused, for example on a full disk.
constexpr bus::Duration kSweepAgain = std::chrono::seconds(5);
constexpr bus::Duration kUpgradeCheck = std::chrono::milliseconds(500);
constexpr size_t kDeletesAtOnce = 128;

}  // namespace

void DefinitionKeeper::start() {
  running_ = true;
  schedule(kSweepPause);
  hide_timer_ = ports_.clock.after(kUpgradeCheck, [this] { hide_webhooks(); });
}

// Gateways of earlier releases need the addresses until their machines are upgraded too.
void DefinitionKeeper::hide_webhooks() {
  if (all_upgraded_ && !all_upgraded_()) {
    hide_timer_ = ports_.clock.after(kUpgradeCheck, [this] { hide_webhooks(); });
    return;
  }
  for (Payload& request : hide_conversion_webhooks(state_.latest(), ports_.random.uuid()))
    intake_.push_own(std::move(request));
}

void DefinitionKeeper::stop() {
  running_ = due_ = false;
  timer_.reset();
  hide_timer_.reset();
  sweeps_.clear();
}

void DefinitionKeeper::on_published(const Committed& committed) {
  if (!running_ || due_) return;
  bool concerned = std::ranges::any_of(committed.events, [&](const Published& p) {
    if (*p.kind == custom_kinds()) return p.type == ChangeType::kModified;
    return p.kind->custom && sweeps_.contains(p.kind->custom->definition_uid);
  });
  if (concerned) schedule(kSweepPause);
}

void DefinitionKeeper::schedule(bus::Duration delay) {
  due_ = delay == kSweepPause;
  timer_ = ports_.clock.after(delay, [this] { tick(); });
}

void DefinitionKeeper::tick() {
  due_ = false;
  std::map<std::string, Sweep> former = std::exchange(sweeps_, {});
  bool more = false;
  for (const schema::KindInfo* kind : ports_.kinds.kinds()) {
    if (!kind->stored || kind->number < schema::kFirstCustomNumber || !kind->custom ||
        !kind->custom->terminating)
      continue;
    Sweep& sweep = sweeps_[kind->custom->definition_uid] = former[kind->custom->definition_uid];
    if (sweep.ended && ports_.clock.now() - sweep.last_request >= kSweepAgain) sweep = {};
    step(*kind, &sweep);
    more |= !sweep.ended;
  }
  if (!sweeps_.empty()) schedule(more ? kSweepPause : kSweepAgain);
}

void DefinitionKeeper::step(const schema::KindInfo& kind, Sweep* sweep) {
  View view = state_.latest();
  Stored definition = view.find(definition_kind(), "", kind.qualified_resource());
  if (!sweep->ended) {
    ListQuery query{.kind = &kind, .limit = kDeletesAtOnce, .token = sweep->token};
    query.live_pages = true;
    query.filter = [&](const Stored& stored) { return !stored.object(kind).terminating(); };
    ListPage page;
    if (!definition || !view.list(query, &page)) page = {};
    std::vector<Object> objects;
    for (const Stored& stored : page.items) objects.push_back(stored.object(kind));
    if (!objects.empty() &&
        !intake_.push_own(remove_objects(objects, definition.revision, ports_.random.uuid())))
      return;
    sweep->token = std::move(page.token);
    sweep->ended = sweep->token.empty();
    sweep->last_request = ports_.clock.now();
  }
  if (!definition || sweep->released || view.count(kind, std::nullopt) != 0) return;
  auto request = remove_finalizer(definition.object(definition_kind()), kCleanupFinalizer,
                                  ports_.random.uuid());
  sweep->released = !request || intake_.push_own(*std::move(request));
}

}  // namespace kubus::store
