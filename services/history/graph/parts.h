// What the parts of a graph's answer share. Internal to this folder.
#pragma once

#include <boost/json/array.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "services/history/diagnosis/source_view.h"
#include "services/history/explanation/record/reader.h"
#include "services/history/graph/graph.h"

namespace kubus::graph {

// The worst first.
enum class Health : uint8_t { kMissing, kProblem, kProgressing, kHealthy, kStopped, kUnknown };
std::string_view name_of(Health health);

struct HealthSummary {
  Health health = Health::kHealthy;
  std::string state;   // a few words: "Crashing", "2 of 3 ready"
  std::string detail;  // may have text of objects
};

struct Member {
  Object pod;
  HealthSummary summary;
  std::string_view owner;  // its controller's uid
  int64_t order = 0;       // among Pods of the same health
};

// The workload and its parts.
struct Family {
  Object workload;
  boost::json::object value;  // the workload as JSON
  std::vector<Object> sets;   // ReplicaSets or Jobs, newest first
  std::vector<Member> pods;   // the worst first
  bool pods_known = true;
};

struct Context {
  explanation::Reader& reader;
  diagnosis::SourceView& view;
};

// ---- health.cc ----
HealthSummary summary_of(const diagnosis::Finding& finding);
HealthSummary pod_summary(const Object& pod, diagnosis::Moment& moment);
// Of any other object: its finding, or else what its status reports.
HealthSummary summary_of(diagnosis::View& view, const Object& object);

// ---- boxes.cc ----
// Adds `boxes` and `edges`. Returns the Services, routes and inputs that the reader may read.
std::vector<ObjectKey> add_boxes(const Context& context, const Family& family,
                                 boost::json::object* out);

// ---- pod_list.cc ----
// Returns kBadRequest for an invalid Query::sort.
Status check_sort(std::string_view sort);
// Returns the counts of the Pods, and the query's page of them.
boost::json::object pod_list_of(const Family& family, const Query& query);

// ---- past.cc ----
// Returns the number of a ReplicaSet or ControllerRevision in its workload's rollouts.
int64_t rollout_number(const Object& version);
// Adds the rollout and the changes of the workload and of the objects `around` it.
void add_past(const Context& context, const Family& family, const std::vector<ObjectKey>& around,
              Graph* out);
// Returns when a workload that doesn't exist at the reader's revision was deleted or created.
boost::json::object absence_of(explanation::Reader& reader, const ObjectKey& key);

}  // namespace kubus::graph
