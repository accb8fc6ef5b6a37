// Objects for tests, from JSON.
#pragma once

#include <map>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "agents/ingress/routing/ingresses.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/object.h"

namespace kubus::ingress::testing {

inline Object object_of(const schema::KindInfo& kind, const std::string& json) {
  std::vector<codec::Problem> problems;
  auto bytes = codec::from_json(kind, json, &problems);
  if (!bytes || !problems.empty()) throw std::runtime_error("malformed: " + json);
  return *Object::from(kind, Payload(*std::move(bytes)));
}

inline std::string meta(const std::string& name, const std::string& more = "") {
  return R"({"metadata":{"name":")" + name + R"(","namespace":"shop")" + more + "},";
}

inline Object ingress(const std::string& name, const std::string& spec,
                      const std::string& metadata = "") {
  return object_of(schema::builtin_kind("networking.k8s.io", "ingresses"),
                   meta(name, metadata) + R"("spec":{)" + spec + "}}");
}

// {"path":…} of a rule, to port 80 of a Service.
inline std::string path(const std::string& path, const std::string& service,
                        const std::string& type = "Prefix", const std::string& port = "80") {
  std::string field = port.find_first_not_of("0123456789") == port.npos
                          ? R"("number":)" + port
                          : R"("name":")" + port + R"(")";
  return R"({"path":")" + path + R"(","pathType":")" + type +
         R"(","backend":{"service":{"name":")" + service + R"(","port":{)" + field + "}}}}";
}

inline std::string rule(const std::string& host, const std::string& paths) {
  return R"({"host":")" + host + R"(","http":{"paths":[)" + paths + "]}}";
}

inline Object gateway_object(const std::string& resource, const std::string& name,
                             const std::string& spec, const std::string& ns = "shop",
                             const std::string& metadata = "") {
  return object_of(schema::builtin_kind("gateway.networking.k8s.io", resource),
                   R"({"metadata":{"name":")" + name + R"(","namespace":")" + ns + "\"" + metadata +
                       R"(},"spec":{)" + spec + "}}");
}

// The Services and Secrets that a test has.
struct World {
  std::map<std::string, Object> services;
  std::map<std::string, std::vector<Object>> slices;
  std::map<std::string, TlsSecret> secrets;
  std::map<std::string, Object> passwords, config_maps;

  // A Service with port 80, called "http", and an endpoint for each address.
  void add(const std::string& name, const std::vector<std::string>& addresses) {
    services["shop/" + name] =
        object_of(schema::builtin_kind("", "services"),
                  meta(name) + R"("spec":{"ports":[{"name":"http","port":80}]}})");
    std::string endpoints;
    for (const std::string& a : addresses)
      endpoints += (endpoints.empty() ? "" : ",") + (R"({"addresses":[")" + a + R"("]})");
    slices["shop/" + name] = {slice(endpoints)};
  }
  static Object slice(const std::string& endpoints) {
    return object_of(schema::builtin_kind("discovery.k8s.io", "endpointslices"),
                     meta("s") + R"("addressType":"IPv4","endpoints":[)" + endpoints +
                         R"(],"ports":[{"name":"http","port":8080}]})");
  }

  Sources sources() const {
    return {
        .service =
            [this](const std::string& key) {
              auto found = services.find(key);
              return found == services.end() ? Object() : found->second;
            },
        .slices = [this](const std::string& key) { return slices.at(key); },
        .secret =
            [this](const std::string& key) {
              auto found = secrets.find(key);
              return found == secrets.end() ? TlsSecret{"", "SecretNotFound", key} : found->second;
            },
        .passwords =
            [this](const std::string& key) {
              return passwords.contains(key) ? passwords.at(key) : Object();
            },
        .config_map = [this](const std::string& key) { return value_or_empty(config_maps, key); }};
  }
};

}  // namespace kubus::ingress::testing
