// A ReplicaSet with its inputs on a real store. The test plays the controllers and the kubelet.
#pragma once

#include <fmt/format.h>
#include <gmock/gmock.h>

#include <boost/json.hpp>

#include "bus/kit/request_group.h"
#include "bus/kit/requests.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "services/history/explanation/explanation.h"
#include "services/history/undo/undo.h"
#include "tests/components/explanation/user_source.h"

namespace kubus::explanation {

namespace json = boost::json;
using store::testing::Got;
using store::testing::kind;
using store::testing::parse;
using testing::HasSubstr;
using testing::Not;

class Why : public testing::Test {
 protected:
  Why() {
    for (const char* user : {"ann", "bob", "carl", "system:evictor"})
      w_.grant(user, "", user, R"({"apiGroups":["*"],"resources":["*"],"verbs":["*"]})");
    w_.grant("vic", "default", "vic",
             R"({"apiGroups":["","apps"],"verbs":["get","list","watch"],"resources":
                 ["pods","replicasets","events","configmaps","services","limitranges"]})");
    EXPECT_TRUE(w_.create_node("n1"));
    done(w_.patch("nodes", "", "n1", R"({"status":{"allocatable":{"pods":"9"}}})", "status"));
    create("ann", "configmaps",
           R"({"metadata":{"name":"settings"},"data":{"PORT":"8080","IDLE":"1"}})");
    create("ann", "secrets", R"({"metadata":{"name":"login"},"stringData":{"word":"hunter2"}})");
    create("ann", "replicasets", R"({"metadata":{"name":"api"},"spec":{"replicas":1,
      "selector":{"matchLabels":{"app":"api"}},"template":{"metadata":{"labels":{"app":"api"}},
      "spec":{"nodeSelector":{"disk":"ssd"},"containers":[{"name":"c","image":"api:1","env":[
        {"name":"PORT","valueFrom":{"configMapKeyRef":{"name":"settings","key":"PORT"}}},
        {"name":"WORD","valueFrom":{"secretKeyRef":{"name":"login","key":"word"}}}]}]}}}})");
    change("ann", "nodes", "n1",
           R"({"metadata":{"labels":{"disk":"ssd","rack":"a"}},"spec":{"taints":null}})");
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
  void crash(const char* name, const char* message = "") {
    report(name, false,
           fmt::format(R"("restartCount":3,"state":{{"waiting":{{"reason":"CrashLoopBackOff"}}}},
      "lastState":{{"terminated":{{"exitCode":1,"startedAt":"{0}","finishedAt":"{0}",
      "message":"{1}"}}}})",
                       now(), message));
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
    pod_lists_ = source.pod_lists;
    traced_ = source.traced;
    EXPECT_TRUE(answer) << answer.error().message;
    if (!answer) return {};
    text_ = to_text(*answer, "default");
    std::vector<std::string> lines = split(text_, '\n');
    // The candidates of an unknown cause are listed in full, and the rest stays short.
    size_t counted = 0;
    bool of_candidate = false;
    for (const std::string& line : lines) {
      if (!line.starts_with("   ")) of_candidate = line.starts_with("  candidate");
      counted += of_candidate ? 0 : 1;
    }
    EXPECT_LE(counted, 12U) << text_;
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

  void undo(const char* user, uint64_t revision) {
    UserSource source(w_, user);
    auto plan = undo::plan_undo(source, revision);
    ASSERT_TRUE(plan && undo::execute_undo(source, &*plan));
    wait(3);
  }
  void expect_reverted(uint64_t revision, const char* by, const char* advice) {
    Explanation answer = why();
    EXPECT_EQ(answer.cause.value_or(Change()).revision, revision) << text_;
    EXPECT_EQ(answer.way_back.undo, 0U) << text_;
    EXPECT_THAT(text_, HasSubstr(fmt::format("reverted      by {} at", by)));
    EXPECT_THAT(text_, HasSubstr(advice));
  }

  store::testing::ApiWorld w_;
  std::string text_;
  size_t calls_ = 0, pod_lists_ = 0, traced_ = 0;
};

}  // namespace kubus::explanation
