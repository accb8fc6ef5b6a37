// A workload with what leads to it and what it runs on, at one revision and with one reader's
// rights: the answer of /history/v1/graph. Health comes from the diagnosis. Blocks.
#pragma once

#include <boost/json/object.hpp>
#include <cstddef>
#include <string>
#include <vector>

#include "bus/kit/feed.h"
#include "services/history/inquiry/spans.h"

namespace kubus::graph {

struct Query {
  ObjectKey workload;  // of a kind that has a graph
  inquiry::ReadPoint at;
  size_t offset = 0, limit = 20;  // the page of the list of Pods
  // The member of the listed Pods that orders them, after "-" in reverse. Empty: the worst first.
  std::string sort = {};
};

struct Change {
  kit::EventView event;
  Object before;  // empty if it is unknown
};

struct Graph {
  boost::json::object json;  // see docs/reference/history-api.md
  // The latest changes from outside the cluster to the workload and the objects around it, newest
  // first.
  std::vector<Change> changes;
};

// Whether the kind is Node or Pod, creates Pods, or is a custom kind.
bool has_graph(const schema::KindInfo& kind);

// kForbidden: the reader may not get the workload. Other
// missing rights are listed in the answer, as is the absence of the workload.
Result<Graph> graph_of(inquiry::Source& source, const Query& query);

}  // namespace kubus::graph
