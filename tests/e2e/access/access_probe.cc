// Tries every verb on every kind with the credentials of a node's agents, on objects that are none
// of that node's business, and compares what is permitted with the list below.
//
// usage: access-probe ADMIN_CREDENTIALS NODE CREDENTIALS…
#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <cstdio>
#include <map>
#include <set>

#include "bus/host/host.h"
#include "bus/kit/client.h"
#include "bus/kit/requests.h"
#include "schemas/bus/verbs.h"

namespace kubus {
namespace {

using wire::Permission;
using wire::Verb;
using wire::VerbInfo;

// What each agent may do beyond its own node. "follow": get, list and receive events.
const std::map<std::string, std::set<std::string>> kPermitted = {
    {"kubelet",
     {"follow services", "follow endpointslices", "follow clustersettings", "get images",
      "follow namespaces", "get runtimeclasses", "create events", "patch events", "update events",
      "create tokenreviews", "create subjectaccessreviews", "apply lastoutputs", "get csidrivers",
      "list pushedimages", "list networkpolicies", "follow clustertrustbundles",
      "create podcertificaterequests",
      // It may learn that one doesn't exist, and this cluster has none.
      "get volumeattachments", "get volumemoves", "get localsnapshots", "create localsnapshots",
      "delete localsnapshots", "get volumereverts", "get volumestandbys"}},
    {"proxy",
     {"follow services", "follow endpointslices", "follow networkpolicies", "follow addresssets",
      "follow loadbalanceraddresses", "follow namespaces"}},
    {"dns", {"follow services", "follow endpointslices", "follow clustersettings"}},
    {"network", {"follow nodes"}},
    {"images",
     {"follow images", "follow pushedimages", "patch images", "apply images", "list revocations"}},
    {"ingress",
     {"follow services",
      "follow endpointslices",
      "follow ingresses",
      "follow ingressclasses",
      "follow gatewayclasses",
      "follow gateways",
      "follow httproutes",
      "follow referencegrants",
      "follow grpcroutes",
      "follow backendtlspolicies",
      "follow loadbalanceraddresses",
      "list configmaps",
      "follow namespaces",
      "follow leases",
      "follow clustersettings",
      "events-after secrets",
      "heads secrets",
      "create events",
      "patch events",
      "update events"}}};

bool follows(const VerbInfo& verb) {
  return verb.permission == Permission::kRead || verb.permission == Permission::kFollow;
}

class Connection {
 public:
  explicit Connection(const bus::Credentials& credentials)
      : host_({.component = "access-probe", .credentials = credentials}),
        client_(host_.ports(), {ClusterName(credentials.cluster), Actor(credentials.actor)}) {}

  Result<kit::Answer> call(wire::RequestT request) {
    std::optional<Result<kit::Answer>> out;
    client_.call(std::move(request),
                 [&](Result<kit::Answer> answer) { out.emplace(std::move(answer)); });
    while (!out) run_one();
    return *std::move(out);
  }

  std::vector<Object> list(const schema::KindInfo& kind) {
    std::optional<Result<kit::Page>> out;
    client_.list_all(kind, "", "", "",
                     [&](Result<kit::Page> page) { out.emplace(std::move(page)); });
    while (!out) run_one();
    return *out ? std::move((*out)->items) : std::vector<Object>();
  }

 private:
  void run_one() {
    if (host_.loop().run_one() == 0) host_.loop().restart();
  }

  bus::Host host_;
  kit::Client client_;
};

// An object that doesn't belong to the node; one that doesn't exist if there is none.
ObjectKey foreign_object(Connection& admin, const schema::KindInfo& kind, const std::string& node) {
  bool listed = std::ranges::find(kind.verbs, "list") != kind.verbs.end() && !kind.transient;
  for (const Object& o : listed ? admin.list(kind) : std::vector<Object>()) {
    bool own = o.name() == node || o.field("spec.nodeName") == node;
    if (!own) return o.key();
  }
  return {&kind, kind.namespaced ? "default" : "", "nothing"};
}

wire::RequestT request_of(const VerbInfo& verb, const ObjectKey& key) {
  if (verb.target == wire::Target::kLane) {
    wire::RequestT out = kit::events_after_request({key.kind->group, key.kind->resource}, {});
    out.operations[0]->verb = verb.verb;
    return out;
  }
  wire::RequestT out = kit::request_for(verb.verb, key);
  if (verb.target == wire::Target::kCollection) out.operations[0]->name.clear();
  return out;
}

bool is_refused(const Result<kit::Answer>& answer) {
  Status status = answer ? kit::status_of(answer->outcome()) : Status(answer.error());
  return !status && (status.error().code == Code::kForbidden ||
                     status.error().code == Code::kMethodNotAllowed);
}

int probe(Connection& admin, const std::string& node, const bus::Credentials& stolen) {
  std::string role = stolen.actor.substr(0, stolen.actor.find(':'));
  std::set<std::string> permitted = kPermitted.at(role);
  permitted.insert("follow customkinds");  // as discovery, it is open to all
  Connection agent(stolen);
  int tried = 0, refused = 0, wrong = 0;
  for (const schema::KindInfo* kind : schema::builtin_registry().kinds()) {
    if (&schema::builtin_registry().storage_version(*kind) != kind) continue;
    if (kind->resource.empty()) continue;  // the body of a subresource, such as Scale
    ObjectKey key = foreign_object(admin, *kind, node);
    for (const VerbInfo& verb : wire::kVerbs) {
      // Traces show what the caller may see; only encrypted kinds have keys.
      if (verb.verb == Verb::Trace || (verb.verb == Verb::Rekey && !kind->confidential)) continue;
      std::string what = std::string(verb.name) + " " + kind->resource;
      bool may = permitted.contains(what) ||
                 (follows(verb) && permitted.contains("follow " + kind->resource));
      bool no = is_refused(agent.call(request_of(verb, key)));
      ++tried;
      refused += no ? 1 : 0;
      if (no || may) continue;
      ++wrong;
      std::printf("%s may %s %s\n", stolen.actor.c_str(), what.c_str(), key.str().c_str());
    }
  }
  std::printf("%s: %d tried, %d refused, %d should have been\n", stolen.actor.c_str(), tried,
              refused, wrong);
  return wrong;
}

int run(int argc, char** argv) {
  auto admin_credentials = bus::read_credentials(argc > 3 ? argv[1] : "");
  if (!admin_credentials) {
    std::fprintf(stderr, "%s\n", admin_credentials.error().message.c_str());
    return 2;
  }
  Connection admin(*admin_credentials);
  int wrong = 0;
  for (int i = 3; i < argc; ++i) {
    auto stolen = bus::read_credentials(argv[i]);
    if (!stolen) return 2;
    wrong += probe(admin, argv[2], *stolen);
  }
  return wrong == 0 ? 0 : 1;
}

}  // namespace
}  // namespace kubus

int main(int argc, char** argv) {
  return kubus::run(argc, argv);
}
