// The namespaces that must yield the node's resources to others. They are kept on disk too, for a
// boot without the store. Loop thread only.
#pragma once

#include <functional>
#include <set>
#include <string>

#include "agents/kubelet/offline/last_known.h"
#include "bus/kit/informer.h"

namespace kubus::kubelet {

using IsConfined = std::function<bool(std::string_view ns)>;

class ConfinedNamespaces {
 public:
  ConfinedNamespaces(bus::Ports ports, kit::Client& client, LastKnown& known);
  // Until then it contains none.
  void start();
  bool contains(std::string_view ns) const { return names_.contains(ns); }

 private:
  void set(const ObjectKey& key, const Object& ns);

  LastKnown& known_;
  kit::Informer namespaces_;
  std::set<std::string, std::less<>> names_;
};

}  // namespace kubus::kubelet
