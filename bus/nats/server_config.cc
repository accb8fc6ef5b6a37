#include "bus/nats/server_config.h"

#include <map>

#include "bus/backup_subjects.h"
#include "bus/call_subjects.h"
#include "bus/grants.h"
#include "bus/machine_subjects.h"
#include "bus/member_subjects.h"
#include "bus/metrics/metrics.h"
#include "bus/metrics/replies.h"
#include "bus/nats/quoted.h"
#include "bus/provider_subjects.h"
#include "bus/questions.h"
#include "bus/rehearsal_subjects.h"
#include "bus/replay_subjects.h"
#include "bus/request_subjects.h"
#include "bus/subscription_subjects.h"
#include "bus/test_subjects.h"
#include "bus/webhook_subjects.h"

namespace kubus::bus {
namespace {

constexpr const char* kRoutesLine = "  routes: ";
// Clients give up long before the timeout. The server reports it in plain text, on which the
// libnats of earlier releases hangs.
constexpr const char* kTlsTimeout = ", timeout: 10";

Permissions permissions_of(const Subjects& s, const BusUser& user);

// Allows each node's kubelet under its own name.
Permissions hollow_permissions(const Subjects& s, const BusUser& user) {
  Permissions all;
  all.answers = true;
  for (const std::string& node : user.nodes) {
    BusUser one{.actor = "kubelet:" + node, .role = Role::kKubelet, .node = node};
    Permissions p = permissions_of(s, one);
    all.publish.insert(all.publish.end(), p.publish.begin(), p.publish.end());
    std::erase(p.subscribe, new_leader(s).str());
    all.subscribe.insert(all.subscribe.end(), p.subscribe.begin(), p.subscribe.end());
  }
  all.subscribe.push_back(new_leader(s).str());
  return all;
}

// Grants a follower the same rights in every replay on the bus, to test programs there.
void add_replays(const Subjects& s, const BusUser& user, Permissions* p) {
  auto twin = [&](const std::string& subject) {
    return Subjects::all_replays(std::string_view(subject).substr(s.prefix().size())).str();
  };
  p->publish.push_back(twin(s.prefix() + "api." + escape_actor(user.actor) + ".>"));
  for (size_t i = 0, n = p->subscribe.size(); i < n; ++i)
    p->subscribe.push_back(twin(p->subscribe[i]));
  if (user.role == Role::kAdmin || user.actor.starts_with(kUserActorPrefix))
    p->subscribe.push_back(all_replay_ends().str());
}

void add_lanes(const Subjects& s, const BusUser& user, Permissions* p) {
  for (const LaneId& lane : user.lanes) {
    p->subscribe.push_back(s.events_of(lane).str());
    p->subscribe.push_back(s.heads_of(lane).str());
    // The right for a resource includes its lanes in single namespaces.
    if (lane.form() == LaneId::Form::kResource) {
      p->subscribe.push_back(s.prefix() + "head.namespace." + escape_token(lane.group) + "." +
                             escape_token(lane.resource) + ".*");
    }
  }
}

// Follows lanes, and answers the requests that it subscribes to.
void add_reader(const Subjects& s, const BusUser& user, Permissions* p) {
  p->publish = {s.prefix() + "api." + escape_actor(user.actor) + ".>"};
  add_lanes(s, user, p);
  add_replays(s, user, p);
  // It checks that machines with tickets are on the bus.
  if (user.actor == "supervisor") p->subscribe.push_back(s.prefix() + "heartbeat.node.*");
  if (user.actor.starts_with(kUserActorPrefix))
    p->publish.push_back(questions_of(s, user.actor).str());
  for (const std::string& name : user.admissions) p->subscribe.push_back(s.admission(name).str());
  for (const std::string& name : user.providers)
    p->subscribe.push_back(provider_requests(s, name).str());
  for (const std::string& ns : user.subscriptions)
    p->subscribe.push_back(subscription_messages(s, ns).str());
  for (const std::string& ns : user.requests)
    p->subscribe.push_back(request_figures_in(s, ns).str());
  for (const std::string& ns : user.calls) p->subscribe.push_back(call_figures_in(s, ns).str());
  if (user.actor.starts_with("ingress:"))
    p->publish.push_back(request_figures_from(s, node_of_agent(user.actor)).str());
  p->answers = !user.admissions.empty() || !user.providers.empty();
  if (!user.node.empty()) p->publish.push_back(s.heartbeat("balancer", user.node).str());
}

// Controls replays and runs some itself; manages the control plane's machines.
void add_admin(const Subjects& s, Permissions* p) {
  p->publish.push_back(Subjects::all_replays("control").str());
  p->subscribe.push_back(Subjects::all_replays("control").str());
  p->publish.insert(p->publish.end(), {member_command(s).str(), machine_keys(s).str()});
  p->subscribe.insert(p->subscribe.end(), {member_statuses(s).str(), machine_status(s).str()});
  p->publish.push_back(rotation_requests(s).str());
  p->subscribe.push_back(rotation_answers(s).str());
  p->subscribe.push_back(backup_commands(s).str());
  p->answers = true;
}

// Not `answers`: it permits one reply for each subject, and all calls share theirs.
void add_webhook_caller(const Subjects& s, Permissions* p) {
  p->subscribe.push_back(webhook_callers(s).str());
  p->publish.push_back(s.replies(Actor("store")).str());
}

// A gateway answers in place of the kubelets of guests.
void add_stand_in(const Subjects& s, Permissions* p) {
  p->subscribe.push_back(s.prefix() + "node.*.command.>");
  p->subscribe.push_back(s.stats_of("kubelet").str());
}

void add_member_keeper(const Subjects& s, Permissions* p) {
  p->publish.insert(p->publish.end(), {machine_list(s).str(), machine_status(s).str(),
                                       new_leader(s).str(), member_returned(s).str()});
  p->subscribe.insert(p->subscribe.end(), {member_statuses(s).str(), machine_list(s).str(),
                                           machine_status(s).str(), machine_keys(s).str()});
  p->publish.push_back(rotation_answers(s).str());
  p->subscribe.push_back(rotation_requests(s).str());
}

// In the cluster itself, a replay can only send its own requests and follow its lanes.
void add_replayer(const Subjects& s, const BusUser& user, Permissions* p) {
  auto all = [](const char* rest) { return Subjects::all_replays(rest).str(); };
  p->publish = {s.prefix() + "api." + escape_actor(user.actor) + ".>", all_replay_ends().str()};
  for (const char* rest : {"event.>", "node.>", "head.>", "reply.>", "heartbeat.replay.clock"})
    p->publish.push_back(all(rest));
  p->subscribe.insert(p->subscribe.end(), {all("api.>"), all("control")});
  for (const LaneId& lane : user.lanes)
    p->subscribe.insert(p->subscribe.end(), {s.events_of(lane).str(), s.heads_of(lane).str()});
  p->answers = true;
}

void add_sender(const Subjects& s, Permissions* p) {
  p->publish.push_back(subscription_messages(s, "").str());
  p->subscribe.push_back(subscription_messages(s, "MARKERS").str());
  p->subscribe.push_back(request_figures_in(s, "").str());
  p->subscribe.push_back(member_statuses(s).str());
}

// A kubelet follows the setting, and the Services that its Pods call.
void add_call_meter(const Subjects& s, BusUser user, Permissions* p) {
  std::erase_if(user.lanes, [](const LaneId& lane) { return !lane.node.empty(); });
  add_lanes(s, user, p);
  p->publish.push_back(call_figures_from(s, user.node).str());
}

// Ingress agents trust an order, so only those who check a user's rights may give one.
void add_test_requests(const Subjects& s, const std::string& actor, Permissions* p) {
  if (actor == "gateway" || actor.starts_with("controllers"))
    p->publish.insert(p->publish.end(), {test_search(s).str(), all_test_orders(s).str()});
  if (actor.starts_with("controllers")) p->publish.push_back(figures_recall(s).str());
  if (!actor.starts_with("ingress:")) return;
  p->subscribe.insert(p->subscribe.end(), {test_search(s).str(), figures_recall(s).str(),
                                           test_order(s, node_of_agent(actor)).str()});
  p->answers = true;
}

Permissions permissions_of(const Subjects& s, const BusUser& user) {
  Actor actor(user.actor);
  const std::string& prefix = s.prefix();
  // Every client that sends requests publishes under its own name and receives its own replies
  // only.
  Permissions p{{prefix + "api." + escape_actor(user.actor) + ".>", prefix + "heartbeat.>"},
                {s.replies(actor).str(), new_leader(s).str()}};
  LaneId node{"", "", "", "", user.node};
  switch (user.role) {
    case Role::kStore:
      // Checking a subject that wasn't used before, as that of most events, takes the server longer
      // than all else that it does for the message.
      p.publish.clear();
      p.subscribe.insert(p.subscribe.end(),
                         {s.all_api().str(), prefix + "heartbeat.>", s.stats_of("store").str(),
                          all_member_subjects(s).str()});
      break;
    case Role::kCloud:
      p.publish.push_back(provider_requests(s, "").str());
      [[fallthrough]];
    case Role::kComponent:
    case Role::kAdmin:
      p.subscribe.push_back(prefix + "event.>");
      p.subscribe.push_back(prefix + "head.>");
      p.subscribe.push_back(prefix + "heartbeat.>");
      p.subscribe.push_back(s.cloudevents().str());
      p.publish.push_back(prefix + "stats.>");
      add_replays(s, user, &p);
      if (const ActorInfo* info = find_actor(user.actor); info && info->name == "gateway") {
        p.subscribe.push_back(s.stats_of("aggregated").str());
        p.answers = true;
      }
      if (user.role == Role::kAdmin) add_admin(s, &p);
      if (user.actor == "gateway") add_webhook_caller(s, &p);
      if (user.actor == "gateway") add_stand_in(s, &p);
      break;
    case Role::kKubelet:
      p.publish = {prefix + "api." + escape_actor(user.actor) + ".>",
                   s.heartbeat("node", user.node).str()};
      p.subscribe.push_back(s.events_of(node).str());
      p.subscribe.push_back(s.head(node).str());
      p.subscribe.push_back(s.node_commands(NodeName(user.node)).str());
      // Replies to requests for its metrics.
      p.subscribe.push_back(s.stats("kubelet", user.node).str());
      p.answers = true;
      break;
    case Role::kBridge:
      p.publish = {prefix + "api." + escape_actor(user.actor) + ".>", s.cloudevents().str()};
      p.subscribe.insert(p.subscribe.end(),
                         {prefix + "event.>", prefix + "head.>", s.cloudevents().str(),
                          s.stats("bridge", user.actor).str()});
      if (user.actor == "subscriptions") add_sender(s, &p);
      // For its figures. Not `answers`, because it receives its own messages.
      for (const char* to : {"gateway", "admin"}) p.publish.push_back(s.replies(Actor(to)).str());
      break;
    case Role::kHollow:
      return hollow_permissions(s, user);
    case Role::kReader:
      add_reader(s, user, &p);
      break;
    case Role::kReplay:
      add_replayer(s, user, &p);
      break;
    default:
      break;
  }
  return p;
}

Permissions stream_permissions(const Subjects& s, const EventStreamSubjects& stream,
                               const BusUser& user) {
  Permissions p{{}, {s.replies(Actor(user.actor)).str()}};
  if (user.role == Role::kStreamWriter) {
    p.publish.push_back(stream.messages_of({}).str());
    for (const char* operation : {"STREAM.CREATE", "STREAM.UPDATE", "STREAM.INFO", "STREAM.PURGE",
                                  "STREAM.DELETE", "STREAM.MSG.GET"})
      p.publish.push_back(stream.api(operation).str());
  } else if (user.role == Role::kStreamAdmin) {
    p.publish = {stream.all_api().str(), stream.all_acknowledgements().str()};
  } else {
    p.publish.push_back("$JS.API.INFO");
    for (size_t i = 0; i < user.lanes.size(); ++i) {
      std::string name = EventStreamSubjects::consumer(user.consumer, i, user.lanes.size());
      p.publish.push_back(stream.make_consumer(name, user.lanes[i]).str());
      for (const char* operation : {"CONSUMER.INFO", "CONSUMER.DELETE", "CONSUMER.MSG.NEXT"})
        p.publish.push_back(stream.consumer_api(operation, name).str());
      p.publish.push_back(stream.acknowledgements(name).str());
    }
  }
  return p;
}

bool of_stream(Role role) {
  return role == Role::kStreamWriter || role == Role::kStreamAdmin || role == Role::kStreamReader;
}

std::string permissions_text(const ServerConfig& config, const BusUser& user) {
  Permissions p = all_permissions(config.cluster, user);
  std::string publish =
      p.publish.empty() ? "" : "        publish: { allow: " + quoted_list(p.publish) + " }\n";
  return "{\n" + publish + "        subscribe: { allow: " + quoted_list(p.subscribe) + " }\n" +
         (p.answers ? "        allow_responses: { max: 1, expires: \"1m\" }\n" : "") + "      }\n";
}

std::string user_block(const BusUser& user, const std::string& permissions) {
  return "    { user: " + in_quotes(user.actor) + ", password: " + in_quotes(user.password) +
         ",\n      permissions: " + permissions + "    }\n";
}

// A key and its password share their permissions in a variable, because parsing takes most of a
// reload's time. The server refuses a configuration with the same key twice.
std::string users_text(const ServerConfig& config) {
  std::map<std::string_view, int> uses;
  for (const BusUser& user : config.users) ++uses[user.key];
  std::string variables, users;
  for (const BusUser& user : config.users) {
    std::string permissions = permissions_text(config, user);
    if (!user.key.empty() && uses[user.key] == 1) {
      variables += user.key + ": " + permissions;
      permissions = "$" + user.key + "\n";
      users += "    { nkey: " + user.key + ", permissions: " + permissions + "    }\n";
    }
    users += user_block(user, permissions);
  }
  return variables + "authorization {\n  users: [\n" + users + "  ]\n}\n";
}

// Each account needs a link of its own.
std::string link_text(const ServerConfig& c) {
  if (c.accepts) {
    std::string password = ", password: " + in_quotes(c.accepts->password);
    std::string users = c.stream ? "users: [ { user: link" + password + " }, { user: stream-link" +
                                       password + ", account: STREAM } ]"
                                 : "user: link" + password;
    return "leafnodes { listen: \"127.0.0.1:" + std::to_string(c.accepts->port) +
           "\", authorization { " + users + " }, no_advertise: true }\n";
  }
  if (!c.connects) return "";
  auto url = [&](const std::string& user) {
    return in_quotes("nats-leaf://" + user + ":" + c.connects->password +
                     "@127.0.0.1:" + std::to_string(c.connects->port));
  };
  std::string account = c.tickets ? ", account: " + ticket_account(c.tickets->secret) : "";
  std::string remotes = "{ url: " + url("link") + account + " }";
  if (c.stream && c.stream->store_dir.empty())
    remotes += ", { url: " + url("stream-link") + ", account: STREAM }";
  return "leafnodes { remotes: [ " + remotes + " ], reconnect: 1 }\n";
}

std::string stream_text(const ServerConfig& c) {
  bool here = !c.stream->store_dir.empty();
  std::string out;
  uint64_t bytes = c.stream->max_file_bytes;
  std::string limit = bytes == 0 ? "" : ", max_file_store: " + std::to_string(bytes);
  if (here) out += "jetstream { store_dir: " + in_quotes(c.stream->store_dir) + limit + " }\n";
  // Lets JetStream's API cross the link.
  if (c.accepts || !here) out += "default_js_domain: { STREAM: \"\" }\n";
  out += here ? "accounts {\n  STREAM { jetstream: enabled, users: [\n"
              : "accounts {\n  STREAM { users: [\n";
  for (const BusUser& user : c.stream->users) out += user_block(user, permissions_text(c, user));
  return out + "  ] }\n}\n";
}

std::string tls_text(const std::string& cert, const std::string& key, const std::string& ca,
                     const char* more = "") {
  return "tls { cert_file: " + in_quotes(cert) + ", key_file: " + in_quotes(key) +
         ", ca_file: " + in_quotes(ca) + more + " }\n";
}

// Routes always verify both certificates. The server has no pings for routes alone.
std::string routes_text(const ServerRoutes& routes) {
  std::vector<std::string> urls;
  for (const std::string& other : routes.others) urls.push_back("nats-route://" + other);
  std::string out = "ping_interval: \"1s\"\nping_max: 5\n";
  out += "cluster {\n  name: kubus\n  no_advertise: true\n  connect_retries: 1000000000\n";
  out += "  listen: " + in_quotes(routes.listen) + "\n";
  out += kRoutesLine + quoted_list(urls) + "\n";
  return out + "  " + tls_text(routes.cert_file, routes.key_file, routes.ca_file) + "}\n";
}

}  // namespace

Permissions all_permissions(const ClusterName& cluster, const BusUser& user) {
  Subjects subjects(cluster);
  Permissions p = of_stream(user.role)
                      ? stream_permissions(subjects, EventStreamSubjects(cluster), user)
                      : permissions_of(subjects, user);
  if (user.follows_machines) p.subscribe.push_back(machine_list(subjects).str());
  if (user.role == Role::kAdmin || user.actor == "subscriptions")
    p.publish.push_back(questions_of(subjects, user.actor).str());
  if (user.actor == "gateway") {
    p.subscribe.push_back(all_questions(subjects).str());
    p.subscribe.push_back(rehearsal_answers(subjects, "").str());
    p.publish.push_back(rehearsal_questions(subjects, "").str());
  }
  if (user.actor == kRehearsalActor) {
    p.subscribe.push_back(rehearsal_questions(subjects, "").str());
    p.publish.push_back(rehearsal_answers(subjects, "").str());
  }
  if (user.role == Role::kAdmin || user.actor.starts_with("controllers")) {
    p.subscribe.push_back(request_figures_in(subjects, "").str());
    p.subscribe.push_back(call_figures_in(subjects, "").str());
  }
  if (user.role == Role::kKubelet) add_call_meter(subjects, user, &p);
  add_test_requests(subjects, user.actor, &p);
  if (user.keeps_member) add_member_keeper(subjects, &p);
  if (user.serves_metrics) {
    p.subscribe.push_back(metrics::subject_of(subjects, user.actor).str());
    if (!p.publish.empty()) p.publish.push_back(metrics::reply_subject(subjects, "*"));
  }
  return p;
}

BusUser user_of(const ActorInfo& actor, const std::string& node) {
  BusUser out{.actor = std::string(actor.name) + (node.empty() ? "" : ":") + node,
              .role = actor.role,
              .node = actor.role == Role::kKubelet || actor.announces ? node : "",
              .lanes = actor.lanes,
              .follows_machines = actor.role == Role::kKubelet || actor.name == "subscriptions",
              .keeps_member = actor.name == "supervisor"};
  for (LaneId& lane : out.lanes) {
    if (lane.node == ActorInfo::kOwnNode) lane.node = node;
  }
  return out;
}

std::vector<BusUser> node_users(const std::string& node, bool ingress) {
  std::vector<BusUser> out;
  for (const ActorInfo& actor : actors()) {
    if (actor.place == Place::kNode && (ingress || actor.name != "ingress"))
      out.push_back(user_of(actor, node));
  }
  return out;
}

std::string without_routes(std::string text) {
  size_t line = text.find(kRoutesLine);
  return line == text.npos ? text : text.erase(line, text.find('\n', line) - line);
}

std::string render_server_config(const ServerConfig& c) {
  constexpr size_t kHeaderRoom = 64 << 10;
  std::string out = "# Written by kubus; changes are overwritten.\n";
  out += "listen: " + in_quotes(c.listen + ":" + std::to_string(c.port)) + "\n";
  if (!c.name.empty()) out += "server_name: " + in_quotes(c.name) + "\n";
  out += "max_payload: " + std::to_string(kMaxMessageBytes + kHeaderRoom) + "\n";
  out += "max_connections: 1000000\n";  // the default is too low for 10,000 machines
  out += "max_pending: " + std::to_string(c.max_pending) + "\n";
  out += "write_deadline: " + in_quotes(std::to_string(c.write_deadline_ms) + "ms") + "\n";
  out += "disable_sublist_cache: true\n";  // few subjects are used twice
  if (!c.cert_file.empty()) out += tls_text(c.cert_file, c.key_file, c.ca_file, kTlsTimeout);
  if (c.routes) out += routes_text(*c.routes);
  out += link_text(c);
  out += c.tickets ? ticket_authorization(c.tickets->secret, c.tickets->rules) : users_text(c);
  return c.stream ? out + stream_text(c) : out;
}

}  // namespace kubus::bus
