#include <algorithm>
#include <boost/json.hpp>
#include <cstdio>

#include "cli/history/arguments.h"
#include "cli/objects/resources.h"
#include "cli/output/pretty_json.h"
#include "schemas/bus/event_generated.h"
#include "services/common/inquiry/blame.h"
#include "services/common/inquiry/cause_tree.h"
#include "services/common/inquiry/event_text.h"
#include "services/common/inquiry/explanations.h"

namespace kubus::cli::verb_why {
namespace {

// The newest versions of the current or the last object of the name.
constexpr uint32_t kMaxVersions = 200;

void declare(Options* options) {
  add_namespace_options(options);
  add_at_option(options);
  options->text("field", "PATH", "Only changes of this field or fields in it, as in spec.replicas");
  options->text("since", "POINT", "Only changes after this revision or time, or in the last 10m");
  options->text("output,o", "FORMAT", "text, json or dot", "text");
}

Result<Events> last_versions(Session& session, const Invocation& call, const ObjectKey& key) {
  auto at = read_point(session, call);
  if (!at) return at.error();
  VersionRange range;
  range.limit = kMaxVersions;
  range.to = at->revision;
  if (std::string since = call.options.text("since"); !since.empty()) {
    auto after = start_after(session, "--since", since);
    if (!after) return after.error();
    range.after = *after;
  }
  auto versions = versions_of(session, key, range);
  if (!versions) return versions.error();
  // Those before belong to a deleted object of the same name.
  Events out;
  for (const kit::EventView& e : *versions) {
    out.push_back(e);
    if (e->type() == wire::EventType::Added) break;
  }
  std::reverse(out.begin(), out.end());
  return out;
}

// Returns all revisions or, with a field, those that set its current value.
Result<std::vector<uint64_t>> revisions_about(Events versions, const ObjectKey& key,
                                              const std::string& field) {
  std::vector<uint64_t> out;
  if (field.empty()) {
    for (const kit::EventView& e : versions) out.push_back(e.revision().value());
    return out;
  }
  if (Status s = require_content(*key.kind); !s) return s.error();
  if (Status s = drop_pruned(&versions); !s) return s.error();
  std::vector<Fields> fields;
  for (const kit::EventView& e : versions)
    fields.push_back(fields_of(*key.kind->type, value_of(e, true)));
  for (const auto& [path, b] : blame(fields)) {
    if (within(path, field)) out.push_back(versions[b.version].revision().value());
  }
  std::sort(out.begin(), out.end());
  out.erase(std::unique(out.begin(), out.end()), out.end());
  if (out.empty()) return Error(Code::kNotFound, "the object has no field " + field);
  return out;
}

// Reading objects is expensive; only these kinds have explanations.
bool has_explanations(const kit::EventView& e) {
  const schema::KindInfo* kind = e.kind();
  if (kind == nullptr) return false;
  for (const char* resource : {"pods", "events", "deployments", "nodes"}) {
    if (kind->resource == resource) return true;
  }
  return false;
}

Result<CauseTree> tree_of(Session& session, const Events& events,
                          const std::vector<uint64_t>& about) {
  std::vector<uint64_t> explained;
  for (const kit::EventView& e : events) {
    if (has_explanations(e)) explained.push_back(e.revision().value());
  }
  auto found = events_with_objects(session, explained);
  if (!found) return found.error();
  // An explanation is shown only where it changed.
  std::map<uint64_t, std::vector<std::string>> notes;
  std::map<std::string, std::vector<std::string>> shown;
  for (const kit::EventView& e : *found) {
    std::vector<std::string> now = explanations_of(e);
    if (std::exchange(shown[target_of(e)], now) != now)
      notes[e.revision().value()] = std::move(now);
  }
  std::vector<CauseNode> nodes;
  std::map<std::string, uint64_t> first;
  for (const kit::EventView& e : events) {
    uint64_t revision = e.revision().value();
    std::string text = std::to_string(revision) + "  " + time_text(e) + "  " + short_line(e);
    if (std::string trigger = trigger_of(e); !trigger.empty()) text += "  (" + trigger + ")";
    uint64_t previous = first.emplace(target_of(e), revision).first->second;
    nodes.push_back(
        {revision, causes_of(e), previous, std::move(text), target_of(e), notes[revision]});
  }
  return CauseTree(std::move(nodes), {about.begin(), about.end()});
}

Status run(const Invocation& call) {
  std::string output = call.options.text("output");
  if (output != "text" && output != "json" && output != "dot")
    return Error(Code::kBadRequest, "-o must be text, json or dot");
  auto key = one_object(call, "why");
  if (!key) return key.error();
  auto session = open_session(call);
  if (!session) return session.error();
  auto versions = last_versions(**session, call, *key);
  if (!versions) return versions.error();
  if (versions->empty())
    return Error(Code::kNotFound,
                 display_name(*key->kind, key->name) + " has no changes in that time");
  auto about = revisions_about(*versions, *key, call.options.text("field"));
  if (!about) return about.error();
  auto events = trace(**session, *about, {.causes = true, .effects = true});
  if (!events) return events.error();
  auto tree = tree_of(**session, *events, *about);
  if (!tree) return tree.error();
  if (output == "json") {
    std::printf("%s\n", pretty_json(tree->json()).c_str());
  } else {
    std::printf("%s", (output == "dot" ? tree->dot() : tree->text()).c_str());
  }
  return {};
}

}  // namespace

extern const Verb kVerb{
    .name = "why",
    .group = VerbGroup::kHistory,
    .summary = "Show the causes and effects of an object's changes",
    .usage = {"why KIND/NAME [options]"},
    .examples = {{"kubus why pod/shop-5d8c6d7b9f-x2x7l"},
                 {"kubus why deployment/shop --field spec.template"},
                 {"kubus why pod/web -o dot | dot -Tsvg > why.svg"}},
    .declare = declare,
    .run = run,
    .reads_history = true,
};

}  // namespace kubus::cli::verb_why
