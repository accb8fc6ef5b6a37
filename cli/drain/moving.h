// Moves of local claims: of one, and of all on a node.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "agents/machine/session/waiting.h"
#include "cli/command/session.h"
#include "services/history/plan/answer.h"
#include "services/history/plan/question.h"

namespace kubus::cli {

// Declares the options that start_move() reads, other than those of a drain.
void add_pause_option(Options* options);
Result<ObjectKey> create_move(Session& session, const std::string& ns,
                              const boost::json::object& body);
// Creates a VolumeMove, unless the claim is on its way to one of these nodes already. With a class
// it is a conversion, whose one node may be "".
Result<ObjectKey> start_move(Session& session, const plan::ClaimMove& claim,
                             const OptionValues& options, const std::string& new_class = "");
// Prints its progress until it ends, and returns it. kConflict: it has failed.
Result<Object> await_switch(Session& session, const ObjectKey& move, const Deadline& deadline);
// Also waits until the Pods that were ready are ready again.
Status await_move(Session& session, const ObjectKey& move, const Deadline& deadline);

// Returns a node's answer to a question about its disk, such as moves::kAskRoom, as a table Usage.
Result<boost::json::value> ask_disk(Session& session, const std::string& node, const char* what);

// The claims on a node. A size that isn't known has no entry.
struct NodeClaims {
  std::vector<plan::ClaimMove> moves;    // the largest first, to the nodes with the most room
  std::map<std::string, int64_t> bytes;  // by "namespace/claim"
  std::map<std::string, int64_t> room;   // by node
  std::set<std::string> pooled;          // these need no such room, but a share of a pool
  std::map<std::string, std::string> standby_nodes;  // by "namespace/claim"
};
Result<NodeClaims> measure_claims(Session& session, const std::string& node);
// Moves them one after the other, and stops at the first failure.
Status move_claims(Session& session, const std::string& node, const OptionValues& options,
                   const Deadline& deadline);
// The same for only the claims with standbys. kConflict: a standby has no node.
Status switch_to_standbys(Session& session, const std::string& node, const OptionValues& options,
                          const Deadline& deadline);
// Adds sizes and room to a plan's moves. A lack of room is a problem.
void add_sizes(NodeClaims claims, plan::Answer* answer);

// Warns of each of these Pods that can't run elsewhere without `drain --volumes`.
void warn_of_stranded(Session& session, const std::string& node, const std::vector<Object>& pods);

}  // namespace kubus::cli
