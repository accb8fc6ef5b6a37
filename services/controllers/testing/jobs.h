// Jobs and CronJobs on a simulated bus, with a kubelet that runs their Pods to an end.
#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "bus/kit/testing/cluster.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/controllers/pods.h"
#include "services/controllers/testing/process.h"
#include "services/controllers/values.h"

namespace kubus::controllers::testing {

class JobWorld {
 public:
  explicit JobWorld(uint64_t seed = 1) : c(seed) {
    start();
    tick();
  }

  void start() {
    process_ =
        std::make_unique<Process>(c.host("controllers").ports(), c.client_options("controllers"),
                                  std::vector<std::string_view>{"job", "cronjob"});
  }
  // Kills the controllers without a shutdown.
  void crash() {
    c.host("controllers").set_connected(false);
    process_.reset();
    c.host("controllers").set_connected(true);
  }
  void run(bus::Duration d = std::chrono::seconds(5)) { c.world.run_for(d); }

  // How a Pod ends: "Succeeded" or "Failed"; "" : it runs on.
  std::function<std::string(const Object& pod)> end_of = [](const Object&) { return "Succeeded"; };

  // ---- objects ----
  // `spec`: members of the spec beside the template.
  void job(const std::string& name, const std::string& spec) {
    put("jobs",
        R"({"metadata":{"name":")" + name + R"("},"spec":{)" + spec + "," + kTemplate + "}}");
  }
  void put(std::string_view resource, const std::string& text) {
    c.store.put(kind(resource), "d", kit::testing::parse(text));
  }
  void edit(std::string_view resource, const std::string& name,
            const std::function<void(boost::json::object&)>& change) {
    boost::json::value value = get(resource, name);
    change(value.as_object());
    c.store.put(kind(resource), "d", value);
  }
  boost::json::value get(std::string_view resource, const std::string& name) const {
    Object o = c.store.find({&kind(resource), "d", name});
    return o ? codec::to_value(o.kind(), o.bytes()) : boost::json::value(boost::json::object());
  }
  std::vector<Object> all(std::string_view resource) const {
    std::vector<Object> out;
    for (const auto& [key, object] : c.store.state().objects()) {
      if (key.kind->resource == resource) out.push_back(object);
    }
    return out;
  }

  // "succeeded=3 failed=0 Complete"
  std::string result(const std::string& name) const {
    boost::json::value job = get("jobs", name);
    const boost::json::object& status = object_in(job.as_object(), "status");
    std::string out = "succeeded=" + std::to_string(int_in(status, "succeeded").value_or(0)) +
                      " failed=" + std::to_string(int_in(status, "failed").value_or(0));
    for (const auto& v : array_in(status, "conditions")) {
      std::string_view type = text_in(v.as_object(), "type");
      if (type == "Complete" || type == "Failed") out += " " + std::string(type);
    }
    return out;
  }
  // Of Pods that were ever created.
  size_t pods_created() const {
    size_t count = 0;
    for (const auto& request : c.store.writes()) {
      for (const auto& op : request.operations)
        count += op->resource == "pods" && op->verb == wire::Verb::Create;
    }
    return count;
  }

  static constexpr const char* kTemplate =
      R"("template":{"spec":{"restartPolicy":"Never","containers":[{"name":"c","image":"i"}]}})";

  kit::testing::Cluster c;

 private:
  static const schema::KindInfo& kind(std::string_view resource) {
    return kit::testing::kind(resource, resource == "pods" ? "" : "batch");
  }

  // The kubelet: Pods run for one tick.
  void tick() {
    timer_ =
        c.host("kubelet").ports().clock.after(std::chrono::milliseconds(20), [this] { tick(); });
    for (const Object& pod : all("pods")) {
      if (pod.terminating()) {
        finish_removal(pod);
      } else if (node_of(pod).empty()) {
        set_phase(pod, "Running");
      } else if (std::string end = active(pod) ? end_of(pod) : ""; !end.empty()) {
        set_phase(pod, end);
      }
    }
  }
  void finish_removal(const Object& pod) {
    const auto* finalizers = pod.meta().finalizers();
    if (!finalizers || finalizers->size() == 0) {
      c.store.erase(pod.key());
    } else if (pod.meta().deletion_grace_period_seconds().value_or(0) > 0) {
      boost::json::value value = codec::to_value(pod.kind(), pod.bytes());
      value.at("metadata").as_object()["deletionGracePeriodSeconds"] = 0;
      c.store.put(pod.kind(), "d", value);
    }
  }
  void set_phase(const Object& pod, const std::string& phase) {
    boost::json::value value = codec::to_value(pod.kind(), pod.bytes());
    boost::json::object container = {
        {"name", "c"}, {"image", "i"}, {"imageID", ""}, {"ready", false}, {"restartCount", 0}};
    if (phase != "Running") {
      int64_t now = c.host("kubelet").ports().clock.wall_seconds();
      container["state"] = boost::json::object{
          {"terminated", boost::json::object{{"exitCode", phase == "Failed" ? 1 : 0},
                                             {"finishedAt", time_text(now)}}}};
    }
    value.at("spec").as_object()["nodeName"] = "n1";
    value.as_object()["status"] = boost::json::object{
        {"phase", phase}, {"containerStatuses", boost::json::array{std::move(container)}}};
    c.store.put(pod.kind(), "d", value);
  }

  std::unique_ptr<bus::Timer> timer_;
  std::unique_ptr<Process> process_;
};

}  // namespace kubus::controllers::testing
