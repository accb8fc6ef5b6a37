// The table of Kubus' own actors. The bus servers' users and permissions, the store's authorizer
// and the store's queues derive from it. Outside users have their rights in bus/grants.h.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "bus/subjects.h"

namespace kubus::bus {

// The subjects that an actor may use.
enum class Role : uint8_t {
  kStore,         // receives requests; publishes events, heads, replies, commands to nodes
  kComponent,     // scheduler, controllers, gateway: own requests, all events and heads
  kCloud,         // like a component; sends requests to cloud providers
  kKubelet,       // own requests, the events and head of its `node`
  kHollow,        // the kubelets of all `nodes` over one connection, for tests with many nodes
  kAdmin,         // the cluster's administrator: like a component
  kBridge,        // receives all events and publishes them as CloudEvents
  kReader,        // own requests; follows `lanes`; receives and answers `admissions` and requests
                  // to `providers`; sends heartbeats as an announcer on its `node`, if that is set
  kReplay,        // publishes like the store, but only with the names of replays
  kStreamWriter,  // writes the event stream; this role and the next two are in its account
                  // alone
  kStreamAdmin,   // creates and deletes durable consumers
  kStreamReader,  // has a durable consumer for each of `lanes`
};

// The bus servers that have a user for the actor: each main one, each that serves a node (with the
// name "NAME:NODE"), or only those whose configuration asks for the actor by name.
enum class Place : uint8_t { kControlPlane, kNode, kOnDemand };
// Access to all kinds. kFollow includes confidential kinds, whose events have no content; kRead
// excludes them, and includes history.
enum class Reach : uint8_t { kNone, kFollow, kRead, kEverything };

// Permits requests about the present state.
struct Permit {
  std::vector<std::string_view> verbs;      // of schemas/bus/verbs.h; "read": as in a lane; "*"
  std::vector<std::string_view> resources;  // "pods", "pods/status", or "pods/*" for both
  std::string_view ns = "", group = "";     // "": any
};

struct ActorInfo {
  static constexpr const char* kOwnNode = "*";  // as LaneId::node
  std::string_view name;
  Place place;
  Role role;
  Reach reach = Reach::kNone;
  // The actor follows these, and reads their objects unless the kind is confidential.
  std::vector<LaneId> lanes = {};
  // Rights that depend on the objects are in services/store/auth/authorizer.cc.
  std::vector<Permit> permits = {};
  bool person = false;     // has twice the weight of a component in the store's queues
  bool single = false;     // "NAME:…" is another actor
  bool announces = false;  // the addresses of load balancers
};

const std::vector<ActorInfo>& actors();
// Finds "scheduler" or "kubelet:n1". Returns null for others, and for an agent without a node.
const ActorInfo* find_actor(std::string_view actor);
bool is_person(std::string_view actor);
// Returns "n1" for "kubelet:n1", and "" unless the actor is an agent of a node.
std::string_view node_of_agent(std::string_view actor);

// Returns an author's name for text that people read. The administrator is the actor "admin" on the
// bus and the user "kubus-admin" in a kubeconfig. Fields for programs keep both; text has the
// second.
std::string shown_name(std::string_view author);

}  // namespace kubus::bus
