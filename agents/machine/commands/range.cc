#include <fmt/format.h>

#include <boost/json.hpp>

#include "agents/machine/commands/cluster/pod_ranges.h"
#include "agents/machine/interface/commands.h"
#include "agents/machine/join/range_keeper.h"
#include "agents/machine/state/ranges.h"
#include "bus/kit/requests.h"
#include "services/common/host/node/pod_network/added_ranges.h"

namespace kubus::machine::commands {
namespace verb_range {
namespace {

namespace json = boost::json;

void print(const PodRanges& pods) {
  fmt::print("{:<24} {:<8} {}\n", "POD RANGE", "NODES", "MAX");
  for (const RangeUse& use : pods.ranges)
    fmt::print("{:<24} {:<8} {}\n", ip::cidr_of(use.range), use.nodes, ip::nodes_in(use.range));
  if (pods.waiting.empty()) return;
  fmt::print("nodes without a range: {}, such as {}; add one with `kubus range add CIDR`\n",
             pods.waiting.size(), pods.waiting.front());
}

// The store checks the networks that the other machines have reported.
Status check_here(const ip::Range& range, const ClusterConfig& config, const Layout& layout) {
  std::string cidr = ip::cidr_of(range);
  for (const ip::Range& network : machine::other_networks(config, layout)) {
    if (range.overlaps(network))
      return Error(Code::kConflict, fmt::format("{} overlaps {}, a network of this machine", cidr,
                                                ip::cidr_of(network)));
  }
  if (!machine::overlap(cidr, config.load_balancer_range)) return {};
  return Error(Code::kConflict, fmt::format("{} overlaps {}, the range of load balancers", cidr,
                                            config.load_balancer_range));
}

Status write_list(Session& session, const Object& cluster, const std::string& list, bool dry_run) {
  json::object annotations{{pod_network::kAddedRangesAnnotation, list}};
  json::object patch{{"metadata", {{"annotations", annotations}}}};
  wire::RequestT request = kit::merge_patch_request(cluster.key(), json::serialize(patch),
                                                    {.revision = cluster.revision()});
  request.dry_run = dry_run;
  auto answer = session.call(std::move(request));
  if (answer) return {};
  Error error = answer.error();
  if (error.code == Code::kInvalid && error.causes.size() == 1)
    error.message = error.causes.front().message;
  return error;
}

Status add(Session& session, const ClusterConfig& config, const std::vector<ip::Range>& ranges) {
  for (const ip::Range& range : ranges) {
    if (Status s = check_here(range, config, session.layout()); !s) return s;
  }
  auto cluster = get_cluster_namespace(session);
  if (!cluster) return cluster.error();
  // A store of an earlier release accepts any text, and ignores it.
  if (write_list(session, *cluster, "?", true))
    return Error(Code::kConflict, "the control plane can't add ranges; run `kubus upgrade` first");
  std::string list(cluster->annotation(pod_network::kAddedRangesAnnotation).value_or(""));
  list.append(list.empty() ? "" : ",").append(ip::cidrs_of(ranges));
  return write_list(session, *cluster, list, false);
}

// The store serves waiting nodes right after it has answered.
Result<PodRanges> await_nodes(Session& session, const ClusterConfig& config) {
  constexpr int kTries = 20;
  auto pods = read_pod_ranges(session, config);
  for (int i = 0; i < kTries && pods && !pods->waiting.empty() && pods->room > 0; ++i) {
    if (!session.run_for(std::chrono::milliseconds(250))) break;
    pods = read_pod_ranges(session, config);
  }
  return pods;
}

Status run(const Command& call) {
  bool adds = call.words.size() > 1 && call.words[0] == "add";
  if (!adds && !call.words.empty() && call.words != std::vector<std::string>{"list"})
    return Error(Code::kBadRequest, "usage: kubus range list, or kubus range add CIDR…");
  std::vector<ip::Range> ranges;
  for (size_t i = 1; i < call.words.size(); ++i) {
    auto networks = ip::parse_networks(call.words[i]);
    if (!networks || networks->empty())
      return Error(Code::kBadRequest,
                   fmt::format("\"{}\" is no network that starts with its first address, such as "
                               "10.245.0.0/16",
                               call.words[i]));
    ranges.insert(ranges.end(), networks->begin(), networks->end());
  }
  auto session = open_session(call);
  if (!session) return session.error();
  auto config = read_config((*session)->layout());
  if (!config) return config.error();
  if (Status s = adds ? add(**session, *config, ranges) : Status(); !s) return s;
  auto pods = (adds ? await_nodes : read_pod_ranges)(**session, *config);
  if (!pods) return pods.error();
  print(*pods);
  if (adds && config->network == "none")
    fmt::print("note: your network plugin may need the new range in its own configuration\n");
  return {};
}

}  // namespace
}  // namespace verb_range

Status run_range(const Command& call) {
  return verb_range::run(call);
}

}  // namespace kubus::machine::commands
