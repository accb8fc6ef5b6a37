// The application of a case in a simulated cluster: its manifests, and what its Pods answer.
#pragma once

#include <map>
#include <random>
#include <string>
#include <vector>

#include "services/common/kinds/test_requests/exchange.h"
#include "tests/sim/plan/site.h"
#include "tests/sim/releases/cases.h"

namespace kubus::sim {

// Returns the writes of the command that releases a version, without its Guard.
Operations manifests_of(const ReleaseCase& one, size_t version);

// Stands in for the programs, their visitors and the Ingress agent.
class Shop {
 public:
  Shop(Site& site, const ReleaseCase& one);

  // Call it once a second.
  void tick();
  // Whether the Service leads to all replicas, and only to Pods of that version.
  bool serves(size_t version) const;
  std::vector<std::string> pod_names() const;
  // Returns the baselines that the CLI takes before a command.
  test_requests::Plan take_baselines();

 private:
  struct Response {
    int status = 0;
    std::string pod;
  };

  std::vector<Object> endpoints() const;
  bool has_wrong_port() const;
  Response respond(const std::vector<Object>& endpoints);
  test_requests::Reply test(const test_requests::Target& target);
  void crash_without_migration();

  Site& site_;
  const ReleaseCase& case_;
  bus::Ports ports_;
  kit::Client client_;
  kit::Informer pods_, services_;
  std::mt19937_64 random_;
  size_t next_endpoint_ = 0;
  requests::Figures interval_;
  std::vector<requests::Figures> kept_;
  test_requests::Handle orders_, recalls_;
};

}  // namespace kubus::sim
