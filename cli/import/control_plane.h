// Recognizes what belongs to the control plane of k3s and of Kubernetes. Pure.
#pragma once

#include <set>
#include <string>

#include "cli/import/inventory.h"

namespace kubus::cli::moving {

// Returns whether Helm installed the object, or keeps a release in it.
bool belongs_to_helm(const Item& item);

class OldControlPlane {
 public:
  explicit OldControlPlane(const Inventory& old);

  bool includes(const Item& item) const;
  // Returns why an object that a user wrote for this control plane can't come; else "".
  std::string_view loss(const Item& item) const;
  bool has_traefik() const { return has_traefik_; }
  // Whether the object came with the Traefik of k3s.
  bool is_of_traefik(const Item& item) const;
  // Whether it is a custom object that only this Traefik acted on.
  bool is_for_traefik(const Item& item) const;

 private:
  std::set<std::string, std::less<>> accounts_;       // of controllers, in kube-system
  std::set<std::string, std::less<>> traefik_kinds_;  // resources that have objects
  std::set<std::string, std::less<>> used_runtime_classes_;
  bool has_traefik_ = false;
};

}  // namespace kubus::cli::moving
