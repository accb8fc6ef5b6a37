// Follows all Services together with their EndpointSlices. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "bus/kit/client.h"
#include "bus/kit/informer.h"
#include "bus/kit/selection.h"
#include "bus/ports/ports.h"

namespace kubus::agents {

class ServiceWatch {
 public:
  // `selection`: the lane of the slices that the caller needs (bus/selections.h); "": all.
  ServiceWatch(bus::Ports ports, kit::Client& client, std::string selection = "");
  ServiceWatch(const ServiceWatch&) = delete;

  // Calls the handler with "NAMESPACE/NAME" after that Service or one of its slices was changed or
  // deleted. Add handlers before start().
  void on_change(std::function<void(const std::string& service)> handler);
  // Calls the handler when all Services and slices are known, and again after a change of their
  // lane.
  void on_synced(std::function<void()> handler);
  void start();
  // Follows all slices from now on.
  void widen() { slices_.widen(); }

  bool synced() const { return services_.synced() && slices_.synced(); }
  // If not, the slices outside the selection are outdated.
  bool has_all_slices() const { return slices_.is_entire(); }
  // Returns an empty Object if it doesn't exist.
  Object find(const std::string& service) const;
  std::vector<Object> slices_of(const std::string& service) const;
  // "NAMESPACE/NAME" of each.
  std::vector<std::string> names() const;
  size_t size() const { return services_.all().size(); }

 private:
  void on_slice(const kit::Informer::Change& change);

  kit::Informer services_;
  kit::Selection slices_;
  std::map<std::string, std::set<std::string>> slice_names_;  // by Service
  std::function<void(const std::string&)> changed_;
};

}  // namespace kubus::agents
