#include "bus/kit/kind_follower.h"

#include <utility>

#include "bus/kit/requests.h"
#include "schemas/bus/envelope_generated.h"
#include "schemas/custom/v1/custom_generated.h"
#include "schemas/lib/custom_kind.h"

namespace kubus::kit {

KindFollower::KindFollower(bus::Ports ports, Client& client)
    : ports_(ports), client_(client), informer_(ports, client, {.kind = &custom_kinds()}) {
  informer_.on_change([this](const Informer::Change& change) { learn(change); });
  informer_.on_progress([this] {
    if (head_ && informer_.position() >= *head_) release();
  });
  informer_.start();
}

void KindFollower::on_change(std::function<void(uint16_t)> handler) {
  handlers_.push_back(std::move(handler));
}

void KindFollower::learn(const Informer::Change& change) {
  const Object& object = change.now ? change.now : change.before;
  if (change.now) {
    if (Status s = learn_kind(ports_.kinds, object); !s) return ports_.log.error(s.error().message);
  }
  const auto* spec = object.as<custom::v1::CustomKind>()->spec();
  if (spec == nullptr) return;
  auto number = static_cast<uint16_t>(spec->number().value_or(0));
  // Only a restore removes a CustomKind. Its number may belong to another kind by now.
  if (!change.now) {
    const schema::KindInfo* kind = ports_.kinds.by_number(number);
    if (kind == nullptr || !kind->custom || kind->qualified_resource() != object.name()) return;
    ports_.kinds.remove(*kind);
  }
  for (const auto& handler : handlers_) handler(number);
}

void KindFollower::catch_up(std::function<void()> done) {
  next_.push_back(std::move(done));
  if (!asking_) ask_for_head();
}

void KindFollower::ask_for_head() {
  constexpr auto kPatience = std::chrono::seconds(3);
  waiting_ = std::exchange(next_, {});
  asking_.emplace();
  patience_ = ports_.clock.after(kPatience, [this] { release(); });
  // Not the events after the informer's position: on a quiet lane that may have been compacted.
  client_.call(request_for(wire::Verb::Heads, {&custom_kinds(), "", ""}),
               asking_->bind([this](const Result<Answer>& answer) {
                 if (!answer || !status_of(answer->outcome())) return release();
                 head_ = Revision(answer->outcome().head());
                 if (informer_.synced() && informer_.position() >= *head_) release();
               }));
}

void KindFollower::release() {
  auto released = std::exchange(waiting_, {});
  head_.reset();
  asking_.reset();
  patience_.reset();
  if (!next_.empty()) ask_for_head();
  for (const auto& done : released) done();
}

}  // namespace kubus::kit
