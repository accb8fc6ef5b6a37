// The answers of `kubus why`, from a real store. The test plays the controllers and the kubelet.
#include <fmt/format.h>
#include <gmock/gmock.h>

#include <boost/json.hpp>

#include "bus/kit/requests.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/explanation/explanation.h"
#include "services/store/testing/users_of_api.h"

namespace kubus::explanation {
namespace {

namespace json = boost::json;
using store::testing::Got;
using store::testing::kind;
using store::testing::parse;
using testing::HasSubstr;
using testing::Not;

class UserSource : public inquiry::Source {
 public:
  UserSource(store::testing::ApiWorld& world, std::string user)
      : world_(world), user_(std::move(user)) {}
  Result<kit::Answer> call(wire::RequestT request) override {
    ++calls;
    request.on_behalf_of = store::testing::identity(user_);
    std::optional<Result<kit::Answer>> answer;
    world_.client("gateway").call(std::move(request),
                                  [&](Result<kit::Answer> a) { answer.emplace(std::move(a)); });
    if (!world_.world.run_until([&] { return answer.has_value(); }))
      return Error(Code::kTimeout, "no reply");
    if (!*answer) return answer->error();
    for (size_t i = 0; i < (*answer)->reply().outcomes()->size(); ++i) {
      if (Status s = kit::status_of((*answer)->outcome(i)); !s) return s.error();
    }
    return *std::move(answer);
  }
  const schema::Registry& kinds() const override { return schema::builtin_registry(); }
  int64_t now_ns() override {
    return world_.host("store").ports().clock.wall_seconds() * 1'000'000'000;
  }
  size_t calls = 0;

