// Follows all Services together with their EndpointSlices. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "bus/kit/client.h"
#include "bus/kit/informer.h"
#include "bus/ports/ports.h"

namespace kubus::agents {

class ServiceWatch {
 public:
  ServiceWatch(bus::Ports ports, kit::Client& client);
  ServiceWatch(const ServiceWatch&) = delete;

  // Calls the handler with "NAMESPACE/NAME" after that Service or one of its slices was changed or
  // deleted. Add handlers before start().
  void on_change(std::function<void(const std::string& service)> handler);
  // Calls the handler when all Services and slices are known.
  void on_synced(std::function<void()> handler);
  void start();

  bool synced() const { return services_.synced() && slices_.synced(); }
  // Returns an empty Object if it doesn't exist.
  Object find(const std::string& service) const;
  std::vector<Object> slices_of(const std::string& service) const;
  // "NAMESPACE/NAME" of each.
  std::vector<std::string> names() const;
  size_t size() const { return services_.all().size(); }

 private:
  void on_slice(const kit::Informer::Change& change);

  kit::Informer services_, slices_;
  std::map<std::string, std::set<std::string>> slice_names_;  // by Service
  std::function<void(const std::string&)> changed_;
};

}  // namespace kubus::agents
