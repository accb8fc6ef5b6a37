#include "services/rehearsal/report/sight.h"

#include "bus/kit/requests.h"

namespace kubus::rehearsal {

std::unique_ptr<inquiry::Source> source_of(Fork& fork, const Asker& asker) {
  if (asker.user != nullptr) return fork.as_user(*asker.user);
  return asker.actor.empty() ? nullptr : fork.as_actor(Actor(asker.actor));
}

inquiry::Source* Sight::source() {
  if (lent_ != nullptr) return lent_;
  if (!own_source_ && status_) {
    auto fork = Fork::open(snapshot_, {.limits = limits_});
    if (!fork) {
      status_ = fork.error();
      return nullptr;
    }
    own_fork_ = *std::move(fork);
    own_source_ = source_of(*own_fork_, asker_);
  }
  return own_source_.get();
}

// A real read, because reviews don't cover the users of the bus.
bool Sight::asks(const ObjectKey& key) {
  if (asker_.user == nullptr && asker_.actor.empty()) return true;
  // All objects of a kind that the change defines are the asker's own input.
  const schema::KindInfo& kind = *key.kind;
  if (snapshot_->kinds().by_resource(kind.group, kind.resource) == nullptr) return true;
  auto [at, fresh] = known_.try_emplace({kind.group, kind.resource, key.ns, key.name}, false);
  inquiry::Source* reader = fresh ? source() : nullptr;
  if (reader == nullptr) return at->second;
  wire::RequestT request =
      kit::request_for(key.name.empty() ? wire::Verb::List : wire::Verb::Get, key);
  request.operations[0]->limit = key.name.empty() ? 1 : 0;
  auto answer = reader->call(std::move(request));
  at->second = answer || (!key.name.empty() && answer.error().code == Code::kNotFound);
  if (!at->second && answer.error().code != Code::kForbidden && status_) status_ = answer.error();
  return at->second;
}

}  // namespace kubus::rehearsal
