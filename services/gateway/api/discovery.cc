#include "services/gateway/api/discovery.h"

#include <algorithm>
#include <boost/json.hpp>
#include <charconv>
#include <map>
#include <tuple>
#include <vector>

#include "schemas/lib/base/architecture.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/schema/late_kinds.h"
#include "schemas/lib/schema/registry.h"
#include "services/gateway/api/answers.h"

namespace kubus::gateway {
namespace {

namespace json = boost::json;
using schema::KindInfo;

std::string aggregated_type(const std::string& accept) {
  // Clients write the parameters in this order. v2 is preferred over v2beta1.
  for (const char* version : {"v2", "v2beta1"}) {
    std::string v = std::string("v=") + version + ";";
    if (accept.find("g=apidiscovery.k8s.io;" + v + "as=APIGroupDiscoveryList") !=
        std::string::npos) {
      return std::string("application/json;g=apidiscovery.k8s.io;") + v +
             "as=APIGroupDiscoveryList";
    }
  }
  return "";
}

json::array strings(const std::vector<std::string>& list) {
  json::array out;
  for (const std::string& s : list) out.emplace_back(s);
  return out;
}

// Removes a number from the start of the text. Returns -1 if there is none.
int take_number(std::string_view* text) {
  int number = -1;
  auto parsed = std::from_chars(text->data(), text->data() + text->size(), number);
  text->remove_prefix(static_cast<size_t>(parsed.ptr - text->data()));
  return number;
}

// Clients use the first version of a group: stable before beta before alpha, then the higher
// number. Names of another form come last.
std::tuple<int, int, int> rank_of(std::string_view version) {
  if (!version.starts_with('v')) return {};
  version.remove_prefix(1);
  int major = take_number(&version);
  if (major < 0) return {};
  if (version.empty()) return {3, major, 0};
  bool beta = version.starts_with("beta");
  if (!beta && !version.starts_with("alpha")) return {};
  version.remove_prefix(std::string_view(beta ? "beta" : "alpha").size());
  int minor = take_number(&version);
  if (minor < 0 || !version.empty()) return {};
  return {beta ? 2 : 1, major, minor};
}

struct ListedVersion {
  std::string name;
  int priority = 0;
  std::vector<const KindInfo*> kinds;
  const ForeignVersion* foreign = nullptr;
};
using Versions = std::vector<ListedVersion>;
struct ListedGroup {
  std::string name;
  Versions versions;
};
using Groups = std::vector<ListedGroup>;

// Kubernetes' priorities. Clients take an ambiguous resource name from the first group that has it.
constexpr int kBuiltinGroup = 17000, kCustomGroup = 1000, kLocalVersion = 100;

// Whether listing a kind would take a name from another one. A lower priority is no way out: it
// would change the meaning of the other names of the group.
bool takes_a_name(const KindInfo& kind, const schema::Registry& kinds,
                  std::span<const ForeignVersion> foreign) {
  if (!schema::yields_to_custom_kinds(kind)) return false;
  for (const std::string& name : {kind.resource, kind.singular}) {
    if (const KindInfo* meant = kinds.by_user_word(name); meant && meant->custom) return true;
    for (const ForeignVersion& f : foreign) {
      for (const json::value& r : f.resources) {
        if (text_in(r, "resource") == name || text_in(r, "singularResource") == name) return true;
      }
    }
  }
  return false;
}

// The core group comes first.
Groups groups_of(const schema::Registry& kinds, std::span<const ForeignVersion> foreign) {
  std::map<std::string, std::map<std::string, ListedVersion>> all;
  std::map<std::string, int> priorities;
  for (const KindInfo* kind : kinds.kinds()) {
    if (!kind->served() || takes_a_name(*kind, kinds, foreign)) continue;
    // Tools list each kind that they discover, which no role in a namespace permits for this one.
    if (kind->builtin_resource() == "stagedmanifests") continue;
    ListedVersion& version = all[kind->group][kind->version];
    version.name = kind->version;
    version.priority = kLocalVersion;
    version.kinds.push_back(kind);
    int& priority = priorities[kind->group];
    priority = std::max(priority, kind->custom ? kCustomGroup : kBuiltinGroup);
  }
  // Clients would prefer the built-in v1 to a metrics server that has only v1beta1.
  const std::string metrics = "metrics.k8s.io";
  if (std::ranges::count(foreign, metrics, &ForeignVersion::group) > 0) all[metrics].erase("v1");
  for (const ForeignVersion& f : foreign) {
    all[f.group][f.version] = {f.version, f.version_priority, {}, &f};
    priorities[f.group] = std::max(priorities[f.group], f.group_priority);
  }
  Groups out;
  for (auto& [name, versions] : all) {
    ListedGroup& group = out.emplace_back(ListedGroup{name, {}});
    for (auto& entry : versions) group.versions.push_back(std::move(entry.second));
    std::ranges::stable_sort(group.versions, std::greater(), [](const ListedVersion& v) {
      return std::pair(v.priority, rank_of(v.name));
    });
  }
  std::ranges::stable_sort(out, std::greater(),
                           [&](const ListedGroup& g) { return priorities[g.name]; });
  return out;
}

json::object response_kind(const std::string& group, const std::string& version,
                           const std::string& kind) {
  return {{"group", group}, {"version", version}, {"kind", kind}};
}

json::object aggregated_resource(const KindInfo& kind) {
  json::object o{{"resource", kind.resource},
                 {"responseKind", response_kind("", "", kind.kind)},
                 {"scope", kind.namespaced ? "Namespaced" : "Cluster"},
                 {"singularResource", kind.singular},
                 {"verbs", strings(kind.verbs)}};
  if (!kind.short_names.empty()) o["shortNames"] = strings(kind.short_names);
  if (!kind.categories.empty()) o["categories"] = strings(kind.categories);
  json::array subresources;
  for (const auto& s : kind.subresources) {
    subresources.push_back(json::object{{"subresource", s.name},
                                        {"responseKind", response_kind(s.group, s.version, s.kind)},
                                        {"verbs", strings(s.verbs)}});
  }
  if (!subresources.empty()) o["subresources"] = std::move(subresources);
  return o;
}

std::string aggregated_document(const Groups& groups, bool core, const std::string& content_type) {
  std::string version = content_type.find("v=v2;") != std::string::npos ? "v2" : "v2beta1";
  json::array items;
  for (const auto& [group, versions] : groups) {
    if (group.empty() != core) continue;
    json::object metadata;
    if (!group.empty()) metadata["name"] = group;
    json::array list;
    for (const ListedVersion& v : versions) {
      json::array resources;
      if (v.foreign != nullptr) resources = v.foreign->resources;
      for (const KindInfo* k : v.kinds) resources.push_back(aggregated_resource(*k));
      bool stale = v.foreign != nullptr && v.foreign->stale;
      list.push_back(json::object{{"version", v.name},
                                  {"resources", std::move(resources)},
                                  {"freshness", stale ? "Stale" : "Current"}});
    }
    items.push_back(json::object{{"metadata", std::move(metadata)}, {"versions", std::move(list)}});
  }
  return json::serialize(json::object{{"kind", "APIGroupDiscoveryList"},
                                      {"apiVersion", "apidiscovery.k8s.io/" + version},
                                      {"metadata", json::object()},
                                      {"items", std::move(items)}});
}

json::object group_object(const std::string& group, const Versions& versions) {
  json::array list;
  for (const ListedVersion& v : versions)
    list.push_back(json::object{{"groupVersion", group + "/" + v.name}, {"version", v.name}});
  json::value preferred = list[0];
  return {
      {"name", group}, {"versions", std::move(list)}, {"preferredVersion", std::move(preferred)}};
}

std::string group_list(const Groups& groups) {
  json::array list;
  for (const auto& [group, versions] : groups) {
    if (!group.empty()) list.push_back(group_object(group, versions));
  }
  return json::serialize(
      json::object{{"kind", "APIGroupList"}, {"apiVersion", "v1"}, {"groups", std::move(list)}});
}

std::string api_versions() {
  return json::serialize(json::object{{"kind", "APIVersions"},
                                      {"versions", json::array{"v1"}},
                                      {"serverAddressByClientCIDRs", json::array{}}});
}

void add_plain(const KindInfo& kind, json::array* out) {
  json::object o{{"name", kind.resource},
                 {"singularName", kind.singular},
                 {"namespaced", kind.namespaced},
                 {"kind", kind.kind},
                 {"verbs", strings(kind.verbs)}};
  if (!kind.short_names.empty()) o["shortNames"] = strings(kind.short_names);
  if (!kind.categories.empty()) o["categories"] = strings(kind.categories);
  out->push_back(std::move(o));
  for (const auto& s : kind.subresources) {
    json::object sub{{"name", kind.resource + "/" + s.name},
                     {"singularName", ""},
                     {"namespaced", kind.namespaced},
                     {"kind", s.kind},
                     {"verbs", strings(s.verbs)}};
    if (!s.version.empty() && (s.group != kind.group || s.version != kind.version)) {
      sub["group"] = s.group;
      sub["version"] = s.version;
    }
    out->push_back(std::move(sub));
  }
}

// Returns "" if that group and version are not served.
std::string resource_list(const Groups& groups, const std::string& group,
                          const std::string& version) {
  auto g = std::ranges::find(groups, group, &ListedGroup::name);
  if (g == groups.end()) return "";
  auto v = std::ranges::find(g->versions, version, &ListedVersion::name);
  if (v == g->versions.end() || v->foreign != nullptr) return "";
  json::array resources;
  for (const KindInfo* kind : v->kinds) add_plain(*kind, &resources);
  return json::serialize(
      json::object{{"kind", "APIResourceList"},
                   {"apiVersion", "v1"},
                   {"groupVersion", group.empty() ? version : group + "/" + version},
                   {"resources", std::move(resources)}});
}

std::string version_document() {
  return json::serialize(json::object{{"major", "1"},
                                      {"minor", "38"},
                                      {"gitVersion", "v1.38.0+kubus"},
                                      {"gitCommit", ""},
                                      {"gitTreeState", "clean"},
                                      {"buildDate", "1970-01-01T00:00:00Z"},
                                      {"goVersion", ""},
                                      {"compiler", "g++"},
                                      {"platform", std::string("linux/") + kArchitecture}});
}

// The paths that are served besides those of single resources.
std::string root_document(const Groups& groups) {
  json::array paths{"/.well-known/openid-configuration", "/api", "/api/v1", "/apis"};
  for (const auto& [group, versions] : groups) {
    if (group.empty()) continue;
    paths.emplace_back("/apis/" + group);
    for (const ListedVersion& v : versions) paths.emplace_back("/apis/" + group + "/" + v.name);
  }
  for (const char* path : {"/healthz", "/livez", "/metrics", "/openapi/v2", "/openapi/v3",
                           "/openid/v1/jwks", "/readyz", "/version"})
    paths.emplace_back(path);
  return json::serialize(json::object{{"paths", std::move(paths)}});
}

std::string one_group(const Groups& groups, const std::string& group) {
  auto found = std::ranges::find(groups, group, &ListedGroup::name);
  if (group.empty() || found == groups.end()) return "";
  json::object o = group_object(group, found->versions);
  o["kind"] = "APIGroup";
  o["apiVersion"] = "v1";
  return json::serialize(o);
}

std::string plain_document(const Groups& groups, const std::vector<std::string>& s) {
  if (s.size() == 1) return s[0] == "api" ? api_versions() : group_list(groups);
  if (s[0] == "api") return resource_list(groups, "", s[1]);
  return s.size() == 2 ? one_group(groups, s[1]) : resource_list(groups, s[1], s[2]);
}

// Whether a path is /api[/VERSION] or /apis[/GROUP[/VERSION]], not one of a resource.
bool lists_kinds(const std::vector<std::string>& s) {
  if (s.empty()) return false;
  return (s[0] == "api" && s.size() <= 2) || (s[0] == "apis" && s.size() <= 3);
}

}  // namespace

bool is_preferred_version(std::string_view version, std::string_view other) {
  return std::pair(rank_of(version), other) > std::pair(rank_of(other), version);
}

bool answer_discovery(Exchange& exchange, const schema::Registry& kinds,
                      std::span<const ForeignVersion> foreign) {
  const HttpRequest& r = exchange.request();
  if (r.path == "/version") {
    answer_json(exchange, 200, version_document());
    return true;
  }
  if (r.path == "/") {
    answer_json(exchange, 200, root_document(groups_of(kinds, foreign)));
    return true;
  }
  if (!lists_kinds(r.segments)) return false;
  Groups groups = groups_of(kinds, foreign);
  if (r.segments.size() == 1) {
    std::string type = aggregated_type(r.header("accept"));
    if (!type.empty()) {
      answer_cacheable(exchange, type, aggregated_document(groups, r.segments[0] == "api", type));
      return true;
    }
  }
  std::string body = plain_document(groups, r.segments);
  if (body.empty()) return false;
  answer_cacheable(exchange, "application/json", body);
  return true;
}

}  // namespace kubus::gateway
