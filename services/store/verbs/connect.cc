// connect: creates a ticket for a byte stream to a container or a kubelet. It writes nothing; the
// kubelet gets its message when the reply is sent.
#include <map>
#include <set>
#include "bus/backup_subjects.h"
#include "bus/kit/feed.h"
#include "schemas/bus/event_generated.h"
#include "schemas/coordination/v1/coordination_generated.h"
#include "schemas/core/v1/node_generated.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/backups/user_names.h"
#include "services/common/kinds/backups/user_order.h"
#include "services/common/kinds/guests/guests.h"
#include "services/common/kinds/guests/stand_in.h"
#include "services/common/kinds/kept/calls.h"
#include "services/common/kinds/kept/log_query.h"
#include "services/common/kinds/requests/names.h"
#include "services/common/kinds/settings/cluster_settings.h"
#include "services/common/kinds/storage/moves.h"
#include "services/common/kinds/storage/standbys.h"
#include "services/common/net/bytestream/keys.h"
#include "services/store/admission/phases.h"
#include "services/store/errors/errors.h"
#include "services/store/operation/access.h"
#include "services/store/operation/recorded_nodes.h"
#include "services/store/verbs/proxy_target.h"
#include "services/store/verbs/verbs.h"
#include "services/store/write/moves.h"

