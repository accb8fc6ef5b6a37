// A cluster with Guards, Deployments and Problems, whose Pods and requests the test scripts.
#pragma once

#include <map>
#include <memory>

#include "bus/kit/feed.h"
#include "bus/request_subjects.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/kinds/test_requests/exchange.h"
#include "services/controllers/testing/process.h"
#include "tests/components/guards/commands.h"

namespace kubus::store::testing {

struct GuardedCluster : GuardWorld {
  GuardedCluster() {
    start_controllers();
    put({config("web", "good"), app("web", "web:1"), app("other", "other:1")});
    run(3);
  }
  void start_controllers(const std::vector<std::string_view>& names = {
                             "guard", "gc", "namespaces", "deployment", "replicaset", "problems"}) {
    process = std::make_unique<controllers::testing::Process>(host("controllers").ports(),
                                                              client_options("controllers"), names);
  }
  void kill_controllers() {
    host("controllers").set_connected(false);
    process.reset();
    host("controllers").set_connected(true);
  }
  // Acts as the kubelet and the Ingress meanwhile.
  void run(int time = 1) {
    for (int i = 0; i < time; ++i) {
      report_pods();
      world.run_for(std::chrono::seconds(1));
    }
  }
  static uint64_t version_of(const Got& got) {
    return std::stoull(got.text("metadata.resourceVersion"));
  }

