#include "agents/kubelet/pods/resize.h"

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include "agents/kubelet/pods/desired.h"
#include "agents/kubelet/pods/pod_level.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/quantity.h"
#include "services/common/kinds/pods/total.h"

namespace kubus::kubelet {
namespace {

namespace json = boost::json;
using core::v1::Container;
using core::v1::ResourceRequirements;

Room room_of(const ResourceRequirements* r) {
  Room out;
  if (!r || !r->requests()) return out;
  for (const auto* e : *r->requests()) {
    auto amount = Quantity::parse(text_of(e->value()));
    if (!amount) continue;
    if (text_of(e->key()) == "cpu") out.cpu = amount->milli();
    if (text_of(e->key()) == "memory") out.memory = amount->units();
  }
  return out;
}

template <class Amounts>
void add_amounts(const char* name, const Amounts* amounts, json::object* out) {
  if (!amounts || amounts->size() == 0) return;
  json::object list;
  for (const auto* e : *amounts) list[text_of(e->key())] = text_of(e->value());
  (*out)[name] = std::move(list);
}

std::string text_of_resources(const ResourceRequirements* r) {
  json::object out;
  if (r) add_amounts("limits", r->limits(), &out);
  if (r) add_amounts("requests", r->requests(), &out);
  return out.empty() ? "" : json::serialize(out);
}

json::value parsed(const std::string& text) {
  return text.empty() ? json::object() : json::parse(text);
}

bool changes(const json::value& a, const json::value& b, const std::string& resource) {
  auto find = [&](const json::value& v, const char* list) {
    boost::system::error_code code;
    const json::value* found = v.find_pointer("/" + std::string(list) + "/" + resource, code);
    return found ? *found : json::value();
  };
  const bool inherits = find(b, "limits").is_null() && a.as_object().contains(kPodLevel);
  if (inherits && find(a.at(kPodLevel), "limits") != find(value_in(b, kPodLevel), "limits"))
    return true;
  return find(a, "limits") != find(b, "limits") || find(a, "requests") != find(b, "requests");
}

std::string pod_level_text(const Object& pod) {
  const auto* spec = pod.as<core::v1::Pod>()->spec();
  return spec ? text_of_resources(spec->resources()) : "";
}

}  // namespace

void Room::add(const Room& o) {
  cpu += o.cpu;
  memory += o.memory;
}

void Room::raise_to(const Room& o) {
  cpu = std::max(cpu, o.cpu);
  memory = std::max(memory, o.memory);
}

Room requests_of(const Object& pod) {
  const auto* spec = pod.as<core::v1::Pod>()->spec();
  if (!spec) return {};
  Room out = pod_total<Room>(*spec, [](const Container& c) { return room_of(c.resources()); });
  Room own = room_of(spec->resources());
  if (own.cpu > 0) out.cpu = own.cpu;
  if (own.memory > 0) out.memory = own.memory;
  return out;
}

std::string resources_text(const Container& container) {
  return text_of_resources(container.resources());
}

std::string with_pod_level(const Object& pod, const std::string& text) {
  const std::string own = pod_level_text(pod);
  if (own.empty()) return text;
  json::value both = parsed(text);
  both.as_object()[kPodLevel] = parsed(own);
  return json::serialize(both);
}

std::string without_pod_level(const std::string& text) {
  json::value rest = parsed(text);
  rest.as_object().erase(kPodLevel);
  return json::serialize(rest);
}

Grants grants_of(const Object& pod) {
  Grants out;
  if (std::string own = pod_level_text(pod); !own.empty()) out[kPodLevel] = std::move(own);
  for (const Container* c : containers_of(pod)) out[string_of(c->name())] = resources_text(*c);
  return out;
}

Grants reported_grants(const Object& pod) {
  Grants out;
  const auto* status = pod.as<core::v1::Pod>()->status();
  if (!status) return out;
  if (status->resources()) out[kPodLevel] = text_of_resources(status->resources());
  for (const auto* list : {status->init_container_statuses(), status->container_statuses()}) {
    if (!list) continue;
    for (const auto* s : *list) {
      if (s->resources()) out[string_of(s->name())] = text_of_resources(s->resources());
    }
  }
  return out;
}

bool differ(const Grants& a, const Grants& b) {
  return std::any_of(a.begin(), a.end(), [&](const auto& entry) {
    auto other = b.find(entry.first);
    return other != b.end() && other->second != entry.second;
  });
}

Object with_grants(const Object& pod, const Grants& grants) {
  json::value whole = codec::to_value(pod.kind(), pod.bytes());
  json::object& spec = whole.at("spec").as_object();
  if (grants.contains(kPodLevel)) spec["resources"] = parsed(grants.at(kPodLevel));
  for (const char* list : {"containers", "initContainers"}) {
    json::value* containers = spec.if_contains(list);
    if (!containers || !containers->is_array()) continue;
    for (json::value& c : containers->get_array()) {
      auto granted = grants.find(c.at("name").as_string().c_str());
      if (granted != grants.end()) c.as_object()["resources"] = parsed(granted->second);
    }
  }
  auto bytes = codec::from_value(pod.kind(), whole, nullptr);
  return bytes ? Object::trusted(pod.kind(), Payload(*std::move(bytes))) : pod;
}

std::optional<ResizePending> refusal_of(const Room& wanted, const Room& others, const Room& node) {
  struct Each {
    const char* name;
    int64_t wanted, others, node;
  };
  const Each kBoth[] = {{"cpu", wanted.cpu, others.cpu, node.cpu},
                        {"memory", wanted.memory, others.memory, node.memory}};
  for (const Each& r : kBoth) {
    if (r.wanted > r.node)
      return ResizePending{"Infeasible",
                           "Node didn't have enough capacity: " + std::string(r.name) +
                               ", requested: " + std::to_string(r.wanted) +
                               ", capacity: " + std::to_string(r.node)};
  }
  for (const Each& r : kBoth) {
    if (r.wanted + r.others > r.node)
      return ResizePending{"Deferred", "Node didn't have enough resource: " + std::string(r.name) +
                                           ", requested: " + std::to_string(r.wanted) +
                                           ", used: " + std::to_string(r.others) +
                                           ", capacity: " + std::to_string(r.node)};
  }
  return std::nullopt;
}

std::optional<std::string> applied_resources(const ContainerStatus& run, const ContainerMemory& m) {
  if (m.resized.id == run.id && m.resized.applied) return m.resized.applied;
  auto noted = run.annotations.find(kResources);
  return noted == run.annotations.end() ? std::nullopt : std::optional(noted->second);
}

Resize resize_of(const DesiredContainer& container, const ContainerStatus& run,
                 const ContainerMemory& m) {
  auto applied = applied_resources(run, m);
  if (applied.value_or("") == container.resources) return Resize::kNone;
  if (!applied) return Resize::kInPlace;
  json::value before = parsed(*applied), now = parsed(container.resources);
  for (const std::string& resource : container.restarts_for) {
    if (changes(before, now, resource)) return Resize::kRestart;
  }
  return Resize::kInPlace;
}

}  // namespace kubus::kubelet
