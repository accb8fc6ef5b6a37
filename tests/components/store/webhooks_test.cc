// The phases of admission, with webhooks behind a fake gateway.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json.hpp>

#include "bus/webhook_subjects.h"
#include "schemas/bus/admission_generated.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "services/store/testing/store_fixture.h"

namespace kubus::store::testing {
namespace {

namespace json = boost::json;
using std::chrono::milliseconds;
using std::chrono::seconds;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

constexpr const char* kMutating = "mutatingwebhookconfigurations";
constexpr const char* kValidating = "validatingwebhookconfigurations";

json::object allow(std::string_view patch = "") {
  json::object out{{"allowed", true}};
  if (patch.empty()) return out;
  out["patch"] = codec::base64(as_bytes(patch));
  out["patchType"] = "JSONPatch";
  return out;
}

json::object deny(std::string_view message) {
  return {{"allowed", false}, {"status", {{"code", 403}, {"message", message}}}};
}

json::object set(std::string_view path, std::string_view value) {
  return allow(fmt::format(R"([{{"op":"add","path":"{}","value":{}}}])", path, value));
}

// The value at a JSON pointer as text; "" if there is none.
std::string at(const json::value& v, std::string_view pointer) {
  json::error_code absent;
  const json::value* found = v.find_pointer(pointer, absent);
  if (found == nullptr || found->is_null()) return "";
  return found->is_string() ? std::string(found->get_string()) : json::serialize(*found);
}

struct Webhooks : ::testing::Test {
  // Gets the request, and returns the response; an empty one: the call times out.
  using Server = std::function<json::object(const json::value&)>;

  Webhooks() { start_gateway("one"); }

  void start_gateway(const std::string& name) {
    bus::Ports ports = w.host("gateway " + name).ports();
    for (const std::string& caller : {std::string(), name}) {
      gateways[name].push_back(ports.bus.subscribe(
          bus::Pattern::given(bus::webhook_caller(w.subjects, caller).str()),
          [this, ports, name](const bus::Message& m) { on_call(ports, name, m); }));
    }
    w.world.settle();
  }

  void on_call(bus::Ports ports, const std::string& caller, const bus::Message& m) {
    wire::WebhookResultT result;
    result.caller = caller;
    bus::Duration wait{};
    if (!m.payload.empty()) {
      const auto* call = flatbuffers::GetRoot<wire::WebhookCall>(m.payload.data());
      std::string url = at(parse(call->client_config()->str()), "/url");
      json::value review = parse(call->body()->str());
      called.push_back(url.substr(url.rfind('/') + 1));
      requests.push_back(review.at("request"));
      json::object response = servers.at(called.back())(requests.back());
      result.id = call->id()->str();
      wait = response.empty() ? bus::Duration(seconds(call->timeout_seconds())) : delay;
      if (response.empty()) result.error = "context deadline exceeded";
      response.emplace("uid", requests.back().at("uid"));
      review.as_object()["response"] = std::move(response);
      result.body = json::serialize(review);
    }
    timers.push_back(ports.clock.after(wait, [this, ports, reply = m.reply, result] {
      if (!gateways.contains(result.caller)) return;
      flatbuffers::FlatBufferBuilder b;
      b.Finish(wire::CreateWebhookResult(b, &result));
      ports.bus.publish(bus::Subject::received(reply), {b.GetBufferPointer(), b.GetSize()});
    }));
  }

  // `more` replaces fields of the webhook.
  Got configure(const char* resource, const std::string& name, std::string_view resources,
                std::string_view more = "{}") {
    json::value webhook = parse(fmt::format(
        R"({{"name":"{0}.example.com","clientConfig":{{"url":"https://example.com/{0}"}},)"
        R"("sideEffects":"None","admissionReviewVersions":["v1"],"rules":[{{"operations":["*"],)"
        R"("apiGroups":["*"],"apiVersions":["*"],"resources":["{1}"]}}]}})",
        name, resources));
    json::value fields = parse(more);
    for (const auto& field : fields.as_object()) webhook.as_object()[field.key()] = field.value();
    return w.create(resource, "",
                    fmt::format(R"({{"metadata":{{"name":"{}"}},"webhooks":[{}]}})", name,
                                json::serialize(webhook)));
  }
  void add(const char* resource, const std::string& name, std::string_view resources, Server server,
           std::string_view more = "{}") {
    servers[name] = std::move(server);
    Got got = configure(resource, name, resources, more);
    ASSERT_TRUE(got) << got.message();
  }
  static Server always(json::object response) {
    return [response](const json::value&) { return response; };
  }
  Got map(std::string_view metadata = R"({"name":"a"})") {
    return w.create("configmaps", "default",
                    fmt::format(R"({{"metadata":{},"data":{{"k":"v"}}}})", metadata));
  }
  // Sends a merge patch of the ConfigMap without waiting, and counts its success in `patched`.
  void start_patch(const std::string& text) {
    auto r = w.request(wire::Verb::Patch, "configmaps", "default", "a");
    r.operations[0]->patch_type = wire::PatchType::Merge;
    r.operations[0]->patch.assign(text.begin(), text.end());
    w.client("admin").call(std::move(r), [this](const Result<kit::Answer>& a) {
      patched += a.ok() && kit::status_of(a->outcome());
    });
  }

