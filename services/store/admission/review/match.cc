#include "services/store/admission/review/match.h"

#include <algorithm>

#include "schemas/lib/base/json_fields.h"

namespace kubus::store {
namespace {

namespace json = boost::json;

std::vector<std::string> words_in(const json::value& rule, std::string_view key) {
  std::vector<std::string> out;
  for (const json::value& word : array_in(rule, key)) {
    if (word.is_string()) out.emplace_back(word.get_string());
  }
  return out;
}

bool covers(std::string_view pattern, std::string_view word) {
  return pattern == "*" || pattern == word;
}

bool any_covers(const std::vector<std::string>& patterns, std::string_view word) {
  return std::ranges::any_of(patterns, [&](const std::string& p) { return covers(p, word); });
}

// An absent selector, like an empty one, matches everything.
selectors::LabelSelector selector_in(const json::object& from, std::string_view key) {
  auto selector = selectors::LabelSelector::from_value(json::value(object_in(from, key)));
  return selector ? *std::move(selector) : selectors::LabelSelector();
}

bool matches_labels(const selectors::LabelSelector& selector, const json::value& object) {
  // The options of CONNECT can't have labels.
  if (!value_in(object, "metadata").is_object()) return false;
  const json::object& labels = object_in(object_in(object, "metadata"), "labels");
  return selector.matches([&](std::string_view key) -> std::optional<std::string_view> {
    if (!labels.contains(key)) return std::nullopt;
    return text_in(labels, key);
  });
}

}  // namespace

Matcher Matcher::of(const json::object& from, std::string_view rules) {
  auto read = [&](std::string_view key) {
    std::vector<Rule> out;
    for (const json::value& r : array_in(from, key)) {
      out.push_back({words_in(r, "operations"), words_in(r, "apiGroups"),
                     words_in(r, "apiVersions"), words_in(r, "resources"),
                     words_in(r, "resourceNames"), string_in(r, "scope")});
    }
    return out;
  };
  Matcher out;
  out.rules_ = read(rules);
  out.excluded_ = read("excludeResourceRules");
  out.equivalent_ = text_in(from, "matchPolicy") != "Exact";
  out.namespaces_ = selector_in(from, "namespaceSelector");
  out.objects_ = selector_in(from, "objectSelector");
  return out;
}

Matcher Matcher::of_webhook(const json::object& webhook) {
  return of(webhook, "rules");
}

Matcher Matcher::of_resources(const json::object& resources) {
  Matcher out = of(resources, "resourceRules");
  out.all_ = out.rules_.empty();
  return out;
}

bool Matcher::Rule::matches(const Target& target, const schema::KindInfo& version) const {
  if (scope == (version.namespaced ? "Cluster" : "Namespaced")) return false;
  auto names_resource = [&](std::string_view pattern) {
    size_t slash = pattern.find('/');
    std::string_view sub = slash == std::string_view::npos ? "" : pattern.substr(slash + 1);
    return covers(pattern.substr(0, slash), version.resource) && covers(sub, target.subresource);
  };
  return any_covers(operations, target.operation) && any_covers(groups, version.group) &&
         any_covers(versions, version.version) && std::ranges::any_of(resources, names_resource) &&
         (names.empty() || std::ranges::find(names, target.name) != names.end());
}

const schema::KindInfo* Matcher::match_any(const std::vector<Rule>& rules, const Target& target,
                                           const schema::Registry& kinds) const {
  for (const Rule& rule : rules) {
    if (rule.matches(target, target.kind)) return &target.kind;
  }
  if (!equivalent_) return nullptr;
  // The versions of a kind share its resource, so few rules get as far as the registry.
  auto names_kind = [&](std::string_view pattern) {
    return covers(pattern.substr(0, pattern.find('/')), target.kind.resource);
  };
  for (const Rule& rule : rules) {
    if (!any_covers(rule.operations, target.operation) ||
        std::ranges::none_of(rule.resources, names_kind))
      continue;
    for (std::string_view group : rule.groups) {
      if (group == "*") group = target.kind.group;
      for (std::string_view version : rule.versions) {
        const schema::KindInfo* other =
            version == "*" ? kinds.by_path(group, target.kind.version, target.kind.resource)
                           : kinds.by_kind(group, version, target.kind.kind);
        if (other != nullptr && *other == target.kind && rule.matches(target, *other)) return other;
      }
    }
  }
  return nullptr;
}

const schema::KindInfo* Matcher::match(const Target& target, const schema::Registry& kinds) const {
  if (match_any(excluded_, target, kinds) != nullptr) return nullptr;
  return all_ ? &target.kind : match_any(rules_, target, kinds);
}

bool Matcher::selects(const Labelled& request) const {
  if (!objects_.everything() && !matches_labels(objects_, request.object) &&
      !matches_labels(objects_, request.old_object))
    return false;
  if (namespaces_.everything()) return true;
  if (request.target.kind.builtin_resource() == "namespaces") {
    bool relabels = request.target.subresource.empty() && !request.object.is_null();
    return matches_labels(namespaces_, relabels ? request.object : request.old_object);
  }
  if (!request.target.kind.namespaced) return true;
  return namespaces_.matches([&](std::string_view key) -> std::optional<std::string_view> {
    if (!request.namespace_object) return std::nullopt;
    return request.namespace_object.label(key);
  });
}

bool configures_admission(const schema::KindInfo& kind) {
  return kind.builtin_resource() == "admissionsubscribers" ||
         (!kind.custom && kind.group == "admissionregistration.k8s.io");
}

}  // namespace kubus::store
