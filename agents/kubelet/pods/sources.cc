#include "agents/kubelet/pods/sources.h"

#include "schemas/core/v1/config_generated.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/quantity.h"

namespace kubus::kubelet {
namespace {

template <class List>
void add_texts(const List* list, std::map<std::string, std::string>* out) {
  if (!list) return;
  for (const auto* e : *list) (*out)[string_of(e->key())] = string_of(e->value());
}

template <class List>
void add_bytes(const List* list, std::map<std::string, std::string>* out) {
  if (!list) return;
  for (const auto* e : *list) {
    const auto* value = e->value();
    (*out)[string_of(e->key())] = value ? std::string(value->begin(), value->end()) : std::string();
  }
}

std::string in_quotes(const std::string& value) {
  std::string out = "\"";
  for (char c : value) {
    if (c == '"' || c == '\\') out += '\\';
    if (c == '\n') {
      out += "\\n";
    } else {
      out += c;
    }
  }
  return out + "\"";
}

template <class List>
std::string lines_of(const List* list) {
  std::map<std::string, std::string> sorted;
  add_texts(list, &sorted);
  std::string out;
  for (const auto& [key, value] : sorted)
    out += (out.empty() ? "" : "\n") + key + "=" + in_quotes(value);
  return out;
}

// "metadata.labels['x']" → x; nullopt: the path has another form.
std::optional<std::string> subscript(const std::string& path, const std::string& map) {
  if (path.size() < map.size() + 4 || path.compare(0, map.size() + 2, map + "['") != 0 ||
      path.compare(path.size() - 2, 2, "']") != 0)
    return std::nullopt;
  return path.substr(map.size() + 2, path.size() - map.size() - 4);
}

std::optional<std::string> simple_field(const Object& pod, const PodFacts& facts,
                                        const std::string& path) {
  const auto* p = pod.as<core::v1::Pod>();
  if (path == "metadata.name") return std::string(pod.name());
  if (path == "metadata.namespace") return std::string(pod.ns());
  if (path == "metadata.uid") return std::string(pod.uid());
  if (path == "metadata.labels") return lines_of(p->metadata()->labels());
  if (path == "metadata.annotations") return lines_of(p->metadata()->annotations());
  if (path == "spec.nodeName") return facts.node;
  if (path == "spec.serviceAccountName")
    return p->spec() ? string_of(p->spec()->service_account_name()) : "";
  auto both = [](const std::string& a, const std::string& b) {
    return b.empty() ? a : a + "," + b;
  };
  if (path == "status.podIPs") return both(facts.pod_ip, facts.second_pod_ip);
  if (path == "status.hostIPs") return both(facts.host_ip, facts.second_host_ip);
  if (path == "status.podIP") return facts.pod_ip;
  if (path == "status.hostIP") return facts.host_ip;
  return std::nullopt;
}

template <class List>
const core::v1::Container* named(const List* list, const std::string& name) {
  if (!list) return nullptr;
  for (const auto* c : *list) {
    if (string_of(c->name()) == name) return c;
  }
  return nullptr;
}

template <class List>
std::optional<Quantity> amount(const List* list, const std::string& resource) {
  const auto* entry = entry_with_key(list, resource);
  return entry ? Quantity::parse(text_of(entry->value())) : std::nullopt;
}

}  // namespace

std::map<std::string, std::string> contents_of(const Object& source) {
  std::map<std::string, std::string> out;
  if (source.kind().builtin_resource() == "secrets") {
    add_bytes(source.as<core::v1::Secret>()->data(), &out);
  } else {
    add_texts(source.as<core::v1::ConfigMap>()->data(), &out);
    add_bytes(source.as<core::v1::ConfigMap>()->binary_data(), &out);
  }
  return out;
}

std::string described(const RefKey& key) {
  return (key.resource == "secrets" ? phrase::kSecretNamed : phrase::kConfigMapNamed) + key.name +
         "\"";
}

Result<std::map<std::string, std::string>> look_up(const Lookup& lookup, const RefKey& key,
                                                   bool optional) {
  if (Object found = lookup(key)) return contents_of(found);
  if (optional) return std::map<std::string, std::string>();
  return Error(Code::kNotFound, described(key) + " doesn't exist");
}

Result<std::string> field_text(const Object& pod, const PodFacts& facts,
                               const core::v1::ObjectFieldSelector& selector) {
  std::string path = string_of(selector.field_path());
  if (auto found = simple_field(pod, facts, path)) return *found;
  if (auto key = subscript(path, "metadata.labels"))
    return std::string(pod.label(*key).value_or(""));
  if (auto key = subscript(path, "metadata.annotations"))
    return std::string(pod.annotation(*key).value_or(""));
  return Error(Code::kInvalid, "the field \"" + path + "\" isn't available to containers");
}

Result<std::string> resource_text(const Object& pod, const PodFacts& facts,
                                  const core::v1::Container* own,
                                  const core::v1::ResourceFieldSelector& selector) {
  const auto* spec = pod.as<core::v1::Pod>()->spec();
  std::string name = string_of(selector.container_name()), asked = string_of(selector.resource());
  const core::v1::Container* c = name.empty() ? own : named(spec->containers(), name);
  if (!c && !name.empty()) c = named(spec->init_containers(), name);
  if (!c) return Error(Code::kInvalid, "the Pod has no container \"" + name + "\"");
  size_t dot = asked.find('.');
  std::string list = asked.substr(0, dot);
  std::string resource = dot == std::string::npos ? "" : asked.substr(dot + 1);
  std::optional<Quantity> value;
  if (c->resources() && list == "limits") value = amount(c->resources()->limits(), resource);
  if (c->resources() && list == "requests") value = amount(c->resources()->requests(), resource);
  if (!value && list == "limits" && spec->resources())
    value = amount(spec->resources()->limits(), resource);
  if (!value && list == "limits" && resource == "cpu") value = Quantity::of_milli(facts.cpu_milli);
  if (!value && list == "limits" && resource == "memory") value = Quantity::of(facts.memory_bytes);
  if (!value && list == "requests" && !resource.empty()) value = Quantity();
  if (!value)
    return Error(Code::kInvalid, "container " + string_of(c->name()) + " doesn't set " + asked);
  auto divisor = Quantity::parse(string_of(selector.divisor()));
  if (!divisor || divisor->is_zero()) divisor = Quantity::of(1);
  bool fine = resource == "cpu";
  int64_t whole = fine ? value->milli() : value->units();
  int64_t part = fine ? divisor->milli() : divisor->units();
  return std::to_string(part > 0 ? (whole + part - 1) / part : 0);
}

}  // namespace kubus::kubelet