  StoreWorld w;
  bus::Duration delay = milliseconds(5);
  int patched = 0;
  std::map<std::string, Server> servers;
  std::vector<std::string> called;
  std::vector<json::value> requests;
  std::map<std::string, std::vector<std::unique_ptr<bus::Subscription>>> gateways;
  std::vector<std::unique_ptr<bus::Timer>> timers;
};

TEST_F(Webhooks, ReviewAPodThatComesWithItsNamespace) {
  add(kValidating, "all", "*", always(allow()));
  add(kMutating, "marks", "*", always(set("/metadata/annotations", R"({"seen":"yes"})")),
      R"({"namespaceSelector":{"matchLabels":{"mesh":"on"}}})");
  wire::RequestT all;
  all.atomic = true;
  auto create = [&](const char* resource, const char* ns, std::string_view object) {
    auto op = std::move(w.request(wire::Verb::Create, resource, ns, "").operations.front());
    op->object = w.encode(resource, parse(object));
    all.operations.push_back(std::move(op));
  };
  create("namespaces", "", R"({"metadata":{"name":"shop","labels":{"mesh":"on"}}})");
  create("configmaps", "shop", R"({"metadata":{"name":"m"}})");
  create("pods", "shop",
         R"({"metadata":{"name":"p"},"spec":{"containers":[{"name":"c","image":"i"}]}})");
  Got got = w.call(std::move(all));
  ASSERT_TRUE(got) << got.message();
  EXPECT_EQ(w.get("configmaps", "shop", "m").text("metadata.annotations.seen"), "yes");
  EXPECT_EQ(w.get("pods", "shop", "p").text("metadata.annotations.seen"), "yes");
  EXPECT_EQ(w.get("serviceaccounts", "shop", "default").text("metadata.annotations.seen"), "yes");
}

TEST_F(Webhooks, SelectByTheLabelsThatTheSameRequestGivesANamespace) {
  add(kValidating, "slow", "namespaces", always(allow()));
  add(kValidating, "strict", "configmaps", always(deny("not here")),
      R"({"namespaceSelector":{"matchLabels":{"strict":"on"}}})");
  wire::RequestT both = w.request(wire::Verb::Patch, "namespaces", "", "default");
  std::string_view patch = R"({"metadata":{"labels":{"strict":"on"}}})";
  both.operations[0]->patch_type = wire::PatchType::Merge;
  both.operations[0]->patch.assign(patch.begin(), patch.end());
  both.operations.push_back(
      std::move(w.request(wire::Verb::Create, "configmaps", "default", "").operations.front()));
  both.operations[1]->object = w.encode("configmaps", parse(R"({"metadata":{"name":"m"}})"));
  both.atomic = true;
  EXPECT_THAT(w.call(std::move(both)).message(), HasSubstr("not here"));
}

TEST_F(Webhooks, MutateBeforeValidationAndValidateTheFinalObject) {
  add(kValidating, "check", "pods", always(allow()));
  add(kMutating, "b", "pods", always(set("/spec/containers/-", R"({"name":"side","image":"s"})")));
  add(kMutating, "a", "pods", always(set("/spec/containers/0/image", R"("web:1")")));
  Got got = w.create("pods", "default",
                     R"({"metadata":{"generateName":"p-"},"spec":{"containers":[{"name":"c"}]}})");
  ASSERT_TRUE(got) << got.message();
  ASSERT_THAT(called, ElementsAre("a", "b", "check"));
  EXPECT_EQ(at(requests[0], "/name") + at(requests[0], "/object/metadata/uid"), "");
  EXPECT_EQ(at(requests[0], "/object/spec/serviceAccountName"), "default");
  EXPECT_EQ(at(requests[0], "/options/kind"), "CreateOptions");
  EXPECT_EQ(at(requests[1], "/object/spec/containers/0/image"), "web:1");
  EXPECT_EQ(at(requests[2], "/name"), got.text("metadata.name"));
  EXPECT_EQ(at(requests[2], "/object/metadata/uid"), got.text("metadata.uid"));
  EXPECT_EQ(requests[2].at("object").at("spec"), got.at("spec"));
  EXPECT_EQ(at(got.object, "/spec/containers/1/terminationMessagePolicy"), "File");
  EXPECT_THAT(at(got.object, "/spec/containers/1/volumeMounts"), HasSubstr("kube-api-access"));
  EXPECT_THAT(at(got.object, "/metadata/managedFields"), Not(HasSubstr("side")));
}

TEST_F(Webhooks, MutationsSeeWhatTheyWouldInKubernetes) {
  add(kMutating, "a", "*", always(set("/metadata/labels", R"({"seen":"yes"})")));
  Got secret = w.create("secrets", "default",
                        R"({"metadata":{"name":"s"},"type":"own","stringData":{"k":"hush"}})");
  EXPECT_EQ(at(requests.back(), "/object/data/k") + at(requests.back(), "/object/stringData"),
            "aHVzaA==");
  secret = w.update("secrets", parse(R"({"metadata":{"name":"s","namespace":"default"}})"));
  EXPECT_EQ(secret.text("type"), "own") << secret.message();
  Got service = w.create("services", "default",
                         R"({"metadata":{"name":"s"},"spec":{"ports":[{"port":80}]}})");
  EXPECT_EQ(at(requests.back(), "/object/spec/ipFamilyPolicy"), "");
  EXPECT_EQ(service.text("spec.ipFamilyPolicy"), "SingleStack") << service.message();
}

TEST_F(Webhooks, TheEventNamesTheWebhookThatChangedAField) {
  add(kMutating, "a", "configmaps", always(set("/data/added", R"("1")")));
  add(kMutating, "idle", "configmaps", always(set("/data/k", R"("v")")));
  Got got = map();
  ASSERT_TRUE(got) << got.message();
  Payload bytes = w.store().state().committed().event(Revision(got.revision()));
  wire::EventT event;
  flatbuffers::GetRoot<wire::Event>(bytes.data())->UnPackTo(&event);
  ASSERT_EQ(event.mutations.size(), 1u);
  EXPECT_EQ(event.mutations[0]->by, "webhook \"a.example.com\"");
  EXPECT_THAT(event.mutations[0]->paths, ElementsAre("data.added"));
}

TEST_F(Webhooks, AreReinvokedOnceAndOnlyAfterALaterChange) {
  const char* again = R"({"reinvocationPolicy":"IfNeeded"})";
  add(kMutating, "a", "configmaps", always(set("/data/a", R"("1")")), again);
  add(kMutating, "b", "configmaps", always(set("/data/b", R"("1")")));
  add(kMutating, "c", "configmaps", always(allow()), again);
  ASSERT_TRUE(map());
  EXPECT_THAT(called, ElementsAre("a", "b", "c", "a"));
}

TEST_F(Webhooks, ADenialHasItsCodeAndWarnings) {
  json::object response = deny("not on a Friday");
  response["warnings"] = parse(R"(["careful"])");
  add(kValidating, "a", "configmaps", always(response));
  Got got = map();
  EXPECT_EQ(got.code(), Code::kForbidden);
  EXPECT_EQ(got.message(),
            "admission webhook \"a.example.com\" denied the request: not on a Friday");
  EXPECT_THAT(got.outcome.warnings, ElementsAre("careful"));
  EXPECT_EQ(w.get("configmaps", "default", "a").code(), Code::kNotFound);
}

TEST_F(Webhooks, IgnoreCoversMalformedAnswersButNotPatchesThatFail) {
  json::object stranger = deny("no");
  stranger["uid"] = "another";
  add(kMutating, "a", "configmaps", always(stranger), R"({"failurePolicy":"Ignore"})");
  EXPECT_TRUE(map());
  servers["a"] = always(set("/nothing/there", "1"));
  EXPECT_THAT(map(R"({"name":"b"})").message(), HasSubstr("a.example.com\" doesn't apply"));
  servers["a"] = always(set("/data/k", "1"));
  EXPECT_THAT(map(R"({"name":"b"})").message(), HasSubstr("a.example.com\" can't be used"));
  servers["a"] = always(allow());
  add(kValidating, "v", "configmaps", always(set("/data/x", R"("1")")));
  EXPECT_THAT(map(R"({"name":"b"})").message(), HasSubstr("may not return response.patch"));
}

TEST_F(Webhooks, AHangingOneOutlastsTheClientsDeadlineAndDelaysNothingElse) {
  ASSERT_TRUE(map());
  add(kMutating, "a", "configmaps", always({}),
      R"({"failurePolicy":"Ignore","timeoutSeconds":25})");
  start_patch(R"({"data":{"k":"w"}})");
  w.world.run_for(seconds(15));
  EXPECT_TRUE(w.create("secrets", "default", R"({"metadata":{"name":"s"}})"));
  EXPECT_EQ(patched, 0);
  EXPECT_EQ(at(w.store().statistics(), "/troubled_webhooks/0/waiting"), "1");
  w.world.run_for(seconds(11));
  EXPECT_EQ(patched, 1);
  EXPECT_EQ(called.size(), 1u);
  EXPECT_EQ(at(w.store().statistics(), "/troubled_webhooks/0/name"), "a.example.com");
  ASSERT_TRUE(w.remove(kMutating, "", "a"));
  add(kValidating, "b", "configmaps", always({}));
  EXPECT_THAT(map(R"({"name":"b"})").message(),
              HasSubstr("failed calling webhook \"b.example.com\""));
  EXPECT_EQ(at(w.store().statistics(), "/troubled_webhooks/0/name"), "b.example.com");
}

TEST_F(Webhooks, ConcurrentPatchesLoseNothing) {
  ASSERT_TRUE(map());
  add(kMutating, "a", "configmaps", always(set("/data/seen", R"("1")")));
  add(kValidating, "b", "configmaps", always(allow()));
  for (int i = 0; i < 8; ++i) start_patch(fmt::format(R"({{"data":{{"k{}":"1"}}}})", i));
  w.world.run_for(seconds(2));
  EXPECT_EQ(patched, 8);
  EXPECT_EQ(w.get("configmaps", "default", "a").at("data").as_object().size(), 10u);
}

TEST_F(Webhooks, ValidateAgainIfAnotherObjectChangesTheResult) {
  add(kValidating, "a", "pods", always(allow()));
  delay = seconds(3);
  auto r = w.request(wire::Verb::Create, "pods", "default", "");
  r.operations[0]->object = w.encode(
      "pods",
      parse(R"({"metadata":{"name":"p"},"spec":{"containers":[{"name":"c","image":"i"}]}})"));
  w.client("admin").call(std::move(r), [](const Result<kit::Answer>&) {});
  w.world.run_for(seconds(1));
  ASSERT_TRUE(w.create("limitranges", "default", R"({"metadata":{"name":"l"},"spec":{"limits":[
      {"type":"Container","default":{"cpu":"2"}}]}})"));
  w.world.run_for(seconds(10));
  Got pod = w.get("pods", "default", "p");
  EXPECT_EQ(at(pod.object, "/spec/containers/0/resources/limits/cpu"), "2");
  ASSERT_EQ(called.size(), 2u);
  EXPECT_EQ(requests.back().at("object").at("spec"), pod.at("spec"));
}