 private:
  store::testing::ApiWorld& world_;
  std::string user_;
};

class Why : public testing::Test {
 protected:
  Why() {
    for (const char* user : {"ann", "bob", "carl"})
      w_.grant(user, "", user, R"({"apiGroups":["*"],"resources":["*"],"verbs":["*"]})");
    w_.grant("vic", "default", "vic",
             R"({"apiGroups":["","apps"],"verbs":["get","list","watch"],"resources":
                 ["pods","replicasets","events","configmaps","services","limitranges"]})");
    EXPECT_TRUE(w_.create_node("n1"));
    create("ann", "configmaps",
           R"({"metadata":{"name":"settings"},"data":{"PORT":"8080","IDLE":"1"}})");
    create("ann", "secrets", R"({"metadata":{"name":"login"},"stringData":{"word":"hunter2"}})");
    create("ann", "replicasets", R"({"metadata":{"name":"api"},"spec":{"replicas":1,
      "selector":{"matchLabels":{"app":"api"}},"template":{"metadata":{"labels":{"app":"api"}},
      "spec":{"nodeSelector":{"disk":"ssd"},"containers":[{"name":"c","image":"api:1","env":[
        {"name":"PORT","valueFrom":{"configMapKeyRef":{"name":"settings","key":"PORT"}}},
        {"name":"WORD","valueFrom":{"secretKeyRef":{"name":"login","key":"word"}}}]}]}}}})");
    change("ann", "nodes", "n1", R"({"metadata":{"labels":{"disk":"ssd","rack":"a"}}})");
  }

  void wait(int seconds) { w_.world.run_for(std::chrono::seconds(seconds)); }
  std::string now() { return codec::format_time(w_.host("store").ports().clock.wall_seconds()); }
  static ObjectKey key(const char* resource, const std::string& name) {
    return {&kind(resource), kind(resource).namespaced ? "default" : "", name};
  }
  uint64_t done(const Got& got) {
    EXPECT_TRUE(got) << got.message();
    wait(3);
    return got.revision();
  }
  uint64_t create(const char* user, const char* resource, std::string_view object) {
    return done(w_.create_as(user, resource, "default", object));
  }
  uint64_t change(const char* user, const char* resource, const char* name,
                  std::string_view patch) {
    return done(w_.as(user, kit::merge_patch_request(key(resource, name), patch, {})));
  }
  uint64_t remove(const char* user, const char* resource, const char* name) {
    return done(w_.as(user, kit::delete_request(key(resource, name), 0, {})));
  }
  uint64_t set_container(const char* user, const char* field, const json::value& value) {
    json::value spec = w_.get("replicasets", "default", "api").at("spec");
    spec.at_pointer("/template/spec/containers/0").as_object()[field] = value;
    return change(user, "replicasets", "api", json::serialize(json::object{{"spec", spec}}));
  }
  uint64_t restart(const char* user) {
    return change(user, "replicasets", "api", R"({"spec":{"template":{"metadata":{"annotations":
                                                 {"kubectl.kubernetes.io/restartedAt":"now"}}}}})");
  }

  void add_pod(const char* name, const char* node) {
    Got set = w_.get("replicasets", "default", "api");
    json::object pod = set.at("spec.template").as_object();
    make_object(pod, "spec")["nodeName"] = node;
    make_object(pod, "metadata")["name"] = name;
    make_object(pod, "metadata")["ownerReferences"] = parse(fmt::format(
        R"([{{"apiVersion":"apps/v1","kind":"ReplicaSet","name":"api","uid":"{}","controller":true}}])",
        set.text("metadata.uid")));
    Got created = w_.create("pods", "default", json::serialize(pod));
    EXPECT_TRUE(created) << created.message();
  }
  void report(const char* name, bool ready, const std::string& container) {
    done(w_.patch("pods", "default", name,
                  fmt::format(R"({{"status":{{"phase":"Running","conditions":[{{"type":"Ready",
                    "status":"{}","lastTransitionTime":"{}"}}],"containerStatuses":[{{"name":"c",
                    "image":"api","imageID":"","ready":{},{}}}]}}}})",
                              ready ? "True" : "False", now(), ready, container),
                  "status"));
  }
  void run_pod(const char* name) {
    add_pod(name, "n1");
    report(name, true,
           fmt::format(R"("restartCount":0,"state":{{"running":{{"startedAt":"{}"}}}})", now()));
    wait(20);
  }
  void crash(const char* name) {
    report(name, false,
           fmt::format(R"("restartCount":3,"state":{{"waiting":{{"reason":"CrashLoopBackOff"}}}},
      "lastState":{{"terminated":{{"exitCode":1,"startedAt":"{0}","finishedAt":"{0}"}}}})",
                       now()));
  }
  void crash_new_pod(const char* name) {
    add_pod(name, "n1");
    crash(name);
  }
  void block_new_pod(const char* name, const char* reason, const std::string& message) {
    add_pod(name, "n1");
    json::object waiting{{"reason", reason}, {"message", message}};
    report(name, false,
           fmt::format(R"("restartCount":0,"state":{{"waiting":{}}})", json::serialize(waiting)));
    wait(5);
  }
  void refuse_new_pod(const char* name, const char* message) {
    add_pod(name, "");
    done(w_.patch("pods", "default", name,
                  fmt::format(R"({{"status":{{"conditions":[{{"type":"PodScheduled",
      "status":"False","reason":"Unschedulable","message":"{}","lastTransitionTime":"{}"}}]}}}})",
                              message, now()),
                  "status"));
    wait(5);
  }

  Explanation why(const char* user = "ann", const ObjectKey& about = key("replicasets", "api"),
                  const Options& options = {}) {
    UserSource source(w_, user);
    auto answer = explain(source, about, options);
    calls_ = source.calls;
    EXPECT_TRUE(answer) << answer.error().message;
    if (!answer) return {};
    text_ = to_text(*answer, "default");
    std::vector<std::string> lines = split(text_, '\n');
    EXPECT_LE(lines.size(), 8U) << text_;
    for (const std::string& line : lines)
      EXPECT_LE(std::ranges::count_if(line, [](char c) { return (c & 0xC0) != 0x80; }), 100)
          << line;
    return *answer;
  }
  void expect_cause(const Explanation& answer, uint64_t revision, Certainty certainty) {
    EXPECT_EQ(answer.cause.value_or(Change()).revision, revision) << text_;
    EXPECT_EQ(answer.certainty, certainty) << text_;
    EXPECT_EQ(answer.way_back.undo, revision) << text_;
  }

  store::testing::ApiWorld w_;
  std::string text_;
  size_t calls_ = 0;
};

