#include "schemas/lib/patch/rollback.h"

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/patch/managers.h"

namespace kubus::patch {
namespace {

constexpr std::string_view kTemplate = "/spec/template";
constexpr std::string_view kLastApplied = "kubectl.kubernetes.io/last-applied-configuration";
constexpr size_t kTemplateDepth = 2;

using Path = std::vector<std::string_view>;

void collect_paths(const FieldSet& set, Path* path, std::vector<Path>* out) {
  if (set.member) out->push_back(*path);
  for (const auto& [step, child] : set.steps) {
    path->push_back(step);
    collect_paths(child, path, out);
    path->pop_back();
  }
}

// Returns the number of leading steps of `path` that `set` has.
size_t common_depth(const FieldSet& set, const Path& path) {
  const FieldSet* at = &set;
  size_t depth = 0;
  for (; depth < path.size(); ++depth) {
    auto next = at->steps.find(path[depth]);
    if (next == at->steps.end()) break;
    at = &next->second;
  }
  return depth;
}

void add_path(const Path& path, FieldSet* set) {
  for (std::string_view step : path) set = &set->steps.try_emplace(std::string(step)).first->second;
  set->member = true;
}

// Returns the index of the apply manager with the fields nearest to `path`, or managers.size() if
// there is no such manager or several.
size_t nearest(const std::vector<Manager>& managers, const Path& path) {
  size_t best = managers.size(), depth = kTemplateDepth;
  for (size_t i = 0; i < managers.size(); ++i) {
    if (!managers[i].apply || !managers[i].subresource.empty()) continue;
    size_t own = common_depth(managers[i].fields.set(), path);
    if (own < depth) continue;
    best = own == depth && best != managers.size() ? managers.size() : i;
    depth = own;
  }
  return best;
}

FieldSet template_part(const FieldSet& all) {
  FieldSet out;
  auto spec = all.steps.find("f:spec");
  if (spec == all.steps.end()) return out;
  auto found = spec->second.steps.find("f:template");
  if (found != spec->second.steps.end()) out.steps["f:spec"].steps["f:template"] = found->second;
  return out;
}

json::value* annotation_in(json::value* object, std::string_view key) {
  for (std::string_view step :
       {std::string_view("metadata"), std::string_view("annotations"), key}) {
    json::object* here = object == nullptr ? nullptr : object->if_object();
    object = here == nullptr ? nullptr : here->if_contains(step);
  }
  return object;
}

}  // namespace

bool is_rollback(const json::value& json_patch) {
  const json::array* steps = json_patch.if_array();
  return steps != nullptr && std::any_of(steps->begin(), steps->end(), [](const json::value& v) {
           const json::object* step = v.if_object();
           return step != nullptr && text_in(*step, "op") == "replace" &&
                  text_in(*step, "path") == kTemplate;
         });
}

void note_rollback(const schema::KindInfo& kind, Difference made, const Manager& who,
                   std::vector<Manager>* managers) {
  FieldSet restored = template_part(made.changed), returned;
  std::vector<FieldSet> shares(managers->size());
  std::vector<Path> paths;
  Path path;
  collect_paths(restored, &path, &paths);
  for (const Path& p : paths) {
    size_t owner = nearest(*managers, p);
    if (owner == managers->size()) continue;
    add_path(p, &shares[owner]);
    add_path(p, &returned);
  }
  for (size_t i = 0; i < shares.size(); ++i) {
    Manager& m = (*managers)[i];
    m.fields.take_away(returned);
    if (!shares[i].empty()) m.fields.add(shares[i]);
  }
  made.changed = made.changed.without(returned);
  note_update(kind, std::move(made), who, managers);
}

void update_last_applied(const schema::KindInfo& kind, const json::value& before,
                         json::value* after) {
  json::value* note = annotation_in(after, kLastApplied);
  if (note == nullptr || !note->is_string()) return;
  boost::system::error_code bad;
  json::value manifest = json::parse(note->get_string(), bad);
  if (bad || !manifest.is_object()) return;
  const schema::TypeInfo& type = *kind.type;
  FieldSet restored = template_part(difference(type, before, *after).changed);
  if (restored.empty()) return;
  // Nothing but the template: the metadata has fields that no manifest may contain.
  json::object only{{"spec", {{"template", after->at("spec").at("template")}}}};
  json::value merged = merge_applied(type, manifest, part_of(type, only, restored));
  *note = json::serialize(merged) + "\n";
}

}  // namespace kubus::patch
