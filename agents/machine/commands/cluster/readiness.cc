#include "agents/machine/commands/cluster/readiness.h"

#include <cstdio>
#include <fstream>
#include <functional>

#include "agents/machine/containerd/containerd.h"
#include "agents/machine/join/membership.h"
#include "agents/machine/members/changes.h"
#include "agents/machine/session/session.h"
#include "agents/machine/setup/places.h"
#include "agents/machine/state/control_plane.h"
#include "agents/machine/supervisor/supervisor.h"
#include "bus/kit/requests.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/host/node/pod_network/added_ranges.h"
#include "services/common/host/node/pod_range.h"
#include "services/common/host/os/files.h"
#include "services/common/kinds/storage/pool_room.h"
#include "services/common/kinds/storage/pools.h"

namespace kubus::machine::commands {
namespace {

constexpr std::chrono::milliseconds kRetry{20}, kCheck{250};

// Empty if the Node has no such condition yet.
boost::json::object ready_condition_of(const Object& node) {
  auto value = codec::to_value(node.kind(), node.bytes());
  for (const auto& c : array_in(object_in(value, "status"), "conditions")) {
    if (text_in(c, "type") == "Ready") return c.as_object();
  }
  return {};
}

bool lacks_only_network_plugin(const Object& node) {
  return text_in(ready_condition_of(node), "message").starts_with(phrase::kNoNetworkPlugin);
}

bool waits_for_range(const Object& node) {
  return text_in(ready_condition_of(node), "message") == pod_network::kNoPodRange &&
         !agents::pod_range_of(node, ip::Family::kV4);
}

std::string last_line(const std::string& path) {
  std::ifstream in(path);
  std::string last;
  for (std::string line; std::getline(in, line);) {
    if (!line.empty()) last = line;
  }
  return last;
}

// A line for each component that has ended and waits for its restart, with its last words.
std::string describe_failures(const Layout& layout) {
  std::string out;
  for (const ChildState& c : read_children(layout.status())) {
    if (!c.has_failed()) continue;
    out += "\n  " + c.name + " ended (" + c.last_end +
           "): " + last_line(layout.logs() + "/" + c.name + ".log");
  }
  return out;
}

class Readiness {
 public:
  Readiness(Session& session, const ClusterConfig& config, int seconds)
      : session_(session),
        config_(config),
        clock_(session.host().ports().clock),
        deadline_(clock_.now() + std::chrono::seconds(seconds)) {
    check();
  }

  Status wait() {
    const auto* nodes = &schema::builtin_kind("", "nodes");
    if (Status s = wait_for({&schema::builtin_kind("", "namespaces"), "", "default"},
                            [](const Object&) { return true; });
        !s) {
      if (config_.joined() && s.error().code == Code::kTimeout && !session_.interrupted())
        s.error().message +=
            "\n  this node's agents are started, but the control plane doesn't answer; see "
            "`kubus doctor`\n  if it has a new address, run `kubus up --server ADDRESS`"
            "\n  only if this node was removed, or the cluster was restored from "
            "before its join, run `kubus down` and join again";
      return s;
    }
    std::printf("  store      answers\n");
    if (config_.hollow > 0) {
      std::string last = std::string(kHollowPrefix) + "-" + std::to_string(config_.hollow - 1);
      if (Status s = wait_for({nodes, "", last}, is_ready_node); !s) return s;
      std::printf("  nodes      %d simulated nodes\n", config_.hollow);
    }
    if (config_.node.empty()) return {};
    if (Status s = end_access_of_namesake(); !s) return s;
    // The user can install a plugin only after this has returned.
    bool needs_plugin = false;
    Status s = wait_for({nodes, "", config_.node}, [&](const Object& node) {
      needs_plugin = config_.network == "none" && lacks_only_network_plugin(node);
      if (waits_for_range(node))
        failure_ = Error(Code::kUnavailable, std::string(pod_network::kNoPodRange) +
                                                 ". This machine then becomes Ready by itself");
      // The Node may still be Ready from before a stop.
      bool has_runtime = !config_.runtime_endpoint.empty() ||
                         exists(agents::containerd_socket(session_.layout().containerd()));
      return has_runtime && (needs_plugin || is_ready_node(node));
    });
    if (s) {
      std::printf("  node       %s is %s\n", config_.node.c_str(),
                  needs_plugin ? "NotReady until you install a network plugin" : "Ready");
    }
    return s;
  }

