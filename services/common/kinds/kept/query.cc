#include "services/common/kinds/kept/query.h"

#include <array>

#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/schema/late_kinds.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/common/kinds/pods/last_output.h"
#include "services/common/kinds/requests/names.h"

namespace kubus::kept {

std::vector<std::string> Query::words() const {
  std::vector<std::string> out{std::to_string(until_ns), owner, of_node ? "node" : "pods",
                               std::to_string(after)};
  if (step_seconds != 0 || as_table)
    out.insert(out.end(), {std::to_string(step_seconds), detailed ? "rows" : "sums"});
  if (as_table) out.emplace_back("table");
  return out;
}

std::optional<Query> Query::from(const std::vector<std::string>& words) {
  constexpr size_t kWords = 4, kMaxOwnerBytes = 512;
  if (words.size() < kWords || words[1].size() > kMaxOwnerBytes) return std::nullopt;
  auto until = parse_integer<int64_t>(words[0]);
  auto after = parse_integer<uint64_t>(words[3]);
  if (!until || *until <= 0 || !after) return std::nullopt;
  Query out{*until, words[1], words[2] == "node", *after};
  if (words.size() < kWords + 2) return out;
  out.step_seconds = leading_integer<uint32_t>(words[kWords]);
  out.detailed = words[kWords + 1] == "rows";
  out.as_table = words.size() > kWords + 2 && words[kWords + 2] == "table";
  return out;
}

std::string owner_name(std::string_view kind, std::string_view name) {
  return to_lower(kind).append("-").append(name);
}

std::vector<std::string> owners_of(const Object& pod) {
  std::vector<std::string> out{owner_name("Pod", pod.name()), pods::last_output_name(pod)};
  for (const auto* owner : Elements(pod.meta().owner_references())) {
    if (owner->controller().value_or(false))
      out.push_back(owner_name(text_of(owner->kind()), text_of(owner->name())));
  }
  return out;
}

bool has_usage(const schema::KindInfo& kind) {
  constexpr std::array<std::string_view, 9> kResources = {"pods",
                                                          "nodes",
                                                          "deployments",
                                                          "statefulsets",
                                                          "daemonsets",
                                                          "replicasets",
                                                          "replicationcontrollers",
                                                          "jobs",
                                                          "cronjobs"};
  return kind.stored && is_among(kResources, kind.builtin_resource());
}

bool has_requests(const schema::KindInfo& kind) {
  std::string_view resource = schema::as_builtin(kind).builtin_resource();
  return requests::is_route(resource) || resource == "services" ||
         (has_usage(kind) && (resource == "pods" || kind.group == "apps"));
}

}  // namespace kubus::kept
