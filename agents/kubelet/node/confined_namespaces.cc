#include "agents/kubelet/node/confined_namespaces.h"

#include "services/common/kinds/confinement/confinement.h"

namespace kubus::kubelet {

ConfinedNamespaces::ConfinedNamespaces(bus::Ports ports, kit::Client& client, LastKnown& known)
    : known_(known),
      namespaces_(ports, client,
                  {.kind = &schema::builtin_kind("", "namespaces"), .needs_new_right = true}) {}

void ConfinedNamespaces::start() {
  const std::vector<Object> on_disk = known_.all(*namespaces_.options().kind);
  for (const Object& ns : on_disk) names_.emplace(ns.name());
  namespaces_.on_change([this](const kit::Informer::Change& change) {
    if (change.now || change.before)
      set((change.now ? change.now : change.before).key(), change.now);
  });
  namespaces_.on_synced([this, on_disk] {
    for (const Object& ns : on_disk) set(ns.key(), namespaces_.find("", ns.name()));
  });
  namespaces_.start();
}

void ConfinedNamespaces::set(const ObjectKey& key, const Object& ns) {
  if (confinement::binds(ns, confinement::Rule::kResources)) {
    if (names_.insert(key.name).second) known_.keep(ns);
  } else if (names_.erase(key.name) > 0) {
    known_.drop(key);
  }
}

}  // namespace kubus::kubelet