TEST_F(Webhooks, AnotherGatewayTakesOver) {
  ASSERT_TRUE(map());
  add(kValidating, "a", "configmaps", always(allow()));
  delay = seconds(1);
  start_patch(R"({"data":{"k":"w"}})");
  w.world.run_for(milliseconds(500));
  start_gateway("two");
  gateways.erase("one");
  w.world.run_for(seconds(4));
  EXPECT_EQ(patched, 1);
}

TEST_F(Webhooks, SelectorsChooseByTheLabelsOfObjectAndNamespace) {
  add(kValidating, "object", "configmaps", always(allow()),
      R"({"objectSelector":{"matchLabels":{"x":"1"}}})");
  add(kValidating, "space", "*", always(allow()),
      R"({"namespaceSelector":{"matchLabels":{"y":"1"}}})");
  ASSERT_TRUE(map());
  EXPECT_TRUE(called.empty());
  ASSERT_TRUE(map(R"({"name":"b","labels":{"x":"1"}})"));
  ASSERT_TRUE(w.patch("configmaps", "default", "b", R"({"metadata":{"labels":null}})"));
  ASSERT_TRUE(w.create("namespaces", "", R"({"metadata":{"name":"n","labels":{"y":"1"}}})"));
  ASSERT_TRUE(w.create("secrets", "n", R"({"metadata":{"name":"s"},"data":{"k":"aHVzaA=="}})"));
  EXPECT_THAT(called, ElementsAre("object", "object", "space", "space"));
  EXPECT_EQ(at(requests.back(), "/object/data/k"), "aHVzaA==");
}