  // A workload that reads the ConfigMap of its name. `spec` and `container` add members.
  static GuardedWrite app(const std::string& name, const char* image, const char* spec = "",
                          const char* resource = "deployments", const char* container = "") {
    return {resource, name,
            fmt::format(R"({{"spec":{{{2}"selector":{{"matchLabels":{{"app":"{0}"}}}},
        "template":{{"metadata":{{"labels":{{"app":"{0}"}}}},"spec":{{"nodeName":"n1",
        "terminationGracePeriodSeconds":0,"containers":[{{{3}"name":"c",
        "image":"{1}","envFrom":[{{"configMapRef":{{"name":"{0}"}}}}]}}]}}}}}}}})",
                        name, image, spec, container)};
  }
  static GuardedWrite service(const char* name, const char* selected) {
    return {"services", name,
            fmt::format(R"({{"spec":{{"selector":{{"app":"{}"}},"ports":[{{"port":80}}]}}}})",
                        selected)};
  }
  static GuardedWrite front(const char* to) {
    return {
        "ingresses", "front",
        fmt::format(
            R"({{"spec":{{"defaultBackend":{{"service":{{"name":"{}","port":{{"number":80}}}}}}}}}})",
            to)};
  }
  static GuardedWrite claim(const char* ns = "shop", const std::string& metadata = "{}") {
    return {"persistentvolumeclaims", "data", R"({"metadata":)" + metadata + R"(,"spec":{
        "accessModes":["ReadWriteOnce"],"resources":{"requests":{"storage":"1Gi"}}}})",
            ns};
  }
  std::string owned_by(const char* resource, const char* name) {
    const schema::KindInfo& of = kind(resource);
    return fmt::format(
        R"({{"ownerReferences":[{{"apiVersion":"{}","kind":"{}","name":"{}","uid":"{}"}}]}})",
        of.api_version(), of.kind, name, get(resource, "shop", name).text("metadata.uid"));
  }

  // The present Pods of the workload crash from now on, except for the first `spared`.
  void crash(const std::string& name, size_t spared = 0) {
    const auto all = pods(name);
    for (size_t i = spared; i < all.size(); ++i) {
      crashing_.insert(uid_of(all[i]));
      reported_.erase(uid_of(all[i]));  // so a Pod that has crashed does so again
    }
    report_pods();
  }
  std::vector<boost::json::value> pods(const std::string& app = "") {
    Got all = list("pods", "shop", app.empty() ? "" : "app=" + app);
    return {all.items.begin(), all.items.end()};
  }
  static std::string image_of(const boost::json::value& pod) {
    return string_in(pod.at_pointer("/spec/containers/0"), "image");
  }
  ptrdiff_t count_pods(const char* image) { return std::ranges::count(pods(), image, image_of); }

  std::string state() { return guard().text("status.state") + " " + guard().text("status.reason"); }
  std::string mode(const char* name = "web") {
    return get("configmaps", "shop", name).text("data.mode");
  }
  std::string image(const char* name = "web") {
    return string_in(get("deployments", "shop", name).at("spec.template.spec.containers").at(0),
                     "image");
  }
  boost::json::value restarts(const char* name = "web") {
    return get("deployments", "shop", name).at("spec.template.metadata.annotations");
  }
  std::vector<std::string> listed(const char* field, const char* member = "name") {
    std::vector<std::string> out;
    boost::json::value status = guard().at("status");
    for (const auto& entry : array_in(status, field)) out.push_back(string_in(entry, member));
    return out;
  }
  kit::EventView event(uint64_t at) {
    Payload bytes = Payload::copy_of(store().state().committed().event(Revision(at)).view());
    return kit::EventView::from(bytes, schema::builtin_registry()).value();
  }

  std::unique_ptr<controllers::testing::Process> process;
  // By image: its Pods "crash", or need so many seconds to be ready; "500": they are ready at once,
  // and answer so; "pull": the image doesn't exist.
  std::map<std::string, std::string> behaviour;
  int requests_per_second = 0;  // at ingress/front, for the ready Pods of web
  int failed_requests = 0;

 private:
  static std::string uid_of(const boost::json::value& pod) {
    return string_in(pod.at("metadata"), "uid");
  }
  static std::string name_of(const boost::json::value& pod) {
    return string_in(pod.at("metadata"), "name");
  }

  void report_pods() {
    bus::Ports ports = host("controllers").ports();
    int64_t now = ports.clock.wall_seconds();
    std::vector<boost::json::value> serving;
    for (const auto& pod : pods()) {
      const std::string& acts = behaviour[image_of(pod)];
      int64_t created = codec::parse_time(text_in(pod.at("metadata"), "creationTimestamp")).value();
      if (acts == "pull") {
        if (std::exchange(reported_[uid_of(pod)], acts) != acts) report_missing_image(name_of(pod));
        continue;
      }
      bool crashes = acts == "crash" || crashing_.contains(uid_of(pod));
      bool ready = !crashes && (acts.empty() || acts == "500" || now >= created + std::stoi(acts));
      if (ready && name_of(pod).starts_with("web-")) serving.push_back(pod);
      std::string state = crashes ? "crash" : ready ? "ready" : "starting";
      if (std::exchange(reported_[uid_of(pod)], state) != state)
        report(name_of(pod), crashes, ready, now);
    }
    if (requests_per_second == 0 || now % requests::kIntervalSeconds != 0 || serving.empty())
      return;
    requests::Figures figures{{"shop", "ingresses", "front"}, "n1", now - 2, 2, {}};
    for (int i = 0; i < 2 * requests_per_second; ++i) {
      const auto& pod = serving[next_request_++ % serving.size()];
      bool fails = behaviour[image_of(pod)] == "500";
      failed_requests += fails ? 1 : 0;
      figures.rows[{"*/", "web", name_of(pod)}].count(fails ? 500 : 200, 5);
    }
    kept_.push_back(figures);
    ports.bus.publish(bus::request_figures(bus::Subjects(client_options("controllers").cluster),
                                           "shop", "ingresses", "front", "n1"),
                      as_bytes(requests::encode(figures)));
  }

  void report_missing_image(const std::string& pod) {
    (void)patch("pods", "shop", pod, R"({"status":{"phase":"Pending","containerStatuses":[{
        "name":"c","ready":false,"restartCount":0,"state":{"waiting":{"reason":"ErrImagePull"}}}]}})",
                "status");
  }

  void report(const std::string& pod, bool crashes, bool ready, int64_t now) {
    std::string time = codec::format_time(now);
    std::string container =
        crashes
            ? fmt::format(R"("restartCount":2,"state":{{"waiting":{{"reason":"CrashLoopBackOff"}}}},
            "lastState":{{"terminated":{{"exitCode":1,"startedAt":"{0}","finishedAt":"{0}"}}}})",
                          time)
            : fmt::format(R"("restartCount":0,"state":{{"running":{{"startedAt":"{}"}}}})", time);
    (void)patch("pods", "shop", pod,
                fmt::format(R"({{"status":{{"phase":"Running",
        "conditions":[{{"type":"Ready","status":"{}","lastTransitionTime":"{}"}}],
        "containerStatuses":[{{"name":"c","ready":{},{}}}]}}}})",
                            ready ? "True" : "False", time, ready, container),
                "status");
  }

  std::set<std::string> crashing_;               // uids
  std::map<std::string, std::string> reported_;  // by uid
  size_t next_request_ = 0;
  std::vector<requests::Figures> kept_;
  test_requests::Handle recalls_ = test_requests::serve_recalls(
      host("controllers").ports().bus, bus::Subjects(client_options("controllers").cluster),
      [this](const auto& /*range*/, const auto& reply) { reply(kept_); });
};

}  // namespace kubus::store::testing
