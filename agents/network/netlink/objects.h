// Ownership of libnl's objects, and its errors.
#pragma once

#include <netlink/cache.h>
#include <netlink/msg.h>
#include <netlink/netlink.h>
#include <netlink/route/addr.h>
#include <netlink/route/link.h>
#include <netlink/route/neighbour.h>
#include <netlink/route/route.h>
#include <netlink/socket.h>

#include <cstdint>
#include <memory>
#include <string>

#include "schemas/lib/base/ip.h"
#include "schemas/lib/base/result.h"

namespace kubus::network {

template <class T, void (*kFree)(T*)>
struct Owned {
  struct Free {
    void operator()(T* object) const { kFree(object); }
  };
  using Pointer = std::unique_ptr<T, Free>;
};

using SocketPointer = Owned<nl_sock, nl_socket_free>::Pointer;
using CachePointer = Owned<nl_cache, nl_cache_free>::Pointer;
using AddressPointer = Owned<nl_addr, nl_addr_put>::Pointer;
using LinkPointer = Owned<rtnl_link, rtnl_link_put>::Pointer;
using RoutePointer = Owned<rtnl_route, rtnl_route_put>::Pointer;
using NeighbourPointer = Owned<rtnl_neigh, rtnl_neigh_put>::Pointer;
using InterfaceAddressPointer = Owned<rtnl_addr, rtnl_addr_put>::Pointer;

// OK for 0 and libnl's positive results. kConflict: the object exists.
Status status_of(int error, const std::string& doing);

AddressPointer nl_address(const ip::Address& address);
AddressPointer nl_network(const ip::Range& network);
// 0.0.0.0 for null and for what isn't an IP address.
ip::Address address_of(nl_addr* address);

// Calls `f` with each object of a cache.
template <class T, class F>
void for_each(const CachePointer& cache, F f) {
  for (nl_object* o = nl_cache_get_first(cache.get()); o; o = nl_cache_get_next(o))
    f(reinterpret_cast<T*>(o));
}

}  // namespace kubus::network
