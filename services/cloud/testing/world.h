// A simulated cluster with the cloud controller, nodes that announce addresses, and Services.
#pragma once

#include <boost/json.hpp>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "bus/kit/testing/cluster.h"
#include "schemas/lib/codec/codec.h"
#include "services/cloud/cloud.h"
#include "services/cloud/pool/address.h"

namespace kubus::cloud::testing {

namespace json = boost::json;

class World {
 public:
  // `complete` sets options that refer to the simulated cluster.
  explicit World(Options options, const std::function<void(World&, Options*)>& complete = {})
      : options_(std::move(options)) {
    if (complete) complete(*this, &options_);
    options_.client = c.client_options("cloud");
    options_.identity = "cloud";
    start();
  }
  void start() { cloud_ = std::make_unique<Cloud>(c.host("cloud").ports(), options_); }
  Options& options() { return options_; }  // of the next start
  // Ends the process without a shutdown.
  void crash() {
    c.host("cloud").set_connected(false);
    cloud_.reset();
    c.host("cloud").set_connected(true);
  }
  void run(bus::Duration d = std::chrono::seconds(2)) { c.world.run_for(d); }

  // ---- objects ----
  void node(const std::string& name, const std::string& address, bool ready = true) {
    put("nodes", "", "",
        R"({"metadata":{"name":")" + name + R"("},"status":{"addresses":[{"type":"InternalIP",)" +
            R"("address":")" + address + R"("}],"conditions":[{"type":"Ready","status":")" +
            (ready ? "True" : "False") + R"("}]}})");
  }
  // `spec`: members of the spec beside type and ports, with a comma in front.
  void service(const std::string& name, const std::string& spec = "",
               const std::string& type = "LoadBalancer") {
    json::value finalizers = at(get(name), "/metadata/finalizers");
    std::string kept = finalizers.is_null() ? "" : ",\"finalizers\":" + json::serialize(finalizers);
    put("services", "", "d",
        R"({"metadata":{"name":")" + name + "\"" + kept + R"(},"spec":{"type":")" + type +
            R"(","ports":[{"port":80}])" + spec + "}}");
  }
  void endpoint(const std::string& service, const std::string& node) {
    put("endpointslices", "discovery.k8s.io", "d",
        R"({"metadata":{"name":")" + service + R"(-1","labels":{"kubernetes.io/service-name":")" +
            service + R"("}},"addressType":"IPv4","endpoints":[{"addresses":["10.244.0.7"],)" +
            R"("nodeName":")" + node + R"("}]})");
  }
  void put(const std::string& resource, const std::string& group, const std::string& ns,
           const std::string& text) {
    c.store.put(kit::testing::kind(resource, group), ns, kit::testing::parse(text));
  }
  void remove_service(const std::string& name) {
    kit::testing::Cluster& cluster = c;
    json::value service = get(name);
    service.at("metadata").as_object()["deletionTimestamp"] = "2026-01-01T00:00:00Z";
    cluster.store.put(kit::testing::kind("services"), "d", service);
  }

  // ---- state ----
  json::value get(const std::string& service) { return c.get("services", "d", service); }
  static json::value at(const json::value& object, const char* pointer) {
    boost::system::error_code code;
    const json::value* found = object.find_pointer(pointer, code);
    return found ? *found : json::value();
  }
  // The addresses in the Service's status, as text.
  std::string ingress(const std::string& service) {
    std::string out;
    json::value list = at(get(service), "/status/loadBalancer/ingress");
    if (!list.is_array()) return out;
    for (const json::value& v : list.get_array())
      out += (out.empty() ? "" : " ") +
             std::string(v.at(v.as_object().contains("ip") ? "ip" : "hostname").as_string());
    return out;
  }
  // "10.77.0.200 d/web a, …"
  std::string addresses() {
    std::string out;
    for (const auto& [key, object] : c.store.state().objects()) {
      if (key.kind->resource != "loadbalanceraddresses") continue;
      AddressSpec spec = spec_of(object);
      out += (out.empty() ? "" : ", ") + key.name + " " + std::string(spec.owner) + " " +
             std::string(spec.node);
    }
    return out;
  }
  // Reasons of Events, each once.
  std::set<std::string> events() {
    std::set<std::string> out;
    for (const auto& [key, object] : c.store.state().objects()) {
      if (key.kind->resource == "events")
        out.insert(
            std::string(codec::to_value(object.kind(), object.bytes()).at("reason").as_string()));
    }
    return out;
  }

  kit::testing::Cluster c;

 private:
  Options options_;
  std::unique_ptr<Cloud> cloud_;
};

// The proxy of a node: sends heartbeats while it exists.
class Node {
 public:
  Node(World& world, std::string name, std::string networks = "10.77.0.0/24")
      : world_(world), name_(std::move(name)), networks_(std::move(networks)) {
    beat();
  }

 private:
  void beat() {
    bus::Ports ports = world_.c.host("proxy-" + name_).ports();
    timer_ = ports.clock.after(std::chrono::milliseconds(250), [this] { beat(); });
    std::string text = R"({"nextMs":250,"networks":")" + networks_ + "\"}";
    ports.bus.publish(
        bus::Subjects(world_.c.client_options("").cluster).heartbeat("balancer", name_),
        as_bytes(text));
  }
  World& world_;
  std::string name_, networks_;
  std::unique_ptr<bus::Timer> timer_;
};

}  // namespace kubus::cloud::testing
