#include "cli/objects/changes.h"

#include <boost/json.hpp>
#include <cstdio>

#include "bus/kit/requests.h"
#include "cli/objects/command_group.h"
#include "schemas/meta/v1/meta_generated.h"

namespace kubus::cli {
namespace {

namespace json = boost::json;

constexpr int kMaxAttempts = 10;

// Separates arguments that are changes from those that name objects.
Invocation without_changes(const Invocation& call, std::vector<KeyChange>* changes) {
  Invocation out = call;
  out.words.clear();
  for (const std::string& word : call.words) {
    auto change = parse_key_change(word);
    if (change) {
      changes->push_back(*std::move(change));
    } else {
      out.words.push_back(word);
    }
  }
  return out;
}

Result<std::string> metadata_patch(const Object& o, const std::string& field,
                                   const std::vector<KeyChange>& changes, bool overwrite) {
  json::object members;
  for (const KeyChange& c : changes) {
    auto current = field == "labels" ? o.label(c.key) : o.annotation(c.key);
    if (current == c.value) continue;
    if (current && c.value && !overwrite) {
      return Error(Code::kInvalid, c.key + " is already set to \"" + std::string(*current) +
                                       "\"; --overwrite replaces it");
    }
    members[c.key] = c.value ? json::value(*c.value) : json::value(nullptr);
  }
  if (members.empty()) return std::string();
  return json::serialize(json::object{{"metadata", json::object{{field, std::move(members)}}}});
}

}  // namespace

void add_all_option(Options* options) {
  options->flag("all", "All objects of the kind in the namespace");
}

Result<std::vector<ObjectKey>> selected_keys(Session& session, const Invocation& call) {
  auto selections = selections_of(call);
  if (!selections) return selections.error();
  std::vector<ObjectKey> out;
  auto text = [&](const char* option) {
    return call.options.has(option) ? call.options.text(option) : std::string();
  };
  bool all = call.options.has("all") && call.options.flag("all");
  for (const Selection& s : *selections) {
    for (const std::string& name : s.names) out.push_back(s.key(name));
    if (!s.names.empty()) continue;
    std::string labels = text("selector"), fields = text("field-selector");
    if (labels.empty() && fields.empty() && !all)
      return Error(Code::kBadRequest, "name objects, select them with -l, or use --all");
    auto page = session.list_all(*s.kind, s.ns, labels, fields);
    if (!page) return page.error();
    for (const Object& o : page->items) out.push_back(o.key());
  }
  return out;
}

Status retry_on_conflict(const std::function<Status()>& attempt) {
  for (int i = 1;; ++i) {
    Status s = attempt();
    if (s || s.error().code != Code::kConflict || i == kMaxAttempts) return s;
  }
}

Result<bool> change_object(Session& session, const ObjectKey& key,
                           const std::function<Result<std::string>(const Object&)>& change) {
  bool changed = false;
  Status done = retry_on_conflict([&]() -> Status {
    auto current = session.get(key);
    if (!current) return current.error();
    auto patch = change(*current);
    if (!patch) return patch.error();
    if (patch->empty()) return {};
    kit::WriteOptions options;
    options.revision = current->revision();
    auto answer = call_in_command(session, kit::merge_patch_request(key, *patch, options));
    if (!answer) return answer.error();
    changed = true;
    return {};
  });
  if (!done) return done.error();
  return changed;
}

std::optional<KeyChange> parse_key_change(const std::string& word) {
  size_t equals = word.find('=');
  if (equals != std::string::npos && equals > 0)
    return KeyChange{word.substr(0, equals), word.substr(equals + 1)};
  if (word.size() > 1 && word.back() == '-')
    return KeyChange{word.substr(0, word.size() - 1), std::nullopt};
  return std::nullopt;
}

void add_metadata_options(Options* options) {
  add_namespace_options(options);
  add_selector_options(options);
  add_all_option(options);
  options->flag("overwrite", "Replace existing values");
}

Status change_metadata(const Invocation& call, const std::string& field, const std::string& done) {
  std::vector<KeyChange> changes;
  Invocation named = without_changes(call, &changes);
  if (changes.empty())
    return Error(Code::kBadRequest, "name a change: KEY=VALUE sets, KEY- removes");
  auto session = open_session(call);
  if (!session) return session.error();
  auto keys = selected_keys(**session, named);
  if (!keys) return keys.error();
  for (const ObjectKey& key : *keys) {
    auto changed = change_object(**session, key, [&](const Object& o) {
      return metadata_patch(o, field, changes, call.options.flag("overwrite"));
    });
    if (!changed) return changed.error();
    std::printf("%s %s%s\n", display_name(*key.kind, key.name).c_str(), *changed ? "" : "not ",
                done.c_str());
  }
  return {};
}

void add_node_options(Options* options) {
  add_selector_options(options);
  options->flag("all", "All nodes");
}

Invocation for_nodes(const Invocation& call, const std::vector<std::string>& names) {
  Invocation out{call.options, {"nodes"}, call.kinds};
  out.words.insert(out.words.end(), names.begin(), names.end());
  return out;
}

Status set_unschedulable(Session& session, const std::string& node, bool on) {
  ObjectKey key{&schema::builtin_kind("", "nodes"), "", node};
  auto changed = change_object(session, key, [&](const Object& o) -> Result<std::string> {
    if ((o.field("spec.unschedulable").value_or("") == "true") == on) return std::string();
    return std::string(on ? R"({"spec":{"unschedulable":true}})"
                          : R"({"spec":{"unschedulable":null}})");
  });
  if (!changed) return changed.error();
  std::printf("node/%s %s%s\n", node.c_str(), *changed ? "" : "already ",
              on ? "cordoned" : "uncordoned");
  std::fflush(stdout);
  return {};
}

Status run_cordon(const Invocation& call, bool on) {
  auto session = open_session(call);
  if (!session) return session.error();
  auto keys = selected_keys(**session, for_nodes(call, call.words));
  if (!keys) return keys.error();
  for (const ObjectKey& key : *keys) {
    if (Status s = set_unschedulable(**session, key.name, on); !s) return s;
  }
  return {};
}

}  // namespace kubus::cli
