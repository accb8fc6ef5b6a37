// Invents the objects of a cluster, and a change of them, from a seed.
#pragma once

#include <random>
#include <string>
#include <vector>

#include "tests/sim/plan/site.h"

namespace kubus::sim {

class Inventor {
 public:
  explicit Inventor(uint64_t seed);

  int nodes() const { return nodes_; }
  // Longer than any wait that the objects can cause.
  bus::Duration quiet() const;
  // Returns requests, of which the store may refuse some.
  std::vector<Operations> setup();
  plan::Question change();

 private:
  struct Workload {
    std::string kind, ns, name;
    boost::json::object pod;  // the spec
    std::string object() const { return kind + "/" + ns + "/" + name; }
    std::string beside(const std::string& other) const { return other + "/" + ns + "/" + name; }
  };

  size_t below(size_t bound) { return random_() % bound; }
  bool one_in(size_t n) { return below(n) == 0; }
  std::string any(const std::vector<std::string>& words) { return words[below(words.size())]; }
  std::string any_node() { return "n" + std::to_string(1 + below(static_cast<size_t>(nodes_))); }
  Workload& any_workload() { return workloads_[below(workloads_.size())]; }

  void vary_container(Workload* workload);
  void vary_placement(Workload* workload);
  void add_workload(Operations* out);
  void add_surroundings(const Workload& workload, Operations* out);
  plan::Operation quota(const std::string& ns);
  plan::Operation edit_workload();
  plan::Operation edit_surroundings();
  plan::Operation delete_something();

  std::mt19937_64 random_;
  int nodes_;
  bool default_times_, loses_;
  std::vector<Workload> workloads_;
  std::vector<std::string> others_;  // objects that can be deleted
};

}  // namespace kubus::sim