TEST_F(Why, BlamesWhoChangedTheInputAndNotWhoRestartedOrCameLater) {
  change("carl", "configmaps", "settings", R"({"data":{"PORT":"8081"}})");
  run_pod("old");
  uint64_t broke = change("ann", "configmaps", "settings", R"({"data":{"PORT":"80B0"}})");
  change("carl", "configmaps", "settings", R"({"data":{"IDLE":"2"}})");
  restart("bob");
  crash_new_pod("new");
  expect_cause(why(), broke, Certainty::kInferred);
  EXPECT_THAT(text_, HasSubstr(R"(PORT "8081" → "80B0")"));
  EXPECT_THAT(text_,
              HasSubstr("with bob's restart. Nothing else differs from the Pod that works."));

  set_container("carl", "args", json::array{"--verbose"});
  remove("carl", "pods", "new");
  crash_new_pod("newer");
  expect_cause(why(), broke, Certainty::kInferred);
  expect_cause(why("ann", key("pods", "newer")), broke, Certainty::kInferred);
}

TEST_F(Why, PrefersAChangedValueToAnAddedOneAndNamesBoth) {
  run_pod("old");
  uint64_t broke = change("ann", "configmaps", "settings", R"({"data":{"PORT":"80B0"}})");
  set_container("carl", "args", json::array{"--verbose"});
  crash_new_pod("new");
  expect_cause(why(), broke, Certainty::kInferred);
  EXPECT_THAT(text_, HasSubstr("also changed  carl changed replicaset/api"));
}

TEST_F(Why, AsksForARestartIfRunningPodsKeepTheOldValue) {
  set_container("ann", "readinessProbe", parse(R"({"tcpSocket":{"port":8080}})"));
  run_pod("old");
  uint64_t broke = change("ann", "configmaps", "settings", R"({"data":{"PORT":"9090"}})");
  add_pod("new", "n1");
  report("new", false,
         fmt::format(R"("restartCount":0,"state":{{"running":{{"startedAt":"{}"}}}})", now()));
  wait(60);
  Explanation answer = why();
  expect_cause(answer, broke, Certainty::kInferred);
  EXPECT_EQ(answer.way_back.then, "kubus delete pod/new -n default");
}

TEST_F(Why, SaysThatNobodyChangedAnything) {
  set_container("carl", "image", "api:2");
  run_pod("only");
  change("bob", "replicasets", "api", R"({"metadata":{"labels":{"team":"b"}}})");
  change("bob", "configmaps", "settings", R"({"data":{"PORT":"1"}})");
  change("bob", "configmaps", "settings", R"({"data":{"PORT":"8080"}})");
  crash("only");
  expect_cause(why(), 0, Certainty::kNoChange);
  EXPECT_THAT(text_, HasSubstr("nobody changed anything"));
}

