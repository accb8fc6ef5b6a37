// Ingresses with annotations in a real haproxy.
#pragma once

#include <boost/json.hpp>

#include "agents/ingress/testing/haproxy.h"
#include "agents/ingress/testing/objects.h"
#include "schemas/lib/codec/scalars.h"

namespace kubus::ingress::testing {

struct AnnotationsTest : HaproxyTest {
  using Given = std::map<std::string, std::string>;

  AnnotationsTest() {
    add_server("echo", "200 OK");
    add("/", {});
  }
  void add_server(const std::string& name, const std::string& head) {
    servers[name] = std::make_unique<Server>(name, true, head);
    world.add(name, {"10.0.0.1"});
  }
  // An Ingress with one path of the host a.example.
  void add(const std::string& path, const Given& given, const std::string& service = "echo") {
    boost::json::object annotations;
    for (const auto& [name, value] : given)
      annotations["nginx.ingress.kubernetes.io/" + name] = value;
    ingresses.push_back(
        ingress("i" + std::to_string(ingresses.size()),
                R"("rules":[)" +
                    rule("a.example", testing::path(path, service, "ImplementationSpecific")) + "]",
                R"(,"annotations":)" + boost::json::serialize(annotations)));
  }
  void passwords(const std::string& file) {
    world.passwords["shop/users"] =
        object_of(schema::builtin_kind("", "secrets"),
                  meta("users") + R"("data":{"auth":")" + codec::base64(as_bytes(file)) + "\"}}");
  }
  // Returns the reasons of problems.
  std::string serve() {
    Sources sources = world.sources();
    sources.extends_annotations = extended;
    Routing routing = route_ingresses(ingresses, sources);
    model = std::move(routing.model);
    for (auto& [name, endpoints] : model.backends) {
      std::string service =
          name.starts_with("Auth/") ? name.substr(name.rfind('/') + 1) : name.substr(5);
      endpoints = {{"127.0.0.1", servers.at(service.substr(0, service.find_first_of("./")))->port}};
    }
    apply();
    std::string out;
    for (const Problem& p : routing.problems) out += p.reason + " ";
    return out;
  }
  std::string ask(const std::string& path, const std::string& headers = "") const {
    return exchange("GET " + path, "Host: a.example\r\n" + headers, settings.http_port);
  }
  int status(const std::string& path, const std::string& headers = "") const {
    return std::stoi(ask(path, headers).substr(9, 3));
  }
  int status_as(const std::string& credentials) const {
    return status("/admin",
                  "Authorization: Basic " + codec::base64(as_bytes(credentials)) + "\r\n");
  }

  std::map<std::string, std::unique_ptr<Server>> servers;
  World world;
  std::vector<Object> ingresses;
  bool extended = false;
};

}  // namespace kubus::ingress::testing