  Status wait_for_pool() {
    Status s = wait_for({&schema::builtin_kind("", "nodes"), "", config_.node},
                        [](const Object& node) { return storage::pool_bytes(node) > 0; });
    if (!s || config_.joined()) return s;  // a node may not read classes
    return wait_for({&schema::builtin_kind("storage.k8s.io", "storageclasses"), "",
                     std::string(storage::kSnapshotClass)},
                    [](const Object&) { return true; });
  }

 private:
  // A restored state can have a machine that had joined under this one's name. It could still act
  // as this node, and with WireGuard the store would accept only its address.
  Status end_access_of_namesake() {
    if (config_.joined() || is_replicated(session_.layout())) return {};
    auto former = session_.get(credential_key(config_.node));
    if (!former) return former.error().code == Code::kNotFound ? Status() : former.error();
    auto deleted = session_.call(kit::delete_request(former->key(), std::nullopt, {}));
    if (!deleted) return deleted.error();
    std::printf("  note       the machine that had joined as %s has lost its access\n",
                config_.node.c_str());
    return {};
  }

  // Looks from time to time for reasons to give up.
  void check() {
    if (Status member = check_not_removed(session_.layout()); !member) {
      failure_ = member.error();
    } else if (lock_owner(session_.layout().lock()) == 0) {
      failure_ = Error(Code::kUnavailable, "the cluster has stopped");
    } else if (std::string lost = describe_lost_port(config_, session_.layout()); !lost.empty()) {
      failure_ = Error(Code::kConflict, lost);
    } else {
      timer_ = clock_.after(kCheck, [this] { check(); });
    }
  }

  Status wait_for(const ObjectKey& key, const std::function<bool(const Object&)>& good) {
    auto over = [this] { return failure_ || clock_.now() >= deadline_; };
    std::string reason;
    while (!over()) {
      // Outlives this call if the request does.
      auto answer = std::make_shared<std::optional<Result<Object>>>();
      session_.client().get(key, [answer](Result<Object> r) { answer->emplace(std::move(r)); });
      if (!session_.run_until([&] { return answer->has_value() || over(); }))
        return Error(Code::kTimeout, "interrupted");
      if (answer->has_value() && answer->value()) {
        if (good(*answer->value())) return {};
        reason = string_in(ready_condition_of(*answer->value()), "message");
      }
      bool passed = false;
      auto timer = clock_.after(kRetry, [&] { passed = true; });
      if (!session_.run_until([&] { return passed; })) return Error(Code::kTimeout, "interrupted");
    }
    if (failure_) return *failure_;
    return Error(Code::kTimeout, key.str() + " is not ready in time" +
                                     (reason.empty() ? ";" : ": " + reason + "\n ") +
                                     " see `kubus status` and " + session_.layout().logs() +
                                     describe_failures(session_.layout()));
  }

  Session& session_;
  const ClusterConfig& config_;
  bus::Clock& clock_;
  bus::Instant deadline_;
  std::optional<Error> failure_;
  std::unique_ptr<bus::Timer> timer_;
};

}  // namespace

bool is_ready_node(const Object& node) {
  return text_in(ready_condition_of(node), "status") == "True";
}

Status wait_until_ready(const Layout& layout, const ClusterConfig& config, int seconds) {
  if (seconds == 0) return {};
  if (Status s = config.joined() ? check_authority(layout, config) : Status(); !s) return s;
  auto session = config.joined() ? open_as_node(layout, config) : Session::open(layout);
  if (!session) return session.error();
  if (is_replicated(layout)) {
    auto votes = await_own_member(**session, Deadline(**session, std::chrono::seconds(seconds)));
    if (!votes) return Error(votes.error().code, votes.error().message + describe_failures(layout));
    std::printf("  member     %s\n", *votes ? "votes" : "waits for a majority; start the others");
    if (!*votes) return {};
  }
  Status ready = Readiness(**session, config, seconds).wait();
  if (!config.joined() || (!ready && ready.error().code == Code::kTimeout)) return ready;
  // Agents of a release that the control plane refuses stop, while their Node may still be Ready.
  auto accepted = (*session)->await<Object>(
      [&](auto done) { report_release((*session)->client(), config.node, "", std::move(done)); });
  return accepted ? ready : Status(accepted.error());
}

Status wait_until_pool_is_usable(const Layout& layout) {
  constexpr int kSeconds = 20;  // a running kubelet looks for a pool every five
  auto config = read_config(layout);
  if (!config) return config.error();
  auto session = config->joined() ? open_as_node(layout, *config) : Session::open(layout);
  if (!session) return session.error();
  return Readiness(**session, *config, kSeconds).wait_for_pool();
}

}  // namespace kubus::machine::commands