namespace kubus::store {
namespace {

using core::v1::Pod;

constexpr int64_t kTicketMs = 30'000, kNsPerMs = 1'000'000;
constexpr size_t kMaxCommandBytes = 256 << 10;

template <class Containers>
bool has(const Containers* list, std::string_view name) {
  for (flatbuffers::uoffset_t i = 0; list && i < list->size(); ++i) {
    if (text_of(list->Get(i)->name()) == name) return true;
  }
  return false;
}

template <class Containers>
std::string names(const Containers* list) {
  std::string out;
  for (flatbuffers::uoffset_t i = 0; list && i < list->size(); ++i)
    out += (i ? " " : "") + std::string(text_of(list->Get(i)->name()));
  return out;
}

// Returns the named container, or the only one.
Result<std::string> choose_container(const core::v1::PodSpec& spec, std::string_view pod,
                                     std::string_view named) {
  bool known = has(spec.containers(), named) || has(spec.init_containers(), named) ||
               has(spec.ephemeral_containers(), named);
  if (!named.empty() && known) return std::string(named);
  if (!named.empty()) {
    return Error(Code::kBadRequest,
                 "container " + std::string(named) + " is not valid for pod " + std::string(pod));
  }
  if (spec.containers() && spec.containers()->size() == 1)
    return std::string(text_of(spec.containers()->Get(0)->name()));
  std::string text = "a container name must be specified for pod " + std::string(pod) +
                     ", choose one of: [" + names(spec.containers()) + "]";
  if (spec.init_containers() && spec.init_containers()->size() > 0)
    text += " or one of the init containers: [" + names(spec.init_containers()) + "]";
  return Error(Code::kBadRequest, text);
}

struct Place {
  std::string endpoint, server_key;
};

bool is_lost_node(const Object& node) {
  return status_of_condition(node.as<core::v1::Node>()->status(), "Ready") == "Unknown";
}

// A gateway serves the streams of guests. The annotations of their Nodes don't count.
Result<Place> place_of_guest(const Scope& s, std::string_view node) {
  const std::string guest = "the node " + in_quotes(node) + " is a guest";
  if (connects_to_kept(s))
    return Error(Code::kUnavailable, guest + ", which keeps no past logs, usage or calls");
  if (s.kind->builtin_resource() != "pods" && s.kind->builtin_resource() != "services")
    return Error(Code::kBadRequest, guest + ", which serves streams only for its Pods");
  const schema::KindInfo& leases = schema::builtin_kind("coordination.k8s.io", "leases");
  if (Stored stored = s.find(leases, "kube-system", guests::kStandInLease)) {
    const Object lease = stored.object(leases);
    auto endpoint = lease.annotation(stream::kEndpointAnnotation);
    auto key = lease.annotation(stream::kKeyAnnotation);
    if (endpoint && key) return Place{std::string(*endpoint), std::string(*key)};
  }
  return Error(Code::kUnavailable, guest + ", and no gateway serves guests yet");
}

Result<Place> place_of(const Scope& s, std::string_view node) {
  if (s.env.recorded != nullptr)
    return Place{s.env.recorded->endpoint(), s.env.recorded->public_key()};
  const schema::KindInfo& kind = schema::builtin_kind("", "nodes");
  Stored stored = s.find(kind, "", node);
  if (!stored) return Error(Code::kUnavailable, "the node " + in_quotes(node) + " does not exist");
  Object object = stored.object(kind);
  if (s.find(guests::kind(), "", node)) return place_of_guest(s, node);
  if (s.subresource == kept::kCalls) {
    if (Status st = kept::check_measures_calls(object); !st) return st.error();
    if (is_lost_node(object))
      return Error(Code::kUnavailable, "it is lost, so the calls of its Pods are missing");
  }
  if (kept::is_about_requests(s.subresource) && is_lost_node(object))
    return Error(Code::kUnavailable, "it is lost, so any requests that it has served are missing");
  if (s.subresource == kept::kLogSearch && is_lost_node(object))
    return Error(Code::kUnavailable, "it is lost");
  if (connects_to_kept(s) && !object.annotation(kept::kHoursAnnotation))
    return Error(Code::kUnavailable,
                 "the kubelet of node " + in_quotes(node) +
                     " has no past logs or usage: it is simulated, or of an earlier release");
  auto endpoint = object.annotation(stream::kEndpointAnnotation);
  auto key = object.annotation(stream::kKeyAnnotation);
  if (!endpoint || !key || endpoint->empty() || key->empty())
    return Error(Code::kUnavailable, "the kubelet of node " + in_quotes(node) +
                                         " has not reported its address for streams");
  return Place{std::string(*endpoint), std::string(*key)};
}

// A dry run checks only whether ports can be forwarded.
Status check_options(const wire::Connect& c, std::string_view operation, bool dry_run) {
  if (operation == "exec") {
    size_t bytes = 0;
    for (flatbuffers::uoffset_t i = 0; c.command() && i < c.command()->size(); ++i)
      bytes += c.command()->Get(i)->size();
    if (!c.command() || c.command()->size() == 0)
      return Error(Code::kBadRequest, "you must specify at least 1 command for the container");
    if (bytes > kMaxCommandBytes)
      return Error(Code::kBadRequest, "the command is longer than 256 KiB");
  }
  if ((operation == "exec" || operation == "attach") && !c.in() && !c.out() && !c.err())
    return Error(Code::kBadRequest, "you must specify at least one of stdin, stdout, stderr");
  if (operation == "portforward" && !dry_run && (c.port() < 1 || c.port() > 65535))
    return Error(Code::kBadRequest, "a port must be between 1 and 65535");
  if (operation == "proxy" &&
      (!c.command() || c.command()->size() != 1 || !wire::proxy_verb(text_of(c.command()->Get(0)))))
    return Error(Code::kMethodNotAllowed,
                 "the method must be GET, HEAD, OPTIONS, POST, PUT, PATCH or DELETE");
  if (operation != "log" && operation != kept::kLog && operation != kept::kAccessLog) return {};
  if (c.tail_lines().value_or(0) < 0)
    return Error(Code::kInvalid, "tailLines must not be negative");
  if (c.limit_bytes().value_or(1) < 1) return Error(Code::kInvalid, "limitBytes must be positive");
  return {};
}

Result<PodPort> connect_target(const Scope& s) {
  if (s.subresource == "proxy") return proxy_target(s);
  Stored stored = s.find(*s.kind, s.ns, s.name);
  if (!stored) return not_found(*s.kind, s.name);
  return PodPort{stored.object(*s.kind), s.op.connect()->port()};
}

std::string user_of(const Scope& s) {
  Access access;
  access.actor = s.caller.actor;
  access.identity = s.caller.identity;
  return store::user_of(access);
}

Status issue_ticket(Scope& s, std::string_view node, const Place& place,
                    wire::StreamCommandT command) {
  s.out->revision = s.view().revision();
  if (s.dry_run && !explainer_reads_figures(s)) return {};

  stream::KeyPair keys = stream::make_keys(s.env.ports.random);
  command.ticket = s.env.ports.random.uuid();
  command.client_key = keys.public_key;
  command.expires_ms = s.env.ports.clock.wall_ns() / kNsPerMs + kTicketMs;
  command.namespace_ = s.ns;
  command.user = user_of(s);
  s.out->ticket = OutcomeData::Ticket{place.endpoint, place.server_key, keys.public_key,
                                      keys.secret_key, command.ticket};
  if (s.env.recorded != nullptr) return s.env.recorded->expect(std::move(command));
  flatbuffers::FlatBufferBuilder builder;
  builder.Finish(wire::StreamCommand::Pack(builder, &command));
  s.out->command = OutcomeData::Command{
      std::string(node), command.operation,
      Payload(Buffer(builder.GetBufferPointer(), builder.GetBufferPointer() + builder.GetSize()))};
  return {};
}

Status issue_ticket(Scope& s, std::string_view node, wire::StreamCommandT command) {
  auto place = place_of(s, node);
  if (!place) return place.error();
  return issue_ticket(s, node, *place, std::move(command));
}

// ---- users' backups ----

// The announcement of a machine that has left the control plane doesn't count.
std::map<std::string, Place> backup_machines(const Scope& s) {
  const schema::KindInfo& maps = schema::builtin_kind("", "configmaps");
  const ObjectKey key = settings::key();
  Stored cluster = s.find(*key.kind, "", key.name);
  std::map<std::string, Place> out;
  for (const auto& one : settings::machines_of(cluster ? cluster.object(*key.kind) : Object())) {
    const std::string name = backups::kUserServerPrefix + one.name;
    Stored stored = s.find(maps, "kube-system", name.substr(0, kMaxName));
    if (!stored || one.backup_destination.empty()) continue;
    const Object announced = stored.object(maps);
    auto endpoint = announced.annotation(stream::kEndpointAnnotation);
    auto server_key = announced.annotation(stream::kKeyAnnotation);
    if (endpoint && server_key) out[one.name] = {std::string(*endpoint), std::string(*server_key)};
  }
  return out;
}

// The stream's own permission only reads, and only in its namespace. An actor has the right to all
// files if it gets here.
Status authorize_restore(const Scope& s, const backups::ClaimName& source) {
  if (s.caller.identity == nullptr) return {};
  auto may_create = [&](std::string_view ns, std::string_view name, std::string_view subresource) {
    return s.env.authorizer.authorize(
        {s.caller.actor, s.caller.identity, wire::Verb::Create, s.kind, ns, name, subresource},
        s.view());
  };
  Status may_write = may_create(s.ns, s.name, backups::kUserRestore);
  return may_write ? may_create(source.ns, source.name, backups::kUserStream) : may_write;
}

Result<std::string> uid_of_namespace(const Scope& s, std::string_view name) {
  const schema::KindInfo& namespaces = schema::builtin_kind("", "namespaces");
  Stored ns = name.size() > kMaxNs ? Stored() : s.find(namespaces, "", name);
  // kNotFound is the answer of earlier releases.
  if (!ns) return Error(Code::kBadRequest, not_found(namespaces, name).message);
  return std::string(ns.object(namespaces).uid());
}

// The claim needn't exist any more. The machine gets the uids of the namespaces.
Status connect_to_backups(Scope& s, std::unique_ptr<wire::ConnectT> options) {
  auto order = backups::UserOrder::parse(std::string(s.name), options->command);
  auto uids = order ? uid_of_namespace(s, s.ns) : order.error();
  if (!uids) return uids.error();
  if (order->restores()) {
    if (Status st = authorize_restore(s, order->source); !st) return st;
    auto source = uid_of_namespace(s, order->source.ns);
    if (!source) return source.error();
    uids->append(",").append(*source);
  }
  const std::map<std::string, Place> machines = backup_machines(s);
  if (machines.empty()) {
    return Error(Code::kConflict,
                 "no machine serves backups to users. On a machine of the control plane, root must "
                 "run `kubus backup --volumes --to DESTINATION --every 6h`, or `kubus backup "
                 "users on` if it has a destination");
  }
  s.out->revision = s.view().revision();
  for (const auto& [name, place] : machines) s.out->continue_token.append(name).append(",");
  if (options->container.empty()) return {};
  auto chosen = machines.find(options->container);
  if (chosen == machines.end()) return Error(Code::kConflict, "that machine serves no backups");
  wire::StreamCommandT command;
  command.operation = s.subresource;
  command.name = s.name;
  command.uid = *std::move(uids);
  command.connect = std::move(options);
  return issue_ticket(s, bus::kBackupMachines, chosen->second, std::move(command));
}

// ---- the logs and usage that nodes keep ----

// Returns the revision up to which Pods are hidden from the caller. A role in a namespace covers
// only that namespace, not an earlier one with its name.
uint64_t pods_hidden_up_to(const Scope& s) {
  if (authorize_kept(s, "")) return 0;
  Stored ns = s.find(schema::builtin_kind("", "namespaces"), "", s.ns);
  return ns ? ns.created.value() : UINT64_MAX;
}

// Sets the uid and the container of the last Pod that had the name by then, and returns its node.
Result<std::string> choose_past_pod(const Scope& s, const kept::Query& query,
                                    wire::StreamCommandT* command) {
  auto at = s.view().revision_at(query.until_ns);
  if (!at) return at.error();
  HistoryPage page = s.view().history(*s.kind, s.ns, s.name, at->next(), 1);
  auto event =
      page.events.empty() ? std::nullopt : kit::EventView::from(page.events[0], s.view().kinds());
  std::optional<Object> pod;
  std::string node;
  if (event && event->revision().value() > query.after) {
    pod = event->object();
    command->uid = text_of((*event)->uid());
    node = text_of((*event)->node());
  } else {
    // A Pod that hasn't changed since the history starts has no event.
    auto stored = *at ? s.view().find_at(*s.kind, s.ns, s.name, *at) : Stored();
    if (!stored || stored->revision.value() <= query.after) return not_found(*s.kind, s.name);
    pod = stored->object(*s.kind);
    command->uid = pod->uid();
    node = pod->field("spec.nodeName").value_or("");
  }
  if (node.empty())
    return Error(Code::kNotFound, "pod " + std::string(s.name) + " had no node at that time");
  // A pruned or purged version has no containers, so the node chooses.
  const core::v1::PodSpec* spec = pod ? pod->as<Pod>()->spec() : nullptr;
  auto container = spec && spec->containers()
                       ? choose_container(*spec, s.name, command->connect->container)
                       : command->connect->container;
  if (!container) return container.error();
  command->container = *std::move(container);
  return node;
}

Status check_access_log_is_on(Scope& s) {
  if (s.env.recorded != nullptr)
    return Error(Code::kMethodNotAllowed, "an export has no access logs");
  const schema::KindInfo& classes = schema::builtin_kind("networking.k8s.io", "ingressclasses");
  Stored own = s.find(classes, "", requests::kOwnClass);
  if (!own || own.object(classes).annotation(requests::kAccessLogAnnotation) != "on")
    return Error(Code::kNotFound,
                 "this cluster keeps no access logs; an administrator turns them on with `kubus "
                 "annotate ingressclass kubus kubus.io/access-log=on --overwrite`");
  return {};
}

// Whoever may read only one namespace can't look these up.
Status list_serving_nodes(Scope& s) {
  if (s.env.recorded != nullptr) {
    s.out->continue_token = s.env.recorded->nodes_with(s.subresource);
    return {};
  }
  const schema::KindInfo& leases = schema::builtin_kind("coordination.k8s.io", "leases");
  ListQuery query{.kind = &leases, .ns = "kube-system", .limit = 0};
  std::set<std::string, std::less<>> serving;
  query.sink = [&](const Stored& stored) {
    Object lease = stored.object(leases);
    const auto* spec = lease.as<coordination::v1::Lease>()->spec();
    // Other Ingress controllers elect their leaders with similar names.
    if (spec && lease.name().starts_with(requests::kServingLeasePrefix) &&
        s.find(schema::builtin_kind("", "nodes"), "",
               text_of(spec->holder_identity()).substr(0, kMaxName)))
      serving.emplace(text_of(spec->holder_identity()));
    return true;
  };
  ListPage page;
  s.out->revision = s.view().revision();
  if (Status st = s.view().list(query, &page); !st) return st;
  if (serving.empty() && kept::is_about_requests(s.subresource)) return {};
  // A node that is lost, or whose haproxy has failed, has no Lease any more, but has served before.
  // A simulated one keeps nothing.
  ListQuery of_nodes{.kind = &schema::builtin_kind("", "nodes"), .limit = 0};
  of_nodes.sink = [&](const Stored& stored) {
    Object node = stored.object(*of_nodes.kind);
    if (serving.contains(node.name()) || node.annotation(kept::kHoursAnnotation))
      s.out->continue_token.append(node.name()).append(",");
    return true;
  };
  page = {};
  return s.view().list(of_nodes, &page);
}

// An export names its logs by uid. Returns the names of the Pods that the namespace has had on the
// node, by uid.
Result<std::map<std::string, std::string>> recorded_pods(const Scope& s) {
  std::map<std::string, std::string> out;
  ListQuery present{.kind = s.kind, .ns = std::string(s.ns), .limit = 0};
  present.sink = [&](const Stored& stored) {
    const Object pod = stored.object(*s.kind);
    if (pod.field("spec.nodeName") == s.name) out.emplace(pod.uid(), pod.name());
    return true;
  };
  do {
    ListPage page;
    if (Status st = s.view().list(present, &page); !st) return st.error();
    present.token = page.token;
  } while (!present.token.empty());
  for (Revision after = s.view().compacted();;) {
    const auto page = s.view().events_after({s.kind, std::string(s.ns), "", ""}, after);
    if (!page) return page.error();
    for (const Payload& bytes : page->events) {
      const auto event = kit::EventView::from(bytes, s.view().kinds());
      if (event && text_of((*event)->node()) == s.name)
        out.emplace(text_of((*event)->uid()), text_of((*event)->name()));
    }
    after = page->complete_to;
    if (after >= page->head) return out;
  }
}

Status connect_to_log_search(Scope& s, std::unique_ptr<wire::ConnectT> options) {
  if (s.ns.empty() || s.ns.size() > kMaxNs || s.name.size() > kMaxName)
    return Error(Code::kBadRequest, "a search of logs needs the name of a namespace");
  if (s.name.empty()) return list_serving_nodes(s);
  auto query = kept::LogQuery::from(options->command);
  if (!query) return query.error();
  query->after = pods_hidden_up_to(s);
  const Revision jump = query->skips_lost_pods ? s.view().last_jump() : Revision();
  query->lost_after = jump ? s.view().last_change_at(jump).value() : 0;
  query->lost_until = jump.value();
  wire::StreamCommandT command;
  command.operation = s.subresource;
  command.name = command.uid = s.name;
  command.connect = std::make_unique<wire::ConnectT>();
  command.connect->command = query->words();
  if (s.env.recorded != nullptr) {
    const auto pods = recorded_pods(s);
    if (!pods) return pods.error();
    for (const auto& [uid, name] : *pods) command.connect->command.push_back(uid + "/" + name);
  }
  return issue_ticket(s, s.name, std::move(command));
}

Status connect_to_kept(Scope& s, std::unique_ptr<wire::ConnectT> options) {
  if (s.subresource == kept::kLogSearch) return connect_to_log_search(s, std::move(options));
  if (Status st = s.subresource == kept::kAccessLog ? check_access_log_is_on(s) : Status(); !st)
    return st;
  if (kept::is_about_traffic(s.subresource) && s.name.empty()) return list_serving_nodes(s);
  auto query = kept::Query::from(options->command);
  if (!query || s.name.empty() || std::max(s.name.size(), options->container.size()) > kMaxName ||
      s.ns.size() > kMaxNs)
    return Error(Code::kBadRequest, "the request needs a time after 1970 and valid names");
  query->of_node = !s.kind->namespaced;
  query->after = pods_hidden_up_to(s);
  if (s.subresource == kept::kAccessLog && s.ns.empty())
    query->owner = query->of_node ? kept::owner_name("Node", s.name) : "";
  options->command = query->words();
  wire::StreamCommandT command;
  command.operation = s.subresource;
  command.name = command.uid = s.name;
  command.connect = std::move(options);
  auto node = s.subresource == kept::kLog ? choose_past_pod(s, *query, &command) : command.name;
  if (!node) return node.error();
  return issue_ticket(s, *node, std::move(command));
}

}  // namespace

Step run_connect(Scope& s) {
  if (s.op.connect() == nullptr)
    return Error(Code::kBadRequest, "the request does not say what to connect to");
  const wire::Connect& wanted = *s.op.connect();
  if (Status st = check_options(wanted, s.subresource, s.dry_run); !st) return st;
  auto options = std::make_unique<wire::ConnectT>();
  wanted.UnPackTo(options.get());
  if (connects_to_kept(s)) return connect_to_kept(s, std::move(options));
  if (connects_for_user_backup(s)) return connect_to_backups(s, std::move(options));
  if (connects_for_backup(s) || connects_for_move(s)) {
    wire::StreamCommandT command;
    command.operation = s.subresource;
    command.name = command.uid = s.name;
    command.connect = std::move(options);
    if (connects_for_backup(s)) return issue_ticket(s, s.name, std::move(command));
    if (s.subresource == standbys::kStream) {
      auto standby = standby_of_caller(s);
      if (!standby) return standby.error();
      command.uid = standby->uid();
      return issue_ticket(s, standbys::Standby(*standby).target, std::move(command));
    }
    auto move = move_of_caller(s);
    if (!move) return move.error();
    command.uid = move->uid();
    return issue_ticket(s, moves::Move(*move).target, std::move(command));
  }
  // The gateway connects as itself to reach a webhook, which would otherwise wait for itself.
  bool dials = s.caller.identity == nullptr && s.caller.actor == "gateway";
  if (Step st = dials ? Step() : review_connect(s, options.get()); !st) return st;
  auto target = connect_target(s);
  if (!target) return target.error();
  const Object& object = target->pod;
  bool to_node = s.kind->builtin_resource() == "nodes";
  const core::v1::PodSpec* spec = to_node ? nullptr : object.as<Pod>()->spec();
  std::string_view node = to_node ? object.name() : spec ? text_of(spec->node_name()) : "";
  if (node.empty())
    return Error(Code::kBadRequest,
                 "pod " + std::string(object.name()) + " does not have a host assigned");
  std::string container;
  if (s.subresource != "portforward" && s.subresource != "proxy") {
    auto chosen = choose_container(*spec, s.name, options->container);
    if (!chosen) return chosen.error();
    container = *std::move(chosen);
  }
  wire::StreamCommandT command;
  command.operation = to_node ? "kubelet" : s.subresource;
  command.name = object.name();
  command.uid = object.uid();
  command.container = container;
  command.connect = std::move(options);
  command.connect->port = target->port;
  if (s.subresource == "proxy") command.connect->command = {target->address};
  return issue_ticket(s, node, std::move(command));
}

}  // namespace kubus::store
