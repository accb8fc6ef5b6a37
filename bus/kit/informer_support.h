// What a Client does for its informers. Private to this folder. Loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "bus/kit/client.h"

namespace kubus::kit {

struct SharedLane;

struct ListAllQuery {
  const schema::KindInfo* kind = nullptr;
  std::string ns, labels, fields;
  // Returns what the result has in place of an object. It runs for each page on arrival, so pages
  // don't stay in memory. Null: the objects themselves.
  std::function<Object(const Object&)> keep;
};
// As Client::list_all().
void list_all(Client& client, ListAllQuery query, Client::Done<Page> done);

// Returns the lanes that the client's SharedFeeds follow.
std::vector<std::weak_ptr<SharedLane>>& shared_lanes(Client& client);

}  // namespace kubus::kit
