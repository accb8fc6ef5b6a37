#include "cli/objects/rollouts.h"

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/value_to.hpp>
#include <charconv>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/rollouts/progress.h"

namespace kubus::cli {
namespace {

namespace json = boost::json;

constexpr const char* kRevision = "deployment.kubernetes.io/revision";
constexpr const char* kHash = "pod-template-hash";

const json::value* at(const json::object& o, std::initializer_list<std::string_view> path) {
  const json::object* in = &o;
  const json::value* v = nullptr;
  for (std::string_view key : path) {
    if (in == nullptr) return nullptr;
    v = in->if_contains(key);
    in = v ? v->if_object() : nullptr;
  }
  return v;
}

int64_t number(const json::object& o, std::initializer_list<std::string_view> path,
               int64_t otherwise = 0) {
  const json::value* v = at(o, path);
  return v && v->is_number() ? v->to_number<int64_t>() : otherwise;
}

std::string text(const json::object& o, std::initializer_list<std::string_view> path) {
  const json::value* v = at(o, path);
  return v && v->is_string() ? std::string(v->get_string()) : "";
}

bool deadline_passed(const json::object& deployment) {
  return std::ranges::any_of(
      array_in(value_in(deployment, "status"), "conditions"),
      [](const json::value& c) { return text_in(c, "reason") == "ProgressDeadlineExceeded"; });
}

bool is_owned(const json::object& object, std::string_view uid) {
  const json::value* owners = at(object, {"metadata", "ownerReferences"});
  if (!owners || !owners->is_array()) return false;
  for (const json::value& o : owners->get_array()) {
    if (o.is_object() && text(o.get_object(), {"uid"}) == uid) return true;
  }
  return false;
}

}  // namespace

Progress progress_of(const schema::KindInfo& kind, const json::object& o) {
  std::string name = kind.singular + " \"" + text(o, {"metadata", "name"}) + "\"";
  auto waits = [&](const std::string& why) {
    return Progress{"Waiting for " + name + " rollout to finish: " + why + "...", false, false};
  };
  const rollouts::Progress n = rollouts::progress_of(o);
  if (n.hold == rollouts::Hold::kOnDelete)
    return {name + " updates Pods only when they are deleted", false, true};
  if (!n.observed) {
    return {"Waiting for " + name + " spec update to be observed...", false, false};
  }
  if (deadline_passed(o)) return {name + " exceeded its progress deadline", false, true};
  if (n.updated < n.to_update()) {
    return waits(std::to_string(n.updated) + " out of " + std::to_string(n.to_update()) +
                 " new replicas have been updated");
  }
  if (n.to_delete() > 0)
    return waits(std::to_string(n.to_delete()) + " old replicas are pending termination");
  if (n.available < n.wanted) {
    return waits(std::to_string(n.available) + " of " + std::to_string(n.wanted) +
                 " updated replicas are available");
  }
  return {name + " successfully rolled out", true, false};
}

Result<Rollouts> rollouts_of(Session& session, const Object& workload) {
  bool by_sets = workload.kind().builtin_resource() == "deployments";
  const auto& kind = schema::builtin_kind("apps", by_sets ? "replicasets" : "controllerrevisions");
  auto page = session.list_all(kind, std::string(workload.ns()), "", "");
  if (!page) return page.error();
  Rollouts out;
  for (const Object& version : page->items) {
    json::value whole = codec::to_value(kind, version.bytes());
    if (!is_owned(whole.as_object(), workload.uid())) continue;
    int64_t n = number(whole.as_object(), {"revision"});
    std::string_view annotated = version.annotation(kRevision).value_or("0");
    if (by_sets) std::from_chars(annotated.data(), annotated.data() + annotated.size(), n);
    out[n] = whole.as_object();
  }
  return out;
}

json::object template_of(const json::object& version) {
  const json::value* found = at(version, {"spec", "template"});
  if (!found) found = at(version, {"data", "spec", "template"});
  json::object out = found && found->is_object() ? found->get_object() : json::object();
  out.erase("$patch");
  if (json::value* meta = out.if_contains("metadata"); meta && meta->is_object()) {
    json::value* labels = meta->get_object().if_contains("labels");
    if (labels && labels->is_object()) labels->get_object().erase(kHash);
  }
  return out;
}

int64_t previous_revision(const Rollouts& all, const json::object& workload) {
  const json::value* now = at(workload, {"spec", "template"});
  for (auto version = all.rbegin(); version != all.rend(); ++version) {
    if (now == nullptr || *now != json::value(template_of(version->second))) return version->first;
  }
  return 0;
}

}  // namespace kubus::cli