TEST_F(Why, NamesTheKeyOfASecretAndOnlyToItsReaders) {
  run_pod("old");
  uint64_t broke = change("carl", "secrets", "login", R"({"stringData":{"word":"swordfish"}})");
  restart("bob");
  crash_new_pod("new");
  Explanation answer = why();
  expect_cause(answer, broke, Certainty::kInferred);
  EXPECT_THAT(text_, HasSubstr(": key word"));
  for (const char* value : {"hunter2", "swordfish", "aHVudGVyMg", "c3dvcmRmaXNo"})
    EXPECT_THAT(json::serialize(to_json(answer)), Not(HasSubstr(value)));

  answer = why("vic");
  expect_cause(answer, 0, Certainty::kUnknown);
  EXPECT_THAT(answer.missing_rights, testing::Contains("get secrets in default"));
  EXPECT_THAT(json::serialize(to_json(answer)), Not(HasSubstr("carl")));
  UserSource stranger(w_, "nobody");
  EXPECT_EQ(explain(stranger, key("replicasets", "api"), {}).error().code, Code::kForbidden);
}

TEST_F(Why, FindsWhoDeletedAMissingSecret) {
  run_pod("old");
  uint64_t broke = remove("carl", "secrets", "login");
  restart("bob");
  block_new_pod("new", "CreateContainerConfigError", R"(Secret "login" not found)");
  expect_cause(why(), broke, Certainty::kRecorded);
  Explanation gone = why("ann", key("secrets", "login"));
  EXPECT_EQ(gone.state, Explanation::State::kGone);
  expect_cause(gone, broke, Certainty::kRecorded);
}

TEST_F(Why, FindsTheLabelOrTaintThatKeepsPodsOffANode) {
  run_pod("old");
  uint64_t broke = change("carl", "nodes", "n1", R"({"metadata":{"labels":{"disk":null}}})");
  change("bob", "nodes", "n1", R"({"metadata":{"labels":{"rack":"b"}}})");
  remove("bob", "pods", "old");
  refuse_new_pod("new", "1 node(s) didn't match Pod's node affinity/selector");
  expect_cause(why(), broke, Certainty::kRecorded);
  EXPECT_THAT(why("vic").missing_rights, testing::Contains("list nodes"));
  EXPECT_THAT(text_, Not(HasSubstr("carl")));

  change("carl", "nodes", "n1", R"({"metadata":{"labels":{"disk":"ssd"}}})");
  remove("bob", "pods", "new");
  run_pod("healed");
  broke =
      change("ann", "nodes", "n1", R"({"spec":{"taints":[{"key":"gpu","effect":"NoSchedule"}]}})");
  refuse_new_pod("newer", "1 node(s) had untolerated taint {gpu: }");
  expect_cause(why(), broke, Certainty::kRecorded);
  EXPECT_THAT(text_, HasSubstr("taints[gpu]"));
}

TEST_F(Why, SaysWhatADeletionWaitsFor) {
  change("ann", "configmaps", "settings", R"({"metadata":{"finalizers":["example.com/keep"]}})");
  uint64_t deleted = remove("bob", "configmaps", "settings");
  EXPECT_EQ(why("ann", key("configmaps", "settings")).cause.value_or(Change()).revision, deleted);
  EXPECT_THAT(text_, HasSubstr("example.com/keep"));
}

TEST_F(Why, SuspectsAPolicyThatNoPodNames) {
  run_pod("only");
  uint64_t broke =
      create("carl", "networkpolicies",
             R"({"metadata":{"name":"deny"},"spec":{"podSelector":{},"policyTypes":["Egress"]}})");
  crash("only");
  expect_cause(why(), broke, Certainty::kInferred);
}

TEST_F(Why, ShowsHarmThatNoStatusShows) {
  set_container("ann", "ports", parse(R"([{"containerPort":8080}])"));
  run_pod("only");
  create("ann", "services", R"({"metadata":{"name":"api"},"spec":{"selector":{"app":"api"},
                                "ports":[{"port":80,"targetPort":8080}]}})");
  create("ann", "endpoints", R"({"metadata":{"name":"api"},"subsets":[{"ports":[{"port":8080}],
    "addresses":[{"ip":"10.1.0.2","targetRef":{"kind":"Pod","name":"only"}}]}]})");
  EXPECT_EQ(why("ann", key("services", "api")).state, Explanation::State::kHealthy);
  uint64_t broke =
      change("bob", "services", "api", R"({"spec":{"ports":[{"port":80,"targetPort":8081}]}})");
  expect_cause(why("ann", key("services", "api")), broke, Certainty::kInferred);

  remove("carl", "secrets", "login");
  EXPECT_EQ(why().state, Explanation::State::kHealthy);
  EXPECT_THAT(text_, HasSubstr("carl deleted secret/login"));
}

