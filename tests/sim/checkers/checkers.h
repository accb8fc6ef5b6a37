// Invariants, checked from outside: no checker asks a component about itself.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/checkers/chronicle.h"

namespace kubus::sim {

class Past;

// Checks the events of Pods: each Pod is bound once and within the node's capacity, phases only
// advance, deleted Pods don't return, and finalizers are respected.
class PodRules {
 public:
  PodRules(Chronicle& chronicle, Story& story);
  size_t evictions() const { return evictions_; }

 private:
  void on_event(const kit::EventView& event, const Object& before);
  void check_pod(const Object& pod, const Object& before);
  void check_room(const std::string& node);

  Chronicle& chronicle_;
  Story& story_;
  std::set<std::string> gone_;  // uids
  size_t evictions_ = 0;
};

// Checks the machines: a Pod's name never has two running Pods, and nothing runs of a Pod whose
// kubelet has confirmed its deletion.
class RuntimeRules {
 public:
  RuntimeRules(Cluster& cluster, Chronicle& chronicle, Story& story);
  void look();
  // Call it when the cluster is idle: each machine must run exactly its Pods.
  void check_end();

 private:
  Cluster& cluster_;
  Chronicle& chronicle_;
  Story& story_;
  std::set<std::string> given_up_;  // uids
};

// Checks that each acknowledged write is in the chronicle, with its revision and object.
class Acknowledged {
 public:
  void add(const ObjectKey& key, Revision revision, const std::string& who) {
    writes_.push_back({key, revision, who});
  }
  void check_end(const Chronicle& chronicle, Story& story) const;
  size_t count() const { return writes_.size(); }

 private:
  struct Write {
    ObjectKey key;
    Revision revision;
    std::string who;
  };
  std::vector<Write> writes_;
};

// Followers of lanes and caches of kinds, on processes with faults. In the end, each must have
// received exactly the events of its lane, in order, and have the current objects.
class Followers {
 public:
  Followers(Cluster& cluster, Chronicle& chronicle, Story& story);
  ~Followers();
  // Returns whether all are as far as the chronicle.
  bool current() const;
  void check_end();

 private:
  struct Follower;
  Cluster& cluster_;
  Chronicle& chronicle_;
  Story& story_;
  std::vector<std::unique_ptr<Follower>> all_;
};

// Call it when the cluster is idle. A list of each kind must equal the sum of the events, and the
// history read again must equal the events received live.
void check_reads(Cluster& cluster, Chronicle& chronicle, Past& past, Story& story);

// Call it when the cluster is idle. A replay of an archive under another name must publish the same
// events, byte for byte, and reads at random revisions must return the state of that time.
void check_replay(Cluster& cluster, Chronicle& chronicle, Past& past, Story& story);

// Call it when the cluster is idle. For two minutes only periodic writes may occur: Leases are
// renewed, Events expire, nodes report their status. Afterwards nothing may be terminating.
void check_rest(Cluster& cluster, const Chronicle& chronicle, Story& story);

// Checks from now on that a Deployment gets at most one new ReplicaSet for each change by a user.
void watch_replica_sets(Chronicle& chronicle, Story& story);

// Returns a text such as "controllers writes pods/default/web metadata.labels".
std::string describe_write(const wire::Event& event);

// Returns "" if every workload is complete on working nodes and nothing is terminating; otherwise
// what is missing.
std::string unsettled(const Chronicle& chronicle);

}  // namespace kubus::sim
