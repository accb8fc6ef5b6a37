#include "services/gateway/aggregation/forwarding.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/parse.hpp>
#include <map>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/selectors/selectors.h"
#include "services/common/net/reach/client.h"

namespace kubus::gateway {
namespace {

namespace json = boost::json;

// Servers split the decoded path, so an encoded slash separates parts too.
std::vector<std::string> path_parts(const HttpRequest& request) {
  return split(request.path.substr(std::min<size_t>(1, request.path.size())), '/');
}

std::string resource_verb(const HttpRequest& request, bool has_name) {
  const std::string& method = request.method;
  if (method == "POST") return "create";
  if (method == "PUT") return "update";
  if (method == "PATCH") return "patch";
  if (method == "DELETE") return has_name ? "delete" : "deletecollection";
  if (method != "GET" && method != "HEAD") return "";
  if (has_name) return "get";
  return request.query_flag("watch") ? "watch" : "list";
}

// A list of one name needs the permission for that name only.
std::string selected_name(const HttpRequest& request) {
  auto fields = selectors::FieldSelector::parse(request.query_value("fieldSelector"));
  // Go ignores a parameter with a semicolon, and would list everything.
  if (!fields || request.target.find(';') != std::string::npos) return "";
  for (const auto& term : fields->terms()) {
    if (term.path == "metadata.name" && term.equal) return term.value;
  }
  return "";
}

json::object resource_access(const HttpRequest& request, const std::vector<std::string>& parts) {
  constexpr size_t kFirst = 3;  // behind apis/GROUP/VERSION
  size_t at = kFirst;
  auto part = [&](size_t i) { return at + i < parts.size() ? parts[at + i] : ""; };
  std::string verb, ns;
  if ((part(0) == "watch" || part(0) == "proxy") && !part(1).empty()) verb = parts[at++];
  if (part(0) == "namespaces") {
    ns = part(1);
    if (!part(2).empty() && part(2) != "status" && part(2) != "finalize") at += 2;
  }
  std::string name = part(1), subresource = verb == "proxy" ? "" : part(2);
  if (verb.empty()) {
    verb = resource_verb(request, !name.empty());
    if (verb == "list" || verb == "watch") name = selected_name(request);
  }
  return {{"verb", verb},        {"group", parts[1]},          {"version", parts[2]},
          {"resource", part(0)}, {"subresource", subresource}, {"namespace", ns},
          {"name", name}};
}

json::object discovered_kind(const json::value& resource, std::string_view group,
                             std::string_view version) {
  bool other = !text_in(resource, "version").empty();
  return {{"group", other ? text_in(resource, "group") : group},
          {"version", other ? text_in(resource, "version") : version},
          {"kind", text_in(resource, "kind")}};
}

// One value of another type would keep clients from reading the discovery of all groups.
json::array discovered_words(const json::value& resource, std::string_view key) {
  json::array out;
  for (const json::value& word : array_in(resource, key)) {
    if (word.is_string()) out.push_back(word);
  }
  return out;
}

}  // namespace

std::string api_service_name(const HttpRequest& request) {
  std::span<const std::string> s = request.segments;
  constexpr size_t kOpenApiParts = 5;
  if (s.size() == kOpenApiParts && s[0] == "openapi" && s[1] == "v3") s = s.subspan(2);
  // A version has no dot, and must not take a part of the group.
  if (s.size() < 3 || s[0] != "apis" || s[2].find('.') != std::string::npos) return "";
  return fmt::format("{}.{}", s[2], s[1]);
}

Result<json::object> access_of(const HttpRequest& request) {
  std::vector<std::string> parts = path_parts(request);
  if (std::ranges::any_of(parts, [](auto& p) { return p.empty() || p == "." || p == ".."; }))
    return Error(Code::kBadRequest, R"(a part of the path is empty, "." or "..")");
  if (parts.size() > 3 && parts[0] == "apis")
    return json::object{{"resourceAttributes", resource_access(request, parts)}};
  json::object url{{"path", request.path}, {"verb", to_lower(request.method)}};
  return json::object{{"nonResourceAttributes", std::move(url)}};
}

Error access_denied(const std::string& user, const json::object& access) {
  const json::object& r = object_in(access, "resourceAttributes");
  if (r.empty()) {
    const json::object& url = object_in(access, "nonResourceAttributes");
    return Error(Code::kForbidden,
                 fmt::format(R"({}"{}"{}{} path "{}")", phrase::kForbiddenUser, user,
                             phrase::kCannot, text_in(url, "verb"), text_in(url, "path")));
  }
  auto optional = [&](std::string_view key, std::string_view before, std::string_view after) {
    return text_in(r, key).empty() ? "" : fmt::format("{}{}{}", before, text_in(r, key), after);
  };
  std::string scope = optional("namespace", "in the namespace \"", "\"");
  return Error(
      Code::kForbidden,
      fmt::format(R"({0}.{1}{2} is {7}"{3}"{8}{4} resource "{0}{5}" in API )"
                  R"(group "{1}" {6})",
                  text_in(r, "resource"), text_in(r, "group"), optional("name", " \"", "\""), user,
                  text_in(r, "verb"), optional("subresource", "/", ""),
                  scope.empty() ? "at the cluster scope" : scope, phrase::kForbiddenUser,
                  phrase::kCannot));
}

std::string forwarded_target(const HttpRequest& request) {
  size_t question = std::min(request.target.find('?'), request.target.size());
  bool slash = question > 0 && request.target[question - 1] == '/';
  return reach::encoded_path(request.path) + (slash ? "/" : "") + request.target.substr(question);
}

Result<reach::Headers> remote_user_headers(const Peer& user) {
  constexpr std::string_view kAuthenticated = "system:authenticated";
  reach::Headers out{{"X-Remote-User", user.user}};
  if (!user.uid.empty()) out.emplace_back("X-Remote-Uid", user.uid);
  for (const std::string& group : user.groups) out.emplace_back("X-Remote-Group", group);
  if (user.user != "system:anonymous" && std::ranges::count(user.groups, kAuthenticated) == 0)
    out.emplace_back("X-Remote-Group", kAuthenticated);
  for (const auto& [key, values] : user.extra) {
    for (const std::string& value : values)
      out.emplace_back(fmt::format("X-Remote-Extra-{}", reach::percent_encoded(key)), value);
  }
  for (const auto& [name, value] : out) {
    auto is_space = [](char c) { return c == ' ' || c == '\t'; };
    if (reach::is_header_text(value) &&
        (value.empty() || (!is_space(value.front()) && !is_space(value.back()))))
      continue;
    return Error(Code::kBadRequest,
                 fmt::format("the user's {} has a control character or surrounding spaces", name));
  }
  return out;
}

reach::Request own_request(std::string target) {
  constexpr bus::Duration kDocumentTime = std::chrono::seconds(5);
  reach::Headers headers = *remote_user_headers({"system:kube-aggregator", {"system:masters"}});
  headers.emplace_back("Accept", "application/json");
  return {{"GET", std::move(target), std::move(headers)}, kDocumentTime};
}

Result<json::array> discovered_resources(std::string_view body, std::string_view group,
                                         std::string_view version) {
  boost::system::error_code malformed;
  json::value list = json::parse(body, malformed);
  if (malformed || !list.is_object())
    return Error(Code::kUnavailable, "the answer is no APIResourceList in JSON");
  std::map<std::string, json::object> by_name;
  for (const json::value& r : array_in(list, "resources")) {
    std::string_view name = text_in(r, "name");
    size_t slash = std::min(name.find('/'), name.size());
    if (slash == 0) continue;
    // Adapters of metrics list subresources without their resources.
    json::object& entry = by_name[std::string(name.substr(0, slash))];
    const char* scope = flag_in(r, "namespaced") ? "Namespaced" : "Cluster";
    if (entry.empty()) {
      entry = {{"resource", name.substr(0, slash)},
               {"scope", scope},
               {"singularResource", ""},
               {"responseKind", discovered_kind({}, "", "")},
               {"verbs", json::array()}};
    }
    json::object kind = discovered_kind(r, group, version);
    if (slash < name.size()) {
      make_array(entry, "subresources")
          .push_back(json::object{{"subresource", name.substr(slash + 1)},
                                  {"responseKind", std::move(kind)},
                                  {"verbs", discovered_words(r, "verbs")}});
      continue;
    }
    entry["scope"] = scope;
    entry["responseKind"] = std::move(kind);
    entry["singularResource"] = text_in(r, "singularName");
    for (const char* key : {"verbs", "shortNames", "categories"}) {
      if (json::array words = discovered_words(r, key); !words.empty())
        entry[key] = std::move(words);
    }
  }
  json::array out;
  for (auto& entry : by_name) out.push_back(std::move(entry.second));
  return out;
}

}  // namespace kubus::gateway
