// Reads the logs and usage that nodes keep, with one reader's rights. Blocks.
#pragma once

#include <boost/json/array.hpp>
#include <boost/json/value.hpp>
#include <map>
#include <set>

#include "schemas/bus/envelope_generated.h"
#include "services/common/kinds/kept/query.h"
#include "services/history/inquiry/spans.h"
#include "services/history/kept/collector.h"

namespace kubus::kept {

// Returns the ticket for a container's log as it was at that time. The Pod may have been deleted.
Result<stream::Ticket> log_ticket(inquiry::Source& source, const std::string& ns,
                                  const std::string& pod, wire::ConnectT options, int64_t at_ns);

// Sends a Connect with one of the subresources of query.h.
Result<kit::Answer> connect(inquiry::Source& source, const ObjectKey& key, const char* subresource,
                            wire::ConnectT options);

struct NodeQuestions {
  ObjectKey place;  // the kind and the namespace
  const char* subresource = kUsage;
  std::map<std::string, wire::ConnectT> options;  // by node
};
// Returns false if the text is malformed.
using OnText = std::function<bool(const std::string& node, const std::string& text)>;
// Passes on the answer of each node, and returns a line for each node that has none.
Result<inquiry::Notes> ask_nodes(inquiry::Source& source, const Fetch& fetch,
                                 const NodeQuestions& questions, const OnText& on_text);

struct UsageRequest {
  std::set<std::string> nodes;
  std::string ns;  // "": all
  Query query;
  int64_t since_ns = 0;  // 0: one measurement
};
using OnUsage = std::function<void(const std::string& node, boost::json::value answer)>;
// The same for usage.
Result<inquiry::Notes> read_usage(inquiry::Source& source, const Fetch& fetch,
                                  const UsageRequest& request, const OnUsage& on_usage);

// Returns the points of /history/v1/usage for an object whose kind has_usage(). Adds a note for
// each node that is missing from them. kUnavailable: all are.
Result<boost::json::array> read_series(inquiry::Source& source, const Fetch& fetch,
                                       const ObjectKey& key, int64_t since_ns, int64_t until_ns,
                                       inquiry::Notes* notes);

}  // namespace kubus::kept
