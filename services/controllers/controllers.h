// The controllers of a cluster in one process: they share one cache per kind, and only the elected
// leader writes. Loop thread only.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "bus/kit/election.h"
#include "services/controllers/controller.h"

namespace kubus::controllers {

// Returns the names of all controllers.
std::vector<std::string_view> controller_names();

// Creates the controllers with these names, in the order in which they are listed; all if `names`
// is empty.
std::vector<std::unique_ptr<Controller>> create_controllers(
    Shared& shared, const std::vector<std::string_view>& names = {});

struct Options {
  kit::ClientOptions client;
  std::string identity;  // of this process in the election
  bus::Duration lease_ttl = std::chrono::seconds(15);
  bool expects_no_rival = false;  // see kit::ElectionOptions
  Settings settings = {};
  std::vector<std::string_view> names = {};  // of the controllers to run; empty: all
};

class Controllers {
 public:
  Controllers(bus::Ports ports, Options options);
  bool leads() const { return election_->leader(); }

 private:
  void set_fence(const std::optional<kit::Fence>& fence);

  kit::Client client_;
  Informers informers_;
  Shared shared_;
  std::vector<std::unique_ptr<Controller>> all_;
  std::unique_ptr<kit::Election> election_;
};

}  // namespace kubus::controllers