TEST_F(Why, OffersNoUndoThatWouldFail) {
  run_pod("old");
  uint64_t broke = change("ann", "configmaps", "settings", R"({"data":{"PORT":"80B0"}})");
  crash_new_pod("new");
  Explanation answer = why("vic");
  EXPECT_EQ(answer.cause.value_or(Change()).revision, broke);
  EXPECT_EQ(answer.way_back.undo, 0U);
  EXPECT_THAT(answer.missing_rights, testing::Contains("patch configmaps in default"));

  change("carl", "configmaps", "settings", R"({"data":{"PORT":"80B1"}})");
  answer = why();
  EXPECT_EQ(answer.cause.value_or(Change()).revision, broke);
  EXPECT_EQ(answer.way_back.undo, 0U);
  EXPECT_THAT(text_, HasSubstr(R"(set PORT of configmap/settings back to "8080")"));
}

TEST_F(Why, AnswersAboutThePastAndAboutHealthyObjects) {
  run_pod("old");
  Options then;
  then.at = Revision(set_container("bob", "image", "api:typo"));
  block_new_pod("new", "ErrImagePull", "api:typo was not found");
  Explanation answer = why("ann", key("replicasets", "api"), then);
  EXPECT_EQ(answer.state, Explanation::State::kHealthy);
  EXPECT_EQ(answer.last_change.value_or(Change()).author, "bob");

  UserSource source(w_, "vic");
  auto all = explain_all(source, "default", {});
  ASSERT_TRUE(all) << all.error().message;
  ASSERT_EQ(all->problems.size(), 1U);
  EXPECT_EQ(all->problems[0].cause.value_or(Change()).revision, then.at.value());
  EXPECT_EQ(explain_all(source, "", {}).error().code, Code::kForbidden);
}

TEST_F(Why, FindsAChangeBehindAThousandWritesOfTheStatus) {
  run_pod("old");
  uint64_t broke = set_container("bob", "image", "api:typo");
  block_new_pod("new", "ErrImagePull", "api:typo was not found");
  for (int i = 1; i <= 1000; ++i) {
    ASSERT_TRUE(w_.patch("replicasets", "default", "api",
                         fmt::format(R"({{"status":{{"replicas":{}}}}})", i), "status"));
  }
  Options options;
  options.way_back = false;
  EXPECT_EQ(why("ann", key("replicasets", "api"), options).cause.value_or(Change()).revision,
            broke);
  EXPECT_LT(calls_, 50U);
}

TEST_F(Why, KeepsLongAndHostileTextWithinItsLines) {
  run_pod("old");
  std::string same(300, 'x');
  change("ann", "configmaps", "settings",
         fmt::format(R"({{"data":{{"PORT":"{}\nport=1"}}}})", same));
  run_pod("good");
  change("ann", "configmaps", "settings",
         fmt::format(R"({{"data":{{"PORT":"{}\nport=2"}}}})", same));
  block_new_pod("new", "CreateContainerError", fmt::format("\x1b[2J\n{0} {0}", same));
  why();
  EXPECT_THAT(text_, HasSubstr("port=2"));
  EXPECT_THAT(text_, Not(HasSubstr("\x1b")));
  block_new_pod("a", "ErrImagePull", fmt::format("pull: {0}: {0}: no such host", same));
  why();
  EXPECT_THAT(text_, HasSubstr("pull: …: no such host"));
}

}  // namespace
}  // namespace kubus::explanation
