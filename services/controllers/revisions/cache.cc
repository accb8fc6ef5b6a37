#include "services/controllers/revisions/cache.h"

namespace kubus::controllers::revisions {

// The name of a revision begins with at least this much of its owner's name.
constexpr size_t kMinNamePrefix = 52;

Cache::Cache(Shared& shared, const schema::KindInfo& owners,
             std::function<void(const std::string&, Revision)> wake)
    : revisions_(shared.informers.of("apps", "controllerrevisions")),
      index_(shared.informers.index("apps", "controllerrevisions")) {
  const auto& all = shared.informers.of(owners.group, owners.resource).all();
  revisions_.on_change([&owners, &all, wake = std::move(wake)](const kit::Informer::Change& c) {
    for (const Object& revision : {c.before, c.now}) {
      std::string key = revision ? controller_key(revision, owners) : "";
      if (!key.empty()) wake(key, revision_of(c));
    }
    if (!c.now || controller_of(c.now)) return;
    // Any owner of the namespace may adopt it.
    for (auto at = all.lower_bound({std::string(c.now.ns()), ""});
         at != all.end() && at->first.first == c.now.ns(); ++at)
      wake(key_of(at->second), revision_of(c));
  });
}

std::vector<Object> Cache::claim(kit::Pass& pass, const Object& owner,
                                 const selectors::LabelSelector& selector) {
  Claims claims = controllers::claim(
      owner, selector, index_.owned_by(owner.uid()), index_.orphans(owner.ns(), selector),
      [](const Object& revision) { return !revision.terminating(); });
  send_claims(pass, owner, claims);
  return std::move(claims.owned);
}

bool Cache::has_predecessor(const Object& owner) const {
  const auto& all = revisions_.all();
  std::pair from(std::string(owner.ns()), std::string(owner.name().substr(0, kMinNamePrefix)));
  for (auto at = all.lower_bound(from); at != all.end(); ++at) {
    const Object& revision = at->second;
    if (revision.ns() != from.first || !revision.name().starts_with(from.second)) break;
    if (!revision.terminating() && controller_of(revision).uid != owner.uid() &&
        controller_key(revision, owner.kind()) == key_of(owner))
      return true;
  }
  return false;
}

std::function<bool(const std::string&)> Cache::taken(const Object& owner) const {
  return [this, ns = std::string(owner.ns())](const std::string& name) {
    return bool(revisions_.find(ns, name));
  };
}

}  // namespace kubus::controllers::revisions
