// Reads what the nodes have measured and logged, with one reader's rights. Blocks. A node that
// doesn't answer is waited for only once, and equal questions about requests are sent once.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "services/common/kinds/calls/figures.h"
#include "services/common/kinds/requests/figures.h"
#include "services/history/kept/reads.h"

namespace kubus::kept {

struct Measured {
  std::vector<requests::Figures> figures;  // of all nodes, oldest first
  inquiry::Notes missing;                  // a line for each node without an answer
  bool unserved = false;                   // no node serves routes now, so none was asked
};

struct MeasuredCalls {
  std::vector<calls::Figures> figures;  // the sums of all nodes for each namespace, oldest first
  inquiry::Notes missing;               // a line for each node that doesn't measure or answer
};

// How near a Pod was to its limits in one minute.
struct Pressure {
  struct Volume {
    uint64_t free_bytes = 0, total_bytes = 0;
  };
  int64_t end = 0;                          // of the minute, in Unix seconds
  std::map<std::string, double> throttled;  // by container: the share of throttled CPU periods
  std::map<std::string, Volume> volumes;    // by their names in the Pod
};

class Gauges {
 public:
  Gauges(inquiry::Source& source, Fetch fetch) : source_(source), fetch_(std::move(fetch)) {}
  virtual ~Gauges() = default;

  // Steps start at `since`, in Unix seconds. `ns` "": all. kUnavailable: no node has answered.
  virtual Result<Measured> requests(const std::string& ns, const Query& query, int64_t since);
  // Returns the calls that a namespace's Pods made, in the same steps. Rows name their Pods only
  // with Query::detailed. kUnavailable: no node measures or answers; the message says why.
  virtual Result<MeasuredCalls> calls(const std::string& ns, const Query& query, int64_t since);
  // Returns the latest test requests of a route since that time, which only its access log has. The
  // rows name no Service. What can't be read is left out.
  virtual std::vector<requests::Figures> test_requests(const requests::RouteName& route,
                                                       int64_t since_ns, int64_t until_ns);
  // Returns the measured minutes in that range, oldest first. What can't be read is left out.
  virtual std::vector<Pressure> pressure(const Object& pod, int64_t since_ns, int64_t until_ns);
  // Returns the last lines of a container's log in that range.
  virtual Result<std::string> log(const ObjectKey& pod, const std::string& container,
                                  int64_t since_ns, int64_t until_ns);
  // Returns the millicores of a Pod's containers in the last minute that was measured by then.
  virtual std::map<std::string, int64_t> cpu(const Object& pod, int64_t at_ns);
  // A Fetch that skips the nodes that haven't answered before.
  Result<Texts> fetch(Tickets tickets);

 private:
  inquiry::Source& source_;
  Fetch fetch_;
  std::map<std::string, Error> silent_;  // by endpoint
  std::map<std::vector<std::string>, Measured> answers_;
  std::map<std::tuple<requests::RouteName, int64_t, int64_t>, std::vector<requests::Figures>>
      tests_;
};

inline constexpr const char* kNoNodeServes =
    "no node serves routes now, so none is asked for the requests that it keeps";
// Returns the real nodes, or none if none serves routes. `place`: pods with a namespace, or nodes;
// see kAccessLog.
Result<std::set<std::string>> serving_nodes(inquiry::Source& source, const ObjectKey& place,
                                            const char* subresource);

}  // namespace kubus::kept
