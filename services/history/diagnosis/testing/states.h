// Objects in the states that tests of the diagnosis need, in the namespace "d" of a FakeStore.
#pragma once

#include <fmt/format.h>

#include <boost/json.hpp>
#include <string>

#include "bus/kit/testing/cluster.h"
#include "schemas/lib/codec/scalars.h"

namespace kubus::diagnosis::testing {

class States {
 public:
  int64_t now() { return c.host("test").ports().clock.wall_seconds(); }
  void pass(int seconds) { c.world.run_for(std::chrono::seconds(seconds)); }
  // A time as JSON.
  std::string ago(int64_t seconds) {
    return fmt::format("\"{}\"", codec::format_time(now() - seconds));
  }

  static ObjectKey key(std::string_view resource, const std::string& name) {
    const schema::KindInfo* kind = schema::builtin_registry().by_user_word(resource);
    return {kind, kind->namespaced ? "d" : "", name};
  }

  // `body`: the members beside metadata. `meta`: more members of metadata, each followed by a
  // comma.
  Object put(std::string_view resource, const std::string& name, const std::string& body,
             const std::string& meta = "") {
    ObjectKey k = key(resource, name);
    c.store.put(*k.kind, k.ns,
                kit::testing::parse(fmt::format(R"({{"metadata":{{{}"name":"{}"}}{}{}}})", meta,
                                                name, body.empty() ? "" : ",", body)));
    return c.store.find(k);
  }

  // The metadata of an object of the application "web".
  static std::string part_of(const Object& owner) {
    return fmt::format(
        R"("labels":{{"app":"web","pod-template-hash":"{1}"}},"ownerReferences":[{{"controller":true,)"
        R"("kind":"{0}","name":"{1}","uid":"{2}","apiVersion":"{3}"}}],)",
        owner.kind().kind, owner.name(), owner.uid(), owner.kind().api_version());
  }

  // A Deployment, ReplicaSet or StatefulSet of that application.
  Object workload(std::string_view resource, const std::string& name, int replicas,
                  const std::string& status = "", const std::string& meta = "") {
    return put(
        resource, name,
        fmt::format(R"("spec":{{"replicas":{},"selector":{{"matchLabels":{{"app":"web"}}}},)"
                    R"("template":{{"metadata":{{"labels":{{"app":"web"}}}}}}}},"status":{{{}}})",
                    replicas, status),
        meta);
  }

  // A Pod on a node with the container "c". `container`: members of that container's status.
  // `spec`: more members of the container, each followed by a comma.
  Object pod(const std::string& name, const std::string& meta, bool ready,
             const std::string& container, const std::string& spec = "") {
    return put(
        "pods", name,
        fmt::format(
            R"("spec":{{"nodeName":"n","containers":[{{{}"name":"c"}}]}},)"
            R"("status":{{"phase":"Running",{},"containerStatuses":[{{"name":"c","ready":{},{}}}]}})",
            spec, condition("Ready", ready ? "True" : "False"), ready, container),
        meta);
  }

  std::string condition(std::string_view type, std::string_view status,
                        std::string_view reason = "", std::string_view message = "") {
    return fmt::format(
        R"("conditions":[{{"type":"{}","status":"{}","reason":"{}","message":{},"lastTransitionTime":{}}}])",
        type, status, reason, boost::json::serialize(boost::json::value(message)), ago(0));
  }
  std::string running() {
    return fmt::format(R"("state":{{"running":{{"startedAt":{}}}}})", ago(0));
  }
  static std::string waiting(std::string_view reason, std::string_view message = "") {
    return fmt::format(R"("state":{{"waiting":{{"reason":"{}","message":{}}}}})", reason,
                       boost::json::serialize(boost::json::value(message)));
  }
  // Members to append: the last run has just ended after a second.
  std::string ended(int restarts, int code = 1, std::string_view reason = "Error") {
    return fmt::format(
        R"(,"restartCount":{},"lastState":{{"terminated":{{"exitCode":{},"reason":"{}",)"
        R"("startedAt":{},"finishedAt":{}}}}})",
        restarts, code, reason, ago(1), ago(0));
  }
  std::string crashing(int restarts) { return waiting("CrashLoopBackOff") + ended(restarts); }

  void warn(const Object& about, std::string_view reason, std::string_view message) {
    put("events", fmt::format("{}.{}", about.name(), c.store.revision().value()),
        fmt::format(
            R"("type":"Warning","involvedObject":{{"uid":"{}"}},"reason":"{}","message":"{}",)"
            R"("lastTimestamp":{})",
            about.uid(), reason, message, ago(0)));
  }

  kit::testing::Cluster c;
};

}  // namespace kubus::diagnosis::testing