TEST_F(Webhooks, NeverReviewTheirConfigurationsOrTheControlPlanesLeases) {
  add(kValidating, "a", "*/*", always(deny("no")));
  const char* lease = R"({"metadata":{"name":"l"}})";
  EXPECT_FALSE(w.create("leases", "kube-system", lease));
  EXPECT_TRUE(w.create("leases", "kube-system", lease, "controllers"));
  EXPECT_TRUE(w.remove(kValidating, "", "a"));
}

TEST_F(Webhooks, NeverReviewHowAKubeletIsReached) {
  ASSERT_TRUE(w.create_node("n"));
  add(kValidating, "a", "*/*", always(deny("no")));
  auto patch = [&](std::string_view more, const char* actor = "kubelet:n") {
    std::string text =
        fmt::format(R"({{"metadata":{{"annotations":{{"kubus.io/stream-key":"k"{}}})", more);
    return w.patch("nodes", "", "n", text, "", actor).message();
  };
  for (const char* more :
       {R"(,"a":"b"}})", R"(},"labels":{"a":"b"}})", R"(}},"spec":{"unschedulable":true})"})
    EXPECT_THAT(patch(more), HasSubstr("denied")) << more;
  EXPECT_THAT(patch("}}", "admin"), HasSubstr("denied"));
  EXPECT_EQ(patch("}}"), "");
}

