#include "services/history/inquiry/difference.h"
#include "schemas/lib/custom_kind.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <map>

namespace kubus::inquiry {
namespace {

using ObjectsByName = std::map<std::pair<std::string, std::string>, Object>;

// Events and Leases change all the time and are compared only on request.
std::vector<Selection> all_compared_kinds(const schema::Registry& kinds, const std::string& ns) {
  std::vector<Selection> out;
  std::vector<const schema::KindInfo*> all = kinds.kinds();
  std::ranges::copy(kinds.removed(), std::back_inserter(all));
  for (const schema::KindInfo* kind : all) {
    if (!kind->stored || *kind == custom_kinds() || (!ns.empty() && !kind->namespaced)) continue;
    const std::string_view resource = kind->builtin_resource();
    if (resource != "events" && resource != "leases" && resource != "stagedmanifests")
      out.push_back({kind, ns, {}});
  }
  return out;
}

Result<ObjectsByName> compared_objects(Source& source, const Comparison& comparison,
                                       const Selection& s, Revision at) {
  ObjectsByName out;
  if (!at) return out;
  auto add = [&](const Selection& part) -> Status {
    auto found = read_objects(source, part, comparison.labels, comparison.fields, at);
    if (!found) return found.error();
    for (Object& o : *found) {
      std::pair<std::string, std::string> key{o.ns(), o.name()};
      out.emplace(std::move(key), std::move(o));
    }
    return {};
  };
  if (s.names.empty()) {
    if (Status st = add(s); !st) return st.error();
    return out;
  }
  // A named object may be missing at one of the two points.
  for (const std::string& name : s.names) {
    Status st = add({s.kind, s.ns, {name}});
    if (!st && st.error().code != Code::kNotFound) return st.error();
  }
  return out;
}

void report_changes(const ObjectsByName& before, const ObjectsByName& after, bool with_secrets,
                    const std::function<void(const ObjectChange&)>& report) {
  for (const auto& [key, object] : before) {
    auto is = after.find(key);
    if (is == after.end() || is->second.uid() != object.uid()) report({'-', object, {}});
  }
  for (const auto& [key, object] : after) {
    auto was = before.find(key);
    if (was == before.end() || was->second.uid() != object.uid()) {
      report({'+', object, {}});
    } else if (was->second.revision() != object.revision()) {
      ObjectChange change{'~', object, compare(fields_of(was->second), fields_of(object))};
      if (object.kind().confidential && !with_secrets) hide_confidential_changes(&change.fields);
      report(change);
    }
  }
}

}  // namespace

void hide_confidential_changes(std::vector<FieldChange>* changes) {
  for (FieldChange& c : *changes) {
    if (c.path.starts_with("metadata.") && c.path.find("last-applied") == std::string::npos)
      continue;
    if (c.before) c.before = "(hidden)";
    if (c.after) c.after = "(hidden, changed)";
  }
}

Status resolve_points(Source& source, const NamedPoint& from, const NamedPoint& to,
                      Comparison* comparison, Notes* notes) {
  auto first = resolve_end(source, from, {}, notes);
  if (!first) return first.error();
  auto last = resolve_end(source, to, {}, notes);
  if (!last) return last.error();
  if (*first > *last) {
    return Error(Code::kBadRequest,
                 fmt::format("{} (revision {}) is after {} (revision {})", from.option,
                             first->value(), to.option, last->value()));
  }
  comparison->from = *first;
  comparison->to = *last;
  return {};
}

Status compare_states(Source& source, const Comparison& comparison,
                      const std::function<void(const ObjectChange&)>& report, Notes* notes) {
  bool all = comparison.selections.empty(), named = false, found = false, permitted = false;
  std::optional<Error> refusal;
  std::string forbidden;
  for (const Selection& s :
       all ? all_compared_kinds(source.kinds(), comparison.ns) : comparison.selections) {
    auto before = compared_objects(source, comparison, s, comparison.from);
    auto after = before ? compared_objects(source, comparison, s, comparison.to) : before.error();
    if (!after && all && after.error().code == Code::kForbidden) {
      if (!refusal) refusal = after.error();
      forbidden += fmt::format("{}{}", forbidden.empty() ? "" : ", ", s.kind->resource);
      continue;
    }
    permitted = true;
    if (!after && all && after.error().code == Code::kExpired) {  // other kinds are kept longer
      notes->push_back(fmt::format("skipped: {}", after.error().message));
      continue;
    }
    if (!after) return after.error();
    named |= !s.names.empty();
    found |= !before->empty() || !after->empty();
    report_changes(*before, *after, comparison.with_secrets, report);
  }
  if (refusal && !permitted) return *refusal;
  if (refusal) notes->push_back(fmt::format("skipped: you can't list {}", forbidden));
  if (named && !found)
    return Error(Code::kNotFound, "no object of that name existed at either point");
  return {};
}

boost::json::object change_json(const ObjectChange& change) {
  const Object& o = change.object;
  const char* word = change.sign == '-' ? "deleted" : change.sign == '+' ? "added" : "modified";
  boost::json::object out{{"change", word},
                          {"group", o.kind().group},
                          {"resource", o.kind().resource},
                          {"namespace", o.ns()},
                          {"name", o.name()}};
  if (change.sign == '~') out["fields"] = json_of(change.fields);
  return out;
}

}  // namespace kubus::inquiry
