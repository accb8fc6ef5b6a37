// Ports and address ranges of this machine that running clusters use. Claiming them keeps two
// clusters that start at the same moment from choosing the same ones.
//
// A claim is an abstract Unix socket: every user of the machine sees it, processes inherit it over
// exec, and the kernel drops it when the last process that holds it ends.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "schemas/lib/base/result.h"

namespace kubus::machine {

class Claims {
 public:
  Claims() = default;
  ~Claims();
  Claims(const Claims&) = delete;
  Claims& operator=(const Claims&) = delete;

  // False if another cluster has it.
  bool take(const std::string& resource);
  bool holds(const std::string& resource) const { return sockets_.contains(resource); }
  void drop(const std::string& resource);

 private:
  std::map<std::string, int> sockets_;
};

std::string port_claim(const std::string& address, uint16_t port);
// `range`: "10.244.0.0/16"; "10.244.0.0/16 2" for a second cluster with that range.
std::string range_claim(const std::string& range);

// The claimed ranges that share addresses with `cidr`, as range_claim() takes them.
std::vector<std::string> claimed_ranges(const std::string& cidr);
// The state directory of the cluster that holds the resource; "" if no cluster does.
std::string holder_of(const std::string& resource);
// Returns the sockets of this process's claims.
std::vector<int> held_claims();
// Makes this process the holder of the claims that it inherited. For the supervisor, at its start.
void adopt_claims();

}  // namespace kubus::machine