TEST_F(Webhooks, NeverReviewHowTheyAreReached) {
  add(kMutating, "b", "secrets", always(allow()),
      R"({"clientConfig":{"service":{"namespace":"default","name":"hook"}}})");
  add(kValidating, "a", "*/*", always(deny("no")));
  auto slice = [&](const char* ns, const char* service, const char* actor) {
    std::string text = fmt::format(R"({{"addressType":"IPv4","metadata":{{"generateName":"s-",)"
                                   R"("labels":{{"kubernetes.io/service-name":"{}"}}}}}})",
                                   service);
    return w.create("endpointslices", ns, text, actor).message();
  };
  EXPECT_EQ(slice("default", "hook", "controllers"), "");
  EXPECT_THAT(slice("default", "hook", "admin"), HasSubstr("denied"));
  EXPECT_THAT(slice("default", "other", "controllers"), HasSubstr("denied"));
  EXPECT_THAT(slice("kube-system", "hook", "controllers"), HasSubstr("denied"));
}

TEST_F(Webhooks, ReviewEachDeletionOfACollectionOnce) {
  ASSERT_TRUE(map());
  ASSERT_TRUE(map(R"({"name":"b"})"));
  add(kValidating, "a", "configmaps", [](const json::value& r) {
    return at(r, "/oldObject/metadata/name") == "b" ? deny("keep") : allow();
  });
  auto all = [] {
    return StoreWorld::request(wire::Verb::DeleteCollection, "configmaps", "default", "");
  };
  EXPECT_THAT(w.call(all()).message(), HasSubstr("keep"));
  EXPECT_EQ(called.size(), 2u);
  EXPECT_EQ(at(requests[0], "/object") + at(requests[0], "/options/kind"), "DeleteOptions");
  servers["a"] = always(allow());
  EXPECT_TRUE(w.call(all()));
  EXPECT_TRUE(w.list("configmaps", "default").items.empty());
}

