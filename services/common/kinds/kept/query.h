// Questions about the logs and usage that a node keeps, as clients, the store and kubelets exchange
// them. Each is a Connect whose stream carries the answer.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/object.h"

namespace kubus::kept {

// The subresources of such a Connect, and the operations of its command. Stores and kubelets of
// earlier releases refuse them; they would ignore a new option of "log", and return the present.
// kUsage is on pods or nodes, and its name is always the node to ask.
inline constexpr const char *kLog = "kept-log", *kUsage = "kept-usage";
// The name is the node here too. Without a name there is no ticket, and the outcome's
// continue_token lists the nodes that serve routes, separated by commas. Both are on pods;
// kAccessLog is on nodes for the requests that matched no rule. services/common/kinds/request_files
// has the answers.
inline constexpr const char *kRequests = "kept-requests", *kAccessLog = "access-log";
// As kRequests, for the calls that Pods make.
inline constexpr const char* kCalls = "kept-calls";
inline bool is_about_requests(std::string_view subresource) {
  return subresource == kRequests || subresource == kAccessLog;
}

// Of a Node whose kubelet answers: for how many hours it keeps logs and usage.
inline constexpr const char* kHoursAnnotation = "kubus.io/keep-log-hours";
inline constexpr int64_t kMaxHours = 168;

// Travels in Connect.command. kUsage returns the table Usage of schemas/bus/reports.fbs: a series
// with Connect.since, and otherwise one measurement.
struct Query {
  int64_t until_ns = 0;
  std::string owner;  // only Pods that have it among owners_of(); "": all
  // The store sets these two.
  bool of_node = false;  // the node's own usage instead of its Pods'
  uint64_t after = 0;    // only Pods that came to the node after this revision
  // For kRequests, whose owner may also be a route or a Service.
  uint32_t step_seconds = 0;
  bool detailed = false;  // a row for each rule and Pod, instead of one for the route
  // For kUsage. The answer is JSON without it, or if the store or the kubelet is of 0.2.0.
  bool as_table = false;

  std::vector<std::string> words() const;
  // Returns nullopt if the words are malformed.
  static std::optional<Query> from(const std::vector<std::string>& words);
};

// Returns "deployment-web" for the kind Deployment and the name web.
std::string owner_name(std::string_view kind, std::string_view name);
// Returns the owner names of the Pod itself, of its controller, and of its Deployment or CronJob.
std::vector<std::string> owners_of(const Object& pod);
// Whether the kind is Pod, Node, or a built-in workload.
bool has_usage(const schema::KindInfo& kind);
// Whether requests are counted for it: a route, a Service, a Pod, or a workload of the group apps.
bool has_requests(const schema::KindInfo& kind);

}  // namespace kubus::kept
