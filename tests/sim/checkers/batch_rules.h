// Invariants of Jobs, CronJobs and DaemonSets, checked from their events and Pods.
#pragma once

#include <map>
#include <set>
#include <string>

#include "tests/sim/checkers/chronicle.h"

namespace kubus::sim {

// A Job counts each success once and never more than its completions. It has no more active Pods
// than its parallelism, and one for each index.
class JobRules {
 public:
  JobRules(Chronicle& chronicle, Story& story);
  // Call it when the cluster is idle: each Job is complete, with exactly its completions.
  void check_end();

 private:
  void check_job(const Object& job, const Object& before);
  void check_pods(const Object& pod);

  Chronicle& chronicle_;
  Story& story_;
  struct Successes {
    std::set<std::string, std::less<>> pods;  // uids
    std::set<int64_t> indexes;
  };
  std::map<std::string, Successes, std::less<>> successes_;  // by the Job's uid
};

// A CronJob starts one Job for each minute of its schedule, within its deadline. Applies until a
// clock jumps.
class CronJobRules {
 public:
  CronJobRules(const Cluster& cluster, Chronicle& chronicle, Story& story);
  void check_end();

 private:
  void on_job(const Object& job);

  const Cluster& cluster_;
  Chronicle& chronicle_;
  Story& story_;
  std::map<std::string, std::map<int64_t, std::string>> starts_;  // by name: minutes and Jobs' uids
};

// A DaemonSet never has two active Pods on a node.
class DaemonSetRules {
 public:
  DaemonSetRules(Chronicle& chronicle, Story& story);
  // Call it when the cluster is idle: each eligible node has one running Pod, others have none.
  void check_end();

 private:
  std::map<std::string, int> active_pods(std::string_view uid) const;  // by node

  Chronicle& chronicle_;
  Story& story_;
};

}  // namespace kubus::sim
