#include "services/store/kinds/job_rules.h"

#include <charconv>
#include <set>

#include "services/store/kinds/pod_template.h"

namespace kubus::store::kinds {
namespace {

constexpr size_t kMaxRules = 20;  // of a policy, and conditions of a rule
constexpr size_t kMaxExitCodes = 255;
constexpr size_t kMaxIndexesBytes = 64 * 1024;
constexpr size_t kMaxManagedBy = 63;
// Finished indexes are listed in the status, whose size depends on these.
constexpr int64_t kManyIndexes = 100'000;
constexpr int64_t kMostWithManyIndexes = 10'000;

void check_size(const Checked& c, std::string_view list, size_t most) {
  if (c.size(list) > most) c.errors()->too_many(c.path(list), c.size(list), most);
}

void check_most(const Checked& c, std::string_view key, int64_t most) {
  if (c.number(key) > most) c.invalid(key, "must be at most " + std::to_string(most));
}

void check_indexed(const Checked& spec) {
  if (!spec.has("completions")) spec.required("completions", "an indexed Job needs it");
  bool many = spec.number("completions") > kManyIndexes && spec.has("backoffLimitPerIndex");
  int64_t most = many ? kMostWithManyIndexes : kManyIndexes;
  check_most(spec, "parallelism", most);
  check_most(spec, "maxFailedIndexes", most);
  if (many && !spec.has("maxFailedIndexes"))
    spec.required("maxFailedIndexes", "more than 100000 completions need it");
  if (spec.has("completions") && spec.number("maxFailedIndexes") > spec.number("completions"))
    spec.invalid("maxFailedIndexes", "must be at most completions");
}

void check_exit_codes(const Checked& codes, const std::set<std::string_view>& containers) {
  if (codes.has("containerName") && containers.count(codes.text("containerName")) == 0)
    codes.invalid("containerName", "is no container of the template");
  if (codes.size("values") == 0) codes.invalid("values", "at least one is needed");
  check_size(codes, "values", kMaxExitCodes);
  std::set<int64_t> seen;
  bool ascending = true;
  const json::array& values = array_in(codes.value(), "values");
  for (size_t i = 0; i < values.size(); ++i) {
    int64_t code = values[i].is_int64() ? values[i].get_int64() : 0;
    if (code == 0 && codes.text("operator") == "In")
      codes.errors()->invalid(codes.path("values", i), values[i], "0 is no failure");
    ascending = ascending && (seen.empty() || *seen.rbegin() <= code);
    if (!seen.insert(code).second) codes.errors()->duplicate(codes.path("values", i), values[i]);
  }
  if (!ascending) codes.invalid("values", "must be in ascending order");
}

void check_failure_rule(const Checked& rule, const Checked& spec,
                        const std::set<std::string_view>& containers) {
  if (rule.text("action") == "FailIndex" && !spec.has("backoffLimitPerIndex"))
    rule.invalid("action", "needs backoffLimitPerIndex");
  if (rule.has("onExitCodes")) check_exit_codes(rule.at("onExitCodes"), containers);
  check_size(rule, "onPodConditions", kMaxRules);
  rule.each("onPodConditions", [](const Checked& condition, size_t) {
    condition.match("type", validation::check_qualified_name);
  });
  if (rule.has("onExitCodes") == (rule.size("onPodConditions") > 0))
    rule.invalid("", "needs either onExitCodes or onPodConditions");
}

void check_failure_policy(const Checked& spec) {
  if (!spec.has("podFailurePolicy")) return;
  std::set<std::string_view> containers;
  const Checked tmpl = spec.at("template");
  const Checked pod = tmpl.at("spec");
  for (const char* list : {"containers", "initContainers"})
    pod.each(list, [&](const Checked& c, size_t) { containers.insert(c.text("name")); });
  const Checked policy = spec.at("podFailurePolicy");
  check_size(policy, "rules", kMaxRules);
  policy.each("rules",
              [&](const Checked& rule, size_t) { check_failure_rule(rule, spec, containers); });
  if (spec.text("podReplacementPolicy") == "TerminatingOrFailed")
    spec.not_supported("podReplacementPolicy", {"Failed"});
}

void check_success_rule(const Checked& rule, int64_t completions) {
  bool indexes = rule.has("succeededIndexes"), count = rule.has("succeededCount");
  if (!indexes && !count) rule.required("", "needs succeededCount or succeededIndexes");
  int64_t most = completions;
  if (indexes) {
    std::string_view text = rule.text("succeededIndexes");
    if (text.size() > kMaxIndexesBytes)
      rule.errors()->too_long(rule.path("succeededIndexes"), kMaxIndexesBytes);
    Result<std::vector<IndexRange>> ranges = parse_indexes(text, completions);
    if (!ranges) rule.invalid("succeededIndexes", ranges.error().message);
    int64_t listed = 0;
    if (ranges)
      for (const IndexRange& r : *ranges) listed += r.last - r.first + 1;
    most = std::min(most, listed);
  }
  if (count && rule.number("succeededCount") > most)
    rule.invalid("succeededCount", "must be at most the number of indexes");
}

void check_success_policy(const Checked& spec, bool indexed) {
  if (!spec.has("successPolicy")) return;
  if (!indexed) return spec.invalid("successPolicy", "needs completionMode Indexed");
  const Checked policy = spec.at("successPolicy");
  if (policy.size("rules") == 0) policy.required("rules", "at least one is needed");
  check_size(policy, "rules", kMaxRules);
  policy.each("rules", [&](const Checked& rule, size_t) {
    check_success_rule(rule, spec.number("completions"));
  });
}

void check_managed_by(const Checked& spec) {
  if (!spec.has("managedBy")) return;
  std::string_view name = spec.text("managedBy");
  size_t slash = name.find('/');
  bool good = slash != name.npos && slash + 1 < name.size() &&
              validation::check_dns1123_subdomain(name.substr(0, slash)).empty();
  if (name.empty()) {
    spec.required("managedBy");
  } else if (!good) {
    spec.invalid("managedBy", "must have a domain, as in example.com/controller");
  }
  if (name.size() > kMaxManagedBy) spec.errors()->too_long(spec.path("managedBy"), kMaxManagedBy);
}

// Pods of a Job end.
void check_restart_policy(const Checked& spec) {
  const Checked tmpl = spec.at("template");
  const Checked pod = tmpl.at("spec");
  std::string_view policy = pod.text("restartPolicy");
  if (policy.empty() || policy == "Always") {
    pod.required("restartPolicy", "must be OnFailure or Never");
  } else if (policy == "OnFailure" && spec.has("podFailurePolicy")) {
    pod.invalid("restartPolicy", "must be Never when podFailurePolicy is set");
  }
}

// A copy of the template with the fields of `now` that can change while the Job is suspended: where
// its Pods run, and what they request.
json::object with_free_fields(json::object tmpl, const json::object& now) {
  const json::object &meta = object_in(now, "metadata"), &pod = object_in(now, "spec");
  for (const char* key : {"labels", "annotations"}) carry(meta, make_object(tmpl, "metadata"), key);
  json::object& old = make_object(tmpl, "spec");
  for (const char* key : {"nodeSelector", "tolerations", "schedulingGates"}) carry(pod, old, key);
  json::object affinity = object_in(old, "affinity");
  carry(object_in(pod, "affinity"), affinity, "nodeAffinity");
  old["affinity"] = std::move(affinity);
  if (old["affinity"].get_object().empty() && !has(pod, "affinity")) old.erase("affinity");
  for (const char* list : {"containers", "initContainers"}) {
    json::array* containers = array_at(old, list);
    const json::array& others = array_in(pod, list);
    for (size_t i = 0; containers != nullptr && i < std::min(containers->size(), others.size());
         ++i) {
      json::object& container = (*containers)[i].as_object();
      if (same(container, object_of(others[i]), "name"))
        carry(object_of(others[i]), container, "resources");
    }
  }
  return tmpl;
}

// Whether no Pod of the Job exists, and none will before it is resumed.
bool is_idle(const json::object& job) {
  return flag_in(object_in(job, "spec"), "suspend") &&
         number_in(object_in(job, "status"), "active") == 0;
}

}  // namespace

Result<std::vector<IndexRange>> parse_indexes(std::string_view text, int64_t completions) {
  std::vector<IndexRange> out;
  auto wrong = [](std::string_view part, const char* rule) {
    return Error(Code::kBadRequest, '"' + std::string(part) + "\" " + rule);
  };
  while (!text.empty()) {
    std::string_view part = text.substr(0, text.find(','));
    const char *at = part.data(), *end = at + part.size();
    IndexRange range;
    auto first = std::from_chars(at, end, range.first);
    auto last = std::from_chars_result{first.ptr, first.ec};
    range.last = range.first;
    if (first.ec == std::errc() && first.ptr != end && *first.ptr == '-')
      last = std::from_chars(first.ptr + 1, end, range.last);
    if (last.ec != std::errc() || last.ptr != end)
      return wrong(part, "is neither an index nor a range such as 2-5");
    if (range.last >= completions) return wrong(part, "must be below completions");
    bool single = part.find('-') == part.npos;
    if ((!single && range.last <= range.first) || (!out.empty() && range.first <= out.back().last))
      return wrong(part, "is not in ascending order");
    out.push_back(range);
    if (part.size() == text.size()) break;
    text.remove_prefix(part.size() + 1);
    if (text.empty()) return wrong("", "is neither an index nor a range such as 2-5");
  }
  return out;
}

void check_job_spec(const Checked& spec) {
  bool indexed = spec.text("completionMode") == "Indexed";
  bool counted = !spec.has("completionMode") || spec.text("completionMode") == "NonIndexed";
  if (indexed) check_indexed(spec);
  for (const char* key : {"backoffLimitPerIndex", "maxFailedIndexes"}) {
    if (counted && spec.has(key)) spec.invalid(key, "needs completionMode Indexed");
  }
  if (spec.has("maxFailedIndexes") && !spec.has("backoffLimitPerIndex"))
    spec.required("backoffLimitPerIndex", "maxFailedIndexes needs it");
  check_managed_by(spec);
  check_failure_policy(spec);
  check_success_policy(spec, indexed);
  check_template(spec.at("template"));
  check_restart_policy(spec);
}

void check_job_change(const json::object& before, const Checked& spec) {
  const json::object& old = object_in(before, "spec");
  for (const char* key : {"selector", "completionMode", "podFailurePolicy", "backoffLimitPerIndex",
                          "managedBy", "successPolicy"}) {
    if (!same(old, spec.value(), key)) spec.invalid(key, "field is immutable");
  }
  bool scaled = spec.text("completionMode") == "Indexed" &&
                spec.number("completions") == spec.number("parallelism");
  if (!same(old, spec.value(), "completions") && !scaled) {
    spec.invalid("completions",
                 "can only be changed for an indexed Job, together with parallelism");
  }
  const json::object& tmpl = object_in(spec.value(), "template");
  const json::object& was = object_in(old, "template");
  if ((is_idle(before) ? with_free_fields(was, tmpl) : was) != tmpl) {
    spec.invalid("template",
                 "field is immutable, except for scheduling and resources while the Job is "
                 "suspended");
  }
}

}  // namespace kubus::store::kinds
