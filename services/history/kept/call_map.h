// Who calls whom in a range of time, as far as one reader may see it.
#pragma once

#include <boost/json/object.hpp>

#include "services/common/kinds/calls/failures.h"
#include "services/history/kept/gauges.h"

namespace kubus::kept {

// The calls of one workload to one port of a destination.
struct CallEdge {
  enum class State : uint8_t { kFailing, kSlow, kOk };

  std::string ns, caller;  // the caller is written as "deployment/web"
  calls::Peer peer;
  std::string peer_ns;                 // set if the peer is a Service
  std::vector<std::string> workloads;  // behind that Service, written as the caller is
  calls::Tally tally;
  State state = State::kOk;
};

struct CallMap {
  int64_t since = 0, until = 0;  // in Unix seconds
  std::vector<CallEdge> edges;   // the worst state first, and then by name
  inquiry::Notes missing;        // the nodes and names that are left out
};

struct CallQuestion {
  std::string ns;  // of the callers; "": all
  // Only calls from or to "deployment/web", "service/web", or anything named "web". "": all.
  std::string subject;
  inquiry::ReadPoint until;
  int64_t seconds = 60;
};

// Rounds the range to the steps that nodes keep. Blocks. kUnavailable: calls weren't measured.
Result<CallMap> read_call_map(inquiry::Source& source, Gauges& gauges,
                              const CallQuestion& question);

// Returns the most frequent kind of failure by its name in the JSON, or "" if no call has failed.
const char* main_failure_name(const CallEdge& edge);
const char* state_name(const CallEdge& edge);
// Returns "postgres:5432", "postgres.other:5432" for another namespace, or as Peer::text().
std::string destination_text(const CallEdge& edge);
// Returns the answer of /history/v1/calls, without its notes.
boost::json::object to_json(const CallMap& map);

}  // namespace kubus::kept
