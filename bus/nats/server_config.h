// Generates nats-server's configuration with the permissions of all clients.
//
// Uses allow-lists only: some servers don't enforce a denied subscription that only overlaps a
// wildcard. No client may use _INBOX: replies go under the actor's own subject.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "bus/actors.h"
#include "bus/event_stream_subjects.h"
#include "bus/nats/tickets.h"

namespace kubus::bus {

struct BusUser {
  std::string actor;     // "scheduler", "kubelet:n1"; also the user name
  std::string password;  // or its bcrypt hash
  Role role = Role::kComponent;
  std::string node;                     // kKubelet, kReader
  std::vector<std::string> nodes;       // kHollow
  std::vector<LaneId> lanes;            // kReader, kStreamReader
  std::vector<std::string> admissions;  // kReader
  std::vector<std::string> providers;   // kReader
  std::string consumer;                 // kStreamReader: prefix of its consumers' names
  bool serves_metrics = false;
  bool follows_machines = false;  // receives the list of the control plane's machines
  bool keeps_member = false;      // speaks for a machine of a replicated control plane
  std::vector<std::string> subscriptions = {};  // kReader: namespaces; "" for all
  std::string key = {};                    // a public key that it can use instead of the password
  std::vector<std::string> requests = {};  // kReader: namespaces; "" for all
  std::vector<std::string> calls = {};     // likewise
};

struct Permissions {
  std::vector<std::string> publish, subscribe;  // no `publish`: everything
  bool answers = false;  // may publish one reply to each message that it receives
};
Permissions all_permissions(const ClusterName& cluster, const BusUser& user);

// These return users for the table of actors, without passwords.
BusUser user_of(const ActorInfo& actor, const std::string& node = "");
// `ingress`: whether the node serves Ingresses.
std::vector<BusUser> node_users(const std::string& node, bool ingress);

// The optional event stream: JetStream, in an account from which no subject of the cluster can be
// reached. A server with routes must not have it: JetStream would replicate itself over them.
struct StreamConfig {
  std::string store_dir;  // "": the server at the other end of the link has the stream
  std::vector<BusUser> users;
  // The server restores no stream whose maximum size is larger, and refuses a reload that changes
  // this. 0: three quarters of the free disk at its start.
  uint64_t max_file_bytes = 0;
};

// Joins two servers on one machine as leaf nodes: clients of both exchange messages, each with the
// permissions that its own server gives it.
struct ServerLink {
  uint16_t port = 0;  // on 127.0.0.1
  std::string password;
};

// Joins the servers of several machines to one bus. Whoever has a certificate of this CA receives
// and publishes everything.
struct ServerRoutes {
  std::string listen;  // "10.0.0.1:4226"
  std::string cert_file, key_file, ca_file;
  std::vector<std::string> others;  // to dial first; they introduce the rest
};

struct ServerTickets {
  std::string secret;
  TicketRules rules;
};

struct ServerConfig {
  ClusterName cluster;
  std::string name = "";  // linked servers need different ones; "" : the server makes one up
  std::string listen = "127.0.0.1";
  uint16_t port = 4222;
  std::string cert_file, key_file, ca_file;  // TLS if set
  // Two limits close a client that doesn't read: the bytes that wait for it, and the time that one
  // write of them takes. From half of the bytes on, the server also delays its clients that send to
  // that connection, but never a link or a route. So a server with a store among its clients must
  // close by time, long before that half is reached.
  size_t max_pending = size_t{2} << 30;
  int write_deadline_ms = 1000;
  std::vector<BusUser> users;
  std::optional<StreamConfig> stream;
  std::optional<ServerLink> accepts, connects;  // the two ends of a link
  std::optional<ServerRoutes> routes;
  std::optional<ServerTickets> tickets;  // instead of `users` and `stream`
};

// The maximum size of a message's content. The server accepts slightly more, to leave room for
// headers.
constexpr size_t kMaxMessageBytes = 4 << 20;

std::string render_server_config(const ServerConfig& config);
// Returns such a text without ServerRoutes::others, which a running server doesn't need.
std::string without_routes(std::string text);

}  // namespace kubus::bus
