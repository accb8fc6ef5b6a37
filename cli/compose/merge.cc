#include "cli/compose/merge.h"

#include <algorithm>
#include <initializer_list>
#include <map>

namespace kubus::cli::compose {
namespace {

constexpr std::string_view kServicePath = ".services.*";

// Whether the path is that of one of these fields of a service.
bool is_field(std::string_view path, std::initializer_list<std::string_view> fields) {
  if (!path.starts_with(kServicePath) || path == kServicePath) return false;
  return std::find(fields.begin(), fields.end(), path.substr(kServicePath.size() + 1)) !=
         fields.end();
}

Node empty_like(const Node& place, Node::Type type) {
  Node out;
  out.type = type;
  out.file = place.file;
  out.line = place.line;
  return out;
}

// Returns a field in the one of its forms that can be merged.
Node long_form(const Node& node, std::string_view path) {
  if (is_field(path, {"environment", "labels", "annotations", "sysctls", "depends_on", "networks",
                      "build.args", "build.labels", "deploy.labels"}))
    return as_map(node);
  if (node.is_scalar() && is_field(path, {"build"})) {
    Node out = empty_like(node, Node::Type::kMap);
    out.members.emplace_back("context", node);
    return out;
  }
  Node list = empty_like(node, Node::Type::kList);
  if (node.is_scalar() && is_field(path, {"env_file", "dns", "dns_search", "tmpfs"})) {
    list.items.push_back(node);
    return list;
  }
  if (!node.is_map() || !is_field(path, {"extra_hosts"})) return node;
  for (const auto& [name, value] : node.members) {
    for (Node address : value.is_list() ? value.items : std::vector{value}) {
      address.text = name + "=" + address.text;
      list.items.push_back(std::move(address));
    }
  }
  return list;
}

// Returns what identifies an entry of a list; "": nothing does.
std::string identity_of(const Node& entry, std::string_view path) {
  if (!is_field(path, {"volumes", "devices", "configs", "secrets"})) return entry.text;
  if (entry.is_map())
    return std::string(entry.text_of(entry.find("target") != nullptr ? "target" : "source"));
  size_t colon = entry.text.find(':');
  if (colon == std::string::npos) return entry.text;
  size_t end = entry.text.find(':', colon + 1);
  return entry.text.substr(colon + 1, end == std::string::npos ? end : end - colon - 1);
}

void merge_lists(Node* base, const Node& later, std::string_view path) {
  for (const Node& entry : later.items) {
    std::string identity = identity_of(entry, path);
    auto known = std::find_if(base->items.begin(), base->items.end(), [&](const Node& old) {
      return !identity.empty() && identity_of(old, path) == identity;
    });
    if (known == base->items.end()) {
      base->items.push_back(entry);
    } else {
      *known = entry;
    }
  }
}

void merge_maps(Node* base, const Node& later, const std::string& path);

void merge_member(Node* base, const Node& given, const std::string& path) {
  if (given.tag == "!override" || is_field(path, {"command", "entrypoint", "healthcheck.test"})) {
    *base = given;
    return;
  }
  *base = long_form(*base, path);
  Node later = long_form(given, path);
  if (base->is_list() && later.is_list()) {
    merge_lists(base, later, path);
  } else if (base->is_map() && later.is_map()) {
    merge_maps(base, later, path);
  } else if (!later.is_null() || base->is_scalar()) {
    *base = std::move(later);
  }
}

void merge_maps(Node* base, const Node& later, const std::string& path) {
  for (const auto& [name, value] : later.members) {
    Node* known = base->find(name);
    if (value.tag == "!reset") {
      std::erase_if(base->members, [&name = name](const auto& m) { return m.first == name; });
    } else if (known == nullptr) {
      base->members.emplace_back(name, value);
    } else {
      merge_member(known, value,
                   path == ".services" ? std::string(kServicePath) : path + "." + name);
    }
  }
}

}  // namespace

Node as_map(const Node& node) {
  if (!node.is_list()) return node;
  Node out = empty_like(node, Node::Type::kMap);
  std::map<std::string, size_t> positions;
  for (const Node& entry : node.items) {
    // The check of the file's shape reports it.
    if (!entry.is_scalar()) return node;
    size_t equals = entry.text.find('=');
    bool has_value = equals != std::string::npos;
    Node value = empty_like(entry, has_value ? Node::Type::kScalar : Node::Type::kNull);
    if (has_value) value.text = entry.text.substr(equals + 1);
    value.written = entry.written;
    auto [at, fresh] = positions.emplace(entry.text.substr(0, equals), out.members.size());
    if (fresh) out.members.emplace_back(at->first, Node());
    out.members[at->second].second = std::move(value);
  }
  return out;
}

void merge_file(Node* base, const Node& later) {
  merge_maps(base, later, "");
}

void merge_service(Node* base, const Node& later) {
  merge_maps(base, later, std::string(kServicePath));
}

void drop_resets(Node* node) {
  std::erase_if(node->members, [](const auto& m) { return m.second.tag == "!reset"; });
  for (auto& [name, member] : node->members) drop_resets(&member);
}

}  // namespace kubus::cli::compose