TEST_F(Webhooks, ASlowOneLetsTheDeletionOfABusyCollectionProceed) {
  for (const char* name : {"m", "n", "z"})
    ASSERT_TRUE(map(fmt::format(R"({{"name":"{}"}})", name)));
  add(kValidating, "a", "", always(allow()),
      R"({"rules":[{"operations":["DELETE"],"apiGroups":[""],"apiVersions":["v1"],)"
      R"("resources":["configmaps"]}]})");
  delay = seconds(1);
  auto r = w.request(wire::Verb::DeleteCollection, "configmaps", "default", "");
  std::string token;
  w.client("admin").call(r, [&](const Result<kit::Answer>& a) {
    if (a && a->outcome().continue_token()) token = a->outcome().continue_token()->str();
  });
  for (int i = 0; i < 8; ++i) {
    w.world.run_for(milliseconds(400));
    ASSERT_TRUE(
        w.patch("configmaps", "default", "z", fmt::format(R"({{"data":{{"k":"{}"}}}})", i)));
    ASSERT_TRUE(map(fmt::format(R"({{"name":"a{}"}})", 9 - i)));
  }
  EXPECT_EQ(w.get("configmaps", "default", "n").code(), Code::kNotFound);
  ASSERT_NE(token, "");
  r.operations[0]->continue_token = token;
  ASSERT_TRUE(w.call(r));
  EXPECT_EQ(w.get("configmaps", "default", "z").code(), Code::kNotFound);
  EXPECT_EQ(at(requests.back(), "/oldObject/data/k"), "7");
  EXPECT_EQ(called.size(), 4u);
}

TEST_F(Webhooks, ReviewSubresourcesAndConnections) {
  ASSERT_TRUE(w.create_pod("p", "n"));
  ASSERT_TRUE(w.create("replicationcontrollers", "default",
                       R"({"metadata":{"name":"r"},"spec":{"template":{"metadata":{"labels":)"
                       R"({"a":"b"}},"spec":{"containers":[{"name":"c","image":"i"}]}}}})"));
  add(kMutating, "scale", "*/scale", always(set("/spec/replicas", "2")));
  add(kMutating, "status", "pods/status", always(set("/status/reason", R"("Seen")")));
  add(kValidating, "exec", "pods/exec", always(deny("no shell")));
  ASSERT_TRUE(
      w.patch("replicationcontrollers", "default", "r", R"({"spec":{"replicas":9}})", "scale"));
  EXPECT_EQ(at(requests.back(), "/kind/kind") + at(requests.back(), "/oldObject/spec/replicas"),
            "Scale1");
  EXPECT_EQ(w.get("replicationcontrollers", "default", "r").at("spec.replicas"), 2);
  Got pod = w.patch("pods", "default", "p", R"({"status":{"message":"m"}})", "status");
  EXPECT_EQ(pod.text("status.reason") + pod.text("status.message") + pod.text("spec.nodeName"),
            "Seenmn");
  EXPECT_EQ(at(requests.back(), "/object/spec/nodeName"), "n");
  auto exec = w.request(wire::Verb::Connect, "pods", "default", "p");
  exec.operations[0]->subresource = "exec";
  exec.operations[0]->connect = std::make_unique<wire::ConnectT>();
  exec.operations[0]->connect->command = {"sh"};
  exec.operations[0]->connect->out = true;
  EXPECT_THAT(w.call(std::move(exec)).message(), HasSubstr("no shell"));
  EXPECT_EQ(at(requests.back(), "/operation") + at(requests.back(), "/object/command/0"),
            "CONNECTsh");
}

TEST_F(Webhooks, GetObjectsInTheVersionOfTheirRule) {
  const char* rules = R"("rules":[{"operations":["CREATE"],"apiGroups":["autoscaling"],)"
                      R"("apiVersions":["v1"],"resources":["horizontalpodautoscalers"]}])";
  add(kMutating, "a", "", always(set("/spec/targetCPUUtilizationPercentage", "33")),
      fmt::format("{{{}}}", rules));
  add(kValidating, "exact", "", always(deny("no")),
      fmt::format(R"({{"matchPolicy":"Exact",{}}})", rules));
  Got got = w.create("horizontalpodautoscalers", "default",
                     R"({"metadata":{"name":"h"},"spec":{"maxReplicas":2,"scaleTargetRef":)"
                     R"({"apiVersion":"apps/v1","kind":"Deployment","name":"d"}}})");
  ASSERT_TRUE(got) << got.message();
  EXPECT_EQ(at(requests[0], "/kind/version") + at(requests[0], "/requestKind/version"), "v1v2");
  EXPECT_EQ(at(got.object, "/spec/metrics/0/resource/target/averageUtilization"), "33");
}

