// Follows the visitors' address in the ClusterSettings. Loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "bus/kit/client.h"
#include "bus/kit/informer.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::ingress::visitors {

class AddressWatch {
 public:
  // Gets "" if there is no address. It may get the same value again.
  using OnAddress = std::function<void(const std::string&)>;
  AddressWatch(bus::Ports ports, const kit::ClientOptions& client, OnAddress on_address);
  AddressWatch(const AddressWatch&) = delete;

 private:
  void start_when_permitted();

  bus::Ports ports_;
  kit::Client client_;
  kit::Informer settings_;
  std::unique_ptr<bus::Timer> retry_;
  Lifetime lifetime_;
};

}  // namespace kubus::ingress::visitors
