#include "agents/machine/setup/bus_config.h"

#include <algorithm>
#include <bit>
#include <boost/json.hpp>
#include <cstdio>
#include <cstdlib>
#include <filesystem>

#include "agents/machine/setup/queue_server.h"
#include "agents/machine/state/control_plane.h"
#include "agents/machine/state/known_nodes.h"
#include "agents/machine/state/known_users.h"
#include "agents/machine/state/needs.h"
#include "agents/machine/state/passwords.h"
#include "bus/nats/server_config.h"
#include "bus/nats/ticket_history.h"
#include "schemas/lib/base/hex.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/memory_limit.h"
#include "services/common/host/secrets/sha256.h"
#include "services/common/kinds/acme/names.h"

namespace kubus::machine {
namespace {

// For outside programs, for clients behind slow networks, and for simulated nodes, which run at a
// low priority.
constexpr int kPatientDeadlineMs = 10'000;
// A server's deadline also holds for its link and its routes. The link ends only if a write moves
// nothing in that time; a route, because of TLS, whenever a write takes longer. Each second costs
// a second's events in memory for each subscriber that doesn't read.
constexpr int kLinkedDeadlineMs = 2000, kRoutedDeadlineMs = 3000;
// Events reach the server for other machines over a link, so a full buffer there delays nobody.
// A kubelet may ask for a ConfigMap of 1 MiB for each of its 110 Pods at once.
constexpr size_t kRemoteBufferBytes = size_t{128} << 20;

std::string url_of(const std::string& address, uint16_t port) {
  return "nats://" + address + ":" + std::to_string(port);
}

// Returns the password in the actor's credentials file, which is created if it is missing and
// updated if the server has another address.
Result<std::string> credentials(const ClusterConfig& config, const Layout& layout,
                                const std::string& actor, const std::string& server) {
  std::string path = layout.credentials(actor);
  boost::json::array servers{boost::json::value(server)};
  boost::json::object o{{"cluster", config.name},
                        {"actor", actor},
                        {"servers", servers},
                        {"user", actor},
                        {"password", ""}};
  if (exists(path)) {
    auto text = read_file(path);
    if (!text) return text.error();
    boost::system::error_code code;
    auto v = boost::json::parse(*text, code);
    const auto* password = !code && v.is_object() ? v.as_object().if_contains("password") : nullptr;
    if (!password || !password->is_string())
      return Error(Code::kBadRequest, path + " has no password");
    o = v.as_object();
    if (o["servers"] == servers) return std::string(o["password"].as_string());
    o["servers"] = servers;
  } else {
    o["password"] = random_password();
  }
  if (Status s = write_file(path, boost::json::serialize(o) + "\n", kSecretMode); !s)
    return s.error();
  return std::string(o["password"].as_string());
}

Status set_password(const ClusterConfig& config, const Layout& layout, bus::BusUser* user) {
  auto password = credentials(config, layout, user->actor, url_of(config.listen, config.bus_port));
  if (!password) return password.error();
  user->password = *std::move(password);
  return {};
}

// In a replicated control plane these passwords are equal on all machines, so that `kubus stream`
// reaches each copy.
Status set_stream_password(const ClusterConfig& config, const Layout& layout, bus::BusUser* user) {
  auto plane = read_control_plane(layout);
  if (!plane) return plane.error();
  if (!*plane) return set_password(config, layout, user);
  user->password =
      to_hex(secrets::sha256(as_bytes(user->actor), as_bytes((*plane)->peer_password)));
  boost::json::object file{
      {"cluster", config.name},
      {"actor", user->actor},
      {"servers", boost::json::array{boost::json::value(own_machine(config, **plane).nodes_url())}},
      {"user", user->actor},
      {"password", user->password},
      {"ca", layout.pki("ca.crt")}};
  return write_file(layout.credentials(user->actor), boost::json::serialize(file) + "\n",
                    kSecretMode);
}

// After a deletion the stream has a new folder, so it starts empty also where a server or a whole
// machine has missed the time without a stream.
std::string stream_folder(const ClusterConfig& config, const Layout& layout) {
  if (config.stream_deleted == 0) return layout.jetstream();
  return layout.jetstream() + "-" + std::to_string(config.stream_deleted);
}

std::string stream_limit_file(const Layout& layout) {
  return layout.dir + "/bus/stream-limit";
}

// Returns the server's limit for the stream's files: three quarters of the room that they have, but
// never too little for a stream that exists. The first answer after a start is kept for reloads.
Result<uint64_t> stream_limit(const ClusterConfig& config, const Layout& layout) {
  namespace fs = std::filesystem;
  uint64_t limit = std::strtoull(read_or_empty(stream_limit_file(layout)).c_str(), nullptr, 10);
  if (limit != 0) return limit;
  std::error_code code;
  uint64_t room = fs::space(layout.dir, code).available;
  if (code) return Error(Code::kInternal, "cannot measure " + layout.dir + ": " + code.message());
  std::string folder = stream_folder(config, layout);
  for (fs::recursive_directory_iterator at(folder, code), end; at != end; at.increment(code)) {
    if (uintmax_t size = at->file_size(code); !code) room += size;
  }
  limit = std::max({room / 4 * 3, exists(folder) ? config.stream_max_bytes : 0, uint64_t{1}});
  if (Status s = write_file(stream_limit_file(layout), std::to_string(limit)); !s) return s.error();
  return limit;
}

Result<bus::StreamConfig> stream_of(const ClusterConfig& config, const Layout& layout,
                                    const std::vector<KnownUser>& outside) {
  bus::StreamConfig out{.store_dir = stream_folder(config, layout),
                        .users = {{.actor = "stream-writer", .role = bus::Role::kStreamWriter},
                                  {.actor = "stream-admin", .role = bus::Role::kStreamAdmin}}};
  auto limit = stream_limit(config, layout);
  if (!limit) return limit.error();
  out.max_file_bytes = *limit;
  for (bus::BusUser& user : out.users) {
    if (Status s = set_stream_password(config, layout, &user); !s) return s.error();
  }
  for (const KnownUser& user : outside) {
    auto reader = stream_user(user);
    if (reader && !user.password_hash.empty()) out.users.push_back(*std::move(reader));
  }
  return out;
}

// `server`: that for nodes, without its users.
Status write_tickets_config(const Layout& layout, bus::ServerConfig server) {
  auto rules = read_ticket_rules(layout);
  if (!rules) return rules.error();
  std::string secret = read_or_empty(layout.pki("ca.key"));
  server.port = bus::ticket_port(server.port);
  if (!*rules || secret.empty() || server.port == 0) {
    std::remove(tickets_bus_config(layout).c_str());
    return {};
  }
  server.name = "tickets-" + server.name;
  server.tickets = {bus::ticket_secret(secret, (*rules)->history), **rules};
  return write_file(tickets_bus_config(layout), bus::render_server_config(server), kSecretMode);
}

// The server for other machines, which speaks TLS only.
Status write_nodes_config(const ClusterConfig& config, const Layout& layout,
                          const std::optional<ControlPlane>& plane,
                          const std::string& link_password,
                          std::optional<bus::StreamConfig> stream) {
  bus::ServerConfig server{.cluster = ClusterName(config.name),
                           .name = plane ? "nodes-" + plane->member : "nodes",
                           .listen = config.address,
                           .port = config.nodes_port,
                           .cert_file = layout.pki("node.crt"),
                           .key_file = layout.pki("node.key"),
                           .ca_file = layout.pki("ca.crt")};
  server.max_pending = kRemoteBufferBytes;
  server.write_deadline_ms = kPatientDeadlineMs;
  server.connects = {config.link_port, link_password};
  if (Status s = write_tickets_config(layout, server); !s) return s;
  server.stream = std::move(stream);
  // A server without users would accept everyone.
  server.users = {{.actor = "nobody", .password = link_password, .role = bus::Role::kReader}};
  if (plane) {
    server.users.push_back({.actor = kPeerUser,
                            .password = plane->peer_password,
                            .role = bus::Role::kReader,
                            .follows_machines = true});
  }
  auto nodes = read_known_nodes(layout);
  if (!nodes) return nodes.error();
  for (const KnownNode& node : *nodes) {
    bus::AgentKeys keys = bus::parse_keys(node.name, node.keys);
    for (bus::BusUser& user : bus::node_users(node.name, node.ingress)) {
      user.password = node.password_hash;
      user.key = keys[user.actor];
      user.serves_metrics = true;
      server.users.push_back(std::move(user));
    }
  }
  auto outside = read_known_users(layout);
  if (!outside) return outside.error();
  for (const KnownUser& user : *outside) {
    if (!user.password_hash.empty()) server.users.push_back(bus_user(user));
  }
  return write_file(layout.nodes_bus_config(), bus::render_server_config(server), kSecretMode);
}

Result<bus::ServerRoutes> routes_of(const PlaneMachine& own, const Layout& layout) {
  auto list = read_machine_list(layout);
  if (!list) return list.error();
  auto address = [](const PlaneMachine& m) {
    return m.address + ":" + std::to_string(m.route_port);
  };
  bus::ServerRoutes out{address(own),
                        layout.pki("route.crt"),
                        layout.pki("route.key"),
                        layout.pki("routes-ca.crt"),
                        {}};
  for (const PlaneMachine& machine : list->machines) {
    if (machine.name != own.name) out.others.push_back(address(machine));
  }
  return out;
}

// Connects the main server with the one for nodes, and with the control plane's other machines.
Status add_other_servers(const ClusterConfig& config, const Layout& layout,
                         bus::ServerConfig* server) {
  auto plane = read_control_plane(layout);
  if (!plane) return plane.error();
  auto password = credentials(config, layout, "link", url_of(config.listen, config.bus_port));
  if (!password) return password.error();
  server->name = *plane ? "main-" + (*plane)->member : "main";
  server->accepts = {config.link_port, *password};
  server->write_deadline_ms =
      std::max(server->write_deadline_ms, *plane ? kRoutedDeadlineMs : kLinkedDeadlineMs);
  std::optional<bus::StreamConfig> stream = server->stream;
  if (stream && !*plane) stream->store_dir.clear();
  if (*plane) {
    server->stream.reset();
    auto routes = routes_of(own_machine(config, **plane), layout);
    if (!routes) return routes.error();
    server->routes = *std::move(routes);
  }
  return write_nodes_config(config, layout, *plane, *password, std::move(stream));
}

}  // namespace

size_t bus_memory_bytes(const ClusterConfig& config) {
  constexpr size_t kMinBytes = size_t{256} << 20, kMaxBytes = size_t{2} << 30;
  constexpr size_t kShare = 6;
  if (config.hollow > 0) return kMaxBytes;  // thousands of nodes share a connection
  return std::clamp<size_t>(std::bit_floor(memory_limit() / kShare), kMinBytes, kMaxBytes);
}

void remove_deleted_streams(const ClusterConfig& config, const Layout& layout) {
  if (config.stream_deleted == 0) return;
  const std::filesystem::path first = layout.jetstream();
  std::error_code ignored;
  for (const auto& entry : std::filesystem::directory_iterator(first.parent_path(), ignored)) {
    const std::string& path = entry.path().native();
    if (path.starts_with(first.native()) && path != stream_folder(config, layout))
      std::filesystem::remove_all(entry.path(), ignored);
  }
}

void reset_stream_limit(const Layout& layout) {
  std::remove(stream_limit_file(layout).c_str());
}

Status write_bus_config(const ClusterConfig& config, const Layout& layout) {
  bus::ServerConfig server{
      .cluster = ClusterName(config.name), .listen = config.listen, .port = config.bus_port};
  std::vector<bus::BusUser> users;
  for (const bus::ActorInfo& actor : bus::actors()) {
    if (actor.place == bus::Place::kControlPlane) users.push_back(bus::user_of(actor));
  }
  Needs needs = read_needs(layout);
  // In advance if the server has routes, which a reload can disturb.
  if (config.uses_cloud() || config.load_balancer_on_nodes || needs.any() || is_replicated(layout))
    users.push_back(bus::user_of(*bus::find_actor("cloud")));
  if (!config.acme_email.empty() || is_replicated(layout))
    users.push_back(bus::user_of(*bus::find_actor(acme::kActor)));
  if (needs.queues) {
    auto password =
        credentials(config, layout, "queues", url_of(config.address, config.queues_port));
    if (!password) return password.error();
    if (Status s = write_queue_server_config(config, layout, *password); !s) return s;
  }
  if (!config.node.empty()) {
    for (bus::BusUser& user : bus::node_users(config.node, config.ingress))
      users.push_back(std::move(user));
  }
  // Otherwise outside programs have the TLS port, whose server can limit bytes without delaying
  // the store.
  if (config.hollow > 0 || config.nodes_port == 0) server.write_deadline_ms = kPatientDeadlineMs;
  if (config.hollow > 0) {
    bus::BusUser hollow{.actor = kHollowPrefix, .role = bus::Role::kHollow};
    for (int i = 0; i < config.hollow; ++i)
      hollow.nodes.push_back(std::string(kHollowPrefix) + "-" + std::to_string(i));
    users.push_back(std::move(hollow));
  }
  auto outside = read_known_users(layout);
  if (!outside) return outside.error();
  if (config.stream || is_replicated(layout))
    users.push_back(bus::user_of(*bus::find_actor("stream")));
  if (config.stream) {
    auto stream = stream_of(config, layout, *outside);
    if (!stream) return stream.error();
    server.stream = *std::move(stream);
  }
  remove_deleted_streams(config, layout);
  for (bus::BusUser& user : users) {
    user.serves_metrics = user.role != bus::Role::kReplay;
    if (Status s = set_password(config, layout, &user); !s) return s;
  }
  for (const KnownUser& user : *outside) {
    if (!user.password_hash.empty()) users.push_back(bus_user(user));
  }
  server.users = std::move(users);
  if (config.nodes_port != 0) {
    if (Status s = add_other_servers(config, layout, &server); !s) return s;
  }
  return write_file(layout.bus_config(), bus::render_server_config(server), kSecretMode);
}

}  // namespace kubus::machine
