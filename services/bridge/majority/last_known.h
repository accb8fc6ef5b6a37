// Reads that a member's store answers even without a majority, from its last known state. The store
// authorizes them as usual. Loop thread only.
#pragma once

#include <boost/json/object.hpp>
#include <vector>

#include "schemas/lib/base/lifetime.h"
#include "services/bridge/sinks/targets.h"

namespace kubus::bridge {

struct Recipient {
  Object subscription;
  boost::json::object spec;
  SecretData secret;
};

// No `done` is called after this object is destroyed.
class LastKnown {
 public:
  using Objects = std::vector<Object>;
  using Recipients = std::vector<Recipient>;

  explicit LastKnown(kit::Client& client) : client_(client) {}

  void call(wire::RequestT request, kit::Client::Done<kit::Answer> done);
  // Returns all objects of the kinds, of which there must be at least one.
  void list(std::vector<const schema::KindInfo*> kinds, kit::Client::Done<Objects> done);
  // Returns the cluster-wide Subscriptions to Problems that have their rights and their Secret.
  void read_recipients(kit::Client::Done<Recipients> done);

 private:
  struct Listing;
  struct Checking;
  void list_next(const std::shared_ptr<Listing>& listing, const std::string& token);
  void check_next(const std::shared_ptr<Checking>& checking);

  kit::Client& client_;
  Lifetime lifetime_;
};

}  // namespace kubus::bridge
