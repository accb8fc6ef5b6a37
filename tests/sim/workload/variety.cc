#include "tests/sim/workload/variety.h"

#include <boost/json/parse.hpp>
#include <span>
#include <vector>

namespace kubus::sim {
namespace {

namespace json = boost::json;
using Choices = std::span<const char* const>;

// They sort before, between and after the keys that controllers add.
constexpr const char* kVariedKeys[] = {"0",     "Zone",    "app.kubernetes.io/name",
                                       "chart", "env",     "example.com/Team_1",
                                       "pod",   "release", "role",
                                       "tier",  "track",   "version"};
constexpr const char* kVariedLabels[] = {"", "backend", "v1", "1.10", "true", "007", "a_b-c.d"};
constexpr const char* kVariedTexts[] = {"",        "yes",     "two\nlines", R"({"b": 1, "a": [2]})",
                                        "größe ✓", " padded "};
constexpr const char* kVariedNames[] = {"a", "db", "x9", "redis-follower",
                                        "shop-frontend-canary-eu-west-blue"};

constexpr const char* kOptionalInPods = R"({
  "dnsPolicy": "ClusterFirst", "enableServiceLinks": false, "securityContext": {},
  "tolerations": [{"key": "dedicated", "operator": "Exists"}], "imagePullSecrets": []})";
constexpr const char* kOptionalInContainers = R"({
  "args": ["--level", ""], "workingDir": "/srv", "imagePullPolicy": "IfNotPresent",
  "ports": [{"name": "http", "containerPort": 80}, {"containerPort": 53, "protocol": "UDP"}],
  "securityContext": {"runAsNonRoot": false},
  "env": [{"name": "B", "value": ""},
          {"name": "A", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}}]})";

const char* one_of(Choices choices, bus::Random& random) {
  return choices[random.below(choices.size())];
}

void add_entries(json::object& metadata, const char* field, Choices values, bus::Random& random) {
  for (uint64_t left = random.below(6); left > 0; --left) {
    json::object& map = metadata.emplace(field, json::object()).first->value().as_object();
    const char* key = one_of(kVariedKeys, random);
    map.emplace(key, one_of(values, random));
  }
}

void add_optional(json::object& object, const char* fields, bus::Random& random) {
  json::value all = json::parse(fields);
  for (const auto& field : all.as_object()) {
    if (random.below(3) == 0) object.emplace(field.key(), field.value());
  }
}

void vary(json::object& object, bus::Random& random) {
  for (auto& field : object) {
    json::object* part = field.value().if_object();
    if (part == nullptr) continue;
    vary(*part, random);
    if (field.key() != "metadata") continue;
    add_entries(*part, "labels", kVariedLabels, random);
    add_entries(*part, "annotations", kVariedTexts, random);
  }
  json::value* containers = object.if_contains("containers");
  if (containers == nullptr) return;
  for (json::value& container : containers->as_array())
    add_optional(container.as_object(), kOptionalInContainers, random);
  add_optional(object, kOptionalInPods, random);
}

}  // namespace

json::value shuffled(const json::value& value, bus::Random& random) {
  if (const json::array* items = value.if_array()) {
    json::array out;
    for (const json::value& item : *items) out.push_back(shuffled(item, random));
    return out;
  }
  if (!value.is_object()) return value;
  std::vector<const json::key_value_pair*> fields;
  for (const auto& field : value.get_object()) {
    fields.push_back(&field);
    std::swap(fields.back(), fields[random.below(fields.size())]);
  }
  json::object out;
  for (const auto* field : fields) out.emplace(field->key(), shuffled(field->value(), random));
  return out;
}

json::value varied(const json::value& object, bus::Random& random) {
  json::value out = object;
  vary(out.as_object(), random);
  return shuffled(out, random);
}

std::string varied_name(int number, bus::Random& random) {
  return std::string(one_of(kVariedNames, random)) + "-" + std::to_string(number);
}

}  // namespace kubus::sim