TEST_F(Webhooks, ADryRunIsReviewedAndWritesNothing) {
  add(kMutating, "a", "configmaps", always(set("/data", R"({"k":"w"})")));
  auto r = w.request(wire::Verb::Create, "configmaps", "default", "");
  r.operations[0]->object = w.encode("configmaps", parse(R"({"metadata":{"name":"a"}})"));
  r.dry_run = true;
  EXPECT_EQ(w.call(std::move(r)).text("data.k"), "w");
  EXPECT_EQ(at(requests[0], "/dryRun") + at(requests[0], "/options/dryRun/0"), "trueAll");
  EXPECT_EQ(w.get("configmaps", "default", "a").code(), Code::kNotFound);
}

TEST_F(Webhooks, SubscribersChooseTheirPlace) {
  bus::Ports ports = w.host("outside").ports();
  std::vector<Buffer> objects;
  auto subscriber = ports.bus.subscribe(
      bus::Pattern::given(w.subjects.admission("all").str()), [&](const bus::Message& m) {
        wire::AdmissionRequestT q;
        flatbuffers::GetRoot<wire::AdmissionRequest>(m.payload.data())->UnPackTo(&q);
        called.push_back(q.subscriber);
        objects.push_back(q.object);
        wire::AdmissionResponseT a;
        a.id = q.id;
        a.allowed = true;
        std::string patch =
            fmt::format(R"([{{"op":"add","path":"/data/{}","value":""}}])", q.subscriber);
        if (q.phase != "Validate" && !q.confidential) a.patch.assign(patch.begin(), patch.end());
        flatbuffers::FlatBufferBuilder b;
        b.Finish(wire::CreateAdmissionResponse(b, &a));
        ports.bus.publish(bus::Subject::received(m.reply), {b.GetBufferPointer(), b.GetSize()});
      });
  for (auto [name, more] : {std::pair("early", R"(,"phase":"Mutate","order":-1)"),
                            std::pair("late", R"(,"phase":"Mutate")"), std::pair("plain", ""),
                            std::pair("final", R"(,"phase":"Validate")")}) {
    ASSERT_TRUE(
        w.create("admissionsubscribers", "",
                 fmt::format(R"({{"metadata":{{"name":"{}"}},"spec":{{"subject":"all","rules":)"
                             R"([{{"groups":[""],"resources":["*"],"operations":["*"]}}]{}}}}})",
                             name, more)));
  }
  add(kMutating, "hook", "configmaps", always(allow()));
  Got got = map();
  ASSERT_TRUE(got) << got.message();
  EXPECT_THAT(called, ElementsAre("early", "hook", "late", "plain", "final"));
  EXPECT_EQ(got.at("data").as_object().size(), 4u);
  EXPECT_EQ(codec::to_value(kind("configmaps"), objects.back()).at("data"), got.at("data"));
  objects.clear();
  ASSERT_TRUE(
      w.create("secrets", "default", R"({"metadata":{"name":"s"},"data":{"k":"aHVzaA=="}})"));
  ASSERT_EQ(objects.size(), 4u);
  for (const Buffer& object : objects)
    EXPECT_THAT(std::string(as_text(object)), Not(HasSubstr("hush")));
}

TEST_F(Webhooks, InvalidConfigurationsNameTheField) {
  for (auto [more, field] : std::initializer_list<std::pair<const char*, const char*>>{
           {R"({"name":"short.com"})", "webhooks[0].name"},
           {R"({"sideEffects":"Some"})", "sideEffects"},
           {R"({"timeoutSeconds":0})", "timeoutSeconds"},
           {R"({"failurePolicy":"Maybe"})", "failurePolicy"},
           {R"({"admissionReviewVersions":["v2"]})", "admissionReviewVersions"},
           {R"({"clientConfig":{}})", "clientConfig"},
           {R"({"clientConfig":{"url":"http://example.com"}})", "clientConfig.url"},
           {R"({"clientConfig":{"url":"https://example.com/?a"}})", "clientConfig.url"},
           {R"({"clientConfig":{"service":{"namespace":"a","name":"b","path":"/a//b"}}})", "path"},
           {R"({"objectSelector":{"matchLabels":{"a b":"c"}}})", "objectSelector"},
           {R"({"rules":[{"operations":["*","CREATE"]}]})", "rules[0].operations"}}) {
    Got got = configure(kMutating, "a", "pods", more);
    EXPECT_EQ(got.code(), Code::kInvalid) << more;
    EXPECT_THAT(got.message(), HasSubstr(field));
  }
}

}  // namespace
}  // namespace kubus::store::testing
